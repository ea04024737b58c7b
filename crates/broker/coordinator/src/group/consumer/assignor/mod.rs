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
    match assignor {
        ServerAssignor::Range => range::assign(members, topics),
        ServerAssignor::Uniform => {
            let is_even = members.windows(2).all(|pair| pair[0].topics == pair[1].topics);
            if is_even { uniform::assign(members, topics) } else { uneven::assign(members, topics) }
        }
    }
}

#[cfg(test)]
mod tests;
