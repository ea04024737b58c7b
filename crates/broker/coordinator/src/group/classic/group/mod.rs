//! A classic group: its generation, its members, and what they have in common (Kafka: `ClassicGroup`).
//!
//! | State | Entered from | When |
//! |---|---|---|
//! | Empty | PreparingRebalance | a rebalance ends without members |
//! | PreparingRebalance | Empty, Stable, CompletingRebalance | a member joins, changes, leaves or is late |
//! | CompletingRebalance | PreparingRebalance | all have joined, or the rebalance timeout has expired |
//! | Stable | CompletingRebalance | the leader's assignment is in the log |
//!
//! There is no state for deleted groups.
//!
//! - [`members`]: members and their waiting requests; [`protocols`]: what they have in common; [`supported_protocols`]: the
//!   protocols and topics of all members, from the [`subscription`]s of consumers
//! - [`stored`]: the group as a record; [`check`]: invariants; [`changing`]: how a change affects its size
//! - [`kind`]: what differs from other kinds of groups

mod changing;
mod check;
mod kind;
mod members;
mod protocols;
mod stored;
mod subscription;
mod supported_protocols;

use std::collections::{BTreeMap, BTreeSet};

pub use changing::Changing;

use klamm_wire::consumer_protocol::CONSUMER_PROTOCOL_TYPE;

use super::member::Member;
use crate::group::memory;
use supported_protocols::{ReadTopics, SupportedProtocols};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClassicGroupState {
    Empty,
    PreparingRebalance,
    CompletingRebalance,
    Stable,
}

impl ClassicGroupState {
    /// The name in responses to DescribeGroups and ListGroups.
    pub fn name(self) -> &'static str {
        match self {
            ClassicGroupState::Empty => "Empty",
            ClassicGroupState::PreparingRebalance => "PreparingRebalance",
            ClassicGroupState::CompletingRebalance => "CompletingRebalance",
            ClassicGroupState::Stable => "Stable",
        }
    }

    fn may_follow(self, before: ClassicGroupState) -> bool {
        use ClassicGroupState::{CompletingRebalance, Empty, PreparingRebalance, Stable};
        match self {
            Empty | CompletingRebalance => before == PreparingRebalance,
            PreparingRebalance => before != PreparingRebalance,
            Stable => before == CompletingRebalance,
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct ClassicGroup {
    group_id: String,
    state: ClassicGroupState,
    /// The state before; `None` when it was loaded or is new.
    previous: Option<ClassicGroupState>,
    /// Wall clock of the last change of state; `None` in old records.
    state_since_ms: Option<i64>,
    /// `None` if no member has ever joined: a simple group, which only has offsets.
    protocol_type: Option<String>,
    protocol_name: Option<String>,
    generation_id: i32,
    leader: Option<String>,
    members: BTreeMap<String, Member>,
    /// Number of members that wait for the next generation.
    awaiting_join: usize,
    /// Member ids by instance id.
    static_members: BTreeMap<String, String>,
    /// Member ids that were given out and have not joined yet.
    pending_join: BTreeSet<String>,
    /// Members of this generation that have not asked for their assignment yet.
    pending_sync: BTreeSet<String>,
    /// Protocols and topics of the members.
    supported_protocols: SupportedProtocols,
    /// Topics that the members of the last generation read; `None` if that is unknown. Members that come or go during a
    /// rebalance do not change it.
    read_topics: Option<ReadTopics>,
    /// Memory of members and of ids that were given out.
    members_bytes: usize,
    /// A member has joined during the initial rebalance delay.
    pub new_member_added: bool,
    /// How long the first rebalance waits now, and may wait afterwards.
    pub initial_delay_ms: i32,
    pub initial_delay_left_ms: i32,
}

impl ClassicGroup {
    pub fn new(group_id: &str, now_ms: i64) -> ClassicGroup {
        ClassicGroup {
            group_id: group_id.to_owned(),
            state: ClassicGroupState::Empty,
            previous: None,
            state_since_ms: Some(now_ms),
            protocol_type: None,
            protocol_name: None,
            generation_id: 0,
            leader: None,
            members: BTreeMap::new(),
            awaiting_join: 0,
            static_members: BTreeMap::new(),
            pending_join: BTreeSet::new(),
            pending_sync: BTreeSet::new(),
            supported_protocols: SupportedProtocols::default(),
            read_topics: None,
            members_bytes: 0,
            new_member_added: false,
            initial_delay_ms: 0,
            initial_delay_left_ms: 0,
        }
    }

    pub fn group_id(&self) -> &str {
        &self.group_id
    }

    pub fn state(&self) -> ClassicGroupState {
        self.state
    }

    pub fn is_in(&self, state: ClassicGroupState) -> bool {
        self.state == state
    }

    /// The first rebalance of a group that was empty waits for more members.
    pub fn is_initial_rebalance(&self) -> bool {
        self.state == ClassicGroupState::PreparingRebalance && self.previous == Some(ClassicGroupState::Empty)
    }

    pub fn state_since_ms(&self) -> Option<i64> {
        self.state_since_ms
    }

    pub fn generation_id(&self) -> i32 {
        self.generation_id
    }

    /// Memory of the group. The names of its leader and protocol are counted with the members.
    pub fn held_bytes(&self) -> usize {
        self.own_bytes() + self.members_bytes + self.topics_bytes(self.supported_protocols.held_bytes())
    }

    /// Memory of topics: that of the last generation, or `known_bytes` of the members. Each of them includes a copy, so the
    /// larger one is enough for both.
    fn topics_bytes(&self, known_bytes: usize) -> usize {
        known_bytes.max(self.read_topics.as_ref().map_or(0, ReadTopics::held_bytes))
    }

    /// The same, calculated from all members.
    pub fn recount(&self) -> usize {
        let members = self.members.values().map(|member| member.held_bytes(&self.group_id));
        let pending = self.pending_join.iter().map(|id| memory::pending_bytes(self.group_id.len(), id.len()));
        let topics = self.topics_bytes(self.recounted_protocols().held_bytes());
        self.own_bytes() + members.sum::<usize>() + pending.sum::<usize>() + topics
    }

    /// Protocols and topics of the members, counted again.
    fn recounted_protocols(&self) -> SupportedProtocols {
        let mut known = SupportedProtocols::default();
        self.members.values().for_each(|member| known.add(member));
        known
    }

    fn own_bytes(&self) -> usize {
        memory::GROUP + 5 * self.group_id.len() + self.protocol_type.as_ref().map_or(0, String::len)
    }

    pub fn protocol_type(&self) -> Option<&str> {
        self.protocol_type.as_deref()
    }

    pub fn protocol_name(&self) -> Option<&str> {
        self.protocol_name.as_deref()
    }

    pub fn leader(&self) -> Option<&str> {
        self.leader.as_deref()
    }

    pub fn is_leader(&self, member_id: &str) -> bool {
        self.leader.as_deref() == Some(member_id)
    }

    pub fn uses_consumer_protocol(&self) -> bool {
        self.protocol_type.as_deref() == Some(CONSUMER_PROTOCOL_TYPE)
    }

    /// The longest rebalance timeout of a member.
    pub fn rebalance_timeout_ms(&self) -> i32 {
        self.members.values().map(|member| member.rebalance_timeout_ms).max().unwrap_or(0).max(0)
    }

    /// Replaces a leader that has not joined the next generation by a member that has. False if no member has joined.
    pub fn elect_joined_leader(&mut self) -> bool {
        let Some(leader) = self.leader.as_ref().and_then(|leader| self.members.get(leader)) else {
            return false;
        };
        if leader.awaiting_join.is_some() {
            return true;
        }
        let joined = self.members.values().find(|member| member.awaiting_join.is_some());
        match joined.map(|member| member.member_id.clone()) {
            Some(member_id) => {
                self.leader = Some(member_id);
                true
            }
            None => false,
        }
    }

    pub fn transition_to(&mut self, state: ClassicGroupState, now_ms: i64) {
        assert!(
            state.may_follow(self.state),
            "group {} goes from {} to {}",
            self.group_id,
            self.state.name(),
            state.name()
        );
        self.previous = Some(self.state);
        self.state = state;
        self.state_since_ms = Some(now_ms);
    }

    /// Begins the next generation with the current members.
    pub fn begin_generation(&mut self, now_ms: i64) {
        self.generation_id = self.generation_id.wrapping_add(1);
        let next = match self.members.is_empty() {
            true => ClassicGroupState::Empty,
            false => ClassicGroupState::CompletingRebalance,
        };
        self.protocol_name = self.select_protocol();
        self.read_topics = self.topics_of_members();
        self.transition_to(next, now_ms);
        self.pending_sync.clear();
    }
}
