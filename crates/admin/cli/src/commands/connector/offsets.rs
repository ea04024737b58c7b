//! The flags of `klamm connector set-offset` and `skip`.

use clap::Args;
use klamm_client_core::TopicPartition;
use klamm_operations::connectors::{AlterOffsets, Connect, OffsetEdit, SinkPosition, end_offset};
use serde_json::Value;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Exit;

#[derive(Args)]
pub struct SetOffsetFlags {
    /// Name of the connector
    name: String,
    /// A topic of a sink
    #[arg(long)]
    topic: Option<String>,
    /// With --topic a number; otherwise JSON, as `klamm connector offsets` shows it
    #[arg(long)]
    partition: String,
    /// With --topic the offset of the next record, or end; otherwise JSON, or null to remove the offset
    #[arg(long)]
    offset: String,
    #[command(flatten)]
    pub flags: ChangeFlags,
}

impl SetOffsetFlags {
    /// Replaces `--offset end` by its number.
    pub async fn resolve_end(&mut self, connect: &Connect, context: &Context) -> Result<(), Exit> {
        if self.offset == "end"
            && let Some(topic) = &self.topic
            && let Ok(partition) = self.partition.parse()
        {
            let id = TopicPartition::new(topic.as_str(), partition);
            self.offset = end_offset(connect, &context.cluster().await?, id).await?.to_string();
        }
        Ok(())
    }

    pub fn change(&self) -> Result<AlterOffsets, Exit> {
        let usage = "--partition and --offset must be numbers with --topic, and JSON objects without it";
        let edit = self.edit().ok_or_else(|| Exit::Usage(usage.to_owned()))?;
        Ok(AlterOffsets { name: self.name.clone(), edit })
    }

    fn edit(&self) -> Option<OffsetEdit> {
        if let Some(topic) = self.topic.clone() {
            let partition = self.partition.parse().ok()?;
            let offset = self.offset.parse().ok()?;
            return Some(SinkPosition { topic, partition, offset }.seek());
        }
        let partition: Value = self.partition.parse().ok()?;
        let offset: Value = self.offset.parse().ok()?;
        let is_valid = partition.is_object() && (offset.is_object() || offset.is_null());
        is_valid.then_some(OffsetEdit::Set { partition, offset })
    }
}

#[derive(Args)]
pub struct SkipFlags {
    /// Name of the sink connector
    name: String,
    /// Topic of the record
    #[arg(long)]
    topic: String,
    /// Partition of the record
    #[arg(long)]
    partition: u32,
    /// Offset of the record
    #[arg(long)]
    offset: u64,
    #[command(flatten)]
    pub flags: ChangeFlags,
}

impl SkipFlags {
    pub fn change(&self) -> AlterOffsets {
        let record =
            SinkPosition { topic: self.topic.clone(), partition: self.partition, offset: self.offset };
        AlterOffsets { name: self.name.clone(), edit: OffsetEdit::Skip(record) }
    }
}
