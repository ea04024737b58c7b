//! All groups of a shard, with their memory.

use std::collections::{BTreeMap, btree_map};
use std::ops::Bound;

use crate::group::classic::ClassicGroup;
use crate::group::classic::group::Changing;
use crate::group::consumer::ConsumerGroup;
use crate::group::kind::{Group, GroupKind};
use crate::group::share::ShareGroup;
use crate::group::streams::StreamsGroup;

/// Groups by id.
#[derive(Debug, Default)]
pub struct Groups {
    by_id: BTreeMap<String, Group>,
    bytes: usize,
}

impl Groups {
    pub fn get(&self, group_id: &str) -> Option<&Group> {
        self.by_id.get(group_id)
    }

    pub fn contains(&self, group_id: &str) -> bool {
        self.by_id.contains_key(group_id)
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    pub fn iter(&self) -> btree_map::Iter<'_, String, Group> {
        self.by_id.iter()
    }

    /// The groups from this id on.
    pub fn iter_from(&self, group_id: &str) -> btree_map::Range<'_, String, Group> {
        self.by_id.range::<str, _>((Bound::Included(group_id), Bound::Unbounded))
    }

    pub fn values(&self) -> impl Iterator<Item = &Group> {
        self.by_id.values()
    }

    pub fn into_values(self) -> impl Iterator<Item = Group> {
        self.by_id.into_values()
    }

    pub fn insert_classic(&mut self, group: ClassicGroup) {
        self.insert(group.group_id().to_owned(), Group::Classic(Box::new(group)));
    }

    pub fn insert_consumer(&mut self, group: ConsumerGroup) {
        self.insert(group.group_id.clone(), Group::Consumer(Box::new(group)));
    }

    /// Changes a share group, if there is one.
    pub fn change_share(&mut self, group_id: &str, change: impl FnOnce(&mut ShareGroup)) {
        let Some(Group::Share(group)) = self.by_id.get_mut(group_id) else { return };
        let before = group.held_bytes();
        change(group);
        self.bytes = self.bytes + group.held_bytes() - before;
    }

    /// Changes a consumer group; `None` if there is none.
    pub fn change_consumer<T>(
        &mut self,
        group_id: &str,
        change: impl FnOnce(&mut ConsumerGroup) -> T,
    ) -> Option<T> {
        let Some(Group::Consumer(group)) = self.by_id.get_mut(group_id) else { return None };
        let before = group.held_bytes();
        let changed = change(group);
        self.bytes = self.bytes + group.held_bytes() - before;
        Some(changed)
    }

    /// Changes a streams group, if there is one.
    pub fn change_streams(&mut self, group_id: &str, change: impl FnOnce(&mut StreamsGroup)) {
        let Some(Group::Streams(group)) = self.by_id.get_mut(group_id) else { return };
        let before = group.held_bytes();
        change(group);
        self.bytes = self.bytes + group.held_bytes() - before;
    }

    /// Adds a group, or replaces that with the same id.
    pub fn insert(&mut self, group_id: String, group: Group) {
        self.bytes += group.held_bytes();
        self.bytes -= self.by_id.insert(group_id, group).map_or(0, |before| before.held_bytes());
    }

    pub fn remove(&mut self, group_id: &str) -> Option<Group> {
        let removed = self.by_id.remove(group_id)?;
        self.bytes -= removed.held_bytes();
        Some(removed)
    }

    /// A classic group for a change.
    pub fn classic_mut(&mut self, group_id: &str) -> Option<Changing<'_>> {
        match self.by_id.get_mut(group_id) {
            Some(Group::Classic(group)) => Some(Changing::new(group, &mut self.bytes)),
            _ => None,
        }
    }

    /// Changes all classic groups, one after the other.
    pub fn each_classic(&mut self, mut change: impl FnMut(Changing<'_>)) {
        for group in self.by_id.values_mut() {
            if let Group::Classic(group) = group {
                change(Changing::new(group, &mut self.bytes));
            }
        }
    }

    /// Memory of all groups.
    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// The same as [`Groups::held_bytes`], calculated from all groups.
    pub fn recount(&self) -> usize {
        self.by_id.values().map(|group| group.recount()).sum()
    }
}
