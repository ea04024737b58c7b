//! Reads the topic in which a registry stores its schemas and settings, without asking a registry.

use klamm_client_core::{Cluster, TopicPartition};
use klamm_records::{AnyBatch, Batches, Limits, Scratch};
use serde_json::Value;

use crate::brokers::batches;
use crate::brokers::offsets::OffsetRange;
use crate::{Fault, Result};

/// Receives the key and the value of each record. They are null if they are not JSON, which registries skip too.
pub type Note<'a> = &'a mut dyn FnMut(&Value, &Value);

pub async fn read(cluster: &Cluster, id: &TopicPartition, range: OffsetRange, note: Note<'_>) -> Result<()> {
    let mut offset = range.start;
    while offset < range.end {
        let batches = batches::fetch(cluster, id, offset).await?;
        let next = replay(&batches, note).filter(|next| *next > offset);
        offset = next.ok_or_else(|| Fault::invalid(format!("cannot read the batch at offset {offset}")))?;
    }
    Ok(())
}

/// Returns the offset after the whole batches, or `None` if one cannot be read.
pub fn replay(batches: &[u8], note: Note<'_>) -> Option<i64> {
    let parse =
        |bytes: Option<&[u8]>| serde_json::from_slice::<Value>(bytes.unwrap_or_default()).unwrap_or_default();
    let mut scratch = Scratch::default();
    let limits = Limits::default();
    let mut next = None;
    for batch in Batches::new(batches).map_while(|batch| batch.ok()) {
        batch.check_crc().ok()?;
        let AnyBatch::V2(view) = batch else { return None };
        // Compaction can leave a batch without records.
        if view.header().record_count > 0 {
            let mut records = view.records(&mut scratch, &limits).ok()?;
            while let Some(record) = records.next().transpose().ok()? {
                note(&parse(record.key), &parse(record.value));
            }
        }
        next = Some(batch.last_offset() + 1);
    }
    next
}
