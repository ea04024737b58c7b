//! Sets the offsets of a group. [`plan`] describes the effect.

pub mod plan;

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::groups::alter_offsets;
use klamm_client_core::admin::plans::offsets::Position;
use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};
use klamm_client_core::admin::share_groups::alter_share_offsets;
use klamm_client_core::{Cluster, TopicPartition};
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::delete::{check_each, outcomes};
use super::group::{Group, GroupKind, TopicPartitions};
use super::{jobs, read};
use crate::brokers::layout::Layout;
use crate::brokers::offsets::{self, OffsetRange};
use crate::units::time_text;
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};
use plan::{OffsetMove, Partition, PartitionReset, ResetTarget};

/// Sets the offsets of a group without members. A share group gets all records from there on again, even finished ones.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ResetOffsets {
    pub group: String,
    pub to: ResetTarget,
    /// A topic without partitions stands for all of them. Default: the partitions that the group has.
    #[serde(default)]
    pub topics: Vec<TopicPartitions>,
    /// The result of a dry run. If given, these offsets are set, although the logs may have grown since.
    #[serde(default)]
    pub previewed: Vec<OffsetMove>,
    /// A group that does not exist is created as a share group, and an existing one must be one.
    #[serde(default)]
    pub share: bool,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OffsetsReset {
    pub group: String,
    /// The group did not exist before.
    pub is_new_group: bool,
    /// Number of records that the group has read, and will read again.
    pub read_again: i64,
    /// Number of records that the group has not read, and will not read.
    pub skipped: i64,
    /// The lag of these partitions after the change.
    pub lag: i64,
    /// Number of dead records of a share group in these partitions whose letters are not written yet. The reset
    /// discards these letters.
    pub pending_dead: i64,
    pub partitions: Vec<PartitionReset>,
    /// Only in a dry run: why the change would be refused now.
    pub obstacle: Option<Fault>,
}

impl Change for ResetOffsets {
    type Outcome = OffsetsReset;

    fn command(&self) -> CommandLine {
        let command = CommandLine::new("group reset")
            .operand(&self.group)
            .option("topic", &self.topics)
            .flag("share", self.share);
        match self.to.clone() {
            ResetTarget::Group(other) => command.option("to-group", [other]),
            ResetTarget::Earliest => command.option("to", ["earliest"]),
            ResetTarget::Latest => command.option("to", ["latest"]),
            ResetTarget::TimeMs(ms) => command.option("to-time", [time_text(ms)]),
            ResetTarget::Offset(offset) => command.option("to-offset", [offset]),
            ResetTarget::Shift(by) => command.option("shift", [by]),
        }
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<OffsetsReset>> {
        Box::pin(async move {
            if matches!(self.to, ResetTarget::TimeMs(..0) | ResetTarget::Offset(..0)) {
                return Err(Fault::invalid("an offset cannot be negative, and a time cannot be before 1970"));
            }
            let group = match read::one(cluster, &self.group).await {
                Err(fault)
                    if fault.kind == FaultKind::NotFound
                        && (!self.topics.is_empty() || matches!(self.to, ResetTarget::Group(_))) =>
                {
                    None
                }
                found => Some(found?),
            };
            let is_share = group.as_ref().map_or(self.share, |group| group.kind == GroupKind::Share);
            if self.share && !is_share {
                return Err(Fault::invalid(format!("group {} is not a share group", self.group)));
            }
            let obstacle = group.as_ref().and_then(|group| check(group).err());
            if let (Some(obstacle), Mode::Apply) = (&obstacle, mode) {
                return Err(obstacle.clone());
            }
            let committed = group.as_ref().map(committed).unwrap_or_default();
            let partitions = self.plan(cluster, &committed, is_share).await?;
            let pending_dead = group.as_ref().map_or(0, |group| pending_dead(group, &partitions));
            if mode == Mode::Apply {
                self.apply(cluster, &partitions, is_share).await?;
            }
            let sum =
                |part: fn(&PartitionReset) -> i64| partitions.iter().map(part).fold(0, i64::saturating_add);
            let read_again = sum(|at| at.read_again);
            let skipped = sum(|at| at.skipped);
            let lag = sum(|at| at.lag);
            let is_new_group = group.is_none();
            let group = self.group.clone();
            Ok(OffsetsReset {
                group,
                is_new_group,
                read_again,
                skipped,
                lag,
                pending_dead,
                partitions,
                obstacle,
            })
        })
    }
}

type Committed = BTreeMap<TopicPartition, Option<i64>>;

impl ResetOffsets {
    async fn apply(&self, cluster: &Cluster, partitions: &[PartitionReset], is_share: bool) -> Result<()> {
        let offsets: BTreeMap<_, _> = partitions.iter().map(|at| (id_of(&at.change), at.change.to)).collect();
        let response = match is_share {
            true => alter_share_offsets(cluster, &self.group, &offsets).await,
            false => alter_offsets(cluster, &self.group, &offsets).await.map(outcomes),
        };
        check_each("reset", &offsets.into_keys().collect(), response)
    }

    async fn plan(
        &self,
        cluster: &Cluster,
        committed: &Committed,
        is_share: bool,
    ) -> Result<Vec<PartitionReset>> {
        let mut model = match &self.to {
            ResetTarget::Group(other) if self.previewed.is_empty() => {
                Some(self::committed(&read::one(cluster, other).await?))
            }
            _ => None,
        };
        model.iter_mut().for_each(|model| model.retain(|_, offset| offset.is_some()));
        let (layout, ids) = self.partitions(cluster, model.as_ref().unwrap_or(committed)).await?;
        let previewed: BTreeMap<_, _> = self.previewed.iter().map(|change| (id_of(change), change)).collect();
        let mut at_time = match self.to {
            ResetTarget::TimeMs(ms) if previewed.is_empty() => {
                offsets::find(
                    cluster,
                    &layout,
                    &ids,
                    OffsetSpec::Timestamp(ms),
                    IsolationLevel::ReadUncommitted,
                )
                .await
            }
            _ => BTreeMap::new(),
        };
        let ranges = offsets::ranges(cluster, &layout, &ids).await;
        let mut committed = committed.clone();
        if is_share && matches!(self.to, ResetTarget::Shift(_)) {
            self.skip_finished(cluster, &mut committed, &ranges).await?;
        }
        let reset = |(id, range): (TopicPartition, Result<_>)| {
            let unread = |fault: Fault| fault.context(format!("cannot read the offsets of {id}"));
            let at_time = at_time.remove(&id).transpose().map_err(unread)?.filter(|offset| *offset >= 0);
            let OffsetRange { start, end } = range.map_err(unread)?;
            let position = Position { start, end, committed: committed.get(&id).copied().flatten(), at_time };
            let partition = Partition { id, position };
            let copied = model.as_ref().and_then(|model| *model.get(&partition.id)?).map(ResetTarget::Offset);
            match previewed.get(&partition.id) {
                Some(previewed) => partition.as_previewed(previewed),
                None => partition.toward(copied.unwrap_or_else(|| self.to.clone())),
            }
        };
        ranges.into_iter().map(reset).collect()
    }

    /// A shift counts from the first unfinished offset, but the start offset of a share group may be an earlier one.
    async fn skip_finished(
        &self,
        cluster: &Cluster,
        committed: &mut Committed,
        ranges: &offsets::ByPartition<OffsetRange>,
    ) -> Result<()> {
        for (id, range) in ranges {
            if let (Some(Some(start)), Ok(range)) = (committed.get_mut(id), range) {
                let in_log = (*start).max(range.start);
                *start = jobs::first_unfinished(cluster, &self.group, id, in_log, range.end).await?;
            }
        }
        Ok(())
    }

    /// The partitions to change, all of which exist.
    async fn partitions(
        &self,
        cluster: &Cluster,
        committed: &Committed,
    ) -> Result<(Layout, Vec<TopicPartition>)> {
        let can_move = |offset: &Option<i64>| offset.is_some() || !matches!(self.to, ResetTarget::Shift(_));
        let chosen = match (&self.previewed[..], &self.topics[..]) {
            ([], []) => {
                let own = committed.iter().filter(|(_, offset)| can_move(offset));
                TopicPartitions::of(&own.map(|(id, _)| id.clone()).collect())
            }
            ([], topics) => topics.to_vec(),
            (previewed, _) => TopicPartitions::of(&previewed.iter().map(id_of).collect()),
        };
        if chosen.is_empty() {
            if let ResetTarget::Group(other) = &self.to {
                return Err(Fault::invalid(format!("group {other} has no offsets")));
            }
            let fault = Fault::invalid(format!("group {} has no offsets", self.group));
            return Err(fault.with_remedy("Name the topics in which it is to get some."));
        }
        let layout =
            Layout::of(cluster, BTreeSet::from_iter(chosen.iter().map(|topic| &topic.topic))).await?;
        let ids = existing(&layout, &chosen)?;
        Ok((layout, ids))
    }
}

fn existing(layout: &Layout, chosen: &[TopicPartitions]) -> Result<Vec<TopicPartition>> {
    let mut ids = BTreeSet::new();
    for wanted in chosen {
        let topic = layout.topic(&wanted.topic)?;
        match wanted.partitions.is_empty() {
            true => ids.extend(topic.partitions.iter().map(|partition| topic.id_of(partition))),
            false => ids.extend(wanted.ids()),
        }
    }
    ids.into_iter().map(|id| layout.partition(&id).map(|_| id)).collect()
}

fn check(group: &Group) -> Result<()> {
    group.check_permission(Operation::Read)?;
    group.check_empty()
}

fn committed(group: &Group) -> Committed {
    let partitions = group.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|at| (TopicPartition::new(topic.name.as_str(), at.partition), at.offset))
    });
    partitions.collect()
}

fn pending_dead(group: &Group, partitions: &[PartitionReset]) -> i64 {
    let pending =
        |reset: &PartitionReset| Some(group.partition(&id_of(&reset.change))?.records?.backlog?.pending_dead);
    partitions.iter().filter_map(pending).sum()
}

fn id_of(change: &OffsetMove) -> TopicPartition {
    TopicPartition::new(change.topic.as_str(), change.partition)
}
