//! The writer, as one member of the group knows it.
//!
//! | Request | Response | Writer | Next request |
//! |---|---|---|---|
//! | JoinGroup | success | unknown | SyncGroup |
//! | SyncGroup | success | as assigned | Heartbeat |
//! | Heartbeat | success | the same, for another session timeout | Heartbeat |
//! | Heartbeat | none, or the coordinator has moved | the same, until the session could have expired | Heartbeat |
//! | JoinGroup, SyncGroup | none, or the coordinator has moved | unknown | JoinGroup |
//! | any | an error | unknown | JoinGroup |

use std::sync::Arc;
use std::time::Duration;

use klamm_base::{ErrorCode, Mono};
use klamm_client_core::group::classic::{Event, GroupResponse, Member, MemberOptions};
use klamm_wire::JoinGroupResponse;
use klamm_wire::sync_group::SyncGroupRequestAssignment;

use super::protocol::{self, Identity};

/// The client ids of Klamm's registries begin with it, and so do the member ids that the coordinator makes of them.
pub const CLIENT_ID_PREFIX: &str = "klamm-registry-";

/// The node that writes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Writer {
    #[default]
    Unknown,
    /// This member, until the group could have removed it.
    Local {
        until: Mono,
    },
    Remote(Identity),
    /// Another node of Klamm, whose records the broker fences against those of this one.
    Fenced(Identity),
}

impl Writer {
    /// The address of the writer, if that is another node.
    pub fn other(&self) -> Option<&Identity> {
        match self {
            Writer::Remote(identity) | Writer::Fenced(identity) => Some(identity),
            Writer::Unknown | Writer::Local { .. } => None,
        }
    }

    pub fn is_local_at(&self, now: Mono) -> bool {
        matches!(self, Writer::Local { until } if now < *until)
    }
}

/// This node as a member of the group.
pub struct Elector {
    member: Member,
    session_timeout_ms: i64,
    writer: Writer,
}

impl Elector {
    pub fn new(group_id: String, identity: Identity, session_timeout_ms: i32) -> Elector {
        let session_timeout = Duration::from_millis(session_timeout_ms.unsigned_abs().into());
        let options = MemberOptions {
            group_id,
            group_instance_id: None,
            session_timeout,
            rebalance_timeout: session_timeout,
            // A paused coordinator answers nothing. The rest of the session is left for finding its successor.
            heartbeat_timeout: session_timeout / 2,
        };
        let member = Member::new(options, Arc::new(identity), String::new());
        Elector { member, session_timeout_ms: session_timeout_ms.into(), writer: Writer::Unknown }
    }

    pub fn member(&self) -> &Member {
        &self.member
    }

    pub fn writer(&self) -> Writer {
        self.writer.clone()
    }

    /// Applies a response of the coordinator. `sent` is the time of the request: the session cannot have been renewed earlier.
    ///
    /// # Errors
    /// The error code of the response.
    pub fn receive(&mut self, response: GroupResponse, sent: Mono) -> Result<(), ErrorCode> {
        let session_end = sent.plus_ms(self.session_timeout_ms);
        match self.member.receive(response) {
            Ok(Event::Joined) => {}
            Ok(Event::Elected(group)) => self.member.assign(assignments(&group)),
            Ok(Event::Assigned(assignment)) => {
                self.writer = match protocol::writer_of(&assignment) {
                    Some((id, _)) if id == self.member.id() => Writer::Local { until: session_end },
                    Some((id, identity)) if id.starts_with(CLIENT_ID_PREFIX) => Writer::Fenced(identity),
                    Some((_, identity)) => Writer::Remote(identity),
                    None => Writer::Unknown,
                };
            }
            Ok(Event::Confirmed) => {
                if let Writer::Local { until } = &mut self.writer {
                    *until = session_end;
                }
            }
            Err(error) => {
                self.writer = Writer::Unknown;
                self.member.rejoin();
                return Err(error);
            }
        }
        Ok(())
    }

    /// Notes that the group's coordinator has not answered the last request.
    pub fn unanswered(&mut self) {
        if !self.member.is_stable() {
            self.member.rejoin();
        }
    }
}

/// The same assignment for each member.
fn assignments(group: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
    let assignment =
        protocol::assign(group.members.iter().map(|member| (&*member.member_id, &*member.metadata)));
    let assignments = group.members.iter().map(|member| SyncGroupRequestAssignment {
        member_id: member.member_id.clone(),
        assignment: assignment.clone(),
    });
    assignments.collect()
}

#[cfg(test)]
mod tests;
