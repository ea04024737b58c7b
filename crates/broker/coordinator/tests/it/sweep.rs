//! What goes by itself goes a piece at a time.

use std::collections::BTreeMap;

use klamm_base::{Mono, Now, Uuid};
use klamm_coordinator::group::contract::GroupLimits;
use klamm_coordinator::group::record::GroupRecord;
use klamm_coordinator::group::records::offsets::{OffsetCommitKey, OffsetCommitValue};
use klamm_coordinator::group::shard::{GroupShard, Sweep};
use klamm_coordinator::shard::CoordinatorShard;

const GROUPS: usize = 3;
const PARTITIONS: i32 = 2_500;
/// A little more than the number of offsets in one step of the sweep.
const PIECE: usize = 1_100;

struct Log {
    shard: GroupShard,
    end: i64,
}

impl Log {
    /// Groups that have committed all partitions of a topic, and one of another.
    fn new() -> Log {
        let mut log = Log { shard: GroupShard::default(), end: 0 };
        for group in 0..GROUPS {
            let partitions = (0..PARTITIONS).map(|partition| ("t", partition)).chain([("u", 0)]);
            for (topic, partition) in partitions {
                let (group, topic) = (format!("g{group}"), topic.to_owned());
                let key = OffsetCommitKey { group, topic, partition };
                log.replay(GroupRecord::OffsetCommit(key, Some(OffsetCommitValue::default())));
            }
        }
        log
    }

    fn replay(&mut self, record: GroupRecord) {
        self.shard.replay(self.end, None, record, 0);
        self.end += 1;
        self.shard.commit(self.end);
    }

    /// Carries out a sweep to its end; how many records each piece had.
    fn sweep(&mut self, mut sweep: Sweep) -> Vec<usize> {
        let mut pieces = Vec::new();
        while !sweep.is_over() {
            let now = Now { mono: Mono(1), wall_ms: i64::MAX };
            let result = self.shard.sweep(&mut sweep, &GroupLimits::default(), now);
            assert!(result.is_replayed && result.after.is_empty() && result.responses.is_empty());
            pieces.push(result.records.len());
            result.records.into_iter().for_each(|record| self.replay(record));
        }
        self.shard.validate();
        pieces
    }
}

#[test]
fn offsets_of_a_topic_go_a_piece_at_a_time() {
    let mut log = Log::new();
    let mut sweep = Sweep::default();
    // A topic that was created again with the same name, and deleted too.
    for id in [Uuid::ONE, Uuid::ZERO] {
        sweep.delete_topics(&BTreeMap::from([("t".to_owned(), id)]));
    }
    let pieces = log.sweep(sweep);
    assert!(pieces.iter().all(|records| *records <= PIECE), "{pieces:?}");
    assert_eq!(pieces.iter().sum::<usize>(), GROUPS * PARTITIONS as usize);
    assert_eq!(log.shard.metrics().offsets, GROUPS as u64, "those of the other topic");
}

#[test]
fn old_offsets_go_a_piece_at_a_time_and_their_groups_behind_them() {
    let mut log = Log::new();
    let mut sweep = Sweep::default();
    sweep.expire();
    let pieces = log.sweep(sweep);
    assert!(pieces.iter().all(|records| *records <= PIECE), "{pieces:?}");
    assert_eq!(pieces.iter().sum::<usize>(), GROUPS * (PARTITIONS as usize + 2));
    assert!(log.shard.group_ids().is_empty());
    assert_eq!(log.shard.metrics().offset_expirations, GROUPS as u64 * (PARTITIONS as u64 + 1));
}
