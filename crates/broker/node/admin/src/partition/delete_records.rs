//! DeleteRecords (key 21), versions 0-2: moves the start of partitions forward (KIP-107).
//!
//! | version | adds |
//! |---|---|
//! | 1 | throttling |
//! | 2 | flexible |
//!
//! The response waits until the new log start is synced on this broker, and until all live followers have deleted the
//! records. The timeout applies to the followers only.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_node_data::ReplicaManager;
use klamm_node_data::partitions::{Deletion, Partition, WaitingRequest};
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Gather;
use klamm_wire::delete_records::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use klamm_wire::{ApiKey, DeleteRecordsRequest, DeleteRecordsResponse};

pub static API: Api<ReplicaManager> = Api {
    key: ApiKey::DeleteRecords,
    versions: 0..=2,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[(Operation::Delete, ResourceType::Topic)]),
    cost: Cost::Request,
    handler: handler!(replicas, |context, request| handle(replicas, context, request).await),
};

/// Low watermark in results with an error.
const NO_LOW_WATERMARK: i64 = -1;

pub async fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: DeleteRecordsRequest,
) -> DeleteRecordsResponse {
    let asked = asked_once(&request);
    let gather = Gather::new(asked.values().map(BTreeMap::len).sum::<usize>() as u64);
    let mut responses = Vec::new();
    let mut waiting = Vec::new();
    for (name, offsets) in asked {
        let mut partitions = Vec::with_capacity(offsets.len());
        for (index, offset) in offsets {
            let sleeper = WaitingRequest { gather: gather.clone(), part: waiting.len() as u32 };
            let deleted = match find(replicas, context, name, index) {
                Ok(partition) => match partition.delete_records(offset, &sleeper) {
                    Ok(Deletion::Waits { offset }) => {
                        let place = (responses.len(), partitions.len());
                        waiting.push(Waiting { place, partition, offset, sleeper });
                        Ok(NO_LOW_WATERMARK)
                    }
                    Ok(Deletion::Done { low_watermark }) => Ok(low_watermark),
                    Err(error) => Err(error),
                },
                Err(error) => Err(error),
            };
            partitions.push(result(index, deleted));
        }
        responses.push(DeleteRecordsTopicResult { name: name.to_owned(), partitions });
    }
    let total: usize = responses.iter().map(|topic| topic.partitions.len()).sum();
    gather.settle((total - waiting.len()) as u64);
    // Kafka deletes the leader's records before it checks the timeout.
    let has_followers = waiting.iter().any(|waiting| waiting.partition.has_followers());
    let at = context.now.mono.plus_ms(request.timeout_ms.max(0).into());
    let deadline = has_followers.then(|| replicas.common.host.timers.arm(at, gather.clone()));
    gather.wait().await;
    drop(deadline);
    let timed_out: Vec<bool> = waiting.iter().map(Waiting::give_up).collect();
    let failed: BTreeMap<u32, ErrorCode> = gather.take_failed().into_iter().collect();
    for (waiting, timed_out) in waiting.iter().zip(timed_out) {
        let partition = &waiting.partition;
        let (topic, index) = waiting.place;
        let deleted = match failed.get(&waiting.sleeper.part) {
            Some(error) => Err(*error),
            None if timed_out => Err(ErrorCode::RequestTimedOut),
            None => Ok(partition.low_watermark()),
        };
        responses[topic].partitions[index] = result(partition.id.partition, deleted);
    }
    DeleteRecordsResponse { topics: responses, ..DeleteRecordsResponse::default() }
}

/// A partition whose records are being deleted.
struct Waiting {
    /// Indexes of topic and partition in the response.
    place: (usize, usize),
    partition: Arc<Partition>,
    /// Low watermark that the request waits for.
    offset: i64,
    sleeper: WaitingRequest,
}

impl Waiting {
    /// Returns whether the records are not deleted yet.
    fn give_up(&self) -> bool {
        self.partition.give_up_deletion(self.offset, &self.sleeper)
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.give_up();
    }
}

fn result(partition_index: i32, deleted: Result<i64, ErrorCode>) -> DeleteRecordsPartitionResult {
    DeleteRecordsPartitionResult {
        partition_index,
        low_watermark: deleted.unwrap_or(NO_LOW_WATERMARK),
        error_code: deleted.err().unwrap_or(ErrorCode::None).code(),
    }
}

/// The last offset for each partition. Topics without partitions are left out.
fn asked_once(request: &DeleteRecordsRequest) -> BTreeMap<&str, BTreeMap<i32, i64>> {
    let mut topics: BTreeMap<&str, BTreeMap<i32, i64>> = BTreeMap::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            topics.entry(&topic.name).or_default().insert(partition.partition_index, partition.offset);
        }
    }
    topics
}

fn find(
    replicas: &ReplicaManager,
    context: &RequestContext,
    topic: &str,
    index: i32,
) -> Result<Arc<Partition>, ErrorCode> {
    replicas.common.rights(context).check(Operation::Delete, Resource::Topic(topic))?;
    let Some(partition) = replicas.partitions.by_name(topic, index) else {
        return Err(replicas.common.image.get().error_of_missing(None, topic, index));
    };
    if partition.is_internal { Err(ErrorCode::InvalidTopicException) } else { Ok(partition) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_wire::delete_records::{DeleteRecordsPartition, DeleteRecordsTopic};

    #[test]
    fn a_partition_named_twice_counts_once_with_its_last_offset() {
        let topic = |name: &str, offsets: &[(i32, i64)]| DeleteRecordsTopic {
            name: name.to_owned(),
            partitions: offsets
                .iter()
                .map(|&(partition_index, offset)| DeleteRecordsPartition { partition_index, offset })
                .collect(),
        };
        let topics = vec![topic("b", &[(1, 5), (0, 7)]), topic("a", &[]), topic("b", &[(1, 3)])];
        let request = DeleteRecordsRequest { topics, timeout_ms: 0 };
        let asked = asked_once(&request);
        assert_eq!(asked, BTreeMap::from([("b", BTreeMap::from([(0, 7), (1, 3)]))]));
    }
}
