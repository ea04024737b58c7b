//! The state of a streams group, and the replay of its records (Kafka: `StreamsGroup`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_settings::StreamsGroupSettings;

use super::member::{Current, LEAVE, StreamsMember, target_from_record};
use super::recent::{Compared, Description, Recent};
use super::record::Change;
use super::status::shortened;
use super::tasks::Role;
use super::topics::Layout;
use super::topology::Topology;
use crate::group::memory;
use crate::group::metadata::GroupMetadata;
use crate::group::records::streams::StreamsGroupMetadataValue;
use crate::group::refusal::Refusal;

/// The epoch of a new group and of its empty target assignment. Member epoch 0 means a join.
const FIRST_EPOCH: i32 = 1;
/// Memory of a setting of the assignor, besides its texts.
const CONFIG_BYTES: usize = 100;

#[derive(Clone, Debug, PartialEq)]
pub struct StreamsGroup {
    pub group_id: String,
    /// The group's own record: its epoch, and what the epoch is based on.
    pub stored: StreamsGroupMetadataValue,
    pub topology: Option<Arc<Topology>>,
    pub target_epoch: i32,
    /// When the target assignment was computed; 0 if the next one need not wait.
    pub target_timestamp_ms: i64,
    members: BTreeMap<String, StreamsMember>,
    members_bytes: usize,
    pub(crate) recent: Recent,
}

impl StreamsGroup {
    pub fn new(group_id: &str) -> StreamsGroup {
        StreamsGroup {
            group_id: group_id.to_owned(),
            stored: StreamsGroupMetadataValue { epoch: FIRST_EPOCH, ..Default::default() },
            topology: None,
            target_epoch: FIRST_EPOCH,
            target_timestamp_ms: 0,
            members: BTreeMap::new(),
            members_bytes: 0,
            recent: Recent::default(),
        }
    }

    pub fn members(&self) -> &BTreeMap<String, StreamsMember> {
        &self.members
    }

    /// # Errors
    /// UNKNOWN_MEMBER_ID
    pub fn member(&self, member_id: &str) -> Result<&StreamsMember, Refusal> {
        self.members.get(member_id).ok_or_else(|| {
            let member_id = shortened(member_id);
            let group_id = shortened(&self.group_id);
            Refusal::new(
                ErrorCode::UnknownMemberId,
                format!("Member {member_id} is not a member of group {group_id}."),
            )
        })
    }

    /// The member with an instance id. It usually has the id `likely_id`, which saves the search.
    pub fn static_member(&self, instance_id: &str, likely_id: &str) -> Option<(&String, &StreamsMember)> {
        let mut members = self.members.get_key_value(likely_id).into_iter().chain(&self.members);
        members.find(|(_, member)| member.metadata.instance_id.as_deref() == Some(instance_id))
    }

    /// The state as ListGroups names it.
    pub fn state(&self) -> &'static str {
        let is_validated = |topology: &Arc<Topology>| topology.epoch == self.stored.validated_topology_epoch;
        match () {
            () if self.members.is_empty() => "Empty",
            () if !self.topology.as_ref().is_some_and(is_validated) => "NotReady",
            () if self.stored.epoch > self.target_epoch => "Assigning",
            () if self.members.values().all(|it| it.current.is_reconciled_to(self.target_epoch)) => "Stable",
            () => "Reconciling",
        }
    }

    /// Compares a topology with the topics, unless the group has done that since they last changed.
    ///
    /// # Errors
    /// STREAMS_INVALID_TOPOLOGY
    pub(super) fn compare(
        &self,
        topology: &Arc<Topology>,
        metadata: &dyn GroupMetadata,
        settings: &StreamsGroupSettings,
    ) -> Result<Compared, Refusal> {
        let is_own = self.topology.as_ref().is_some_and(|own| Arc::ptr_eq(own, topology));
        let last = self.recent.compared.as_ref().filter(|_| is_own);
        let version = metadata.topics_changed_at();
        if let Some(last) = last.filter(|last| last.version == version) {
            return Ok(last.clone());
        }
        let metadata_hash = topology.metadata_hash(metadata);
        let layout = match last.filter(|last| last.metadata_hash == metadata_hash) {
            Some(last) => last.layout.clone(),
            None => Arc::new(Layout::of(topology, metadata, settings.tasks_max)?),
        };
        Ok(Compared { version, metadata_hash, layout })
    }

    /// Applies a record. The shard handles the tombstone of the group.
    pub fn replay(&mut self, change: Change) {
        match change {
            Change::Group(value) => self.stored = value.unwrap_or_default(),
            Change::Topology(value) => {
                self.topology = value.map(|value| Arc::new(Topology::from_record(value)));
                self.recent.compared = None;
                self.recent.description = Description::Missing;
            }
            Change::TargetEpoch(value) => {
                (self.target_epoch, self.target_timestamp_ms) =
                    value.map_or((-1, 0), |value| (value.assignment_epoch, value.assignment_timestamp));
            }
            Change::Member(member_id, None) => self.remove(&member_id),
            // Compaction may have removed the earlier records of a member that has left.
            Change::Target(member_id, None) | Change::Current(member_id, None)
                if !self.members.contains_key(&member_id) => {}
            Change::Member(member_id, Some(value)) => {
                let mut member = self.take(&member_id).unwrap_or_default();
                member.metadata = *value;
                self.put(member_id, member);
            }
            Change::Target(member_id, value) => {
                let mut member = self.take(&member_id).unwrap_or_default();
                member.target = value.map(|value| target_from_record(&value));
                self.put(member_id, member);
            }
            Change::Current(member_id, value) => {
                let mut member = self.take(&member_id).unwrap_or_default();
                let left = Current { epoch: LEAVE, previous_epoch: LEAVE, ..Current::default() };
                member.current = value.map_or(left, |value| Current::from_record(&value));
                self.put(member_id, member);
            }
        }
    }

    fn take(&mut self, member_id: &str) -> Option<StreamsMember> {
        let member = self.members.remove(member_id)?;
        self.members_bytes -= member.held_bytes(&self.group_id, member_id);
        Some(member)
    }

    fn put(&mut self, member_id: String, member: StreamsMember) {
        self.members_bytes += member.held_bytes(&self.group_id, &member_id);
        self.members.insert(member_id, member);
    }

    fn remove(&mut self, member_id: &str) {
        self.take(member_id);
        self.recent.set_offsets(member_id, None);
        if self.members.is_empty() {
            self.recent.shutdown_by = None;
        }
    }

    /// Drops what was noted for members whose join the log has refused.
    pub(crate) fn forget_strangers(&mut self) {
        let strangers = self.recent.reporters().filter(|id| !self.members.contains_key(*id));
        let strangers: Vec<String> = strangers.cloned().collect();
        strangers.iter().for_each(|member_id| self.recent.set_offsets(member_id, None));
        if self.members.is_empty() {
            self.recent.shutdown_by = None;
        }
    }

    pub fn held_bytes(&self) -> usize {
        self.own_bytes() + self.members_bytes + self.recent.held_bytes()
    }

    fn own_bytes(&self) -> usize {
        let configs = self.stored.last_assignment_configs.iter().flatten();
        let configs = configs.map(|config| CONFIG_BYTES + config.key.len() + config.value.len());
        let topology = self.topology.as_ref().map_or(0, |topology| topology.held_bytes());
        memory::GROUP + 5 * self.group_id.len() + configs.sum::<usize>() + topology
    }

    /// The same as [`StreamsGroup::held_bytes`], calculated from all members.
    pub fn recount(&self) -> usize {
        let members = self.members.iter().map(|(id, member)| member.held_bytes(&self.group_id, id));
        self.own_bytes() + members.sum::<usize>() + self.recent.recount()
    }

    /// Memory that the group needs more after these changes. They are tried on a copy of what they affect.
    pub fn growth(&self, changes: &[Change]) -> usize {
        if changes.is_empty() {
            return 0;
        }
        let stored = self.stored.clone();
        let topology = self.topology.clone();
        let mut part = StreamsGroup { stored, topology, ..StreamsGroup::new(&self.group_id) };
        let affected: BTreeSet<&str> = changes.iter().filter_map(Change::member_id).collect();
        for (member_id, member) in affected.into_iter().filter_map(|id| self.members.get_key_value(id)) {
            part.put(member_id.clone(), member.clone());
        }
        let before = part.held_bytes();
        changes.iter().for_each(|change| part.replay(change.clone()));
        part.held_bytes().saturating_sub(before)
    }

    /// Checks what holds also for a damaged log.
    pub fn validate(&self) {
        assert!(self.recent.reporters().all(|id| self.members.contains_key(id)), "offsets of a stranger");
    }

    /// Checks what decisions guarantee: no task runs twice, and instance ids are unique.
    pub fn assert_consistent(&self) {
        let mut active = BTreeSet::new();
        let mut instances = BTreeSet::new();
        for (member_id, StreamsMember { metadata, current, .. }) in &self.members {
            let tasks = current.assigned.iter().chain(current.revoking.iter());
            for task in tasks.filter(|task| task.role == Role::Active) {
                assert!(active.insert(task), "{member_id} and another member run {task:?}");
            }
            let is_unique = metadata.instance_id.as_deref().is_none_or(|id| instances.insert(id));
            assert!(is_unique, "{member_id} shares its instance id");
            assert!(current.epoch <= self.stored.epoch, "{member_id} is ahead of its group");
        }
    }
}
