//! Requests for changed ISRs to the controller (Kafka: `DefaultAlterPartitionManager`). At most one is in flight; the
//! next one has the changes that were proposed meanwhile.

use std::collections::BTreeMap;

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, Mono, TopicIdPartition};
use klamm_node_host::waiting::scheduled::{HasDeadline, Scheduled};
use klamm_replica::{IsrDecision, IsrProposal};
use klamm_wire::alter_partition::request::{BrokerState, PartitionData, TopicData};
use klamm_wire::{AlterPartitionRequest, AlterPartitionResponse};

/// Pause after a request without a valid response (Kafka: `DefaultAlterPartitionManager`).
const RETRY_MS: i64 = 50;

/// Maximum number of partitions in a request. The controller decides nothing else meanwhile, and it closes the connection
/// when a request needs more than `klamm.max.decoded.request.bytes`.
const PARTITIONS_MAX: usize = 10_000;

/// Response of the controller to one proposal.
pub type IsrResponse = Result<IsrDecision, ErrorCode>;

/// Numbers of changes since the start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IsrCounts {
    pub shrinks: u64,
    pub expands: u64,
    pub failed: u64,
}

/// The changes of ISRs that wait for the controller.
#[derive(Default)]
pub struct IsrChanges {
    state: Scheduled<State>,
    counts: Mutex<IsrCounts>,
}

#[derive(Default)]
struct State {
    waiting: BTreeMap<TopicIdPartition, IsrProposal>,
    in_flight: BTreeMap<TopicIdPartition, IsrProposal>,
    next: Mono,
}

impl IsrChanges {
    /// Counts the response to a change of an ISR that had `members`.
    pub fn count(&self, members: usize, response: &IsrResponse) {
        let mut counts = self.counts.lock();
        match response {
            Ok(decision) if decision.isr.len() < members => counts.shrinks += 1,
            Ok(decision) if decision.isr.len() > members => counts.expands += 1,
            Ok(_) => {}
            Err(_) => counts.failed += 1,
        }
    }

    pub fn counts(&self) -> IsrCounts {
        *self.counts.lock()
    }

    /// Adds a change. It replaces an earlier one of the same partition, which its leader has given up.
    pub fn propose(&self, partition: TopicIdPartition, proposal: IsrProposal) {
        self.state.lock().waiting.insert(partition, proposal);
    }

    pub fn next_due(&self) -> Mono {
        self.state.next_due()
    }

    /// No controller is known: the next request is due after a pause.
    pub fn pause(&self, now: Mono) {
        self.state.lock().next = now.plus_ms(RETRY_MS);
    }

    /// Returns the request that is due at `now`, and counts it as in flight.
    pub fn next_request(
        &self,
        broker_id: i32,
        broker_epoch: i64,
        now: Mono,
    ) -> Option<AlterPartitionRequest> {
        let mut state = self.state.lock();
        if state.next_due() > now {
            return None;
        }
        let first_left = state.waiting.keys().nth(PARTITIONS_MAX).copied();
        let left = first_left.map(|id| state.waiting.split_off(&id)).unwrap_or_default();
        state.in_flight = std::mem::replace(&mut state.waiting, left);
        let mut topics: Vec<TopicData> = Vec::new();
        for (TopicIdPartition { topic_id, partition }, proposal) in &state.in_flight {
            let partition = partition_data(*partition, proposal);
            match topics.last_mut().filter(|topic| topic.topic_id == *topic_id) {
                Some(topic) => topic.partitions.push(partition),
                None => topics.push(TopicData { topic_id: *topic_id, partitions: vec![partition] }),
            }
        }
        Some(AlterPartitionRequest { broker_id, broker_epoch, topics })
    }

    /// Takes the response, `None` when there is none. Returns the response to each proposal. Without a valid response, the
    /// request is repeated.
    pub fn answered(
        &self,
        response: Option<&AlterPartitionResponse>,
        now: Mono,
    ) -> Vec<(TopicIdPartition, IsrProposal, IsrResponse)> {
        let mut state = self.state.lock();
        let in_flight = std::mem::take(&mut state.in_flight);
        let valid = response.filter(|response| response.error_code == 0);
        match valid {
            Some(response) => {
                let mut answers = answers(response);
                let all_decided = answers.len() == in_flight.len() && answers.values().all(Result::is_ok);
                state.next = if all_decided { now } else { now.plus_ms(RETRY_MS) };
                // One that the controller has left out is repeated.
                let mut answered = Vec::with_capacity(in_flight.len());
                for (id, proposal) in in_flight {
                    let answer = answers.remove(&id).unwrap_or(Err(ErrorCode::UnknownServerError));
                    answered.push((id, proposal, answer));
                }
                answered
            }
            None => {
                state.next = now.plus_ms(RETRY_MS);
                for (id, proposal) in in_flight {
                    state.waiting.entry(id).or_insert(proposal);
                }
                Vec::new()
            }
        }
    }
}

impl HasDeadline for State {
    fn next_due(&self) -> Mono {
        if self.waiting.is_empty() || !self.in_flight.is_empty() { Mono::NEVER } else { self.next }
    }
}

fn partition_data(partition_index: i32, proposal: &IsrProposal) -> PartitionData {
    let IsrProposal { leader_epoch, partition_epoch, isr, .. } = proposal;
    let with_epoch = |&(broker_id, broker_epoch): &(i32, i64)| BrokerState { broker_id, broker_epoch };
    PartitionData {
        partition_index,
        leader_epoch: *leader_epoch,
        new_isr_with_epochs: isr.iter().map(with_epoch).collect(),
        leader_recovery_state: IsrProposal::LEADER_RECOVERY_STATE,
        partition_epoch: *partition_epoch,
        ..PartitionData::default()
    }
}

fn answers(response: &AlterPartitionResponse) -> BTreeMap<TopicIdPartition, IsrResponse> {
    let topics = response.topics.iter();
    let parts = topics.flat_map(|topic| topic.partitions.iter().map(|data| (topic.topic_id, data)));
    let parts = parts.map(|(topic_id, data)| {
        let answer = match ErrorCode::from_code(data.error_code) {
            ErrorCode::None => Ok(IsrDecision {
                leader_epoch: data.leader_epoch,
                partition_epoch: data.partition_epoch,
                isr: data.isr.clone(),
            }),
            error => Err(error),
        };
        (TopicIdPartition { topic_id, partition: data.partition_index }, answer)
    });
    parts.collect()
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;
    use klamm_wire::alter_partition::response::{PartitionData, TopicData};

    use super::*;

    const T: Uuid = Uuid([1; 16]);

    fn id(partition: i32) -> TopicIdPartition {
        TopicIdPartition { topic_id: T, partition }
    }

    fn proposal(partition_epoch: i32) -> IsrProposal {
        IsrProposal { leader_epoch: 3, partition_epoch, isr: vec![(1, 10), (2, 20)], previous: vec![1] }
    }

    /// Partitions in the request that is due.
    fn sent(changes: &IsrChanges, now: Mono) -> Vec<i32> {
        let request = changes.next_request(1, 10, now).into_iter();
        let partitions = request.flat_map(|request| request.topics).flat_map(|topic| topic.partitions);
        partitions.map(|partition| partition.partition_index).collect()
    }

    fn response(error_codes: &[(i32, i16)]) -> AlterPartitionResponse {
        let partition = |&(partition_index, error_code): &(i32, i16)| PartitionData {
            partition_index,
            error_code,
            leader_epoch: 3,
            partition_epoch: 6,
            isr: vec![1, 2],
            ..PartitionData::default()
        };
        let partitions = error_codes.iter().map(partition).collect();
        AlterPartitionResponse {
            topics: vec![TopicData { topic_id: T, partitions }],
            ..AlterPartitionResponse::default()
        }
    }

    #[test]
    fn changes_wait_for_the_request_in_flight() {
        let changes = IsrChanges::default();
        assert_eq!(changes.next_due(), Mono::NEVER);
        changes.propose(id(0), proposal(5));
        assert_eq!(sent(&changes, Mono(1)), [0]);
        changes.propose(id(1), proposal(5));
        changes.propose(id(2), proposal(5));
        assert_eq!((changes.next_due(), sent(&changes, Mono(1))), (Mono::NEVER, vec![]));
        let answered = changes.answered(Some(&response(&[(0, 0)])), Mono(2));
        let decision = IsrDecision { leader_epoch: 3, partition_epoch: 6, isr: vec![1, 2] };
        assert_eq!(answered, [(id(0), proposal(5), Ok(decision))]);
        assert_eq!(sent(&changes, Mono(2)), [1, 2]);
    }

    #[test]
    fn many_changes_take_several_requests() {
        let (changes, last) = (IsrChanges::default(), PARTITIONS_MAX as i32);
        (0..=last).for_each(|partition| changes.propose(id(partition), proposal(5)));
        let first: Vec<_> = sent(&changes, Mono(1)).into_iter().map(|partition| (partition, 0)).collect();
        assert_eq!(changes.answered(Some(&response(&first)), Mono(2)).len(), PARTITIONS_MAX);
        assert_eq!(sent(&changes, Mono(2)), [last]);
    }

    #[test]
    fn without_a_response_changes_are_sent_again_unless_there_are_newer_ones() {
        let changes = IsrChanges::default();
        changes.propose(id(0), proposal(5));
        changes.propose(id(1), proposal(5));
        sent(&changes, Mono(0));
        changes.propose(id(1), proposal(7));
        assert_eq!(changes.answered(None, Mono(0)), []);
        assert_eq!(sent(&changes, Mono(0)), Vec::<i32>::new(), "after a pause");
        assert_eq!(sent(&changes, Mono(50_000)), [0, 1]);
        // The controller leaves out 0, and refuses 1.
        let refused =
            changes.answered(Some(&response(&[(1, ErrorCode::IneligibleReplica.code())])), Mono(50_000));
        let told = |(id, proposal, answer): (TopicIdPartition, IsrProposal, IsrResponse)| {
            (id.partition, proposal.partition_epoch, answer.err())
        };
        let refused: Vec<_> = refused.into_iter().map(told).collect();
        assert_eq!(
            refused,
            [(0, 5, Some(ErrorCode::UnknownServerError)), (1, 7, Some(ErrorCode::IneligibleReplica)),]
        );
    }
}
