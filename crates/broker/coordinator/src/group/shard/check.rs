//! Checks of a shard, for tests and for the simulator.

use std::collections::BTreeSet;

use super::GroupShard;
use crate::group::classic::{ClassicGroup, ClassicGroupState};
use crate::group::consumer::ConsumerGroup;
use crate::group::kind::Group;
use crate::group::offsets::{OffsetKey, StoredOffset};
use crate::group::records::classic::GroupMetadataValue;
use crate::group::timer::TimerKey;
use crate::shard::{CoordinatorShard, Memory};

impl GroupShard {
    /// A classic group.
    pub fn classic(&self, group_id: &str) -> Option<&ClassicGroup> {
        match self.groups.get(group_id) {
            Some(Group::Classic(group)) => Some(group),
            _ => None,
        }
    }

    /// A consumer group.
    pub fn consumer(&self, group_id: &str) -> Option<&ConsumerGroup> {
        match self.groups.get(group_id) {
            Some(Group::Consumer(group)) => Some(group),
            _ => None,
        }
    }

    /// The newest offset, which may not be committed yet.
    pub fn newest_offset(&self, key: &OffsetKey) -> Option<&StoredOffset> {
        self.offsets.newest(key)
    }

    /// Memory of `after` values, which the runtime has.
    pub fn awaited(&self) -> Memory {
        self.awaited
    }

    /// Checks each group, and that no timer belongs to a group that does not exist.
    pub fn validate(&self) {
        self.groups.values().for_each(|group| group.validate());
        assert_eq!(self.memory(), self.recount(), "bytes as counted, and recalculated");
        let known: BTreeSet<_> = self.groups.values().flat_map(|group| group.timer_keys()).collect();
        for key in self.timers.keys() {
            assert!(known.contains(key), "the timer {key:?} belongs to no group or member");
        }
    }

    /// Checks that each member of a consumer group or a streams group has a session that will end. Only for a shard that decides.
    pub fn assert_sessions(&self) {
        let sessions: BTreeSet<_> = self.timers.keys().collect();
        for group in self.groups.values() {
            for key in group.timer_keys().iter().filter(|key| matches!(key, TimerKey::Session { .. })) {
                assert!(sessions.contains(key), "{key:?} is not set");
            }
        }
    }

    /// Checks that a shard that was loaded from the same log has the same state. Groups whose last record was refused,
    /// or may have been, are left out.
    pub fn assert_read_as(&self, read: &GroupShard, left_out: &BTreeSet<String>) {
        let ids = self.group_ids().into_iter().chain(read.group_ids());
        for group_id in ids.filter(|group_id| !left_out.contains(*group_id)) {
            match (self.groups.get(group_id), read.groups.get(group_id)) {
                (Some(Group::Classic(live)), Some(Group::Classic(read))) => assert_group(live, read),
                (live, read) => assert_eq!(live, read, "group {group_id}"),
            }
        }
        self.offsets.assert_same(&read.offsets);
    }
}

/// The log has the last generation whose assignment was committed.
fn assert_group(live: &ClassicGroup, read: &ClassicGroup) {
    let settled = [ClassicGroupState::Empty, ClassicGroupState::Stable];
    if settled.contains(&live.state()) {
        assert_eq!((live.state(), stored(live)), (read.state(), stored(read)), "group {}", live.group_id());
    } else {
        assert!(settled.contains(&read.state()), "group {} is read as {:?}", live.group_id(), read.state());
        assert!(live.generation_id() >= read.generation_id(), "the generation of {}", live.group_id());
    }
}

/// The group as its record. A stable group was written before it was stable, and a group that only stores offsets need
/// not have a record.
fn stored(group: &ClassicGroup) -> GroupMetadataValue {
    let (_, mut value) = group.to_record(&group.assignments());
    if group.is_in(ClassicGroupState::Stable) || group.protocol_type().is_none() {
        value.current_state_timestamp = -1;
    }
    value
}
