//! Streams groups among the other kinds of groups: who may commit offsets, and how the group is deleted.

use klamm_base::ErrorCode;
use klamm_wire::OffsetCommitRequest;
use klamm_wire::offset_commit::OffsetCommitRequestTopic;

use super::group::StreamsGroup;
use super::member::Current;
use super::record::Change;
use super::tasks::{Role, Task};
use crate::group::kind::{CommitApi, GroupKind, is_outside, is_unnamed};
use crate::group::record::GroupRecord;
use crate::group::timer::TimerKey;

/// The first version of OffsetCommit that has member epochs.
const FIRST_VERSION_WITH_EPOCHS: i16 = 9;

impl GroupKind for StreamsGroup {
    fn type_name(&self) -> &'static str {
        "streams"
    }

    fn state_name(&self) -> &'static str {
        self.state()
    }

    fn member_count(&self) -> usize {
        self.members().len()
    }

    fn reads(&self, topic: &str) -> bool {
        !self.is_empty() && self.topology.as_ref().is_some_and(|it| it.reader_of(topic).is_some())
    }

    /// A member that has not received its newest epoch may commit for the tasks that it had in its epoch already.
    fn check_offset_commit(&self, commit: &OffsetCommitRequest, api: CommitApi) -> Result<(), ErrorCode> {
        if (is_outside(commit) && self.is_empty())
            || (api == CommitApi::TxnOffsetCommit && is_unnamed(commit))
        {
            return Ok(());
        }
        let current = &self.members().get(&commit.member_id).ok_or(ErrorCode::UnknownMemberId)?.current;
        if matches!(api, CommitApi::OffsetCommit { version } if version < FIRST_VERSION_WITH_EPOCHS) {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let epoch = commit.generation_id_or_member_epoch;
        let had_tasks = || commit.topics.iter().all(|topic| self.had_tasks(current, topic, epoch));
        match epoch == current.epoch || (epoch < current.epoch && had_tasks()) {
            true => Ok(()),
            false => Err(ErrorCode::StaleMemberEpoch),
        }
    }

    fn check_offset_fetch(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && member_epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.members().get(id)).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == member_epoch { Ok(()) } else { Err(ErrorCode::StaleMemberEpoch) }
    }

    /// Kafka loads these tombstones only in this order.
    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str> {
        Ok(GroupRecord::of_streams(
            &self.group_id,
            vec![Change::TargetEpoch(None), Change::Group(None), Change::Topology(None)],
        ))
    }

    fn timer_keys(&self) -> Vec<TimerKey> {
        let of_members =
            self.members().keys().flat_map(|member_id| TimerKey::of_member(&self.group_id, member_id));
        let delay = (!self.is_empty()).then(|| TimerKey::Delay { group_id: self.group_id.clone() });
        of_members.chain(delay).collect()
    }

    fn held_bytes(&self) -> usize {
        StreamsGroup::held_bytes(self)
    }

    fn recount(&self) -> usize {
        StreamsGroup::recount(self)
    }

    fn validate(&self) {
        StreamsGroup::validate(self);
    }
}

impl StreamsGroup {
    /// Whether a member has run the tasks that read these partitions since `epoch`, or longer.
    fn had_tasks(&self, current: &Current, topic: &OffsetCommitRequestTopic, epoch: i32) -> bool {
        let Some(reader) = self.topology.as_ref().and_then(|it| it.reader_of(&topic.name)) else {
            return topic.partitions.is_empty();
        };
        let mut task =
            Task { role: Role::Active, subtopology: reader.subtopology_id.as_str().into(), partition: 0 };
        topic.partitions.iter().all(|partition| {
            task.partition = partition.partition_index;
            current
                .assigned
                .0
                .get(&task)
                .or(current.revoking.0.get(&task))
                .is_some_and(|since| epoch >= *since)
        })
    }
}
