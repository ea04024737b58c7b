//! The assignor `range`, which prefers members in the racks of a partition's replicas (KIP-881; Kafka: `RangeAssignor`).
//!
//! Topics with the same members and the same number of partitions are assigned together, so that a member gets the same
//! partition of each. Racks never make the numbers of partitions less equal.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::TopicPartition;

use super::strategy::{Assignment, Layout};

/// A member as this assignor sees it.
pub struct Taker<'a> {
    pub member_id: &'a String,
    pub topics: &'a BTreeSet<String>,
    pub rack: Option<&'a String>,
}

/// Earlier members get the lower partitions, and those that are left over.
pub fn assign(members: &[Taker<'_>], layout: &Layout, assignment: &mut Assignment) {
    let mut alike = BTreeMap::<(Vec<usize>, i32), Vec<&String>>::new();
    for (topic, count) in &layout.counts {
        let takers: Vec<usize> =
            (0..members.len()).filter(|at| members[*at].topics.contains(topic)).collect();
        if !takers.is_empty() {
            alike.entry((takers, *count)).or_default().push(topic);
        }
    }
    for ((takers, count), topics) in alike {
        let all_of = |index| topics.iter().map(move |topic| TopicPartition::new(topic.as_str(), index));
        let is_near = |taker: usize, index| {
            let has =
                |rack, partition| layout.racks.get(&partition).is_some_and(|racks| racks.contains(rack));
            members[takers[taker]]
                .rack
                .is_some_and(|rack| all_of(index).all(|partition| has(rack, partition)))
        };
        for (index, taker) in (0..).zip(owners(count, takers.len(), is_near)) {
            assignment.entry(members[takers[taker]].member_id.clone()).or_default().extend(all_of(index));
        }
    }
    assignment.values_mut().for_each(|share| share.sort());
}

/// The taker of each partition. Partitions that a taker with room is near to are assigned first.
fn owners(count: i32, takers: usize, is_near: impl Fn(usize, i32) -> bool) -> Vec<usize> {
    let each = count.unsigned_abs() as usize / takers;
    let mut left_over = count.unsigned_abs() as usize % takers;
    let mut taken = vec![0; takers];
    let mut give = |accepts: &dyn Fn(usize) -> bool| {
        let has_room = |taken: usize| taken < each || (taken == each && left_over > 0);
        let taker = (0..takers).find(|taker| has_room(taken[*taker]) && accepts(*taker))?;
        left_over -= usize::from(taken[taker] == each);
        taken[taker] += 1;
        Some(taker)
    };
    let near: Vec<Option<usize>> = (0..count).map(|index| give(&|taker| is_near(taker, index))).collect();
    near.into_iter().filter_map(|taker| taker.or_else(|| give(&|_| true))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_racks_or_with_all_racks_everywhere_the_ranges_are_consecutive() {
        assert_eq!(owners(7, 3, |_, _| false), [0, 0, 0, 1, 1, 2, 2]);
        assert_eq!(owners(7, 3, |_, _| true), [0, 0, 0, 1, 1, 2, 2]);
        assert_eq!(owners(2, 3, |_, _| false), [0, 1]);
    }

    #[test]
    fn racks_are_preferred_as_far_as_the_balance_allows() {
        assert_eq!(owners(6, 3, |taker, index| taker as i32 == index % 3), [0, 1, 2, 0, 1, 2]);
        assert_eq!(owners(5, 2, |taker, _| taker == 1), [1, 1, 1, 0, 0]);
    }
}
