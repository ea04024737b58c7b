//! What differs between the kinds of groups (Kafka: the interface `Group`).
//!
//! A new kind is a folder with its state, an implementation of [`GroupKind`], and a row in [`Group`]. Its requests and
//! records are methods of [`super::shard::GroupShard`].

use std::ops::Deref;

use klamm_base::ErrorCode;
use klamm_wire::OffsetCommitRequest;

use super::classic::ClassicGroup;
use super::consumer::ConsumerGroup;
use super::offsets::StoredOffset;
use super::record::GroupRecord;
use super::share::ShareGroup;
use super::streams::StreamsGroup;
use super::timer::TimerKey;

/// Defines [`Group`], with the only place that distinguishes its kinds for [`GroupKind`].
macro_rules! groups {
    ($($kind:ident($group:ty),)*) => {
        /// A group of some kind.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Group {
            $($kind(Box<$group>),)*
        }

        impl Deref for Group {
            type Target = dyn GroupKind;

            fn deref(&self) -> &Self::Target {
                match self {
                    $(Group::$kind(group) => &**group,)*
                }
            }
        }
    };
}

groups! {
    Classic(ClassicGroup),
    Consumer(ConsumerGroup),
    Share(ShareGroup),
    Streams(StreamsGroup),
}

/// A group as requests for all kinds of groups and the background work see it.
pub trait GroupKind {
    /// The type in ListGroups.
    fn type_name(&self) -> &'static str;

    /// The state in ListGroups.
    fn state_name(&self) -> &'static str;

    /// The protocol type in ListGroups.
    fn protocol_type_name(&self) -> &str {
        self.type_name()
    }

    /// Number of members.
    fn member_count(&self) -> usize;

    /// Whether the group may be deleted.
    fn is_empty(&self) -> bool {
        self.member_count() == 0
    }

    /// Whether members read the topic, or may read it. Its offsets are not deleted then.
    fn reads(&self, topic: &str) -> bool;

    /// Whether the sender of an OffsetCommit or TxnOffsetCommit may commit (Kafka: `validateOffsetCommit`).
    ///
    /// # Errors
    /// Kafka's error for the client.
    fn check_offset_commit(&self, commit: &OffsetCommitRequest, api: CommitApi) -> Result<(), ErrorCode>;

    /// Whether the sender of an OffsetFetch may fetch (Kafka: `validateOffsetFetch`).
    ///
    /// # Errors
    /// Kafka's error for the client.
    fn check_offset_fetch(&self, _member_id: Option<&str>, _member_epoch: i32) -> Result<(), ErrorCode> {
        Ok(())
    }

    /// Whether OffsetDelete may delete offsets of topics that are not read (Kafka: `validateOffsetDelete`).
    ///
    /// # Errors
    /// Kafka's error for the client.
    fn check_offset_delete(&self) -> Result<(), ErrorCode> {
        Ok(())
    }

    /// When the retention of an offset begins; `None` while it does not (Kafka: `offsetExpirationCondition`).
    fn retention_begins(&self, offset: &StoredOffset) -> Option<i64> {
        Some(offset.commit_timestamp_ms)
    }

    /// Records that delete the group, which is empty (Kafka: `createGroupTombstoneRecords`).
    ///
    /// # Errors
    /// Why a group of this kind cannot be deleted, for the client.
    fn tombstones(&self) -> Result<Vec<GroupRecord>, &'static str>;

    /// All timers that the group may have.
    fn timer_keys(&self) -> Vec<TimerKey> {
        Vec::new()
    }

    /// Memory of the group, see [`super::memory`].
    fn held_bytes(&self) -> usize;

    /// The same, calculated from all members.
    fn recount(&self) -> usize;

    /// Checks the invariants of the group, for tests and for the simulator.
    fn validate(&self) {}
}

/// The request with which offsets are committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitApi {
    OffsetCommit { version: i16 },
    TxnOffsetCommit,
}

/// Whether a commit comes from outside of a group: it has neither a generation nor a member epoch.
pub fn is_outside(commit: &OffsetCommitRequest) -> bool {
    commit.generation_id_or_member_epoch < 0
}

/// Whether a commit names no member. Old clients send such transactional commits also as members.
pub fn is_unnamed(commit: &OffsetCommitRequest) -> bool {
    is_outside(commit) && commit.member_id.is_empty() && commit.group_instance_id.is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_group_needs_one_word() {
        assert_eq!(size_of::<Group>(), 2 * size_of::<usize>());
    }
}
