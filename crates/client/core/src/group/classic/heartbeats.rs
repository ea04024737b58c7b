//! The heartbeats of a classic consumer in one generation.

use std::sync::Arc;

use tokio::time::Instant;

use super::coordinator::remove_member;
use super::member::Member;
use super::status::{MembershipStatus, RejoinReason};
use crate::group::options::GroupOptions;
use crate::{ClientFault, Cluster};

pub struct Heartbeats {
    pub cluster: Cluster,
    pub options: Arc<GroupOptions>,
    pub status: Arc<MembershipStatus>,
}

impl Heartbeats {
    /// Sends heartbeats until the group has lost the member. The next one follows an interval after a success, and soon
    /// after a failure; after a session timeout without a response the coordinator is looked up again.
    pub async fn run(self, mut member: Member) {
        let Heartbeats { cluster, options, status } = &self;
        let mut pause = options.heartbeat_interval;
        let mut failures = 0;
        loop {
            let idle_until = *status.polled() + options.rebalance_timeout;
            tokio::time::sleep_until((Instant::now() + pause).min(idle_until)).await;
            if status.polled().elapsed() >= options.rebalance_timeout {
                return self.expire(member.id().to_owned()).await;
            }
            let response = member.request().send(cluster, member.response_timeout()).await;
            (pause, failures) = match response {
                Ok(_) => (options.heartbeat_interval, 0),
                Err(_) => (
                    cluster.options().backoff().pause(failures).min(options.heartbeat_interval),
                    failures + 1,
                ),
            };
            if let Err(fault) =
                response.and_then(|response| member.receive(response).map_err(ClientFault::refused))
                && !status.continues_after(fault)
            {
                return;
            }
        }
    }

    async fn expire(&self, member_id: String) {
        tracing::warn!(
            group = self.options.group_id,
            "no poll within max.poll.interval.ms; leaving the group"
        );
        self.status.set(RejoinReason::Lost { keep_id: false });
        if self.options.group_instance_id.is_none() {
            // Without a response the session expires instead.
            let _ = remove_member(&self.cluster, &self.options.group_id, member_id).await;
        }
    }
}
