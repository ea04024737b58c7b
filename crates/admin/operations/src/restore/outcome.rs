//! What a restore has done, or would do.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_remote::restore::{self, Plan, PlannedTopic, StoredLog, Unusable};
use serde::Serialize;

use super::store::Backup;
use crate::Fault;
use crate::brokers::offsets::OffsetRange;

#[derive(Clone, Debug, Default, Serialize)]
pub struct Restored {
    pub store: String,
    pub backup: Option<FoundBackup>,
    /// Sorted by name.
    pub topics: Vec<RestoredTopic>,
    pub left_out: Vec<LeftOutTopic>,
    pub unusable_segments: Vec<UnusableSegment>,
    /// Number of objects that belong to no segment and no backup.
    pub other_objects: usize,
    /// Numbers of groups that get offsets, of these offsets, and of those that the cluster already has.
    pub groups: usize,
    pub offsets: usize,
    pub existing_offsets: usize,
    pub lowered_offsets: Vec<LoweredOffset>,
    /// Number of ACLs that the cluster lacked.
    pub acls: usize,
    pub warnings: Vec<String>,
    /// Parts that have failed. Another run tries them again.
    pub failures: Vec<Fault>,
}

#[derive(Clone, Debug, Serialize)]
pub struct FoundBackup {
    pub id: String,
    pub cluster_id: String,
    /// When its topics and ACLs were saved, in milliseconds since 1970.
    pub time_ms: i64,
    /// The same for its newest group offsets.
    pub offsets_time_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Action {
    /// It is created with its id and its records.
    Restore,
    /// It exists with its id.
    Resume,
    /// It was not tiered, and is created with a new id.
    CreateEmpty,
    /// It was not tiered, and its name exists.
    Keep,
}

#[derive(Clone, Debug, Serialize)]
pub struct RestoredTopic {
    pub name: String,
    /// In the old cluster.
    pub id: String,
    pub action: Action,
    pub partition_count: i32,
    /// Null for the default of the cluster, and for a topic that exists.
    pub replication_factor: Option<i16>,
    /// Empty for a topic that exists.
    pub config: BTreeMap<String, String>,
    /// Empty unless it is tiered.
    pub partitions: Vec<RestoredPartition>,
    /// For a topic that exists: the number of segments in the store that no record names.
    pub unnamed_segments: usize,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct RestoredPartition {
    pub partition: i32,
    /// Of its restored records; null without any. A dry run does not know the first one of a topic that exists.
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    /// The new cluster assigns offsets from here on.
    pub end_offset: i64,
    /// Number and size of the segments that this run has read.
    pub segments: usize,
    pub bytes: u64,
    /// Number of those that only have deleted or replaced records.
    pub obsolete_segments: usize,
    /// First and last offset of each part that the store lacks.
    pub gaps: Vec<(i64, i64)>,
    /// Number of offsets after the end that a group had already committed. More may be lost.
    pub lost_offsets: i64,
    pub aborted_transactions: usize,
}

#[derive(Clone, Debug, Serialize)]
pub struct LeftOutTopic {
    pub name: String,
    pub id: String,
    pub reason: String,
}

#[derive(Clone, Debug, Serialize)]
pub struct UnusableSegment {
    pub location: String,
    /// `incomplete`, `malformed` or `encrypted`.
    pub cause: &'static str,
}

#[derive(Clone, Debug, Serialize)]
pub struct LoweredOffset {
    pub group: String,
    pub topic: String,
    pub partition: i32,
    pub from: i64,
    pub to: i64,
}

impl Restored {
    pub(super) fn of(plan: &Plan, backup: Option<&Backup>) -> Restored {
        let found = |it: &Backup| {
            let id = it.id.to_string();
            let cluster_id = it.cluster.cluster_id.clone();
            FoundBackup { id, cluster_id, time_ms: it.time_ms, offsets_time_ms: None }
        };
        let left_out = plan.left_out.iter().map(|(key, reason)| LeftOutTopic {
            name: key.name.clone(),
            id: key.id.to_string(),
            reason: reason.to_string(),
        });
        let unusable = plan.topics.iter().flat_map(|topic| &topic.logs).flat_map(|log| &log.unusable);
        let unusable = unusable.map(|(location, cause)| UnusableSegment {
            location: location.clone(),
            cause: match cause {
                Unusable::Incomplete => "incomplete",
                Unusable::Malformed => "malformed",
                Unusable::Encrypted => "encrypted",
            },
        });
        Restored {
            backup: backup.map(found),
            topics: plan.topics.iter().map(RestoredTopic::of).collect(),
            left_out: left_out.collect(),
            unusable_segments: unusable.collect(),
            ..Restored::default()
        }
    }

    pub(super) fn partition(&self, id: &TopicPartition) -> Option<&RestoredPartition> {
        self.topics[self.place(id)?].partitions.get(usize::try_from(id.partition).ok()?)
    }

    pub(super) fn partition_mut(&mut self, id: &TopicPartition) -> Option<&mut RestoredPartition> {
        let place = self.place(id)?;
        self.topics[place].partitions.get_mut(usize::try_from(id.partition).ok()?)
    }

    fn place(&self, id: &TopicPartition) -> Option<usize> {
        self.topics.binary_search_by(|topic| topic.name.as_str().cmp(&id.topic)).ok()
    }
}

impl RestoredTopic {
    fn of(topic: &PlannedTopic) -> RestoredTopic {
        let action = match topic.action {
            restore::Action::Restore => Action::Restore,
            restore::Action::Resume => Action::Resume,
            restore::Action::CreateEmpty => Action::CreateEmpty,
            restore::Action::Keep => Action::Keep,
        };
        let is_new = matches!(action, Action::Restore | Action::CreateEmpty);
        let indexes =
            (0..topic.partitions).take_while(|_| matches!(action, Action::Restore | Action::Resume));
        let empty = |partition| RestoredPartition { partition, ..RestoredPartition::default() };
        let settings = topic.settings.iter().filter(|_| is_new);
        RestoredTopic {
            name: topic.key.name.clone(),
            id: topic.key.id.to_string(),
            action,
            partition_count: topic.partitions,
            replication_factor: Some(topic.replication_factor).filter(|factor| is_new && *factor > 0),
            config: settings.map(|(name, value)| (name.clone(), value.clone())).collect(),
            partitions: indexes
                .map(|index| topic.log(index).map_or(empty(index), RestoredPartition::of))
                .collect(),
            unnamed_segments: topic.unnamed_segments,
        }
    }
}

impl RestoredPartition {
    fn of(log: &StoredLog) -> RestoredPartition {
        RestoredPartition {
            partition: log.partition.id.partition,
            first_offset: (!log.offsets.is_empty()).then_some(log.offsets.start),
            last_offset: (log.offsets.end > 0).then(|| log.offsets.end - 1),
            end_offset: log.offsets.end,
            segments: log.segments.len(),
            bytes: log.segments.iter().map(|segment| u64::from(segment.size)).sum(),
            obsolete_segments: log.obsolete,
            gaps: log.gaps.iter().map(|gap| (gap.start, gap.end - 1)).collect(),
            lost_offsets: 0,
            aborted_transactions: log.open_transactions(),
        }
    }

    /// Applies what its leader reports. Retention may have deleted all restored records.
    pub(super) fn serves(&mut self, range: OffsetRange) {
        self.end_offset = self.end_offset.max(range.start);
        let has_records = range.start < self.end_offset;
        self.first_offset = has_records.then_some(range.start);
        self.last_offset = has_records.then(|| self.end_offset - 1);
    }
}
