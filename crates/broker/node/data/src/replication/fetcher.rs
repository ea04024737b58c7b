//! Fetches from one leader (Kafka: `ReplicaFetcherThread`). At most one request is in flight.
//!
//! ```text
//! a partition's next step      request
//! Fetch                        Fetch with all such partitions, in one session
//! LatestOffset, EarliestOffset ListOffsets, before the next Fetch
//! any, but the replica is behind none: the partition moves to the fetcher for such replicas
//! later, after an error        the session leaves the partition out until then
//! throttled, and behind        the same
//! when its records are written none for any partition until then: an unchanged session would fetch them again
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::{ErrorCode, Mono, TopicIdPartition};
use klamm_replica::Step;
use klamm_replica::fetch_session::{NextFetch, PartitionFetch, SessionRequester};

use crate::partitions::{NextStep, Partition};

/// Maximum bytes of a partition in the first response, which tells whether the replica is behind. The others do not wait
/// for its old records.
const FIRST_MAX_BYTES: i32 = 64 * 1024;

/// State of the fetches from one leader.
pub struct Fetcher {
    /// This fetcher is for replicas that are behind.
    catches_up: bool,
    followed: BTreeMap<TopicIdPartition, Arc<Partition>>,
    session: SessionRequester<TopicIdPartition>,
    /// Partitions whose next step may have changed since the last request.
    changed: BTreeSet<TopicIdPartition>,
    /// Partitions that belong to the other fetcher of the pair.
    misplaced: BTreeSet<TopicIdPartition>,
    /// Partitions that wait after an error, by the end of the pause.
    paused: BTreeSet<(Mono, TopicIdPartition)>,
    /// ListOffsets in flight.
    offsets: Vec<(Arc<Partition>, Step)>,
    is_in_flight: bool,
    /// The request that was in flight at [`Fetcher::begin_draining`] has not ended.
    is_draining: bool,
    /// End of the pause after the last request without a valid response.
    last_failure: Option<Mono>,
    /// No request before this time.
    next: Mono,
}

/// The next request to a leader.
pub enum FetcherRequest {
    Fetch(NextFetch<TopicIdPartition>),
    Offsets(Vec<(Arc<Partition>, Step)>),
}

impl Fetcher {
    pub fn new(catches_up: bool) -> Fetcher {
        Fetcher {
            catches_up,
            followed: BTreeMap::new(),
            session: SessionRequester::default(),
            changed: BTreeSet::new(),
            misplaced: BTreeSet::new(),
            paused: BTreeSet::new(),
            offsets: Vec::new(),
            is_in_flight: false,
            is_draining: false,
            last_failure: None,
            next: Mono::ZERO,
        }
    }

    /// Adds a partition, or takes note that its term has changed.
    pub fn follow(&mut self, partition: &Arc<Partition>) {
        self.followed.insert(partition.id, partition.clone());
        self.changed.insert(partition.id);
    }

    pub fn followed(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.followed.values()
    }

    pub fn follows(&self, id: TopicIdPartition) -> bool {
        self.followed.contains_key(&id)
    }

    pub fn forget(&mut self, id: TopicIdPartition) {
        self.followed.remove(&id);
        self.session.forget(id);
    }

    pub fn is_in_flight(&self) -> bool {
        self.is_in_flight
    }

    /// The next step of a partition may have changed.
    pub fn changed(&mut self, id: TopicIdPartition) {
        self.changed.insert(id);
    }

    /// Takes note that a partition has paused, and of the request in flight.
    pub fn begin_draining(&mut self, id: TopicIdPartition) {
        self.changed.insert(id);
        self.is_draining = self.is_in_flight;
    }

    pub fn is_draining(&self) -> bool {
        self.is_draining
    }

    pub fn last_failure(&self) -> Option<Mono> {
        self.last_failure
    }

    pub fn has_misplaced(&self) -> bool {
        !self.misplaced.is_empty()
    }

    /// Removes and returns the partitions that belong to the other fetcher of the pair.
    pub fn take_misplaced(&mut self) -> Vec<Arc<Partition>> {
        let ids = std::mem::take(&mut self.misplaced);
        let partitions = ids.iter().filter_map(|id| self.followed.get(id).cloned()).collect();
        ids.into_iter().for_each(|id| self.forget(id));
        partitions
    }

    /// Every partition's next step may have changed.
    pub fn all_changed(&mut self) {
        self.changed.extend(self.followed.keys());
    }

    /// When a request is due without an event; events are responses, written records and new metadata.
    pub fn next_due(&self) -> Mono {
        if self.is_in_flight {
            return Mono::NEVER;
        }
        let resumed = self.paused.first().map_or(Mono::NEVER, |(at, _)| *at);
        let waits = !self.changed.is_empty() || !self.session.is_empty();
        if waits && self.next > Mono::ZERO { self.next } else { resumed.max(self.next) }
    }

    /// Returns the request that is due at `now`, and counts it as in flight. `max_bytes` per partition; `throttled`: when a
    /// partition that is not in the ISR may be fetched again.
    pub fn next_request(
        &mut self,
        max_bytes: i32,
        throttled: impl Fn(&Partition) -> Option<Mono>,
        now: Mono,
    ) -> Option<FetcherRequest> {
        if self.is_in_flight || now < self.next {
            return None;
        }
        self.next = Mono::ZERO;
        self.end_pauses(now);
        let mut offsets = Vec::new();
        let mut unwritten = BTreeSet::new();
        for id in std::mem::take(&mut self.changed) {
            let Some(partition) = self.followed.get(&id) else { continue };
            match partition.next_step(now) {
                NextStep::Due { lag: Some(1..), .. } | NextStep::WhenWritten { lag: Some(1..) }
                    if !self.catches_up =>
                {
                    self.session.forget(id);
                    self.misplaced.insert(id);
                }
                NextStep::Due { lag, .. }
                    if lag != Some(0)
                        && let Some(at) = throttled(partition) =>
                {
                    self.session.forget(id);
                    self.paused.insert((at, id));
                }
                NextStep::Due { step, log_start, lag, is_informed } => {
                    // The partition stays in the requests until the other fetcher takes it.
                    if lag == Some(0) && self.catches_up {
                        self.misplaced.insert(id);
                    }
                    let max_bytes = if lag.is_none() { max_bytes.min(FIRST_MAX_BYTES) } else { max_bytes };
                    match fetch_of(step, log_start, max_bytes) {
                        Some(fetch) if is_informed => self.session.ask(id, fetch),
                        Some(fetch) => self.session.ask_again(id, fetch),
                        None => {
                            self.session.forget(id);
                            offsets.push((partition.clone(), step));
                        }
                    }
                }
                NextStep::At(at) => {
                    self.session.forget(id);
                    self.paused.insert((at, id));
                }
                NextStep::WhenWritten { .. } => drop(unwritten.insert(id)),
                NextStep::None => self.session.forget(id),
            }
        }
        if !unwritten.is_empty() {
            self.changed = unwritten;
            self.changed.extend(offsets.iter().map(|(partition, _)| partition.id));
            return None;
        }
        let request = match offsets.is_empty() {
            true if self.session.is_empty() => return None,
            true => FetcherRequest::Fetch(self.session.next_fetch()),
            false => {
                self.offsets.clone_from(&offsets);
                FetcherRequest::Offsets(offsets)
            }
        };
        self.is_in_flight = true;
        Some(request)
    }

    fn end_pauses(&mut self, now: Mono) {
        while let Some(resumed) = self.paused.first().copied().filter(|(at, _)| *at <= now) {
            self.paused.remove(&resumed);
            self.changed.insert(resumed.1);
        }
    }

    /// The partition and the step that a part of a Fetch response belongs to.
    pub fn fetched(&self, id: TopicIdPartition) -> Option<(Arc<Partition>, Step)> {
        let PartitionFetch { fetch_offset, current_leader_epoch, last_fetched_epoch, .. } =
            *self.session.asked(id)?;
        let step = Step::Fetch { offset: fetch_offset, current_leader_epoch, last_fetched_epoch };
        Some((self.followed.get(&id)?.clone(), step))
    }

    /// Takes the partitions and steps of the ListOffsets in flight.
    pub fn take_offsets(&mut self) -> Vec<(Arc<Partition>, Step)> {
        std::mem::take(&mut self.offsets)
    }

    /// Reports the error code and session id of a Fetch response.
    pub fn session_answered(&mut self, error: ErrorCode, session_id: i32) {
        self.session.answered(error, session_id);
    }

    /// The parts of a response are applied to their partitions.
    pub fn applied(&mut self, ids: impl IntoIterator<Item = TopicIdPartition>) {
        self.is_in_flight = false;
        self.is_draining = false;
        self.changed.extend(ids);
    }

    /// There is no valid response: the next request follows after a pause. This one ends with [`Fetcher::applied`].
    pub fn failed(&mut self, next: Mono) {
        self.session.failed();
        let offsets = self.take_offsets();
        self.changed.extend(offsets.iter().map(|(partition, _)| partition.id));
        self.next = next;
        self.last_failure = Some(next);
    }
}

/// What a Fetch asks for a step; `None` for the steps of ListOffsets.
fn fetch_of(step: Step, log_start_offset: i64, max_bytes: i32) -> Option<PartitionFetch> {
    match step {
        Step::Fetch { offset, current_leader_epoch, last_fetched_epoch } => Some(PartitionFetch {
            fetch_offset: offset,
            max_bytes,
            current_leader_epoch,
            last_fetched_epoch,
            log_start_offset,
        }),
        Step::LatestOffset { .. } | Step::EarliestOffset { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;

    use super::*;

    /// A time in the past would make the broker ask again and again until the pause ends.
    #[test]
    fn nothing_is_due_during_the_pause_after_a_failure() {
        let mut fetcher = Fetcher::new(false);
        fetcher.paused.insert((Mono(1_000), TopicIdPartition { topic_id: Uuid::ZERO, partition: 0 }));
        assert_eq!(fetcher.next_due(), Mono(1_000));
        fetcher.failed(Mono(5_000));
        assert_eq!(fetcher.next_due(), Mono(5_000));
    }
}
