//! Balanced assignment that keeps partitions where they are if possible (Kafka: `AbstractStickyAssignor`).
//!
//! Three steps: each member keeps the partitions that it validly has; each free partition goes to the member with the
//! fewest; then partitions move from members with more to members with fewer, until they differ by at most one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::{BufMut, Bytes, BytesMut};
use klamm_base::TopicPartition;
use klamm_base::codec::Reader;

use super::{Assignment, Member};

/// Assignments while they are computed. Members are named by their index.
struct Shares<'a> {
    members: &'a [Member],
    shares: Vec<BTreeSet<TopicPartition>>,
    /// Members by number of partitions.
    by_load: BTreeSet<(usize, usize)>,
}

impl Shares<'_> {
    fn give(&mut self, place: usize, partition: TopicPartition) {
        self.change(place, |share| share.insert(partition));
    }

    fn take(&mut self, place: usize, partition: &TopicPartition) {
        self.change(place, |share| share.remove(partition));
    }

    fn change(&mut self, place: usize, change: impl FnOnce(&mut BTreeSet<TopicPartition>) -> bool) {
        self.by_load.remove(&(self.shares[place].len(), place));
        // The new length shows whether anything has changed.
        let _ = change(&mut self.shares[place]);
        self.by_load.insert((self.shares[place].len(), place));
    }

    /// The subscriber of the partition's topic with the fewest partitions.
    fn lightest(&self, partition: &TopicPartition) -> Option<(usize, usize)> {
        let wants = |place: usize| self.members[place].topics.contains(&*partition.topic);
        self.by_load.iter().copied().find(|(_, place)| wants(*place))
    }

    /// Moves one partition from a member to one that has two less or fewer; false when there is none.
    fn move_one(&mut self) -> bool {
        for (load, from) in self.by_load.iter().rev().copied() {
            for partition in self.shares[from].iter().rev() {
                let Some((lighter, to)) = self.lightest(partition) else { continue };
                if lighter + 1 < load {
                    let partition = partition.clone();
                    self.take(from, &partition);
                    self.give(to, partition);
                    return true;
                }
            }
            // No member has fewer partitions than the first, so a member with at most one more has none to give away.
            if self.by_load.first().is_some_and(|(least, _)| load <= least + 1) {
                return false;
            }
        }
        false
    }
}

/// Assigns the partitions; `partitions` has the number of partitions of each topic.
pub fn assign(members: &[Member], partitions: &BTreeMap<String, i32>) -> Assignment {
    let mut shares = Shares {
        members,
        shares: vec![BTreeSet::new(); members.len()],
        by_load: (0..members.len()).map(|place| (0, place)).collect(),
    };
    let wanted: BTreeSet<&String> = members.iter().flat_map(|member| &member.topics).collect();
    let topics = wanted.into_iter().filter_map(|topic| Some((topic, *partitions.get(topic)?)));
    let all = topics.flat_map(|(topic, count)| (0..count).map(|at| TopicPartition::new(topic.as_str(), at)));
    let owners = owners(members);
    let mut free = Vec::new();
    for partition in all {
        match owners.get(&partition) {
            Some(Some(place)) if members[*place].topics.contains(&*partition.topic) => {
                shares.give(*place, partition);
            }
            _ => free.push(partition),
        }
    }
    // Topics with few subscribers come first, because the other topics can balance the result.
    let takers = |topic: &str| members.iter().filter(|member| member.topics.contains(topic)).count();
    let takers: BTreeMap<&str, usize> =
        partitions.keys().map(|topic| (topic.as_str(), takers(topic))).collect();
    free.sort_by_cached_key(|partition| takers.get(&*partition.topic).copied());
    for partition in free {
        if let Some((_, place)) = shares.lightest(&partition) {
            shares.give(place, partition);
        }
    }
    while shares.move_one() {}
    let shares = members.iter().zip(shares.shares);
    shares.map(|(member, share)| (member.member_id.clone(), share.into_iter().collect())).collect()
}

/// The valid owners of partitions: claims of the newest generation, unless two members claim the same partition.
fn owners(members: &[Member]) -> BTreeMap<TopicPartition, Option<usize>> {
    let newest = members.iter().map(|member| member.generation_id).max().unwrap_or(-1);
    let mut owners = BTreeMap::new();
    for (place, member) in members.iter().enumerate().filter(|(_, member)| member.generation_id == newest) {
        for partition in &member.owned {
            owners.entry(partition.clone()).and_modify(|owner| *owner = None).or_insert(Some(place));
        }
    }
    owners
}

/// The previous assignment in an eager member's user data: topics with their partitions, and the generation
/// (Kafka: `StickyAssignor.serializeTopicPartitionAssignment`, version 1).
pub fn encode_user_data(last: &BTreeSet<TopicPartition>, generation_id: i32) -> Bytes {
    let mut topics = BTreeMap::<&str, Vec<i32>>::new();
    for partition in last {
        topics.entry(&partition.topic).or_default().push(partition.partition);
    }
    let mut data = BytesMut::new();
    data.put_i32(topics.len() as i32);
    for (topic, partitions) in topics {
        data.put_i16(topic.len() as i16);
        data.put_slice(topic.as_bytes());
        data.put_i32(partitions.len() as i32);
        partitions.into_iter().for_each(|partition| data.put_i32(partition));
    }
    data.put_i32(generation_id);
    data.freeze()
}

/// `None` if the data is invalid. Version 0 has no generation.
pub fn decode_user_data(data: Bytes) -> Option<(BTreeSet<TopicPartition>, i32)> {
    let mut reader = Reader::new(data);
    let mut last = BTreeSet::new();
    for _ in 0..reader.i32().ok()? {
        let length = usize::try_from(reader.i16().ok()?).ok()?;
        let topic = reader.slice(length).ok()?;
        let topic: Arc<str> = std::str::from_utf8(&topic).ok()?.into();
        for _ in 0..reader.i32().ok()? {
            last.insert(TopicPartition::new(topic.clone(), reader.i32().ok()?));
        }
    }
    Some((last, reader.i32().unwrap_or(-1)))
}
