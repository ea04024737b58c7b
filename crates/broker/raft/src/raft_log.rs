//! Rules for the logs of a leader and of the replicas that copy it (Kafka: `RaftLog`, `KafkaRaftLog`, KIP-595, KIP-630).
//!
//! | Log end of the replica | Next step of the replica |
//! |---|---|
//! | 0, and the leader has a snapshot | copies the newest snapshot |
//! | below the leader's log start, or the records there are others | copies the newest snapshot |
//! | after records that the leader's log does not have | truncates its log |
//! | in the leader's log | copies records |

use crate::OffsetAndEpoch;

/// A log and its snapshots. Offset 0 with epoch 0 is the id of the bootstrap snapshot, which is not copied.
pub trait RaftLog {
    /// Offset of the first record.
    fn start(&self) -> i64;

    /// Log end, and the epoch of the last record; that of the newest snapshot if the log is empty.
    fn end(&self) -> OffsetAndEpoch;

    /// The last epoch in the log that is not above `epoch`, and its end. For an epoch before the first one, `epoch` and the
    /// log start; for one after the last, [`RaftLog::end`].
    fn end_of_epoch(&self, epoch: i32) -> OffsetAndEpoch;

    fn oldest_snapshot(&self) -> Option<OffsetAndEpoch>;

    fn newest_snapshot(&self) -> Option<OffsetAndEpoch>;

    /// Compares the log end of a replica with this leader's log.
    fn next_step(&self, end: OffsetAndEpoch) -> CopyStep {
        let newest = self.newest_snapshot().filter(|id| id.offset > 0);
        if end.offset == 0 {
            // Copying the newest snapshot takes less time than copying the log that it covers.
            return newest.map_or(CopyStep::Records, CopyStep::Snapshot);
        }
        let start = self.start();
        if let Some((oldest, newest)) = self.oldest_snapshot().zip(newest)
            && (end.offset < start
                || (end.offset == start && end.epoch != oldest.epoch)
                || end.epoch < oldest.epoch)
        {
            return CopyStep::Snapshot(newest);
        }
        let common = self.end_of_epoch(end.epoch);
        match common.epoch == end.epoch && end.offset <= common.offset {
            true => CopyStep::Records,
            false => CopyStep::Truncate(common),
        }
    }

    /// Offset to which this replica truncates its log. `diverging` is the last common epoch, and its end in the leader's log.
    fn truncation_offset(&self, diverging: OffsetAndEpoch) -> i64 {
        let own = self.end_of_epoch(diverging.epoch);
        let is_common = own.epoch == diverging.epoch || diverging.epoch == 0;
        if is_common { own.offset.min(diverging.offset) } else { own.offset }
    }
}

/// Next step of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyStep {
    Records,
    /// Truncate the log to the end of this epoch.
    Truncate(OffsetAndEpoch),
    /// Copy this snapshot.
    Snapshot(OffsetAndEpoch),
}

/// Whether the log must start again at the end of the snapshot: it has not all records of the snapshot, or others (Kafka:
/// `KafkaRaftLog.truncateToLatestSnapshot`). This happens when a process ends after it has copied a snapshot.
pub fn is_replaced(log_end: OffsetAndEpoch, snapshot: OffsetAndEpoch) -> bool {
    !log_end.is_as_new_as(snapshot)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(offset: i64, epoch: i32) -> OffsetAndEpoch {
        OffsetAndEpoch { offset, epoch }
    }

    /// A log from 100 to 150 with records of the epochs 3, 5 from 120 on, and 7 from 140 on.
    struct Sample;

    impl RaftLog for Sample {
        fn start(&self) -> i64 {
            100
        }

        fn end(&self) -> OffsetAndEpoch {
            at(150, 7)
        }

        fn end_of_epoch(&self, epoch: i32) -> OffsetAndEpoch {
            match epoch {
                ..3 => at(100, epoch),
                3..5 => at(120, 3),
                5..7 => at(140, 5),
                7.. => self.end(),
            }
        }

        fn oldest_snapshot(&self) -> Option<OffsetAndEpoch> {
            Some(at(100, 3))
        }

        fn newest_snapshot(&self) -> Option<OffsetAndEpoch> {
            Some(at(130, 5))
        }
    }

    #[test]
    fn a_replica_copies_what_its_log_end_requires() {
        let cases = [
            (at(0, 0), CopyStep::Snapshot(at(130, 5))),
            (at(99, 3), CopyStep::Snapshot(at(130, 5))),
            (at(100, 4), CopyStep::Snapshot(at(130, 5))),
            // A long log without the committed records.
            (at(170, 2), CopyStep::Snapshot(at(130, 5))),
            (at(100, 3), CopyStep::Records),
            (at(120, 3), CopyStep::Records),
            (at(150, 7), CopyStep::Records),
            (at(121, 3), CopyStep::Truncate(at(120, 3))),
            (at(110, 4), CopyStep::Truncate(at(120, 3))),
            (at(160, 6), CopyStep::Truncate(at(140, 5))),
        ];
        for (end, expected) in cases {
            assert_eq!(Sample.next_step(end), expected, "{end:?}");
        }
    }

    #[test]
    fn a_log_is_truncated_to_the_end_of_the_last_common_epoch() {
        let cases =
            [(at(110, 3), 110), (at(130, 3), 120), (at(145, 6), 140), (at(90, 0), 90), (at(160, 8), 150)];
        for (diverging, expected) in cases {
            assert_eq!(Sample.truncation_offset(diverging), expected, "{diverging:?}");
        }
    }

    #[test]
    fn a_copied_snapshot_replaces_a_log_without_its_records() {
        assert!(is_replaced(at(0, 0), at(100, 3)) && is_replaced(at(99, 3), at(100, 3)));
        assert!(is_replaced(at(170, 2), at(100, 3)), "a longer log of an earlier epoch");
        assert!(!is_replaced(at(100, 3), at(100, 3)) && !is_replaced(at(101, 4), at(100, 3)));
    }
}
