//! A member of a classic group, with any protocol type (Kafka: `AbstractCoordinator`).
//!
//! | State | Response or call | Next state | Result |
//! |---|---|---|---|
//! | joining | success, as the leader | syncing | [`Event::Elected`] |
//! | joining | success | syncing | [`Event::Joined`] |
//! | joining | MEMBER_ID_REQUIRED | joining, with the member id of the response | the error |
//! | syncing | success | stable | [`Event::Assigned`] |
//! | stable | success | stable | [`Event::Confirmed`] |
//! | any | UNKNOWN_MEMBER_ID | joining, without a member id | the error |
//! | any | ILLEGAL_GENERATION | joining | the error |
//! | joining, syncing | another error | joining | the error |
//! | stable | another error, such as REBALANCE_IN_PROGRESS | stable: heartbeats keep the session while the user prepares to join | the error |
//! | any | [`Member::rejoin`] | joining | |
//!
//! Without a response, the state does not change.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest,
    SyncGroupResponse,
};

use crate::runtime::clock::millis;

/// Time for the network, on top of the time that the coordinator waits for the other members.
const JOIN_GRACE: Duration = Duration::from_secs(5);

/// What a member tells the leader of its group. The coordinator does not interpret it.
pub trait Protocol: Send + Sync {
    /// The kind of group, such as `consumer`.
    fn protocol_type(&self) -> &str;

    /// The names of the supported protocols in order of preference, each with the member's metadata. Called for each JoinGroup.
    fn metadata(&self) -> Vec<JoinGroupRequestProtocol>;
}

/// The group of a member, and its timeouts.
#[derive(Clone, Debug)]
pub struct MemberOptions {
    pub group_id: String,
    /// Name of a static member (KIP-345).
    pub group_instance_id: Option<String>,
    /// Time without a heartbeat after which the coordinator removes the member.
    pub session_timeout: Duration,
    /// Maximum time that the coordinator waits for this member in a rebalance.
    pub rebalance_timeout: Duration,
    /// Maximum time to wait for the response to a heartbeat.
    pub heartbeat_timeout: Duration,
}

/// A request of a member to its coordinator.
#[derive(Debug)]
pub enum GroupRequest {
    Join(JoinGroupRequest),
    Sync(SyncGroupRequest),
    Heartbeat(HeartbeatRequest),
}

/// The response to a [`GroupRequest`].
#[derive(Debug)]
pub enum GroupResponse {
    Join(JoinGroupResponse),
    Sync(SyncGroupResponse),
    Heartbeat(HeartbeatResponse),
}

impl GroupResponse {
    pub(super) fn error_code(&self) -> i16 {
        match self {
            GroupResponse::Join(response) => response.error_code,
            GroupResponse::Sync(response) => response.error_code,
            GroupResponse::Heartbeat(response) => response.error_code,
        }
    }
}

/// What a successful response means for the user of a member.
#[derive(Debug, PartialEq)]
pub enum Event {
    /// Another member leads the new generation.
    Joined,
    /// This member leads the new generation: call [`Member::assign`] before the next request. The response has the chosen
    /// protocol and the metadata of all members.
    Elected(JoinGroupResponse),
    /// The member's assignment, as the leader has encoded it.
    Assigned(Bytes),
    /// The coordinator has accepted a heartbeat: the generation continues.
    Confirmed,
}

/// What an error code of the coordinator means for a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The member has to join again, and keeps its assignment until then.
    Rejoin,
    /// Other members may have its assignment. `keep_id` when only its generation has ended.
    Lost { keep_id: bool },
    /// Joining again does not help.
    Fault,
}

impl Refusal {
    pub fn of(error: ErrorCode) -> Refusal {
        match error {
            ErrorCode::MemberIdRequired | ErrorCode::RebalanceInProgress => Refusal::Rejoin,
            ErrorCode::UnknownMemberId => Refusal::Lost { keep_id: false },
            ErrorCode::IllegalGeneration => Refusal::Lost { keep_id: true },
            _ => Refusal::Fault,
        }
    }
}

enum State {
    Joining,
    /// Only the leader has assignments.
    Syncing {
        protocol_name: Option<String>,
        assignments: Vec<SyncGroupRequestAssignment>,
    },
    Stable,
}

/// The requests of one member of a classic group, and what their responses mean.
pub struct Member {
    options: MemberOptions,
    protocol: Arc<dyn Protocol>,
    id: String,
    generation_id: i32,
    state: State,
}

impl Member {
    /// A member that is about to join. `id` is its member id in an earlier generation, or empty.
    pub fn new(options: MemberOptions, protocol: Arc<dyn Protocol>, id: String) -> Member {
        Member { options, protocol, id, generation_id: -1, state: State::Joining }
    }

    /// The member id; empty until the coordinator has assigned one.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The generation that the member has joined last; -1 before the first.
    pub fn generation_id(&self) -> i32 {
        self.generation_id
    }

    /// Whether the next request is a heartbeat.
    pub fn is_stable(&self) -> bool {
        matches!(self.state, State::Stable)
    }

    /// The next request to the coordinator.
    pub fn request(&self) -> GroupRequest {
        let MemberOptions { group_id, group_instance_id, .. } = self.options.clone();
        let member_id = self.id.clone();
        let generation_id = self.generation_id;
        match &self.state {
            State::Joining => GroupRequest::Join(JoinGroupRequest {
                group_id,
                member_id,
                group_instance_id,
                session_timeout_ms: millis(self.options.session_timeout),
                rebalance_timeout_ms: millis(self.options.rebalance_timeout),
                protocol_type: self.protocol.protocol_type().to_owned(),
                protocols: self.protocol.metadata(),
                ..JoinGroupRequest::default()
            }),
            State::Syncing { protocol_name, assignments } => GroupRequest::Sync(SyncGroupRequest {
                group_id,
                generation_id,
                member_id,
                group_instance_id,
                protocol_type: Some(self.protocol.protocol_type().to_owned()),
                protocol_name: protocol_name.clone(),
                assignments: assignments.clone(),
            }),
            State::Stable => GroupRequest::Heartbeat(HeartbeatRequest {
                group_id,
                generation_id,
                member_id,
                group_instance_id,
            }),
        }
    }

    /// Maximum time to wait for the response to the next request.
    pub fn response_timeout(&self) -> Duration {
        match self.state {
            State::Stable => self.options.heartbeat_timeout,
            State::Joining | State::Syncing { .. } => {
                self.options.rebalance_timeout.saturating_add(JOIN_GRACE)
            }
        }
    }

    /// Applies the response to the last request.
    ///
    /// # Errors
    /// The error code of the response; [`Refusal::of`] tells what it means.
    pub fn receive(&mut self, response: GroupResponse) -> Result<Event, ErrorCode> {
        match (ErrorCode::from_code(response.error_code()), response) {
            (ErrorCode::None, GroupResponse::Join(response)) => {
                self.id = response.member_id.clone();
                self.generation_id = response.generation_id;
                self.state =
                    State::Syncing { protocol_name: response.protocol_name.clone(), assignments: Vec::new() };
                Ok(if response.leader == self.id { Event::Elected(response) } else { Event::Joined })
            }
            (ErrorCode::None, GroupResponse::Sync(response)) => {
                self.state = State::Stable;
                Ok(Event::Assigned(response.assignment))
            }
            (ErrorCode::None, GroupResponse::Heartbeat(_)) => Ok(Event::Confirmed),
            (error @ ErrorCode::MemberIdRequired, GroupResponse::Join(response)) => {
                self.id = response.member_id;
                Err(error)
            }
            (error, _) => {
                let refusal = Refusal::of(error);
                if refusal == (Refusal::Lost { keep_id: false }) {
                    self.id.clear();
                }
                if !self.is_stable() || matches!(refusal, Refusal::Lost { .. }) {
                    self.rejoin();
                }
                Err(error)
            }
        }
    }

    /// Sets the assignments of all members, after [`Event::Elected`].
    pub fn assign(&mut self, assignments: Vec<SyncGroupRequestAssignment>) {
        match &mut self.state {
            State::Syncing { assignments: unsent, .. } => *unsent = assignments,
            State::Joining | State::Stable => panic!("generation {} is not syncing", self.generation_id),
        }
    }

    /// Makes the next request a JoinGroup, with the same member id.
    pub fn rejoin(&mut self) {
        self.state = State::Joining;
    }
}

#[cfg(test)]
mod tests;
