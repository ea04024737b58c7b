//! Tells the controller in which log directories the replicas of this broker are (Kafka: `AssignmentsManager`, KIP-858).
//! Without it, the controller cannot elect other leaders when a directory fails.
//!
//! ```text
//! reported ─► waiting ─► in flight ─► confirmed
//!                ▲            │
//!                └────────────┘ no response, or an error: after a pause
//! ```
//! A report that is outdated when its turn comes is dropped. At most one request is in flight; the next one has all
//! replicas that were reported meanwhile.

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Mono, TopicIdPartition, Uuid};
use klamm_node_host::waiting::scheduled::{HasDeadline, Scheduled};
use klamm_wire::assign_replicas_to_dirs::request::{DirectoryData, PartitionData, TopicData};
use klamm_wire::{AssignReplicasToDirsRequest, AssignReplicasToDirsResponse};

use super::attempts::Attempts;
use crate::lifecycle::replicas::Misplaced;

/// Maximum number of replicas in one request (Kafka: `AssignReplicasToDirsRequest.MAX_ASSIGNMENTS_PER_REQUEST`).
const ASSIGNMENTS_PER_REQUEST: usize = 2_250;

/// Ids of directories by replica.
type Reports = BTreeMap<TopicIdPartition, Uuid>;

/// The directories of replicas that the controller has yet to confirm.
#[derive(Default)]
pub struct Assignments(Scheduled<State>);

#[derive(Default)]
struct State {
    waiting: Reports,
    in_flight: Reports,
    attempts: Attempts,
}

impl Assignments {
    /// Adds replicas whose directory is wrong or missing in the metadata.
    pub fn report(&self, misplaced: &[Misplaced]) {
        if misplaced.is_empty() {
            return;
        }
        let mut state = self.0.lock();
        for Misplaced { partition, directory, is_repeated } in misplaced {
            // Each change of the partition reports it again until the image has the directory.
            if *is_repeated || state.in_flight.get(partition) != Some(directory) {
                state.waiting.insert(*partition, *directory);
            }
        }
    }

    #[inline]
    pub fn next_due(&self) -> Mono {
        self.0.next_due()
    }

    /// No controller is known: the next request is due after a pause.
    pub fn postpone(&self, now: Mono) {
        self.0.lock().attempts.postpone(now);
    }

    /// Returns the request that is due at `now`, and counts it as in flight. Drops the waiting reports that are not
    /// current any more.
    pub fn next_request(
        &self,
        broker_id: i32,
        broker_epoch: i64,
        is_current: impl Fn(TopicIdPartition, Uuid) -> bool,
        now: Mono,
    ) -> Option<AssignReplicasToDirsRequest> {
        let mut state = self.0.lock();
        if state.next_due() > now {
            return None;
        }
        state.waiting.retain(|partition, directory| is_current(*partition, *directory));
        while state.in_flight.len() < ASSIGNMENTS_PER_REQUEST
            && let Some((partition, directory)) = state.waiting.pop_first()
        {
            state.in_flight.insert(partition, directory);
        }
        (!state.in_flight.is_empty()).then(|| {
            state.attempts.begin();
            let directories = by_directory(&state.in_flight);
            AssignReplicasToDirsRequest { broker_id, broker_epoch, directories }
        })
    }

    /// Takes the response, `None` when there is none. Replicas that it does not confirm are reported again.
    pub fn answered(&self, response: Option<&AssignReplicasToDirsResponse>, now: Mono) {
        let mut state = self.0.lock();
        let mut unconfirmed = std::mem::take(&mut state.in_flight);
        let valid = response.filter(|response| response.error_code == ErrorCode::None.code());
        for directory in valid.into_iter().flat_map(|response| &response.directories) {
            for topic in &directory.topics {
                let confirmed = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::None.code());
                for partition in confirmed.map(|it| it.partition_index) {
                    unconfirmed.remove(&TopicIdPartition { topic_id: topic.topic_id, partition });
                }
            }
        }
        if unconfirmed.is_empty() {
            state.attempts.succeeded(now);
        } else {
            state.attempts.failed(now);
        }
        for (partition, directory) in unconfirmed {
            state.waiting.entry(partition).or_insert(directory);
        }
    }
}

impl HasDeadline for State {
    #[inline]
    fn next_due(&self) -> Mono {
        if self.waiting.is_empty() { Mono::NEVER } else { self.attempts.next_due() }
    }
}

/// Groups replicas by directory, then by topic.
fn by_directory(reports: &Reports) -> Vec<DirectoryData> {
    let mut directories: BTreeMap<Uuid, BTreeMap<Uuid, Vec<PartitionData>>> = BTreeMap::new();
    for (partition, directory) in reports {
        let topics = directories.entry(*directory).or_default();
        let partition_index = partition.partition;
        topics.entry(partition.topic_id).or_default().push(PartitionData { partition_index });
    }
    let topic = |(topic_id, partitions)| TopicData { topic_id, partitions };
    let directory = |(id, topics): (Uuid, BTreeMap<Uuid, Vec<PartitionData>>)| DirectoryData {
        id,
        topics: topics.into_iter().map(topic).collect(),
    };
    directories.into_iter().map(directory).collect()
}

#[cfg(test)]
mod tests {
    use klamm_wire::assign_replicas_to_dirs::response;

    use super::*;

    const TOPIC: Uuid = Uuid([1; 16]);
    const A: Uuid = Uuid([10; 16]);
    const B: Uuid = Uuid([11; 16]);

    fn report(assignments: &Assignments, replicas: &[(i32, Uuid)]) {
        let misplaced = |&(partition, directory): &(i32, Uuid)| Misplaced {
            partition: TopicIdPartition { topic_id: TOPIC, partition },
            directory,
            is_repeated: false,
        };
        assignments.report(&replicas.iter().map(misplaced).collect::<Vec<_>>());
    }

    /// Directories and partitions in the request that is due. Reports of the partitions in `outdated` are not current.
    fn sent(assignments: &Assignments, outdated: &[i32], ms: u64) -> Vec<(Uuid, Vec<i32>)> {
        let is_current = |id: TopicIdPartition, _| !outdated.contains(&id.partition);
        let request = assignments.next_request(1, 10, is_current, Mono(ms * 1_000)).into_iter();
        let partitions = |directory: DirectoryData| {
            let partitions = directory.topics.into_iter().flat_map(|topic| topic.partitions);
            (directory.id, partitions.map(|partition| partition.partition_index).collect())
        };
        request.flat_map(|request| request.directories).map(partitions).collect()
    }

    fn response(directory: Uuid, partitions: &[(i32, ErrorCode)]) -> AssignReplicasToDirsResponse {
        let partition = |&(partition_index, error): &(i32, ErrorCode)| response::PartitionData {
            partition_index,
            error_code: error.code(),
        };
        let partitions = partitions.iter().map(partition).collect();
        let topics = vec![response::TopicData { topic_id: TOPIC, partitions }];
        let directories = vec![response::DirectoryData { id: directory, topics }];
        AssignReplicasToDirsResponse { directories, ..AssignReplicasToDirsResponse::default() }
    }

    #[test]
    fn reports_are_repeated_until_the_controller_has_confirmed_them() {
        let assignments = Assignments::default();
        report(&assignments, &[(0, A), (1, A), (2, B)]);
        assert_eq!(sent(&assignments, &[], 0), [(A, vec![0, 1]), (B, vec![2])]);
        assignments.answered(None, Mono::ZERO);
        assert_eq!(sent(&assignments, &[], 99), [], "after a pause");
        assert_eq!(sent(&assignments, &[], 100), [(A, vec![0, 1]), (B, vec![2])]);
        let error_code = ErrorCode::NotController.code();
        let refused = AssignReplicasToDirsResponse { error_code, ..response(A, &[(0, ErrorCode::None)]) };
        assignments.answered(Some(&refused), Mono(100_000));
        assert_eq!(sent(&assignments, &[], 300), [(A, vec![0, 1]), (B, vec![2])]);
        let some = response(A, &[(0, ErrorCode::None), (1, ErrorCode::UnknownTopicId)]);
        assignments.answered(Some(&some), Mono(300_000));
        assert_eq!(sent(&assignments, &[], 700), [(A, vec![1]), (B, vec![2])]);
        let directories = [response(A, &[(1, ErrorCode::None)]), response(B, &[(2, ErrorCode::None)])];
        let directories = directories.into_iter().flat_map(|response| response.directories).collect();
        let all = AssignReplicasToDirsResponse { directories, ..AssignReplicasToDirsResponse::default() };
        assignments.answered(Some(&all), Mono(700_000));
        assert_eq!(assignments.next_due(), Mono::NEVER);
    }

    #[test]
    fn newer_reports_replace_older_ones_and_outdated_ones_are_dropped() {
        let assignments = Assignments::default();
        report(&assignments, &[(0, A), (1, A), (2, A)]);
        assert_eq!(sent(&assignments, &[2], 0), [(A, vec![0, 1])]);
        // Moved, and reported again without a change.
        report(&assignments, &[(0, B), (1, A)]);
        assignments.answered(None, Mono::ZERO);
        assert_eq!(sent(&assignments, &[], 100), [(A, vec![1]), (B, vec![0])]);
        assignments.answered(None, Mono(100_000));
        assert_eq!(sent(&assignments, &[0, 1], 300), []);
        assert_eq!(assignments.next_due(), Mono::NEVER);
    }

    #[test]
    fn a_request_has_a_limited_number_of_replicas() {
        let assignments = Assignments::default();
        let replicas: Vec<_> =
            (0..ASSIGNMENTS_PER_REQUEST as i32 + 1).map(|partition| (partition, A)).collect();
        report(&assignments, &replicas);
        let first = sent(&assignments, &[], 0).remove(0).1;
        assert_eq!(first.len(), ASSIGNMENTS_PER_REQUEST);
        let confirmed: Vec<_> = first.into_iter().map(|partition| (partition, ErrorCode::None)).collect();
        assignments.answered(Some(&response(A, &confirmed)), Mono::ZERO);
        assert_eq!(sent(&assignments, &[], 0), [(A, vec![ASSIGNMENTS_PER_REQUEST as i32])]);
    }
}
