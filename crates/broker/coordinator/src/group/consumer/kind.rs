//! Consumer groups among the other kinds of groups.

use klamm_base::{ErrorCode, Uuid};
use klamm_wire::OffsetCommitRequest;
use klamm_wire::offset_commit::OffsetCommitRequestTopic;

use super::{ConsumerGroup, write};
use crate::group::kind::{CommitApi, GroupKind, is_unnamed};
use crate::group::record::GroupRecord;
use crate::group::timer::TimerKey;

impl GroupKind for ConsumerGroup {
    fn type_name(&self) -> &'static str {
        "consumer"
    }

    fn state_name(&self) -> &'static str {
        self.state().name()
    }

    fn member_count(&self) -> usize {
        self.members().len()
    }

    fn reads(&self, topic: &str) -> bool {
        ConsumerGroup::reads(self, topic)
    }

    fn check_offset_commit(&self, commit: &OffsetCommitRequest, api: CommitApi) -> Result<(), ErrorCode> {
        let version = match api {
            CommitApi::TxnOffsetCommit if is_unnamed(commit) => return Ok(()),
            // Its versions have other numbers, and all of them may have member epochs.
            CommitApi::TxnOffsetCommit => i16::MAX,
            CommitApi::OffsetCommit { version } => version,
        };
        let epoch = commit.generation_id_or_member_epoch;
        self.check_commit(&commit.member_id, epoch, version, partitions_of(commit))
    }

    fn check_offset_fetch(&self, member_id: Option<&str>, member_epoch: i32) -> Result<(), ErrorCode> {
        self.check_fetch(member_id, member_epoch)
    }

    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str> {
        Ok(write::without_group(self).into_iter().map(GroupRecord::Consumer).collect())
    }

    fn timer_keys(&self) -> Vec<TimerKey> {
        self.members().keys().flat_map(|member_id| TimerKey::of_member(&self.group_id, member_id)).collect()
    }

    fn held_bytes(&self) -> usize {
        ConsumerGroup::held_bytes(self)
    }

    fn recount(&self) -> usize {
        ConsumerGroup::recount(self)
    }

    fn validate(&self) {
        ConsumerGroup::validate(self);
    }
}

fn partitions_of(commit: &OffsetCommitRequest) -> impl Iterator<Item = (Uuid, i32)> {
    let of_topic = |topic: &OffsetCommitRequestTopic| {
        let id = topic.topic_id;
        topic.partitions.iter().map(move |partition| (id, partition.partition_index)).collect::<Vec<_>>()
    };
    commit.topics.iter().flat_map(of_topic)
}
