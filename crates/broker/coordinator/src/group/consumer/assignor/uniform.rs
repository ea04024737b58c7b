//! Equal numbers of partitions for members that read the same topics (Kafka: `UniformHomogeneousAssignmentBuilder`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;

use super::{Partitions, Subscriber};

pub fn assign(members: &[Subscriber<'_>], topics: &BTreeMap<Uuid, i32>) -> Vec<Partitions> {
    let Some(first) = members.first() else { return Vec::new() };
    let read = || topics.iter().filter(|(id, _)| first.topics.contains(id));
    // Partitions that no member has.
    let mut free: BTreeSet<(Uuid, i32)> =
        read().flat_map(|(id, partitions)| (0..*partitions).map(|partition| (*id, partition))).collect();
    let quota = free.len() / members.len();
    // Members that get one partition more.
    let mut extra = free.len() % members.len();
    let mut capacities = Vec::with_capacity(members.len());
    let mut assigned = Vec::with_capacity(members.len());
    for (index, member) in members.iter().enumerate() {
        let mut left = quota + usize::from(extra > 0);
        let mut kept = Partitions::new();
        for (id, partitions) in member.assigned {
            for partition in partitions {
                if left > 0 && free.remove(&(*id, *partition)) {
                    left -= 1;
                    kept.entry(*id).or_default().insert(*partition);
                }
            }
        }
        // A member that does not need its additional partition leaves it to a later one, if there are enough of them.
        let may_pass_on = left > 0 && extra > 0 && members.len() - index > extra;
        if may_pass_on {
            left -= 1;
        } else {
            extra = extra.saturating_sub(1);
        }
        capacities.push(left);
        assigned.push(kept);
    }
    let mut free = free.into_iter();
    for (kept, left) in assigned.iter_mut().zip(capacities) {
        for (id, partition) in free.by_ref().take(left) {
            kept.entry(id).or_default().insert(partition);
        }
    }
    assigned
}
