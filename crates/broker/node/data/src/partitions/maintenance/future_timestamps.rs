//! Records with timestamps far in the future: retention by time and `min.compaction.lag.ms` keep their segments until
//! then, and the log fills the disk.

use klamm_base::Now;
use klamm_log::LogView;
use klamm_node_host::events::{EventLog, StorageEvent};

use crate::partitions::Partition;
use crate::partitions::troubles::{FutureSegment, TOLERATED_MS};

impl Partition {
    /// Writes one warning for each partition when the segment that holds `offset`, the first one that stays, has such
    /// timestamps.
    pub(super) fn warn_of_future_timestamps(&self, view: &LogView, offset: i64, now: Now, events: &EventLog) {
        let Ok(Some(timestamp_ms)) = view.largest_timestamp_at(offset) else { return };
        if timestamp_ms <= now.wall_ms.saturating_add(TOLERATED_MS) {
            return;
        }
        let mut state = self.lock();
        // The start of a tiered log may be in the store.
        let segment = FutureSegment { offset: offset.max(state.log.ends().local_log_start), timestamp_ms };
        let is_new = state.troubles.get_or_insert_default().future_segment.replace(segment).is_none();
        drop(state);
        if is_new {
            events.add(StorageEvent::FutureTimestamp { partition: self.name(), timestamp_ms });
        }
    }
}

#[cfg(test)]
mod tests {
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};
    use klamm_settings::TopicConfig;

    use super::*;
    use crate::partitions::TransactionCheck;
    use crate::partitions::test_partition::{NOW, partition, settings, write};

    /// Warnings after two checks of a partition with one record.
    fn warnings(timestamp_ms: i64) -> Vec<String> {
        let partition = partition("t", TopicConfig { ..settings().topic_defaults });
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(timestamp_ms, None, Some(b"value"), &[]).expect("a small record fits");
        let batch = builder.build(&mut Scratch::new());
        partition.append_as_coordinator(batch, TransactionCheck::Nothing, 0, NOW).expect("appended");
        write(&partition);
        let (view, events) = (partition.lock().log.view(), EventLog::default());
        for _ in 0..2 {
            partition.warn_of_future_timestamps(&view, 0, NOW, &events);
        }
        events.take().iter().map(ToString::to_string).collect()
    }

    #[test]
    fn each_partition_has_one_warning() {
        assert_eq!(warnings(NOW.wall_ms + TOLERATED_MS), Vec::<String>::new());
        let lines = warnings(NOW.wall_ms + TOLERATED_MS + 1);
        assert_eq!(lines.len(), 1, "{lines:?}");
        assert!(lines[0].starts_with("t-0 has records with timestamps in the future"), "{lines:?}");
    }
}
