//! Lets one process at a time run an application that has no streams group (`group.protocol=none`).
//!
//! The process is the only member of a classic group, and all processes use one `group.instance.id` (KIP-345). So the
//! coordinator gives the seat to the process that has joined last, and refuses the commits of all others.
//!
//! | Response to a heartbeat | Reaction |
//! |---|---|
//! | FENCED_INSTANCE_ID | the application stops |
//! | the session has expired, or the group rebalances | join again; the threads drop their tasks |

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use klamm_base::{CollectByInserting, ErrorCode, TopicPartition};
use klamm_client_core::admin::groups;
use klamm_client_core::group::GroupMetadata;
use klamm_client_core::group::consumer_protocol::{Subscription, encode_assignment};
use klamm_client_core::runtime::{RepeatedFaultLog, background};
use klamm_client_core::{ClientFault, Cluster, CoordinatorType};
use klamm_wire::join_group::JoinGroupRequestProtocol;
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use klamm_wire::{HeartbeatRequest, JoinGroupRequest, SyncGroupRequest};
use tokio::sync::watch;
use tokio::task::AbortHandle;

use crate::cluster::Prepared;
use crate::error::{Error, ErrorKind, Result};
use crate::settings::Settings;

/// The instance id, and the name of the assignor.
const NAME: &str = "klamm-streams";
/// With this type, tools show the lag of the group.
const PROTOCOL_TYPE: &str = "consumer";
const SESSION_MS: i32 = 45_000;
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum time for leaving. After that, the session expires instead.
pub(super) const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Heartbeats are sent in the background until it leaves or is dropped.
pub struct Seat {
    cluster: Cluster,
    pub(super) status: watch::Sender<Status>,
    heartbeats: AbortHandle,
}

#[derive(Clone)]
pub(super) struct Status {
    /// That of the last join; before the first, its generation is -1.
    pub member: GroupMetadata,
    pub has_replaced: bool,
    /// Why the application stops.
    pub failure: Option<String>,
}

struct Claim {
    cluster: Cluster,
    member: GroupMetadata,
    subscription: Bytes,
    assignment: Bytes,
}

impl Seat {
    /// Returns when earlier processes can no longer commit.
    pub async fn take(settings: &Settings, prepared: &Prepared) -> Result<Seat> {
        let claim = Claim::of(settings, prepared);
        let status = Status { member: claim.member.clone(), has_replaced: false, failure: None };
        let cluster = claim.cluster.clone();
        let (status, mut changes) = watch::channel(status);
        let heartbeats = background::runtime().spawn(claim.hold(status.clone())).abort_handle();
        let seat = Seat { cluster, status, heartbeats };
        // The seat has a sender, so the wait cannot fail.
        let _ = changes.changed().await;
        let failure = seat.status.borrow().failure.clone();
        failure.map_or(Ok(seat), |reason| Err(Error::new(ErrorKind::Cluster, reason)))
    }

    /// Whether the session of an earlier process had not ended.
    pub fn has_replaced(&self) -> bool {
        self.status.borrow().has_replaced
    }

    /// Empties the group, after the last commit. A failure is logged: the session then expires.
    pub async fn leave(&self) {
        self.heartbeats.abort();
        let Status { member, failure: None, .. } = self.status.borrow().clone() else { return };
        let removal = groups::remove_member(&self.cluster, &member.group_id, &member.member_id, Some(NAME));
        let left = tokio::time::timeout(LEAVE_TIMEOUT, removal).await;
        if let Err(fault) = left.unwrap_or(Err(ClientFault::TimedOut { api: None }))
            && !matches!(fault.error_code(), Some(ErrorCode::UnknownMemberId | ErrorCode::FencedInstanceId))
        {
            tracing::warn!(
                "The process has not left the group, which waits until its session expires: {fault}"
            );
        }
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        self.heartbeats.abort();
    }
}

impl Claim {
    fn of(settings: &Settings, prepared: &Prepared) -> Claim {
        let application = &prepared.application;
        let sources =
            application.plan.subtopologies.iter().filter(|it| !it.is_global).flat_map(|it| &it.sources);
        let partitions = sources.flat_map(|&(_, topic)| {
            let name = application.topic(topic);
            (0..prepared.partitions[topic.0]).map(move |index| TopicPartition::new(name.clone(), index))
        });
        let partitions: BTreeSet<TopicPartition> = partitions.collect_by_inserting();
        let topics = partitions.iter().map(|partition| partition.topic.to_string()).collect_by_inserting();
        let outside = GroupMetadata::outside(&settings.application_id);
        Claim {
            cluster: settings.clients.main.cluster("member"),
            member: GroupMetadata { group_instance_id: Some(NAME.to_owned()), ..outside },
            subscription: Subscription { topics, generation_id: -1, ..Subscription::default() }.encode(),
            assignment: encode_assignment(&partitions),
        }
    }

    /// Returns when it has reported a failure.
    async fn hold(mut self, status: watch::Sender<Status>) {
        let mut is_member = false;
        let mut log = RepeatedFaultLog::default();
        let fault = loop {
            let result = if is_member { self.beat().await } else { self.join(&status).await };
            match result.map_err(|fault| (fault.error_code(), fault)) {
                Ok(()) => {
                    is_member = true;
                    log.end();
                }
                Err((Some(ErrorCode::RebalanceInProgress | ErrorCode::IllegalGeneration), _)) => {
                    is_member = false
                }
                Err((Some(ErrorCode::UnknownMemberId), _)) => {
                    is_member = false;
                    self.member.member_id.clear();
                }
                Err((_, fault)) if fault.is_retriable() && status.borrow().member.generation_id >= 0 => {
                    log.report(format!("A heartbeat has failed: {fault}"), false);
                }
                Err((_, fault)) => break fault,
            }
            tokio::time::sleep(INTERVAL).await;
        };
        status.send_modify(|status| status.failure = Some(explain(&self.member.group_id, &fault)));
    }

    async fn join(&mut self, status: &watch::Sender<Status>) -> Result<(), ClientFault> {
        let GroupMetadata { group_id, member_id, group_instance_id, .. } = self.member.clone();
        let join = JoinGroupRequest {
            group_id: group_id.clone(),
            member_id,
            group_instance_id: group_instance_id.clone(),
            session_timeout_ms: SESSION_MS,
            rebalance_timeout_ms: SESSION_MS,
            protocol_type: PROTOCOL_TYPE.to_owned(),
            protocols: vec![JoinGroupRequestProtocol {
                name: NAME.to_owned(),
                metadata: self.subscription.clone(),
            }],
            ..JoinGroupRequest::default()
        };
        let cluster = &self.cluster;
        let kind = CoordinatorType::Group;
        let joined = cluster.send_to_coordinator(kind, &group_id, &join, |it| it.error_code).await?;
        ClientFault::check(joined.error_code, None)?;
        // A group of KIP-848 accepts classic members beside its own, and has no leader.
        if joined.leader.is_empty() {
            groups::remove_member(cluster, &group_id, &joined.member_id, Some(NAME)).await?;
            return Err(ClientFault::refused(ErrorCode::InconsistentGroupProtocol));
        }
        let has_replaced = joined.skip_assignment || joined.leader != joined.member_id;
        let generation_id = joined.generation_id;
        let member_id = joined.member_id;
        self.member.generation_id = generation_id;
        self.member.member_id = member_id.clone();
        let assignment = self.assignment.clone();
        let sync = SyncGroupRequest {
            group_id: group_id.clone(),
            generation_id,
            member_id: member_id.clone(),
            group_instance_id,
            protocol_type: Some(PROTOCOL_TYPE.to_owned()),
            protocol_name: Some(NAME.to_owned()),
            assignments: vec![SyncGroupRequestAssignment { member_id, assignment }],
        };
        let synced = cluster.send_to_coordinator(kind, &group_id, &sync, |it| it.error_code).await?;
        ClientFault::check(synced.error_code, None)?;
        status.send_replace(Status { member: self.member.clone(), has_replaced, failure: None });
        Ok(())
    }

    async fn beat(&self) -> Result<(), ClientFault> {
        let GroupMetadata { group_id, generation_id, member_id, group_instance_id } = self.member.clone();
        let request = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id };
        let kind = CoordinatorType::Group;
        let response =
            self.cluster.send_to_coordinator(kind, &request.group_id, &request, |it| it.error_code);
        ClientFault::check(response.await?.error_code, None)
    }
}

fn explain(group_id: &str, fault: &ClientFault) -> String {
    match fault.error_code() {
        Some(ErrorCode::FencedInstanceId) => {
            format!("another process has taken over {group_id}, and group.protocol=none allows only one")
        }
        Some(ErrorCode::InconsistentGroupProtocol | ErrorCode::GroupIdNotFound) => format!(
            "group {group_id} has members of another kind; stop them before a start with group.protocol=none ({fault})"
        ),
        _ => format!("cannot be a member of group {group_id}: {fault}"),
    }
}
