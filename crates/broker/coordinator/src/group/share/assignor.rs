//! The assignor `simple`: every partition has a member, every member has a partition, and members keep what they have
//! as far as that is even. With more members than partitions, all partitions have about the same number of members.

use core::cmp::Reverse;

use klamm_base::sorting::sort_by_key;
use klamm_base::{SortedMap, SortedSet, TopicIdPartition, Uuid};

use super::group::Partitions;

/// A member with the ids of its topics and its last target assignment.
pub struct Subscriber<'a> {
    pub topics: SortedSet<Uuid>,
    pub before: &'a Partitions,
}

/// The partitions of each member. If the subscriptions differ, each topic is spread on its own.
pub fn assign(members: &[Subscriber<'_>], partitions: &[TopicIdPartition]) -> Vec<Partitions> {
    let mut assigned = vec![Partitions::new(); members.len()];
    let is_uniform = members.windows(2).all(|pair| pair[0].topics == pair[1].topics);
    for pool in partitions.chunk_by(|a, b| is_uniform || a.topic_id == b.topic_id) {
        let readers = (0..members.len()).filter(|at| members[*at].topics.contains(&pool[0].topic_id));
        spread(members, readers.collect(), pool, &mut assigned);
    }
    assigned
}

/// Spreads partitions over the members with the indexes `readers`.
fn spread(
    members: &[Subscriber<'_>],
    readers: Vec<usize>,
    pool: &[TopicIdPartition],
    assigned: &mut [Partitions],
) {
    let sharing = readers.len().div_ceil(pool.len());
    let places = sharing * pool.len();
    let count = readers.len();
    let mut readers_of: SortedMap<TopicIdPartition, usize> = pool.iter().map(|id| (*id, 0)).collect();
    let before = |at: usize| members[at].before.range(pool[0]..=pool[pool.len() - 1]);
    let had = |at: usize| before(at).filter(|id| readers_of.contains_key(id)).count();
    // If the places do not divide evenly, those who had most get one more, and then those with the fewest other topics.
    let mut quotas: Vec<(usize, usize)> = readers.into_iter().map(|at| (at, had(at))).collect();
    sort_by_key(&mut quotas, |&(at, had)| (Reverse(had), assigned[at].len()));
    for (rank, (at, quota)) in quotas.iter_mut().enumerate() {
        *quota = places / count + usize::from(rank < places % count);
        for id in before(*at) {
            if let Some(readers) = readers_of.get_mut(id).filter(|readers| **readers < sharing && *quota > 0)
            {
                assigned[*at].insert(*id);
                *readers = *readers + 1;
                *quota = *quota - 1;
            }
        }
    }
    let mut by_readers: SortedSet<_> = readers_of.into_iter().map(|(id, readers)| (readers, id)).collect();
    for (at, quota) in quotas.into_iter().rev() {
        for _ in 0..quota {
            let next = by_readers.iter().find(|(_, id)| !assigned[at].contains(id)).copied();
            let Some((readers, id)) = next else { break };
            by_readers.remove(&(readers, id));
            by_readers.insert((readers + 1, id));
            assigned[at].insert(id);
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
