//! Which replicas may lack records, and the reports by which the controller elects the best one (ADR 0013).
//!
//! A state lasts until the replica is in the ISR of a leader. `Torn` and worse ones are also in a file, because the next start
//! would not find the damage that this one has cut off.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::owned::Mutex;
use klamm_base::{TopicIdPartition, TopicPartition};
use klamm_log::{Checkpoint, LogDir, LogFault};
use klamm_metadata::image::PartitionRegistration;
use klamm_metadata::{LogState, MetadataImage};
use klamm_replica::Role;
use klamm_wire::broker_heartbeat::LogReport;

use super::{Partition, Partitions};

/// The states of this broker's replicas. Partitions with one replica have none.
#[derive(Default)]
pub struct LogStates(Mutex<State>, Writing);

/// Held while the file is written.
type Writing = Mutex<()>;

#[derive(Default)]
struct State {
    /// The replicas that are not `Complete`.
    incomplete: BTreeMap<TopicIdPartition, LogState>,
    /// Partitions that had no leader in some image.
    leaderless: BTreeSet<TopicIdPartition>,
    /// Replicas that were fenced while they led.
    deposed: BTreeSet<TopicIdPartition>,
    is_file_outdated: bool,
}

impl LogStates {
    pub fn get(&self, id: TopicIdPartition) -> LogState {
        self.0.lock().incomplete.get(&id).copied().unwrap_or(LogState::Complete)
    }

    /// Stores a state, unless the replica has a worse one.
    pub fn note(&self, id: TopicIdPartition, found: LogState) {
        if found > self.get(id) {
            let mut state = self.0.lock();
            state.incomplete.insert(id, found);
            state.is_file_outdated |= found >= LogState::Torn;
        }
    }

    /// A replica was fenced while it led. It may have the only copy of records with `acks=1`.
    pub fn note_deposed(&self, id: TopicIdPartition) {
        self.0.lock().deposed.insert(id);
    }

    /// Whether records above the high watermark of a replica may have been acknowledged, so that it must keep a copy of
    /// those that it removes.
    pub fn may_have_acknowledged_all(&self, id: TopicIdPartition) -> bool {
        let state = self.0.lock();
        state.incomplete.contains_key(&id) || state.deposed.contains(&id)
    }

    /// Applies the metadata of a replica's partition. Returns whether the controller needs a report.
    pub fn apply(&self, id: TopicIdPartition, registration: &PartitionRegistration, node_id: i32) -> bool {
        let mut state = self.0.lock();
        if registration.has_leader() && registration.isr.contains(&node_id) {
            state.deposed.remove(&id);
            let before = state.incomplete.remove(&id);
            state.is_file_outdated |= before >= Some(LogState::Torn);
        }
        let is_due = !registration.has_leader() && registration.replicas.len() > 1;
        if is_due {
            state.leaderless.insert(id);
        }
        is_due
    }

    /// The logs of the partitions without a leader. Before the broker `is_serving`, they do not follow the image, and all
    /// partitions are searched.
    pub fn reports(
        &self,
        partitions: &Partitions,
        image: &MetadataImage,
        node_id: i32,
        is_serving: bool,
    ) -> Vec<LogReport> {
        let leaderless = |id: &TopicIdPartition| {
            let found = image.topics.partition(id.topic_id, id.partition);
            found.filter(|it| !it.has_leader() && it.replicas.len() > 1 && it.replicas.contains(&node_id))
        };
        let mut ids = Vec::new();
        for topic in image.topics.iter().take_while(|_| !is_serving) {
            let all =
                topic.partitions().map(|(partition, _)| TopicIdPartition { topic_id: topic.id, partition });
            ids.extend(all.filter(|id| leaderless(id).is_some()));
        }
        if is_serving {
            ids.extend(self.0.lock().leaderless.iter().copied());
        }
        let report = |id: TopicIdPartition| {
            let leader_epoch = leaderless(&id)?.leader_epoch;
            let (log, state) = match partitions.by_id(id.topic_id, id.partition) {
                Some(partition) => (partition.last_epochs(leader_epoch)?, self.get(id)),
                None => {
                    let empty = LogReport { last_epoch: -1, prior_epoch: -1, ..LogReport::default() };
                    (empty, self.get(id).max(LogState::Lost))
                }
            };
            Some(LogReport {
                topic_id: id.topic_id,
                partition: id.partition,
                leader_epoch,
                state: state as i8,
                ..log
            })
        };
        ids.into_iter().filter_map(report).collect()
    }

    /// Forgets the partitions that have a leader or are gone. `image` is the one that is being applied.
    pub fn forget_others(&self, image: &MetadataImage) {
        let has_no_leader = |id: &TopicIdPartition| {
            image.topics.partition(id.topic_id, id.partition).is_some_and(|it| !it.has_leader())
        };
        let mut state = self.0.lock();
        state.leaderless.retain(has_no_leader);
        state.deposed.retain(|id| image.topics.by_id(id.topic_id).is_some());
    }

    /// Adds the states in the file of a directory.
    pub fn read(&self, log_dir: &LogDir, image: &MetadataImage) -> Result<(), LogFault> {
        let read = log_dir.read_checkpoint(Checkpoint::Incomplete);
        self.0.lock().is_file_outdated |= !read.as_ref().is_ok_and(BTreeMap::is_empty);
        for (name, number) in read? {
            if let Some(topic) = image.topics.by_name(&name.topic) {
                self.note(
                    TopicIdPartition { topic_id: topic.id, partition: name.partition },
                    LogState::from_number(number),
                );
            }
        }
        Ok(())
    }

    /// Writes the file if it is outdated. Waits if another thread is writing it.
    pub fn write(&self, log_dir: &LogDir, image: &MetadataImage) -> Result<(), LogFault> {
        let _alone = self.1.lock();
        let mut state = self.0.lock();
        if !std::mem::take(&mut state.is_file_outdated) {
            return Ok(());
        }
        let named = |(id, state): (&TopicIdPartition, &LogState)| {
            let topic = image.topics.by_id(id.topic_id).filter(|_| *state >= LogState::Torn)?;
            Some((TopicPartition::new(topic.name.clone(), id.partition), *state as i64))
        };
        let entries: Vec<(TopicPartition, i64)> = state.incomplete.iter().filter_map(named).collect();
        drop(state);
        let written =
            log_dir.write_checkpoint(Checkpoint::Incomplete, entries.iter().map(|(name, it)| (name, *it)));
        written.inspect_err(|_| self.0.lock().is_file_outdated = true)
    }
}

impl Partition {
    /// The last epochs and the end of the log; `None` while the log may still change in an earlier leader epoch.
    fn last_epochs(&self, leader_epoch: i32) -> Option<LogReport> {
        let state = self.lock();
        let is_final = match state.replica.role() {
            Role::NoRole | Role::Offline => true,
            Role::Follower(follower) => follower.term().leader_epoch == leader_epoch,
            Role::Leader(_) => false,
        };
        let ends = state.log.ends();
        let end = if state.log.is_offline() { ends.written.offset } else { ends.assigned.offset };
        let epoch_before =
            |end: i64| state.log.epoch_for_offset(end - 1).filter(|_| end > ends.log_start).unwrap_or(-1);
        let last_epoch = epoch_before(end);
        let last_epoch_start =
            if last_epoch > 0 { state.log.end_offset_for_epoch(last_epoch - 1).1 } else { 0 };
        let prior_epoch = epoch_before(last_epoch_start);
        is_final.then(|| LogReport {
            last_epoch,
            end_offset: end,
            prior_epoch,
            last_epoch_start,
            ..LogReport::default()
        })
    }
}
