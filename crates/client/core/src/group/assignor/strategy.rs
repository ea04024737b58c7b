//! The interface between a classic group and its assignors, built in or not (Kafka: `ConsumerPartitionAssignor`).

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_base::TopicPartition;

use crate::fault::ClientFault;
use crate::group::consumer_protocol::Subscription;

/// Partitions by member id.
pub type Assignment = BTreeMap<String, Vec<TopicPartition>>;

/// A member in the leader's JoinGroup response.
#[derive(Clone, Debug)]
pub struct Candidate {
    pub member_id: String,
    pub group_instance_id: Option<String>,
    pub subscription: Subscription,
}

/// The existing topics that members subscribe to.
#[derive(Clone, Debug, Default)]
pub struct Layout {
    /// Number of partitions of each topic.
    pub counts: BTreeMap<String, i32>,
    /// Racks of the replicas. Empty unless a member has a rack.
    pub racks: BTreeMap<TopicPartition, BTreeSet<String>>,
}

pub trait Strategy: Send + Sync {
    /// The name in the protocol.
    fn name(&self) -> &str;

    /// Whether members can keep their partitions while they join (KIP-429).
    fn is_cooperative(&self) -> bool;

    /// What a member sends to the leader. `last` is its last assignment.
    fn metadata(&self, subscription: Subscription, last: &BTreeSet<TopicPartition>) -> Bytes;

    /// # Errors
    /// The assignor of an application has failed. The leader's poll returns the fault.
    fn assign(&self, members: Vec<Candidate>, layout: &Layout) -> Result<Assignment, ClientFault>;
}

/// Leaves out partitions that another member has to give up first; the next round assigns them. `owned` has each member's
/// id with its partitions.
pub fn without_transfers<'a>(
    owned: impl Iterator<Item = (&'a String, &'a BTreeSet<TopicPartition>)> + Clone,
    mut assignment: Assignment,
) -> Assignment {
    let mut leaving = BTreeSet::new();
    for (member_id, owned) in owned.clone() {
        let kept: BTreeSet<&TopicPartition> = assignment.get(member_id).into_iter().flatten().collect();
        leaving.extend(owned.iter().filter(|partition| !kept.contains(partition)));
    }
    for (member_id, owned) in owned {
        if let Some(share) = assignment.get_mut(member_id) {
            share.retain(|partition| owned.contains(partition) || !leaving.contains(partition));
        }
    }
    assignment
}
