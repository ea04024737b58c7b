//! The memory limit of a shard.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_wire::{JoinGroupRequest, OffsetCommitRequest};

use super::GroupShard;
use super::metrics::Counts;
use crate::group::classic::join::only_gets_id;
use crate::group::classic::member_id::new_member_id_len;
use crate::group::classic::{ClassicGroup, Member};
use crate::group::contract::{Caller, GroupAfter, GroupLimits, GroupResult};
use crate::group::memory;
use crate::group::offsets::{OffsetKeyRef, first_neighbour};
use crate::shard::{CoordinatorShard, Memory};

/// Why a request is refused when it needs more memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemoryExceeded {
    /// Groups and offsets use all of it, until some are deleted.
    Kept,
    /// Uncommitted records use all that is reserved for them, until their commit.
    Uncommitted,
}

impl MemoryExceeded {
    /// Kafka has no such limits. `full` is an error that clients report to the application; they retry the other one.
    pub fn error(self, full: ErrorCode) -> ErrorCode {
        match self {
            MemoryExceeded::Kept => full,
            MemoryExceeded::Uncommitted => ErrorCode::CoordinatorNotAvailable,
        }
    }
}

impl GroupShard {
    /// Checks that the shard may grow by `growth`. Requests that need no more memory always pass.
    pub(super) fn check_memory(&self, growth: Memory, limits: &GroupLimits) -> Result<(), MemoryExceeded> {
        let used = self.memory();
        let fits = |used: usize, more: usize, max| more == 0 || used.saturating_add(more) <= max;
        let exceeded = match () {
            () if !fits(used.kept, growth.kept, limits.memory_max) => MemoryExceeded::Kept,
            () if !fits(used.uncommitted, growth.uncommitted, limits.uncommitted_max) => {
                MemoryExceeded::Uncommitted
            }
            () => return Ok(()),
        };
        Counts::add(&self.counts.memory_refusals, 1);
        Err(exceeded)
    }

    /// Checks that there may be another group. A shard that was loaded with more groups than the limit may have a quarter
    /// more.
    pub(super) fn may_add_group(&self, limits: &GroupLimits) -> bool {
        let loaded = self.groups_loaded;
        self.groups.len() < limits.groups_max.max(loaded.saturating_add(loaded / 4))
    }

    /// Maximum memory that a join needs.
    pub(super) fn growth_of_join(&self, caller: &Caller, join: &JoinGroupRequest) -> Memory {
        let protocols = join.protocols.iter().map(|protocol| (&protocol.name, &protocol.metadata));
        let group_len = join.group_id.len();
        let instance = join.group_instance_id.as_deref();
        let group = self.classic(&join.group_id);
        let member = group.and_then(|group| {
            let static_id = || instance.and_then(|instance| group.static_member(instance));
            if join.member_id.is_empty() { group.member(static_id()?) } else { group.member(&join.member_id) }
        });
        let (more, less) = match group {
            // Its topics are counted when the member joins with its id.
            _ if only_gets_id(caller, join) => (0, 0),
            Some(group) => group.change_of_topics(member, join),
            None => ClassicGroup::new("", 0).change_of_topics(None, join),
        };
        let protocols_bytes = memory::protocols_bytes(protocols) + more;
        if let Some(member) = member {
            return growth_of_member(
                member,
                protocols_bytes,
                less,
                instance.filter(|_| join.member_id.is_empty()),
            );
        }
        let id_len = match join.member_id.len() {
            0 => new_member_id_len(instance.unwrap_or(&caller.client_id)),
            given => given,
        };
        let others = caller.client_id.len() + caller.client_host.len() + 2 * join.protocol_type.len();
        let names = memory::names_bytes(group_len, id_len, instance.map_or(0, str::len), others);
        let kept = names + protocols_bytes;
        match group {
            Some(_) => Memory { kept, uncommitted: 0 },
            None => {
                // An empty group of another kind is kept until it is certain that the classic one replaces it.
                let replaced = self.groups.get(&join.group_id).map_or(0, |group| group.held_bytes());
                let uncommitted = memory::AFTER + group_len + replaced;
                Memory { kept: kept + memory::GROUP + 5 * group_len, uncommitted }
            }
        }
    }

    /// Memory that these offsets need.
    pub(super) fn growth_of_commit(&self, commit: &OffsetCommitRequest) -> Memory {
        let is_there = self.groups.contains(&commit.group_id);
        let group_bytes = if is_there { 0 } else { memory::GROUP + 5 * commit.group_id.len() };
        let mut growth = Memory { kept: group_bytes, uncommitted: 0 };
        for topic in &commit.topics {
            // Partitions whose offsets begin a new list.
            let mut lists = BTreeSet::new();
            for partition in &topic.partitions {
                let group_id = &commit.group_id;
                let partition_index = partition.partition_index;
                let key = OffsetKeyRef { group_id, topic: &topic.name, partition: partition_index };
                let text = partition.committed_metadata.as_ref().map_or(0, String::len);
                let more = self.offsets.growth(&key, text);
                growth.kept += more.kept;
                growth.uncommitted += more.uncommitted;
                if lists.insert(first_neighbour(partition_index)) {
                    growth.kept += self.offsets.list_growth(&key);
                }
            }
        }
        growth
    }

    /// Counts the memory of the `after` values of a result.
    pub(super) fn count_awaited(&mut self, result: GroupResult) -> GroupResult {
        for memory in result.after.iter().filter_map(memory_of) {
            self.awaited.kept += memory.kept;
            self.awaited.uncommitted += memory.uncommitted;
        }
        result
    }

    /// Releases the memory of an `after` value.
    pub(super) fn release_awaited(&mut self, after: &GroupAfter) {
        if let Some(memory) = memory_of(after) {
            self.awaited.kept -= memory.kept;
            self.awaited.uncommitted -= memory.uncommitted;
        }
    }

    /// The same as [`CoordinatorShard::memory`], calculated again. Only the memory of `after` values is taken from the
    /// counter, because the runtime has them.
    pub(super) fn recount(&self) -> Memory {
        let offsets = self.offsets.recount();
        Memory {
            kept: self.groups.recount() + offsets.kept + self.awaited.kept,
            uncommitted: offsets.uncommitted + self.awaited.uncommitted,
        }
    }
}

/// The parts of `klamm.group.memory.max.bytes`. A quarter is reserved for what uncommitted records have replaced.
pub fn memory_max(bytes: usize) -> Memory {
    let uncommitted = bytes / 4;
    Memory { kept: bytes - uncommitted, uncommitted }
}

/// `None` for a response: it belongs to its request.
pub fn memory_of(after: &GroupAfter) -> Option<Memory> {
    match after {
        GroupAfter::Respond(..) | GroupAfter::Member { .. } => None,
        GroupAfter::Expired { group_id, member_id } => {
            Some(Memory { kept: 0, uncommitted: memory::AFTER + group_id.len() + member_id.len() })
        }
        GroupAfter::Classic(after) => Some(after.memory()),
    }
}

/// Memory for a member that joins with new metadata; its topics need `less` afterwards. A static member that returns
/// under its `instance` id gets a new member id, and the old state is needed to undo that.
fn growth_of_member(member: &Member, protocols_bytes: usize, less: usize, instance: Option<&str>) -> Memory {
    let before = member.protocols_bytes();
    let Some(instance) = instance else {
        return Memory { kept: protocols_bytes.saturating_sub(before + less), uncommitted: 0 };
    };
    let new_len = new_member_id_len(instance);
    let kept = (protocols_bytes + 8 * new_len).saturating_sub(before + less + 8 * member.member_id.len());
    // Includes the id of the leader, in case the member leads.
    let names = instance.len() + 2 * member.member_id.len() + new_len;
    Memory { kept, uncommitted: memory::AFTER + names + before }
}
