//! The topics of which this broker may have acknowledged records that are not synced (ADR 0013).
//!
//! A change to `klamm.durability=commit` reaches the disk before the older records do. So a file lists the topics with
//! `os`, and keeps them after such a change until those records are synced.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{TopicIdPartition, TopicPartition, Uuid};
use klamm_log::{Checkpoint, LogDir, LogFault, topic_id_entry};
use klamm_replica::Acknowledge;

use crate::partitions::Partition;

#[derive(Default)]
pub struct UnsyncedTopics(Mutex<State>);

#[derive(Default)]
struct State {
    /// The content of the file; `None` if it is unknown.
    listed: Option<BTreeMap<TopicPartition, i64>>,
    /// The log end of each replica of a listed topic when it was first seen with `commit`. A busy log is never synced up to
    /// its present end.
    ends: BTreeMap<TopicIdPartition, i64>,
}

impl State {
    fn contains(&self, name: &TopicPartition, topic_id: Uuid) -> bool {
        self.listed.as_ref().is_none_or(|listed| listed.get(name) == Some(&topic_id_entry(topic_id)))
    }
}

impl UnsyncedTopics {
    /// Reads the file. After a fault, all topics count as listed.
    pub fn read(&self, log_dir: &LogDir) -> Result<(), LogFault> {
        self.0.lock().listed = Some(log_dir.read_checkpoint(Checkpoint::UnsyncedTopics)?);
        Ok(())
    }

    pub fn contains(&self, topic: &Arc<str>, topic_id: Uuid) -> bool {
        self.0.lock().contains(&TopicPartition::new(topic.clone(), 0), topic_id)
    }

    /// Writes the file if the list has changed.
    pub fn update<'a>(
        &self,
        log_dir: &LogDir,
        partitions: impl Iterator<Item = &'a Arc<Partition>>,
    ) -> Result<(), LogFault> {
        let mut state = self.0.lock();
        let earlier_ends = std::mem::take(&mut state.ends);
        let mut listed = BTreeMap::new();
        for partition in partitions {
            let name = TopicPartition::new(partition.topic.clone(), 0);
            let replica = partition.lock();
            let mut is_unsynced = replica.acknowledge == Acknowledge::Written;
            if !is_unsynced && state.contains(&name, partition.topic_id()) {
                let ends = replica.log.ends();
                // The log may have been truncated since.
                let end =
                    earlier_ends.get(&partition.id).copied().unwrap_or(i64::MAX).min(ends.assigned.offset);
                state.ends.insert(partition.id, end);
                is_unsynced = ends.durable < end;
            }
            if is_unsynced {
                listed.insert(name, topic_id_entry(partition.topic_id()));
            }
        }
        if state.listed.as_ref() != Some(&listed) {
            state.listed = None;
            log_dir
                .write_checkpoint(Checkpoint::UnsyncedTopics, listed.iter().map(|(name, id)| (name, *id)))?;
            state.listed = Some(listed);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};

    use super::*;
    use crate::partitions::TransactionCheck;
    use crate::partitions::test_partition::{self, NOW};

    #[test]
    fn a_topic_stays_listed_until_the_records_from_before_the_change_are_synced() {
        let partition =
            test_partition::partition("t", test_partition::settings().topic_config(&Default::default()));
        let log_dir = &partition.directory.log_dir;
        let append = || {
            let mut builder = BatchBuilder::new(BatchOptions::default());
            builder.append(1_000, None, Some(b"value"), &[]).expect("a small record fits");
            let batch = builder.build(&mut Scratch::new());
            partition.append_as_coordinator(batch, TransactionCheck::Nothing, 0, NOW).expect("appended");
        };
        let topics = UnsyncedTopics::default();
        let is_listed = || {
            topics.update(log_dir, [&partition].into_iter()).expect("a good disk");
            let after_crash = UnsyncedTopics::default();
            after_crash.read(log_dir).expect("a good disk");
            after_crash.contains(&partition.topic, partition.topic_id())
        };
        append();
        test_partition::write(&partition);
        assert!(is_listed());
        partition.lock().acknowledge = Acknowledge::Durable;
        assert!(is_listed());
        partition.flush(&mut partition.lock());
        test_partition::write(&partition);
        while partition.directory.writer.has_sync_work() {
            for done in partition.directory.writer.sync_turn() {
                partition.on_progress(&done.progress, &mut Default::default());
            }
        }
        append();
        assert!(!is_listed(), "later records are synced before they are acknowledged");
    }
}
