//! Changes of the metadata log that the metadata loader applies to the images (Kafka: `RaftClient.Listener`).

use klamm_metadata::batch::{self, Content, MetadataBatch, MetadataBatchFault};
use klamm_metadata::image::Provenance;
use klamm_metadata::{LogBatch, MetadataRecord};
use klamm_node_host::fault::LoadFault;
use klamm_raft::ControlRecord;

/// One change of the log. They are applied in the order in which they happened.
#[derive(Debug)]
pub enum LogChange {
    /// A batch was appended, committed or not.
    Appended(Batch),
    /// The log was truncated to `end_offset`.
    Truncated { end_offset: i64 },
    /// A snapshot of the leader has replaced the log.
    Installed { provenance: Provenance, records: Vec<MetadataRecord> },
    /// Records below the high watermark are committed.
    Committed { high_watermark: i64 },
}

/// A batch with its metadata records. A control batch has none.
#[derive(Debug)]
pub struct Batch {
    pub base_offset: i64,
    /// Offset of the batch's last record.
    pub last_offset: i64,
    pub epoch: i32,
    pub append_time_ms: i64,
    pub records: Vec<MetadataRecord>,
    /// Size in the log.
    pub bytes: u64,
}

impl Batch {
    /// Reads the next whole batch, and the control records in it. `None` when `bytes` is empty or ends inside the batch.
    ///
    /// # Errors
    /// [`LoadFault::Batch`]
    pub fn read(bytes: &[u8]) -> Result<Option<(Batch, Vec<ControlRecord>)>, LoadFault> {
        let (found, len) = match batch::decode(bytes) {
            Ok(found) => found,
            Err(MetadataBatchFault::Batch(klamm_records::BatchFault::Truncated { .. })) => return Ok(None),
            Err(fault) => return Err(LoadFault::Batch(fault)),
        };
        let MetadataBatch { stamp, last_offset, content } = found;
        let (records, control) = match content {
            Content::Data(records) => {
                (records.into_iter().map(|versioned| versioned.record).collect(), Vec::new())
            }
            Content::Control(control) => (Vec::new(), control),
        };
        let batch = Batch {
            base_offset: stamp.base_offset,
            last_offset,
            epoch: stamp.epoch,
            append_time_ms: stamp.append_time_ms,
            records,
            bytes: len as u64,
        };
        Ok(Some((batch, control)))
    }

    pub fn as_log_batch(&self) -> LogBatch<'_> {
        LogBatch {
            base_offset: self.base_offset,
            last_offset: self.last_offset,
            epoch: self.epoch,
            append_time_ms: self.append_time_ms,
            records: &self.records,
        }
    }
}
