//! The state of a share group, as its records give it (Kafka: `ShareGroup`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicIdPartition, Uuid};
use klamm_wire::OffsetCommitRequest;
use klamm_wire::share_group_describe::{Assignment, DescribedGroup, Member, TopicPartitions};

use super::record::{ShareRecord, ShareValue};
use crate::group::kind::{CommitApi, GroupKind};
use crate::group::memory;
use crate::group::metadata::GroupMetadata;
use crate::group::offsets::StoredOffset;
use crate::group::record::GroupRecord;
use crate::group::records::share::{
    ShareGroupMemberMetadataValue, ShareGroupStatePartitionMetadataValue, TopicPartitionsInfo,
};
use crate::group::timer::TimerKey;

/// Partitions of several topics.
pub type Partitions = BTreeSet<TopicIdPartition>;

/// Memory of a partition in a set.
const PARTITION_BYTES: usize = 32;

#[derive(Clone, Debug, PartialEq)]
pub struct ShareGroup {
    pub group_id: String,
    pub epoch: i32,
    pub(super) metadata_hash: i64,
    pub(super) assignment_epoch: i32,
    /// When the target assignment was calculated; 0 allows the next one at once.
    pub(super) assigned_ms: i64,
    pub(super) members: BTreeMap<String, ShareMember>,
    /// `None` until a partition gets state.
    pub(super) state: Option<StatePartitions>,
    pub recent: Recent,
    /// Memory of the group.
    bytes: usize,
}

/// State that is only kept in memory. Comparisons of groups ignore it, so that a group equals the one that is
/// loaded from its records.
#[derive(Clone, Copy, Debug, Default)]
pub struct Recent {
    /// The fingerprint at the last heartbeat, if that found nothing to do. While it stays the same,
    /// heartbeats need not compare the subscriptions of all members with the topics.
    pub settled: Option<Fingerprint>,
}

/// Numbers that change when a group may need a new assignment, or state for further partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    pub group_epoch: i32,
    /// See [`GroupMetadata::topics_changed_at`].
    pub topics_changed_at: i64,
    /// Number of partitions that have state.
    pub initialized_partitions: usize,
}

impl PartialEq for Recent {
    fn eq(&self, _other: &Recent) -> bool {
        true
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct ShareMember {
    pub metadata: ShareGroupMemberMetadataValue,
    pub epoch: i32,
    pub previous_epoch: i32,
    /// The member's part of the target assignment.
    pub target: Partitions,
    /// The partitions that the member has been given.
    pub assigned: Partitions,
}

/// Which partitions of the group have state at the share coordinators. [`super::partitions`] has the
/// transitions.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct StatePartitions {
    pub initializing: Partitions,
    pub initialized: Partitions,
    /// State is deleted for whole topics.
    pub deleting: BTreeSet<Uuid>,
}

impl ShareGroup {
    pub fn new(group_id: &str) -> ShareGroup {
        let mut group = ShareGroup {
            group_id: group_id.to_owned(),
            epoch: 1,
            metadata_hash: 0,
            assignment_epoch: 1,
            assigned_ms: 0,
            members: BTreeMap::new(),
            state: None,
            recent: Recent::default(),
            bytes: 0,
        };
        group.bytes = group.recount();
        group
    }

    pub fn member_ids(&self) -> impl Iterator<Item = &String> {
        self.members.keys()
    }

    pub fn has_member(&self, member_id: &str) -> bool {
        self.members.contains_key(member_id)
    }

    /// The partitions that have state.
    pub fn initialized(&self) -> impl Iterator<Item = TopicIdPartition> {
        self.state.iter().flat_map(|state| state.initialized.iter().copied())
    }

    /// Applies a record, but not the tombstone of the group.
    pub fn replay(&mut self, record: ShareRecord) {
        let ShareRecord { member_id, value, .. } = record;
        self.bytes -= self.state_bytes() + self.member_bytes(&member_id);
        match value {
            ShareValue::Group(value) => {
                let value = value.unwrap_or_default();
                self.epoch = value.epoch;
                self.metadata_hash = value.metadata_hash;
            }
            ShareValue::TargetEpoch(Some(value)) => {
                self.assignment_epoch = value.assignment_epoch;
                self.assigned_ms = value.assignment_timestamp;
            }
            ShareValue::TargetEpoch(None) => {
                self.assignment_epoch = -1;
                self.assigned_ms = 0;
            }
            ShareValue::Partitions(value) => self.state = value.map(StatePartitions::from),
            ShareValue::Member(None) => _ = self.members.remove(&member_id),
            ShareValue::Member(Some(metadata)) => self.member_mut(&member_id).metadata = metadata,
            // After compaction, the tombstone of a member may be all that is left of it.
            ShareValue::Target(None) | ShareValue::Current(None) if !self.has_member(&member_id) => {}
            ShareValue::Target(value) => {
                let topics = value.unwrap_or_default().topic_partitions;
                self.member_mut(&member_id).target =
                    flatten(topics.iter().map(|topic| (topic.topic_id, &topic.partitions)));
            }
            ShareValue::Current(value) => {
                let member = self.member_mut(&member_id);
                let value = value.unwrap_or_default();
                member.epoch = value.member_epoch;
                member.previous_epoch = value.previous_member_epoch;
                let topics = value.assigned_partitions;
                member.assigned = flatten(topics.iter().map(|topic| (topic.topic_id, &topic.partitions)));
            }
        }
        self.bytes += self.state_bytes() + self.member_bytes(&member_id);
    }

    /// The additional memory that the group needs when these records are applied; 0 if it needs less.
    pub fn growth(&self, records: &[ShareRecord]) -> usize {
        if records.is_empty() {
            return 0;
        }
        let mut changed = self.clone();
        for record in records {
            changed.replay(record.clone());
        }
        changed.bytes.saturating_sub(self.bytes)
    }

    /// The records that delete the group, if no partition has state.
    pub fn deletion(&self) -> Option<Vec<GroupRecord>> {
        if let Some(state) = &self.state
            && state.initialized.len() + state.initializing.len() > 0
        {
            return None;
        }
        let tombstones =
            [ShareValue::TargetEpoch(None), ShareValue::Partitions(None), ShareValue::Group(None)];
        Some(tombstones.into_iter().map(|value| GroupRecord::Share(self.group_record(value))).collect())
    }

    /// The group for ShareGroupDescribe. Topics that do not exist are left out.
    pub fn describe(&self, metadata: &dyn GroupMetadata) -> DescribedGroup {
        let topic = |(topic_id, partitions)| {
            let topic_name = metadata.topic_by_id(topic_id)?.name.to_owned();
            Some(TopicPartitions { topic_id, topic_name, partitions })
        };
        let member = |(member_id, member): (&String, &ShareMember)| Member {
            member_id: member_id.clone(),
            rack_id: member.metadata.rack_id.clone(),
            member_epoch: member.epoch,
            client_id: member.metadata.client_id.clone(),
            client_host: member.metadata.client_host.clone(),
            subscribed_topic_names: member.metadata.subscribed_topic_names.clone(),
            assignment: Assignment {
                topic_partitions: by_topic(&member.assigned).into_iter().filter_map(topic).collect(),
            },
        };
        DescribedGroup {
            group_id: self.group_id.clone(),
            group_state: self.state_name().to_owned(),
            group_epoch: self.epoch,
            assignment_epoch: self.assignment_epoch,
            assignor_name: "simple".to_owned(),
            members: self.members.iter().map(member).collect(),
            ..DescribedGroup::default()
        }
    }

    /// A record about the whole group.
    pub(super) fn group_record(&self, value: ShareValue) -> ShareRecord {
        ShareRecord { group_id: self.group_id.clone(), member_id: String::new(), value }
    }

    pub(super) fn member_record(&self, member_id: &str, value: ShareValue) -> ShareRecord {
        ShareRecord { group_id: self.group_id.clone(), member_id: member_id.to_owned(), value }
    }

    fn member_mut(&mut self, member_id: &str) -> &mut ShareMember {
        self.members.entry(member_id.to_owned()).or_default()
    }

    fn state_bytes(&self) -> usize {
        let Some(state) = &self.state else { return 0 };
        PARTITION_BYTES * (state.initializing.len() + state.initialized.len() + state.deleting.len())
    }

    fn member_bytes(&self, member_id: &str) -> usize {
        let Some(ShareMember { metadata, target, assigned, .. }) = self.members.get(member_id) else {
            return 0;
        };
        let texts = metadata.client_id.len()
            + metadata.client_host.len()
            + metadata.rack_id.as_ref().map_or(0, String::len);
        let topics = metadata.subscribed_topic_names.iter().map(|name| memory::list_bytes(name.len()));
        memory::names_bytes(self.group_id.len(), member_id.len(), 0, texts)
            + topics.sum::<usize>()
            + PARTITION_BYTES * (target.len() + assigned.len())
    }
}

impl From<ShareGroupStatePartitionMetadataValue> for StatePartitions {
    fn from(value: ShareGroupStatePartitionMetadataValue) -> StatePartitions {
        let all = |topics: &[TopicPartitionsInfo]| {
            flatten(topics.iter().map(|topic| (topic.topic_id, &topic.partitions)))
        };
        StatePartitions {
            initializing: all(&value.initializing_topics),
            initialized: all(&value.initialized_topics),
            deleting: value.deleting_topics.iter().map(|topic| topic.topic_id).collect(),
        }
    }
}

/// The reverse of [`by_topic`].
fn flatten<'a>(topics: impl Iterator<Item = (Uuid, &'a Vec<i32>)>) -> Partitions {
    let mut all = Partitions::new();
    for (topic_id, partitions) in topics {
        all.extend(partitions.iter().map(|&partition| TopicIdPartition { topic_id, partition }));
    }
    all
}

/// Lists the partitions of each topic, as messages do.
pub(super) fn by_topic(partitions: &Partitions) -> Vec<(Uuid, Vec<i32>)> {
    let mut topics: Vec<(Uuid, Vec<i32>)> = Vec::new();
    for id in partitions {
        match topics.last_mut().filter(|(topic_id, _)| *topic_id == id.topic_id) {
            Some((_, partitions)) => partitions.push(id.partition),
            None => topics.push((id.topic_id, vec![id.partition])),
        }
    }
    topics
}

impl GroupKind for ShareGroup {
    fn type_name(&self) -> &'static str {
        "share"
    }

    fn state_name(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    fn member_count(&self) -> usize {
        self.members.len()
    }

    fn reads(&self, topic: &str) -> bool {
        self.members
            .values()
            .any(|member| member.metadata.subscribed_topic_names.iter().any(|name| name == topic))
    }

    /// Share groups have no committed offsets.
    fn check_offset_commit(&self, _commit: &OffsetCommitRequest, _api: CommitApi) -> Result<(), ErrorCode> {
        Err(ErrorCode::GroupIdNotFound)
    }

    fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        Err(ErrorCode::GroupIdNotFound)
    }

    fn retention_begins(&self, _offset: &StoredOffset) -> Option<i64> {
        None
    }

    /// A share group neither expires nor becomes a group of another kind. DeleteGroups uses
    /// [`ShareGroup::deletion`].
    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str> {
        Err("The share group has got new state while it was being deleted.")
    }

    fn timer_keys(&self) -> Vec<TimerKey> {
        let session =
            |id: &String| TimerKey::Session { group_id: self.group_id.clone(), member_id: id.clone() };
        self.members.keys().map(session).collect()
    }

    fn held_bytes(&self) -> usize {
        self.bytes
    }

    fn recount(&self) -> usize {
        let members = self.members.keys().map(|member_id| self.member_bytes(member_id));
        memory::GROUP + 2 * self.group_id.len() + self.state_bytes() + members.sum::<usize>()
    }
}
