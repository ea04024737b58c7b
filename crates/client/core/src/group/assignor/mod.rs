//! Partition assignors, which the leader of a group runs (Kafka: `RangeAssignor`, `RoundRobinAssignor`,
//! `StickyAssignor`, `CooperativeStickyAssignor`).
//!
//! A member names its assignors in the order of preference; the coordinator chooses the one that all members
//! support and most prefer. A member is cooperative (it keeps its partitions while it joins, KIP-429) if all its
//! assignors support that. With an eager one among them, it is eager, as Kafka's consumer is with its default,
//! range and cooperative-sticky.

mod range;
mod sticky;
mod strategy;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_base::TopicPartition;
use klamm_base::codec::DecodeError;

use super::consumer_protocol::Subscription;
pub use super::consumer_protocol::decode_assignment;
use crate::fault::ClientFault;
use range::Taker;
pub use strategy::{Assignment, Candidate, Layout, Strategy, without_transfers};

/// An assignment strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Assignor {
    /// Each member gets a range of consecutive partitions of each topic.
    Range,
    /// All partitions of all topics, assigned to the members in turn.
    RoundRobin,
    /// The assignment is balanced and similar to the previous one; members revoke all partitions first.
    Sticky,
    /// As [`Assignor::Sticky`], but members only revoke partitions that go to another member.
    CooperativeSticky,
}

/// A member as the leader sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub member_id: String,
    pub group_instance_id: Option<String>,
    pub topics: BTreeSet<String>,
    /// The partitions that the member has, or had last.
    pub owned: BTreeSet<TopicPartition>,
    /// The generation in which it got them, or -1.
    pub generation_id: i32,
}

const ALL: [Assignor; 4] =
    [Assignor::Range, Assignor::RoundRobin, Assignor::Sticky, Assignor::CooperativeSticky];

impl Assignor {
    /// The name in the protocol.
    pub fn name(self) -> &'static str {
        match self {
            Assignor::Range => "range",
            Assignor::RoundRobin => "roundrobin",
            Assignor::Sticky => "sticky",
            Assignor::CooperativeSticky => "cooperative-sticky",
        }
    }

    pub fn from_name(name: &str) -> Option<Assignor> {
        ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// The Java class.
    pub fn class(self) -> String {
        let name = match self {
            Assignor::Range => "Range",
            Assignor::RoundRobin => "RoundRobin",
            Assignor::Sticky => "Sticky",
            Assignor::CooperativeSticky => "CooperativeSticky",
        };
        format!("org.apache.kafka.clients.consumer.{name}Assignor")
    }

    /// The assignor of a Java class.
    pub fn from_class(class: &str) -> Option<Assignor> {
        ALL.into_iter().find(|assignor| assignor.class() == class)
    }

    /// Whether a member with these assignors keeps what it reads while it joins.
    pub fn are_cooperative(assignors: &[Assignor]) -> bool {
        assignors.iter().all(|assignor| *assignor == Assignor::CooperativeSticky)
    }

    /// The metadata of a member for this assignor. The assignors expect the last owned partitions and their
    /// generation in different fields.
    pub fn metadata(self, mut subscription: Subscription, last: &BTreeSet<TopicPartition>) -> Bytes {
        subscription.user_data = match self {
            Assignor::Range | Assignor::RoundRobin => None,
            Assignor::Sticky => Some(sticky::encode_user_data(last, subscription.generation_id)),
            Assignor::CooperativeSticky => {
                Some(Bytes::copy_from_slice(&subscription.generation_id.to_be_bytes()))
            }
        };
        subscription.encode()
    }

    /// The former name of [`Assignor::metadata`].
    #[deprecated(note = "use `metadata`")]
    pub fn words(self, subscription: Subscription, last: &BTreeSet<TopicPartition>) -> Bytes {
        self.metadata(subscription, last)
    }

    /// Decodes the metadata of a member.
    ///
    /// # Errors
    /// [`DecodeError`]: clients may send any bytes. Invalid user data is ignored.
    pub fn member(
        self,
        member_id: String,
        group_instance_id: Option<String>,
        metadata: Bytes,
    ) -> Result<Member, DecodeError> {
        Ok(self.member_of(Candidate {
            member_id,
            group_instance_id,
            subscription: Subscription::decode(metadata)?,
        }))
    }

    fn member_of(self, Candidate { member_id, group_instance_id, subscription }: Candidate) -> Member {
        let mut owned = subscription.owned;
        let mut generation_id = subscription.generation_id;
        match self {
            Assignor::Range | Assignor::RoundRobin => {}
            Assignor::Sticky => {
                let last = subscription.user_data.and_then(sticky::decode_user_data);
                (owned, generation_id) = last.unwrap_or((BTreeSet::new(), -1));
            }
            // Before KIP-814, the generation was in the user data.
            Assignor::CooperativeSticky if generation_id < 0 => {
                let generation = subscription.user_data.as_deref().and_then(|data| data.first_chunk());
                generation_id = generation.map_or(-1, |generation| i32::from_be_bytes(*generation));
            }
            Assignor::CooperativeSticky => {}
        }
        Member { member_id, group_instance_id, topics: subscription.topics, owned, generation_id }
    }

    /// Assigns the partitions of all topics that a member subscribes to; `partitions` has the number of partitions of
    /// each topic.
    pub fn assign(self, members: &[Member], partitions: &BTreeMap<String, i32>) -> Assignment {
        self.assign_in(members, &BTreeMap::new(), &Layout { counts: partitions.clone(), ..Layout::default() })
    }

    /// `racks` has the rack of a member by its id.
    fn assign_in(self, members: &[Member], racks: &BTreeMap<String, String>, layout: &Layout) -> Assignment {
        let mut assignment: Assignment =
            members.iter().map(|member| (member.member_id.clone(), Vec::new())).collect();
        let mut sorted: Vec<&Member> = members.iter().collect();
        // Static members first, by their names, so that they keep what they have over restarts.
        sorted.sort_by_key(|&m| (m.group_instance_id.is_none(), &m.group_instance_id, &m.member_id));
        match self {
            Assignor::Sticky => return sticky::assign(members, &layout.counts),
            Assignor::CooperativeSticky => {
                let owned = members.iter().map(|member| (&member.member_id, &member.owned));
                return without_transfers(owned, sticky::assign(members, &layout.counts));
            }
            Assignor::Range => {
                let takers = sorted.iter().map(|Member { member_id, topics, .. }| Taker {
                    member_id,
                    topics,
                    rack: racks.get(member_id),
                });
                range::assign(&takers.collect::<Vec<_>>(), layout, &mut assignment);
            }
            Assignor::RoundRobin => {
                let is_wanted = |topic: &String| members.iter().any(|member| member.topics.contains(topic));
                let mut next = 0;
                for (topic, count) in layout.counts.iter().filter(|(topic, _)| is_wanted(topic)) {
                    assign_in_turn(&sorted, topic, *count, &mut next, &mut assignment);
                }
            }
        }
        assignment
    }
}

impl Strategy for Assignor {
    fn name(&self) -> &str {
        Assignor::name(*self)
    }

    fn is_cooperative(&self) -> bool {
        *self == Assignor::CooperativeSticky
    }

    fn metadata(&self, subscription: Subscription, last: &BTreeSet<TopicPartition>) -> Bytes {
        Assignor::metadata(*self, subscription, last)
    }

    fn assign(&self, members: Vec<Candidate>, layout: &Layout) -> Result<Assignment, ClientFault> {
        let rack = |member: &Candidate| Some((member.member_id.clone(), member.subscription.rack.clone()?));
        let racks = members.iter().filter_map(rack).collect();
        let members: Vec<Member> = members.into_iter().map(|member| self.member_of(member)).collect();
        Ok(self.assign_in(&members, &racks, layout))
    }
}

fn assign_in_turn(
    sorted: &[&Member],
    topic: &String,
    count: i32,
    next: &mut usize,
    assignment: &mut Assignment,
) {
    for index in 0..count {
        while !sorted[*next % sorted.len()].topics.contains(topic) {
            *next += 1;
        }
        let member = sorted[*next % sorted.len()];
        *next += 1;
        let partition = TopicPartition::new(topic.as_str(), index);
        assignment.entry(member.member_id.clone()).or_default().push(partition);
    }
}

#[cfg(test)]
mod tests;
