//! Keeps this worker's session with the coordinator of its group, and notices its end.

use std::convert::Infallible;
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::group::classic::{GroupRequest, GroupResponse, remove_member};
use klamm_wire::HeartbeatRequest;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::shared::Herder;
use crate::settings::{HEARTBEAT_INTERVAL, SESSION_TIMEOUT};

/// Pause after a heartbeat without a response.
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const LEAVE_TIME_MAX: Duration = Duration::from_secs(3);

impl Herder {
    /// `cluster` needs connections of its own, since the coordinator holds a JoinGroup until all members have
    /// joined.
    pub(super) async fn send_heartbeats(&self, cluster: &Cluster) -> Infallible {
        loop {
            self.changes.until(&|| self.membership.borrow().assignment.is_some()).await;
            let is_answered = self.send_heartbeat(cluster).await;
            sleep(if is_answered { self.settings.millis(&HEARTBEAT_INTERVAL) } else { RETRY_PAUSE }).await;
        }
    }

    /// Returns whether the coordinator has responded.
    async fn send_heartbeat(&self, cluster: &Cluster) -> bool {
        let member_id = self.membership.borrow().member_id.clone();
        let generation_id = self.membership.borrow().generation;
        let group_id = self.worker.config().group_id().to_owned();
        let request = HeartbeatRequest {
            group_id,
            generation_id,
            member_id: member_id.clone(),
            group_instance_id: None,
        };
        let sent = self.now();
        // A paused coordinator answers nothing. The limit leaves the rest of the session for finding its
        // successor.
        let limit = self.settings.millis(&SESSION_TIMEOUT) / 3;
        let request = GroupRequest::Heartbeat(request);
        let outcome = timeout(limit * 2, request.send(cluster, limit)).await;
        let Ok(Ok(GroupResponse::Heartbeat(response))) = outcome else { return false };
        let error = ErrorCode::from_code(response.error_code);
        let keeps_jobs = self.membership.borrow_mut().heartbeat(&member_id, generation_id, error, sent);
        if !keeps_jobs {
            self.abandon_jobs("the group has removed this worker");
        }
        self.changes.notify();
        true
    }

    /// Wakes the other parts when the session or a rebalance's delay ends.
    pub(super) async fn watch_deadlines(&self) -> Infallible {
        let mut changes = self.changes.subscribe();
        loop {
            let now = self.now();
            let has_expired = self.membership.borrow_mut().expire(now);
            if has_expired {
                self.abandon_jobs(&format!(
                    "the group's coordinator has not responded for nearly {}",
                    SESSION_TIMEOUT.name
                ));
            }
            let deadline = self.membership.borrow().deadline(now);
            let wait = deadline.map(|deadline| Duration::from_micros(deadline.micros_since(now)));
            tokio::select! {
                () = sleep(wait.unwrap_or_default()), if wait.is_some() => self.changes.notify(),
                _ = changes.changed() => {}
            }
        }
    }

    /// Ends all jobs without a commit, because other workers may get them at any moment.
    pub(super) fn abandon_jobs(&self, cause: &str) {
        self.worker.abandon_all();
        warn!("{cause}; abandoning all connectors and tasks until this worker has joined again");
        // A JoinGroup that is under way may return the jobs before the roster has seen their loss. The roster
        // would then take the abandoned jobs for running ones.
        for run in self.roster.borrow_mut().runs.values_mut() {
            run.must_restart = true;
        }
        self.changes.notify();
    }

    /// Leaves the group, so that the others need not wait for the end of the session. All jobs must have
    /// stopped.
    pub(super) async fn leave(&self, cluster: &Cluster) {
        let member_id = std::mem::take(&mut self.membership.borrow_mut().member_id);
        let group = self.worker.config().group_id();
        if member_id.is_empty() {
            return;
        }
        match timeout(LEAVE_TIME_MAX, remove_member(&cluster.with_own_connections(), group, member_id)).await
        {
            Ok(Ok(_)) => info!("left group {group}"),
            _ => warn!("cannot leave group {group}; its other workers go on after {}", SESSION_TIMEOUT.name),
        }
    }
}
