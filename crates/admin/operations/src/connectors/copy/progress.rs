//! How far a copy has come. It *follows* its source when the first snapshot has ended, and the sink has written what the topics
//! had at that time.

use std::collections::BTreeMap;

use klamm_client_core::{Cluster, TopicPartition};
use serde::Serialize;
use serde_json::Value;

use super::super::client::Connect;
use super::super::offsets::offsets;
use super::settings::CopySettings;
use crate::brokers::layout::Layout;
use crate::brokers::offsets::{OffsetRange, ranges};
use crate::{LocalBoxFuture, Result};

/// Parts of the sink's warnings, which the status has only as texts.
const DOUBT: &str = "may differ from its source";
const REPAIRS: [&str; 2] = ["A snapshot is repairing it", "Its source will copy the table again"];

#[derive(Clone, Debug, Default, Serialize)]
pub struct CopyProgress {
    /// Number of tables that have records.
    pub tables: usize,
    /// Numbers of records that the source has read, and that the sink has written of these.
    pub read: u64,
    pub written: u64,
    pub has_snapshot_ended: bool,
    pub follows: bool,
    /// Those of both connectors, with the errors after which a task tries again.
    pub warnings: Vec<String>,
    /// It no longer changes when the snapshot has ended.
    #[serde(skip)]
    goal: BTreeMap<TopicPartition, OffsetRange>,
}

impl CopyProgress {
    /// Whether the sink knows of a table whose copy may be wrong.
    pub fn has_doubts(&self) -> bool {
        self.warnings.iter().any(|warning| warning.contains(DOUBT))
    }

    /// Whether a snapshot for such a table is running or promised.
    pub fn is_repairing(&self) -> bool {
        self.warnings.iter().any(|warning| REPAIRS.iter().any(|end| warning.ends_with(end)))
    }

    /// Asks the workers and the brokers again.
    ///
    /// # Errors
    /// A connector has failed or is deleted, or the workers or the brokers cannot be reached.
    pub fn update<'a>(
        &'a mut self,
        connectors: &'a [CopySettings; 2],
        connect: &'a Connect,
        cluster: &'a Cluster,
    ) -> LocalBoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let [source, sink] = connectors;
            self.warnings = [source.warnings(connect).await?, sink.warnings(connect).await?].concat();
            if !self.has_snapshot_ended {
                // The records precede their offset, so the topics are asked afterwards.
                let has_ended =
                    offsets(connect, &source.name).await?.iter().any(|it| is_after_snapshot(&it.offset));
                self.goal = table_ranges(source, cluster).await?;
                self.has_snapshot_ended = has_ended;
            }
            let mut committed = BTreeMap::new();
            for stored in offsets(connect, &sink.name).await? {
                let topic = stored.partition["kafka_topic"].as_str().unwrap_or_default();
                let index = stored.partition["kafka_partition"].as_i64().unwrap_or_default() as i32;
                committed.insert(TopicPartition::new(topic, index), stored.offset["kafka_offset"].as_i64());
            }
            let done = |(id, range): (_, &OffsetRange)| {
                committed.get(id).copied().flatten().unwrap_or(0).clamp(range.start, range.end).unsigned_abs()
            };
            self.tables = self.goal.keys().filter(|id| id.partition == 0).count();
            self.read = self.goal.values().map(|range| range.end.unsigned_abs()).sum();
            self.written = self.goal.iter().map(done).sum();
            self.follows = self.has_snapshot_ended && self.written == self.read;
            Ok(())
        })
    }
}

/// Reads an offset in Debezium's format.
fn is_after_snapshot(offset: &Value) -> bool {
    let has_position = offset.get("lsn").or(offset.get("pos")).is_some();
    has_position && (offset.get("snapshot").is_none() || offset["snapshot_completed"] == true)
}

/// The offsets of the topics `NAME.SCHEMA.TABLE`.
async fn table_ranges(
    source: &CopySettings,
    cluster: &Cluster,
) -> Result<BTreeMap<TopicPartition, OffsetRange>> {
    let layout = Layout::all(cluster).await?;
    let is_of_table = |id: &TopicPartition| source.owns(&id.topic) && id.topic.matches('.').count() >= 2;
    let partitions = Vec::from_iter(layout.partition_ids().filter(is_of_table));
    ranges(cluster, &layout, &partitions).await.into_iter().map(|(id, range)| Ok((id, range?))).collect()
}
