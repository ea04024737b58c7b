//! Groups of protocols that Klamm does not serve. Kafka has written them, and their records are kept.

use klamm_base::SortedSet;

use super::memory::{FOREIGN_GROUP, FOREIGN_MEMBER};

/// What is known of such a group: its members.
#[derive(Clone, Debug, PartialEq)]
pub struct ForeignGroup {
    group_id: String,
    members: SortedSet<String>,
    bytes: usize,
}

impl ForeignGroup {
    pub fn new(group_id: &str) -> ForeignGroup {
        ForeignGroup { group_id: group_id.to_owned(), members: SortedSet::new(), bytes: own_bytes(group_id) }
    }

    pub fn group_id(&self) -> &str {
        &self.group_id
    }

    /// Number of members.
    pub fn member_count(&self) -> usize {
        self.members.len()
    }

    /// Members cannot send requests here, so the state never changes.
    pub fn state_name(&self) -> &'static str {
        if self.members.is_empty() { "Empty" } else { "Stable" }
    }

    pub fn add_member(&mut self, member_id: String) {
        let bytes = member_bytes(&member_id);
        if self.members.insert(member_id) {
            self.bytes += bytes;
        }
    }

    pub fn remove_member(&mut self, member_id: &str) {
        if self.members.remove(member_id) {
            self.bytes -= member_bytes(member_id);
        }
    }

    pub fn held_bytes(&self) -> usize {
        self.bytes
    }

    /// The same as [`ForeignGroup::held_bytes`], calculated from all members.
    pub fn recount(&self) -> usize {
        let members = self.members.iter().map(|member_id| member_bytes(member_id));
        own_bytes(&self.group_id) + members.sum::<usize>()
    }
}

/// Memory without members. The id is also the key of the group.
fn own_bytes(group_id: &str) -> usize {
    FOREIGN_GROUP + 2 * group_id.len()
}

fn member_bytes(member_id: &str) -> usize {
    FOREIGN_MEMBER + member_id.len()
}
