//! Checks that this cluster may change the objects of a topic; see [`klamm_remote::backup::owner`].

use std::sync::atomic::Ordering;

use klamm_base::Uuid;
use klamm_node_data::LocalReplicas;
use klamm_node_data::partitions::remote::RemoteStorage;
use klamm_node_host::events::RemoteFault;
use klamm_remote::backup::owner::Owner;

use super::metadata_topic;

/// Asks the store each time, so that a transfer counts at once. Returns false if the topic has no owner yet.
pub async fn check(
    replicas: &LocalReplicas,
    storage: &RemoteStorage,
    topic_id: Uuid,
) -> Result<bool, RemoteFault> {
    check_twin(storage)?;
    let common = &replicas.common;
    let found = Owner::of(&storage.layout, topic_id, |request| storage.store.call(request)).await?;
    let own_id = metadata_topic::topic(common).map(|(id, _)| id);
    match found {
        Some(owner) if !owner.is(own_id, &common.cluster_id) => Err(RemoteFault::OtherOwner(owner)),
        found => Ok(found.is_some()),
    }
}

/// Fails if this broker is, or may be, a copy of one that is running.
pub fn check_twin(storage: &RemoteStorage) -> Result<(), RemoteFault> {
    if storage.has_twin.load(Ordering::Relaxed) {
        return Err(RemoteFault::Twin);
    }
    if storage.suspects_twin.load(Ordering::Relaxed) { Err(RemoteFault::Outdated) } else { Ok(()) }
}
