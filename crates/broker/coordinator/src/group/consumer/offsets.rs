//! Whether a member of a consumer group may commit or fetch offsets (Kafka: `ConsumerGroup.validateOffsetCommit`,
//! `validateOffsetFetch`).

use klamm_base::{ErrorCode, Uuid};

use super::group::ConsumerGroup;
use super::member::ConsumerMember;

/// The first version of OffsetCommit that has member epochs.
const FIRST_VERSION_WITH_EPOCHS: i16 = 9;

impl ConsumerGroup {
    /// Checks the member of an OffsetCommit. A member that has not received its newest epoch may commit the partitions that
    /// it had in its epoch already.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION, STALE_MEMBER_EPOCH, or ILLEGAL_GENERATION with the classic protocol
    pub fn check_commit(
        &self,
        member_id: &str,
        epoch: i32,
        version: i16,
        mut partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        if epoch < 0 && self.members().is_empty() {
            return Ok(());
        }
        let member = self.member(member_id).ok_or(ErrorCode::UnknownMemberId)?;
        if !member.is_classic() && version < FIRST_VERSION_WITH_EPOCHS {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let had = |(topic, partition)| {
            member.current.assigned_at(topic, partition).is_some_and(|assigned| epoch >= assigned)
        };
        let current = member.current.epoch;
        match epoch == current || (epoch < current && partitions.all(had)) {
            true => Ok(()),
            false => Err(stale(member)),
        }
    }

    /// Checks the member of an OffsetFetch. Administrators give none.
    ///
    /// # Errors
    /// UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH, or ILLEGAL_GENERATION with the classic protocol
    pub fn check_fetch(&self, member_id: Option<&str>, epoch: i32) -> Result<(), ErrorCode> {
        if member_id.is_none() && epoch < 0 {
            return Ok(());
        }
        let member = member_id.and_then(|id| self.member(id)).ok_or(ErrorCode::UnknownMemberId)?;
        if member.current.epoch == epoch { Ok(()) } else { Err(stale(member)) }
    }
}

fn stale(member: &ConsumerMember) -> ErrorCode {
    if member.is_classic() { ErrorCode::IllegalGeneration } else { ErrorCode::StaleMemberEpoch }
}
