//! The topic of the schemas on its leader. What it has is learned only by reading it, also after this task's appends.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::ErrorCode;
use klamm_link::fault::Fault;
use klamm_link::schemas::{self, Record, SchemaCopy};
use klamm_log::LogOffset;
use klamm_node_data::partitions::{Partition, WaitingRequest};
use klamm_node_host::waiting::gather::Gather;
use klamm_records::Limits;

use super::super::Link;
use crate::state::copy::{PartitionCopy, target_fault};

/// Maximum size of one read, unless its first batch is larger.
const READ_BYTES_MAX: u32 = 1 << 20;
/// Interval in which the high watermark is checked.
const COMMIT_PAUSE_MS: i64 = 10;

pub struct SchemaLog {
    link: Link,
    copy: Arc<PartitionCopy>,
    /// What the records before `position` add up to. The log of a leader is never truncated.
    copied: Arc<SchemaCopy>,
    position: i64,
}

impl SchemaLog {
    pub fn new(link: Link, copy: Arc<PartitionCopy>) -> SchemaLog {
        SchemaLog { link, copy, copied: Arc::default(), position: 0 }
    }

    /// Waits until the whole log is committed, and reads what is new.
    pub async fn read(&mut self) -> Result<Arc<SchemaCopy>, Fault> {
        let end = self.committed_end().await?;
        while self.position < end {
            let partition = self.copy.partition.clone();
            let limits = self.link.links.replicas.batch_limits().for_reading();
            let mut copied = std::mem::take(&mut self.copied);
            // After a fault, the next read begins again.
            let position = std::mem::take(&mut self.position);
            let read = move || {
                let next = replay(&partition, position..end, Arc::make_mut(&mut copied), &limits)?;
                Ok::<_, Fault>((copied, next))
            };
            (self.copied, self.position) = self.copy.partition.directory.reads.run_own(read).await?;
        }
        Ok(self.copied.clone())
    }

    /// Appends records to the log as it was last read, and waits until they are committed.
    pub async fn append(&self, mut records: &[Record]) -> Result<(), Fault> {
        let mut end = self.position;
        while !records.is_empty() {
            let now = self.link.common().now();
            let batch = schemas::take_batch(&mut records, end, now.wall_ms)?;
            let header = batch.header;
            let bytes = batch.bytes.len() as i64;
            self.copy.append(vec![batch], end, &WaitingRequest { gather: Gather::new(1), part: 0 }, now)?;
            self.link.running.copied_bytes.fetch_add(bytes, Ordering::Relaxed);
            end = header.next_offset();
            self.committed_end().await?;
        }
        Ok(())
    }

    async fn committed_end(&self) -> Result<i64, Fault> {
        while self.copy.is_current() {
            let last_stable = self.copy.partition.linked_last_stable(self.copy.led_since);
            if let Some(local) = self.copy.local()?.filter(|local| last_stable >= Some(local.end)) {
                return Ok(local.end);
            }
            self.link.common().sleep(COMMIT_PAUSE_MS).await;
        }
        Err(target_fault(ErrorCode::NotLeaderOrFollower))
    }
}

/// Replays the first batches of a range, and returns the offset after them. It blocks.
fn replay(
    partition: &Partition,
    offsets: std::ops::Range<i64>,
    copied: &mut SchemaCopy,
    limits: &Limits,
) -> Result<i64, Fault> {
    let unreadable = || target_fault(ErrorCode::KafkaStorageError);
    let view = partition.view().ok_or_else(unreadable)?;
    let start = offsets.start.max(view.log_start());
    let read = view.read(start, READ_BYTES_MAX, LogOffset::offset_only(offsets.end), true);
    // Compaction may have removed the last records.
    let Some(slice) = read.map_err(|_| unreadable())?.slice else { return Ok(offsets.end) };
    let bytes = slice.to_vec().map_err(|_| unreadable())?;
    schemas::replay_batches(copied, &bytes, limits).ok_or_else(unreadable)
}
