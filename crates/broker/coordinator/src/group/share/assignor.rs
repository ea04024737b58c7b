//! The assignor `simple`: every partition has a member, every member has a partition, and members keep what
//! they have as far as that is even. With more members than partitions, all partitions have about the same
//! number of members.

use std::collections::{BTreeMap, BTreeSet};

use core::cmp::Reverse;

use klamm_base::{TopicIdPartition, Uuid};

use super::group::Partitions;

/// A member with the ids of its topics and its last target assignment.
pub struct Subscriber<'a> {
    pub topics: BTreeSet<Uuid>,
    pub before: &'a Partitions,
}

/// The number of partitions that a member has yet to get.
struct Quota {
    /// The index of the member.
    member: usize,
    left: usize,
}

/// The partitions of each member. If the subscriptions differ, each topic is spread on its own.
pub fn assign(members: &[Subscriber<'_>], partitions: &[TopicIdPartition]) -> Vec<Partitions> {
    let mut assigned = vec![Partitions::new(); members.len()];
    let is_uniform = members.windows(2).all(|pair| pair[0].topics == pair[1].topics);
    for pool in partitions.chunk_by(|a, b| is_uniform || a.topic_id == b.topic_id) {
        let topic_id = pool[0].topic_id;
        let readers = (0..members.len()).filter(|member| members[*member].topics.contains(&topic_id));
        spread(members, readers.collect(), pool, &mut assigned);
    }
    assigned
}

/// Spreads the ascending partitions in `pool` over the members with the indexes `readers`.
fn spread(
    members: &[Subscriber<'_>],
    readers: Vec<usize>,
    pool: &[TopicIdPartition],
    assigned: &mut [Partitions],
) {
    // Each partition has the same number of places for members, and together they have a place for every
    // member.
    let places_per_partition = readers.len().div_ceil(pool.len());
    let places = places_per_partition * pool.len();
    let reader_count = readers.len();
    let mut taken_places: BTreeMap<TopicIdPartition, usize> = pool.iter().map(|id| (*id, 0)).collect();
    let before = |member: usize| members[member].before.range(pool[0]..=pool[pool.len() - 1]);

    // If the places do not divide evenly, the first members of this ranking get one more: those that had the
    // most of these partitions, and then those with the fewest partitions of other topics.
    let had = |member: usize| before(member).filter(|id| taken_places.contains_key(id)).count();
    let mut ranking: Vec<(usize, usize)> = readers.into_iter().map(|member| (member, had(member))).collect();
    ranking.sort_by_cached_key(|&(member, had)| (Reverse(had), assigned[member].len()));

    // Members first keep what they had, as far as their quotas and the places of the partitions allow.
    let mut quotas = Vec::new();
    for (rank, (member, _)) in ranking.into_iter().enumerate() {
        let gets_one_more = rank < places % reader_count;
        let mut left = places / reader_count + usize::from(gets_one_more);
        for id in before(member) {
            let Some(taken) = taken_places.get_mut(id) else { continue };
            if *taken < places_per_partition && left > 0 {
                assigned[member].insert(*id);
                *taken += 1;
                left -= 1;
            }
        }
        quotas.push(Quota { member, left });
    }

    // Then they fill their quotas with the partitions that have the fewest members.
    let mut emptiest_first: BTreeSet<_> = taken_places.into_iter().map(|(id, taken)| (taken, id)).collect();
    for Quota { member, left } in quotas.into_iter().rev() {
        for _ in 0..left {
            let next = emptiest_first.iter().find(|(_, id)| !assigned[member].contains(id)).copied();
            let Some((taken, id)) = next else { break };
            emptiest_first.remove(&(taken, id));
            emptiest_first.insert((taken + 1, id));
            assigned[member].insert(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assign_all(before: &[Partitions], partitions: i32) -> Vec<Partitions> {
        let topic_id = Uuid([1; 16]);
        let members: Vec<_> = before
            .iter()
            .map(|before| Subscriber { topics: [topic_id].into_iter().collect(), before })
            .collect();
        let pool: Vec<_> =
            (0..partitions).map(|partition| TopicIdPartition { topic_id, partition }).collect();
        assign(&members, &pool)
    }

    #[test]
    fn groups_that_grow_and_shrink_stay_even_and_stable() {
        for partitions in 1..=12 {
            let mut assigned = Vec::new();
            for members in (1..=25).chain((1..25).rev()) {
                assigned.resize(members, Partitions::new());
                assigned = assign_all(&assigned, partitions);
                let sizes = || assigned.iter().map(Partitions::len);
                let (least, most) = (sizes().min().unwrap(), sizes().max().unwrap());
                assert!(least >= 1 && most - least <= 1, "{assigned:?}");
                let sharing = members.div_ceil(partitions as usize);
                for partition in 0..partitions {
                    let readers = assigned.iter().flatten().filter(|id| id.partition == partition).count();
                    assert!(readers >= 1 && readers.abs_diff(sharing) <= 1, "{partition} in {assigned:?}");
                }
                if members <= partitions as usize {
                    assert_eq!(assign_all(&assigned, partitions), assigned, "nothing moves without a cause");
                }
            }
        }
    }
}
