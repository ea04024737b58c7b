//! What a broker learns from the store in each round: the erasures, and whether another broker has another secret or
//! another store.

use std::collections::BTreeSet;

use klamm_base::Uuid;
use klamm_metadata::mixed_cluster::is_marked;
use klamm_node_host::events::{BackupEvent, RemoteFault};
use klamm_node_host::health::GRACE_MS;
use klamm_remote::METADATA_TOPIC;
use klamm_remote::backup::erasures::{ERASURES_OBJECT, Erasures};
use klamm_remote::backup::sealing::Key;
use klamm_remote::backup::{CLUSTER_OBJECT, SavedCluster};

use super::context::Backup;
use super::{hold, lease};

/// Number of rounds in which another broker must have saved a change of the brokers.
const UNSHARED_ROUNDS: i64 = 3;

#[derive(Default)]
pub struct Notices {
    /// The processes of the brokers in the last round.
    processes: BTreeSet<Uuid>,
    /// Whether a list of topics from another broker has named them all.
    is_confirmed: bool,
    /// Number of rounds in a row that have found no such list.
    misses: i64,
}

impl Notices {
    /// Returns what the operator must be told. `own_list_ms` is the time of the last list of topics from this broker.
    pub async fn read(
        &mut self,
        backup: &Backup,
        own_list_ms: Option<i64>,
    ) -> Result<Option<BackupEvent>, RemoteFault> {
        if let Some(erasures) = hold::read(backup, ERASURES_OBJECT, Erasures::decode).await? {
            *backup.erasures.lock() = erasures;
        }
        match self.other_store(backup, own_list_ms).await? {
            None => other_secret(backup).await,
            found => Ok(found),
        }
    }

    /// The list of topics names the processes of all brokers. So after each start of one, the store must get a new list.
    async fn other_store(
        &mut self,
        backup: &Backup,
        own_list_ms: Option<i64>,
    ) -> Result<Option<BackupEvent>, RemoteFault> {
        let common = &backup.replicas.common;
        let image = common.image.get();
        let processes = BTreeSet::from_iter(image.cluster.brokers().map(|broker| broker.incarnation_id));
        if processes != self.processes {
            *self = Notices { processes, ..Notices::default() };
        }
        let leader =
            image.topic(METADATA_TOPIC).and_then(|topic| image.cluster.broker(topic.partition(0)?.leader));
        // A broker of Kafka saves nothing.
        let writer = leader.filter(|leader| leader.id != common.node_id && is_marked(leader.incarnation_id));
        let Some(broker_id) = writer.map(|writer| writer.id).filter(|_| !self.is_confirmed) else {
            self.misses = 0;
            return Ok(None);
        };
        drop(image);
        let object = backup.get(backup.key_of(CLUSTER_OBJECT)).await?;
        let list = object.and_then(|object| SavedCluster::decode(&object).ok());
        let is_current = |list: &SavedCluster| self.processes.iter().all(|id| list.incarnations.contains(id));
        if list.is_some_and(|(list, time_ms)| Some(time_ms) != own_list_ms && is_current(&list)) {
            self.is_confirmed = true;
            return Ok(None);
        }
        self.misses += 1;
        let is_overdue = self.misses > UNSHARED_ROUNDS.max(GRACE_MS / backup.interval_ms);
        Ok(is_overdue.then_some(BackupEvent::NotShared { broker_id }))
    }
}

async fn other_secret(backup: &Backup) -> Result<Option<BackupEvent>, RemoteFault> {
    let key_id = backup.key.as_ref().map(Key::id);
    for broker_id in next_brokers(backup) {
        // A broker of Kafka writes none.
        if let Some((other, _)) = lease::read(backup, broker_id).await? {
            return Ok((other.key_id != key_id).then_some(BackupEvent::OtherSecret { broker_id }));
        }
    }
    Ok(None)
}

/// Each running broker compares itself with the next one, which finds any difference with a few reads.
fn next_brokers(backup: &Backup) -> Vec<i32> {
    let common = &backup.replicas.common;
    let image = common.image.get();
    let others = image.cluster.brokers().filter(|broker| !broker.fenced && broker.id != common.node_id);
    let mut ids = Vec::from_iter(others.map(|broker| broker.id));
    ids.sort_by_key(|id| (*id < common.node_id, *id));
    ids
}
