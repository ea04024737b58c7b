//! What a coordinator knows about a streams group besides the log. The next coordinator learns it again from heartbeats.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_base::Mono;
use klamm_wire::streams_group_describe::TopologyDescription;
use klamm_wire::streams_group_heartbeat::request::TaskOffset;

use super::tasks::TASK_BYTES;
use super::topics::Layout;

/// Memory of a member's entry among the offsets, besides its id.
const ENTRY_BYTES: usize = 200;

#[derive(Clone, Debug, Default)]
pub struct Recent {
    /// The last comparison of the topology with the topics. Its memory is counted with the topology.
    pub compared: Option<Compared>,
    /// The first member that has asked all others to stop.
    pub shutdown_by: Option<String>,
    /// Increases when the partitions behind a user endpoint change.
    pub endpoint_epoch: i32,
    pub description: Description,
    /// When a member may be asked for the description again.
    pub description_due: Option<Mono>,
    offsets: BTreeMap<String, Offsets>,
    offsets_bytes: usize,
}

/// Groups are equal if their records are.
impl PartialEq for Recent {
    fn eq(&self, _: &Recent) -> bool {
        true
    }
}

#[derive(Clone, Debug)]
pub struct Compared {
    /// The version of the metadata that has last changed a topic.
    pub version: i64,
    pub metadata_hash: i64,
    pub layout: Arc<Layout>,
}

/// The description of the topology.
#[derive(Clone, Debug, Default)]
pub enum Description {
    #[default]
    Missing,
    /// Members are not asked again before the group has been empty, or the coordinator changes.
    TooLarge,
    /// With its memory.
    Kept(Arc<TopologyDescription>, usize),
}

impl Description {
    pub fn held_bytes(&self) -> usize {
        if let Description::Kept(_, bytes) = self { *bytes } else { 0 }
    }
}

/// Sums of changelog offsets that a member has reported, sorted by task.
#[derive(Clone, Debug, Default)]
pub struct Offsets {
    pub positions: Vec<TaskOffset>,
    pub ends: Vec<TaskOffset>,
}

impl Offsets {
    pub fn held_bytes(&self, member_id: &str) -> usize {
        let all = self.positions.iter().chain(&self.ends);
        ENTRY_BYTES + member_id.len() + all.map(|it| 2 * TASK_BYTES + it.subtopology_id.len()).sum::<usize>()
    }
}

impl Recent {
    pub fn offsets(&self, member_id: &str) -> Option<&Offsets> {
        self.offsets.get(member_id)
    }

    pub fn set_offsets(&mut self, member_id: &str, offsets: Option<Offsets>) {
        self.offsets_bytes -= self.offsets.remove(member_id).map_or(0, |old| old.held_bytes(member_id));
        if let Some(offsets) = offsets {
            self.offsets_bytes += offsets.held_bytes(member_id);
            self.offsets.insert(member_id.to_owned(), offsets);
        }
    }

    /// Members that have reported offsets.
    pub fn reporters(&self) -> impl Iterator<Item = &String> {
        self.offsets.keys()
    }

    pub fn held_bytes(&self) -> usize {
        self.offsets_bytes + self.shutdown_by.as_ref().map_or(0, String::len) + self.description.held_bytes()
    }

    /// The same, calculated from all members.
    pub fn recount(&self) -> usize {
        let offsets = self.offsets.iter().map(|(member_id, offsets)| offsets.held_bytes(member_id));
        self.held_bytes() - self.offsets_bytes + offsets.sum::<usize>()
    }
}
