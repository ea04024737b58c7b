//! Fetches that need no session: those that lock jobs, and those that only wait for some.

use std::collections::BTreeMap;

use klamm_base::rng::random_uuid;
use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::security::OsRng;
use klamm_client_core::{ClientFault, Cluster, Topic};
use klamm_wire::share::jobs::Lease;
use klamm_wire::share_fetch::{FetchPartition, FetchTopic};
use klamm_wire::{ShareFetchRequest, ShareFetchResponse};

/// The epoch of a request without a session.
pub const NO_SESSION: i32 = -1;
/// The mode in which a broker locks no more than `max_records`.
const RECORD_LIMIT: i8 = 1;
/// Maximum size of the batches of a response, unless the first one is larger.
const FETCH_BYTES_MAX: i32 = 512 << 10;

/// The partitions of each leader. Those without one are left out.
pub fn by_leader(topic: &Topic) -> BTreeMap<i32, Vec<i32>> {
    let mut leaders = BTreeMap::<i32, Vec<i32>>::new();
    for partition in &topic.partitions {
        if let Some(leader) = partition.leader {
            leaders.entry(leader).or_default().push(partition.index);
        }
    }
    leaders
}

/// The fault of a topic that has a partition without a leader.
pub fn missing_leader(topic: &Topic) -> Option<ClientFault> {
    let partition = topic.partitions.iter().find(|partition| partition.leader.is_none())?;
    let message = Some(format!("partition {} has no leader", partition.index));
    Some(ClientFault::Refused { error: ErrorCode::LeaderNotAvailable, message })
}

pub fn new_holder() -> Uuid {
    random_uuid(&mut OsRng)
}

/// A request that does not wait.
pub fn request(
    group: &str,
    topic: &Topic,
    partitions: &[i32],
    holder: Uuid,
    lease: Lease,
) -> ShareFetchRequest {
    let partition = |index: &i32| FetchPartition { partition_index: *index, ..FetchPartition::default() };
    ShareFetchRequest {
        group_id: Some(group.to_owned()),
        member_id: Some(holder.to_string()),
        share_session_epoch: NO_SESSION,
        min_bytes: 1,
        max_bytes: FETCH_BYTES_MAX,
        max_records: 1,
        batch_size: 1,
        share_acquire_mode: RECORD_LIMIT,
        topics: vec![FetchTopic {
            topic_id: topic.id,
            partitions: partitions.iter().map(partition).collect(),
        }],
        klamm_lease: vec![lease],
        ..ShareFetchRequest::default()
    }
}

/// A request that locks nothing.
pub fn waiting_request(
    group: &str,
    topic: &Topic,
    partitions: &[i32],
    max_wait_ms: i32,
) -> ShareFetchRequest {
    let lease = Lease { lock_ms: 0, only_waits: true };
    ShareFetchRequest { max_wait_ms, ..request(group, topic, partitions, new_holder(), lease) }
}

/// The errors of single partitions stay in the response.
pub async fn fetch(
    cluster: &Cluster,
    leader: i32,
    request: &ShareFetchRequest,
) -> std::result::Result<ShareFetchResponse, ClientFault> {
    let mut response = cluster.node(leader).await?.call(request).await?;
    ClientFault::check(response.error_code, response.error_message.take())?;
    Ok(response)
}

pub fn partition_faults(response: &ShareFetchResponse) -> impl Iterator<Item = ClientFault> {
    let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    partitions.filter_map(|it| ClientFault::check(it.error_code, it.error_message.clone()).err())
}

/// Whether the group has not subscribed to a partition yet.
pub fn is_unsubscribed(fault: &ClientFault) -> bool {
    fault.error_code() == Some(ErrorCode::GroupIdNotFound)
}
