//! A replica on a bad disk leaves the ISR, and with it the leadership, and returns later.
//!
//! AlterPartition cannot remove the leader, an offline directory stays so until a restart, and fencing affects all
//! directories. But a controller, also Kafka's, removes a replica from the ISR that AssignReplicasToDirs places in the
//! directory LOST (KIP-858), and elects another member.
//!
//! | The replica | Reported |
//! |---|---|
//! | is stalled, and the ISR has it and another member | LOST |
//! | could not be read, and the ISR has another member | LOST, see [`super::repairs`] |
//! | has refused records for lack of space | LOST, see [`Partition::leaves_full_disk`] |
//! | is stalled otherwise | nothing: without another member it keeps the leadership |
//! | is not stalled, and the metadata has another directory | its directory; it joins the ISR as any follower does |
//! | has just got its directory back, and there is no leader | its directory again |
//!
//! The last row is for a replica that was the last member after all, or whose directory has a new id. The controller
//! elects before it applies the new directory, so only the second report makes it the leader.

use klamm_base::Uuid;
use klamm_metadata::directory_id::LOST;
use klamm_metadata::image::PartitionRegistration;
use klamm_node_data::partitions::directory::placement;
use klamm_node_data::partitions::{Claim, Partition};

/// A replica of this broker with its partition's metadata.
#[derive(Clone, Copy)]
pub struct Replica<'a> {
    pub node_id: i32,
    pub partition: &'a Partition,
    pub registration: &'a PartitionRegistration,
}

impl Replica<'_> {
    /// The directory to report, if any. `before` is the registration in the previous image.
    pub fn to_report(self, before: Option<&PartitionRegistration>) -> Option<Uuid> {
        if self.partition.is_stalled() {
            return self.may_leave().then_some(LOST);
        }
        let was_lost = before.is_some_and(|before| {
            before.directory(self.node_id).is_some_and(|it| it != self.partition.directory.id)
        });
        let is_due = !self.is_known() || (was_lost && !self.registration.has_leader());
        is_due.then_some(self.partition.directory.id)
    }

    /// Whether a report that has waited is still true and has an effect.
    pub fn is_current(self, directory: Uuid) -> bool {
        if directory == LOST {
            return self.may_leave();
        }
        let is_true = directory == self.partition.directory.id && !self.partition.is_stalled();
        let is_assigned = self.registration.replicas.contains(&self.node_id);
        is_true && is_assigned && (!self.is_known() || !self.registration.has_leader())
    }

    /// Whether a damaged replica must be replaced by an empty one now. Decides once, when the metadata has it as LOST.
    pub fn take_repair(self) -> bool {
        let Replica { node_id, partition, registration } = self;
        if registration.directory(node_id) != Some(LOST) {
            return false;
        }
        partition.end_leaving(self.is_replaceable() && !placement::is_electable(registration, node_id))
    }

    /// Whether all other replicas are in sync and suffice for producers, and there is space for a second copy. The old
    /// files are kept, because the other replicas may be damaged too.
    pub fn is_replaceable(self) -> bool {
        let Replica { node_id, partition, registration } = self;
        let others = registration.isr.iter().filter(|id| **id != node_id).count();
        registration.has_leader()
            && others + 1 == registration.replicas.len()
            && others as i32 >= partition.config().min_insync_replicas
            && !partition.directory.is_offline()
            && !partition.directory.is_stalled()
            && partition.directory.space.has_room(partition.size_in_bytes() as usize, Claim::Records)
    }

    pub fn may_leave(self) -> bool {
        self.registration.isr.len() > 1 && self.registration.isr.contains(&self.node_id)
    }

    fn is_known(self) -> bool {
        self.registration.directory(self.node_id) == Some(self.partition.directory.id)
    }
}
