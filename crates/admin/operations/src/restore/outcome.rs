//! What a restore has done, or would do.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_remote::restore::{self, Plan, PlannedTopic, Unusable};
use serde::Serialize;

use super::backup::Backup;
use super::partition::PlannedPartition;
use crate::Fault;
use crate::brokers::offsets::OffsetRange;
use crate::cut::CutTopic;
use crate::omitted::Omitted;

#[derive(Clone, Debug, Default, Serialize)]
pub struct Restored {
    pub store: String,
    pub backup: Option<FoundBackup>,
    /// All records and transactions before this time are restored, and groups continue from it. Null if that is unknown.
    pub recovery_point_ms: Option<i64>,
    /// The topics for which it does not hold, because the store lacks earlier records of them.
    pub topics_without_point: Vec<String>,
    /// The topics without which it would be several intervals later.
    pub topics_holding_back: Vec<String>,
    /// The topics in which retention deletes nothing until it is released.
    pub held_topics: Vec<String>,
    /// The store has gaps, or lacks records that are known to have existed.
    pub lacks_records: bool,
    /// The producers with transactions after the recovery point, which may be incomplete.
    pub later_transactions: Vec<LaterTransactions>,
    /// Null without a cut. Otherwise, the topics that have records after the recovery point.
    pub cut_topics: Option<Vec<CutTopic>>,
    pub not_restored: Vec<Omitted>,
    /// Segments that the cluster's catalogue names, and of which the store lacks objects.
    pub missing_segments: Vec<MissingSegment>,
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
    /// The same for users, quotas and dynamic settings.
    pub users: usize,
    pub quotas: usize,
    pub settings: usize,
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
    /// It exists with another id, and gets the records.
    Fill,
    /// The store lacks its records, and it is created with a new id.
    CreateEmpty,
    /// The store lacks its records, and its name exists.
    Keep,
}

#[derive(Clone, Debug, Serialize)]
pub struct RestoredTopic {
    pub name: String,
    /// The name in the store, if the topic gets a new id and shares no segments with the original.
    pub copy_of: Option<String>,
    /// In the old cluster.
    pub id: String,
    pub action: Action,
    pub partition_count: i32,
    /// Null for the default of the cluster, and for a topic that exists.
    pub replication_factor: Option<i16>,
    /// Empty for a topic that exists.
    pub config: BTreeMap<String, String>,
    pub tiered: bool,
    /// Empty unless the store has its records.
    pub partitions: Vec<RestoredPartition>,
    /// For a topic that exists: the number of segments in the store that no record names.
    pub unnamed_segments: usize,
}

#[derive(Clone, Debug, Default, Serialize)]
pub struct RestoredPartition {
    pub partition: i32,
    /// Of its restored records; null without any.
    pub first_offset: Option<i64>,
    pub last_offset: Option<i64>,
    /// The new cluster assigns offsets from here on.
    pub end_offset: i64,
    /// Number and size of the segments that this run adds to the catalogue.
    pub segments: usize,
    pub bytes: u64,
    /// Number of those that only have deleted or replaced records.
    pub obsolete_segments: usize,
    /// First and last offset of each part that the store lacks.
    pub gaps: Vec<(i64, i64)>,
    /// Number of offsets after those segments that this run appends.
    pub appended_offsets: i64,
    /// The store has all records before this time. Null if that is unknown.
    pub complete_until_ms: Option<i64>,
    /// Number of offsets after the end that are known to have existed. More may be lost, also if this is 0.
    pub lost_offsets: i64,
    /// It was saved after the deletion of its topic, so it has had no later records.
    pub is_final: bool,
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
    /// `incomplete`, `malformed`, `encrypted` or `forked`.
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

/// The transactional batches of a producer in a partition after the recovery point.
#[derive(Clone, Debug, Serialize)]
pub struct LaterTransactions {
    pub producer_id: i64,
    pub topic: String,
    pub partition: i32,
    /// None is before this offset, except for those of a transaction that was open at the recovery point.
    pub from_offset: i64,
}

#[derive(Clone, Debug, Serialize)]
pub struct MissingSegment {
    pub topic: String,
    pub partition: i32,
    pub first_offset: i64,
    pub last_offset: i64,
    pub location: String,
}

impl Restored {
    pub(super) fn of(plan: &Plan, backup: Option<&Backup>) -> Restored {
        let found = |it: &Backup| {
            let id = it.id.to_string();
            let cluster_id = it.cluster.cluster_id.clone();
            let of_plain = it.plain_offsets.as_ref().map(|(_, time_ms)| *time_ms);
            let offsets_time_ms = it.points.first().map(|newest| newest.time_ms).or(of_plain);
            FoundBackup { id, cluster_id, time_ms: it.time_ms, offsets_time_ms }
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
                Unusable::Forked => "forked",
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

    /// Adds the next partition of a topic.
    pub(super) fn add(&mut self, planned: &PlannedPartition, partition: RestoredPartition) {
        let Some(place) = self.place(&planned.id) else { return };
        let topic = &mut self.topics[place];
        topic.unnamed_segments = topic.unnamed_segments.saturating_sub(partition.segments);
        topic.partitions.push(partition);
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
            restore::Action::Fill => Action::Fill,
            restore::Action::Keep => Action::Keep,
        };
        let is_new = matches!(action, Action::Restore | Action::CreateEmpty);
        let settings = topic.settings.iter().filter(|_| is_new);
        RestoredTopic {
            name: topic.target.name.clone(),
            copy_of: topic.is_copy.then(|| topic.key.name.clone()),
            id: topic.key.id.to_string(),
            action,
            partition_count: topic.partitions,
            replication_factor: Some(topic.replication_factor).filter(|factor| is_new && *factor > 0),
            config: settings.map(|(name, value)| (name.clone(), value.clone())).collect(),
            tiered: topic.is_tiered,
            partitions: Vec::new(),
            unnamed_segments: topic.unnamed_segments,
        }
    }
}

impl RestoredPartition {
    pub(super) fn of(planned: &PlannedPartition) -> RestoredPartition {
        let PlannedPartition { id, listed: log, offsets, gaps, appends_from, .. } = planned;
        RestoredPartition {
            partition: id.partition,
            first_offset: (!offsets.is_empty()).then_some(offsets.start),
            last_offset: (!offsets.is_empty()).then(|| offsets.end - 1),
            end_offset: offsets.end,
            appended_offsets: (offsets.end - offsets.start.max(*appends_from)).max(0),
            complete_until_ms: None,
            segments: log.segments.len(),
            bytes: log.segments.iter().map(|segment| u64::from(segment.size)).sum(),
            obsolete_segments: log.obsolete,
            gaps: gaps.iter().map(|gap| (gap.start, gap.end - 1)).collect(),
            lost_offsets: 0,
            is_final: false,
            aborted_transactions: 0,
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
