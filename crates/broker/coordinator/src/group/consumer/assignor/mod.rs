//! Assignors: which member of a group reads which partitions (Kafka: `assignor`). They keep existing assignments where
//! these are balanced. Racks are not considered, as in Kafka.
//!
//! - [`range`]: each topic in ranges, the first members get the larger ones
//! - [`uniform`]: partitions of all topics in equal numbers; members keep theirs as far as possible

mod range;
mod uneven;
mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;
use klamm_settings::ServerAssignor;

/// Partitions by topic.
pub type Partitions = BTreeMap<Uuid, BTreeSet<i32>>;

/// A member as assignors see it.
#[derive(Clone, Debug)]
pub struct Subscriber<'a> {
    pub member_id: &'a str,
    pub instance_id: Option<&'a str>,
    /// Existing topics that the member reads.
    pub topics: BTreeSet<Uuid>,
    /// What the last assignment gave to the member.
    pub assigned: &'a Partitions,
}

/// Assigns the partitions of the members' topics. `topics` has the number of partitions of each. The result has the order
/// of the members.
pub fn assign(
    assignor: ServerAssignor,
    members: &[Subscriber<'_>],
    topics: &BTreeMap<Uuid, i32>,
) -> Vec<Partitions> {
    let assigned = match assignor {
        ServerAssignor::Range => range::assign(members, topics),
        ServerAssignor::Uniform => {
            let is_even = members.windows(2).all(|pair| pair[0].topics == pair[1].topics);
            if is_even { uniform::assign(members, topics) } else { uneven::assign(members, topics) }
        }
    };
    if cfg!(debug_assertions) {
        assert_one_reader_each(members, topics, &assigned);
    }
    assigned
}

fn assert_one_reader_each(members: &[Subscriber<'_>], topics: &BTreeMap<Uuid, i32>, assigned: &[Partitions]) {
    let read = topics.iter().filter(|(topic, _)| members.iter().any(|member| member.topics.contains(topic)));
    let mut open: BTreeSet<(Uuid, i32)> =
        read.flat_map(|(topic, count)| (0..*count).map(|partition| (*topic, partition))).collect();
    for (member, of_member) in members.iter().zip(assigned) {
        for (topic, partitions) in of_member {
            for partition in partitions {
                let was_open = open.remove(&(*topic, *partition));
                assert!(
                    was_open && member.topics.contains(topic),
                    "invariant 41: {} gets {topic}-{partition}, which another member has or it does not read",
                    member.member_id
                );
            }
        }
    }
    assert!(open.is_empty(), "invariant 41: {} partitions are assigned to no member", open.len());
}

#[cfg(test)]
mod tests;
