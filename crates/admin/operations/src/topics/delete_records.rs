//! Deletes the oldest records of partitions, or all of them.

use klamm_client_core::admin::records::delete_records;
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::selection::{all_succeeded, select};
use crate::brokers::layout::Layout;
use crate::brokers::offsets::{self, OffsetRange};
use crate::brokers::permission;
use crate::configs::{self, ConfigKind};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteRecords {
    pub name: String,
    /// Default: all partitions.
    #[serde(default)]
    pub partitions: Vec<i32>,
    /// The first offset that is kept. Default: the end, so that the partitions become empty.
    pub before: Option<u64>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedRecords {
    pub name: String,
    /// Number of offsets that are deleted.
    pub records: i64,
    /// The partitions that lose records.
    pub partitions: Vec<DeletedRange>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct DeletedRange {
    pub partition: i32,
    pub old_start_offset: i64,
    pub new_start_offset: i64,
    pub end_offset: i64,
}

impl Change for DeleteRecords {
    type Outcome = DeletedRecords;

    fn command(&self) -> CommandLine {
        CommandLine::new("topic delete-records")
            .operand(&self.name)
            .option("partition", &self.partitions)
            .option("before", self.before)
            .flag("all", self.before.is_none())
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<DeletedRecords>> {
        Box::pin(async move {
            let layout = Layout::of(cluster, [&self.name]).await?;
            let ids = select(&layout, &self.partitions)?;
            let deleted = async {
                self.check(cluster, &layout).await?;
                let partitions = self.ranges(cluster, &layout, &ids).await?;
                if mode == Mode::Apply {
                    self.delete(cluster, &partitions).await?;
                }
                Ok::<_, Fault>(partitions)
            };
            let failure = format!("cannot delete records of topic {}", self.name);
            let partitions =
                deleted.await.map_err(|fault| permission::refusal(fault, failure, "Delete on the topic"))?;
            let records =
                partitions.iter().map(|range| range.new_start_offset - range.old_start_offset).sum();
            Ok(DeletedRecords { name: self.name.clone(), records, partitions })
        })
    }
}

impl DeleteRecords {
    /// The broker checks the same, but its errors do not name the cause.
    async fn check(&self, cluster: &Cluster, layout: &Layout) -> Result<()> {
        if layout.topic(&self.name)?.is_internal {
            return Err(Fault::invalid("the topic is internal"));
        }
        permission::may_delete(cluster, &self.name).await?;
        let config = configs::describe(cluster, ConfigKind::Topic, &self.name).await.ok();
        match config.as_ref().and_then(|config| config.get("cleanup.policy")?.text()) {
            Some("compact") => Err(Fault::new(FaultKind::Conflict, "its cleanup.policy is compact")
                .with_remedy("Set cleanup.policy to compact,delete first. Then retention applies too.")),
            _ => Ok(()),
        }
    }

    async fn ranges(
        &self,
        cluster: &Cluster,
        layout: &Layout,
        ids: &[TopicPartition],
    ) -> Result<Vec<DeletedRange>> {
        let ranges = offsets::ranges(cluster, layout, ids).await.into_iter();
        let ranges = ranges.map(|(id, range)| {
            range.and_then(|range| self.range(id.partition, range)).map_err(|fault| fault.context(&id))
        });
        ranges.filter_map(Result::transpose).collect()
    }

    fn range(&self, partition: i32, OffsetRange { start, end }: OffsetRange) -> Result<Option<DeletedRange>> {
        let before = self.before.map_or(end, |before| before.try_into().unwrap_or(i64::MAX));
        if before > end {
            return Err(Fault::invalid(format!("offset {before} is after the end offset, {end}")));
        }
        let range =
            DeletedRange { partition, old_start_offset: start, new_start_offset: before, end_offset: end };
        Ok((before > start).then_some(range))
    }

    async fn delete(&self, cluster: &Cluster, ranges: &[DeletedRange]) -> Result<()> {
        let id = |range: &DeletedRange| TopicPartition::new(self.name.as_str(), range.partition);
        let offsets = ranges.iter().map(|range| (id(range), range.new_start_offset)).collect();
        cluster.forget_topic(&self.name);
        all_succeeded(delete_records(cluster, &offsets).await)
    }
}
