//! The heartbeats of a classic member in one generation, and its request to leave.

use std::sync::Arc;

use klamm_wire::leave_group::MemberIdentity;
use klamm_wire::{ApiKey, HeartbeatRequest, LeaveGroupRequest};
use tokio::time::Instant;

use super::status::{MembershipStatus, RejoinReason};
use crate::group::options::GroupOptions;
use crate::{ClientFault, Cluster, Connection, CoordinatorType};

/// The first version in which a list of members leaves.
const FIRST_BATCHED_LEAVE: i16 = 3;

pub struct Heartbeats {
    pub cluster: Cluster,
    pub options: Arc<GroupOptions>,
    pub status: Arc<MembershipStatus>,
}

impl Heartbeats {
    /// Sends heartbeats until the group has lost the member. The next one follows an interval after a success, and soon
    /// after a failure; after a session timeout without a response the coordinator is looked up again.
    pub async fn run(self, member_id: String, generation_id: i32) {
        let Heartbeats { cluster, options, status } = &self;
        let (group_id, group_instance_id) = (options.group_id.clone(), options.group_instance_id.clone());
        let request = HeartbeatRequest { group_id, generation_id, member_id, group_instance_id };
        let (mut pause, mut failures) = (options.heartbeat_interval, 0);
        loop {
            let idle_until = *status.polled() + options.rebalance_timeout;
            tokio::time::sleep_until((Instant::now() + pause).min(idle_until)).await;
            if status.polled().elapsed() >= options.rebalance_timeout {
                return self.expire(request.member_id).await;
            }
            let response = self.send(&request).await;
            (pause, failures) = match response {
                Ok(_) => (options.heartbeat_interval, 0),
                Err(_) => (
                    cluster.options().backoff().pause(failures).min(options.heartbeat_interval),
                    failures + 1,
                ),
            };
            if let Err(fault) = response.and_then(|code| ClientFault::check(code, None))
                && !status.goes_on_after(fault)
            {
                return;
            }
        }
    }

    /// Returns the error code of the response.
    async fn send(&self, request: &HeartbeatRequest) -> Result<i16, ClientFault> {
        let timeout = self.options.session_timeout.min(self.cluster.options().connection.request_timeout);
        let call = |coordinator: Connection| async move {
            coordinator.call_within(request, i16::MAX, timeout).await.map(|(response, _)| response.error_code)
        };
        self.cluster.try_coordinator(CoordinatorType::Group, &request.group_id, call, |code| *code).await
    }

    async fn expire(&self, member_id: String) {
        tracing::warn!(
            group = self.options.group_id,
            "no poll within max.poll.interval.ms; leaving the group"
        );
        self.status.set(RejoinReason::Lost { keep_id: false });
        if self.options.group_instance_id.is_none() {
            // Without a response the session expires instead.
            let _ = leave(&self.cluster, &self.options.group_id, member_id).await;
        }
    }
}

pub async fn leave(cluster: &Cluster, group_id: &str, member_id: String) -> Result<(), ClientFault> {
    let call = |coordinator: Connection| async move {
        let is_batched = coordinator.ranges().serves(ApiKey::LeaveGroup, FIRST_BATCHED_LEAVE);
        let identity = MemberIdentity { member_id: member_id.clone(), ..MemberIdentity::default() };
        let request = LeaveGroupRequest {
            group_id: group_id.to_owned(),
            member_id: if is_batched { String::new() } else { member_id },
            members: if is_batched { vec![identity] } else { Vec::new() },
        };
        coordinator.call(&request).await
    };
    let kind = CoordinatorType::Group;
    let response = cluster.try_coordinator(kind, group_id, call, |response| response.error_code).await?;
    ClientFault::check(response.error_code, None)
}
