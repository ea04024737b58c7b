//! Joins the group whenever the membership asks for it, and computes the assignments if this worker leads.

use std::sync::Arc;
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::group::classic::{Event, Member, MemberOptions, Refusal};
use klamm_client_core::runtime::RepeatedFaultLog;
use klamm_client_core::{ClientFault, Cluster};
use klamm_connect_api::Failure;
use klamm_wire::JoinGroupResponse;
use klamm_wire::sync_group::SyncGroupRequestAssignment;
use tokio::time::{sleep, timeout};
use tracing::{info, warn};

use super::shared::Herder;
use crate::configs::Version;
use crate::fault::WorkerFault;
use crate::group::{Assignment, Assignor, Change, Claim, Metadata};
use crate::settings::{REBALANCE_DELAY, REBALANCE_TIMEOUT, SESSION_TIMEOUT, SYNC_TIMEOUT};

/// Pause after a fault that may pass by itself.
const PAUSE: Duration = Duration::from_millis(100);
/// Pause after a fault that lasts until an operator acts.
const LONG_PAUSE: Duration = Duration::from_secs(2);

impl Herder {
    /// Joins the group for each rebalance. Returns only if the group refuses this worker before its first
    /// assignment.
    pub(super) async fn stay_in_group(&self, cluster: &Cluster) -> WorkerFault {
        let mut fault_log = RepeatedFaultLog::default();
        loop {
            let must_join = || self.membership.borrow().must_join(&self.configs.state(), self.now());
            self.changes.until(&must_join).await;
            // Each worker reads the config topic and stops its outdated tasks before it joins. So the tasks
            // that have caused this rebalance have stopped on all workers before their successors start. If
            // the topic cannot be read, they stop when the assignment shows that they are outdated.
            let _ = timeout(self.settings.millis(&SYNC_TIMEOUT), self.configs.refresh()).await;
            self.changes.until(&|| self.has_nothing_to_stop() && !self.is_stopping.get()).await;
            let result = self.join(cluster).await;
            self.changes.notify();
            match result {
                Ok(None) => {}
                Ok(Some(version)) => {
                    fault_log.end();
                    self.catch_up(cluster, version).await;
                }
                Err(fault) if !fault.is_retriable() && self.membership.borrow().rebalances == 0 => {
                    return WorkerFault::Cluster(self.describe(&fault));
                }
                Err(fault) => {
                    let is_permanent = !fault.is_retriable();
                    fault_log.report(self.describe(&fault), is_permanent);
                    sleep(if is_permanent { LONG_PAUSE } else { PAUSE }).await;
                }
            }
        }
    }

    fn describe(&self, fault: &ClientFault) -> String {
        let failure =
            Failure::fatal(format!("cannot join group {}: {fault}", self.worker.config().group_id()));
        if fault.error_code() != Some(ErrorCode::InconsistentGroupProtocol) {
            return failure.message;
        }
        let remedy = "only Connect's workers with connect.protocol=sessioned may have this group.id";
        failure.remedy(remedy).message
    }

    /// Sends JoinGroup and then SyncGroup. Returns the version of the config topic that the assignment is
    /// for, or `None` if the member must join again.
    async fn join(&self, cluster: &Cluster) -> Result<Option<Version>, ClientFault> {
        let mut member = self.new_member();
        loop {
            let response = member.request().send(cluster, member.response_timeout()).await?;
            let event = match member.receive(response) {
                Ok(event) => event,
                Err(error) => {
                    self.handle_refusal(error, member.id())?;
                    return Ok(None);
                }
            };
            self.membership.borrow_mut().joined(member.id(), member.generation_id(), self.now());
            match event {
                Event::Elected(group) => member.assign(self.assign(&group).await),
                // Another worker leads, so what this one remembers as the leader becomes outdated.
                Event::Joined | Event::Confirmed => *self.assignor.borrow_mut() = Assignor::default(),
                Event::Assigned(bytes) => {
                    let assignment =
                        Assignment::decode(&bytes).ok_or(ClientFault::refused(ErrorCode::CorruptMessage))?;
                    let Assignment { leader_url, assigned, revoked, config_version, .. } = &assignment;
                    let generation = member.generation_id();
                    let gained = assigned.len();
                    let lost = revoked.len();
                    let version = *config_version;
                    info!(
                        "joined generation {generation} with leader {leader_url}: \
                         {gained} connectors and tasks assigned, {lost} revoked"
                    );
                    self.membership.borrow_mut().assigned(assignment, self.now());
                    return Ok(Some(version));
                }
            }
        }
    }

    fn new_member(&self) -> Member {
        let session_timeout = self.settings.millis(&SESSION_TIMEOUT);
        let options = MemberOptions {
            group_id: self.worker.config().group_id().to_owned(),
            group_instance_id: None,
            session_timeout,
            rebalance_timeout: self.settings.millis(&REBALANCE_TIMEOUT),
            heartbeat_timeout: session_timeout,
        };
        let mut membership = self.membership.borrow_mut();
        let metadata = membership.join(self.url_in_group(), self.configs.state().version);
        Member::new(options, Arc::new(metadata), membership.member_id.clone())
    }

    /// The protocol identifies a worker by its URL. One without a listener uses its id instead.
    fn url_in_group(&self) -> &str {
        self.url.as_deref().unwrap_or(self.worker_id.as_str())
    }

    /// Succeeds if the error only means that the member must join again.
    fn handle_refusal(&self, error: ErrorCode, member_id: &str) -> Result<(), ClientFault> {
        let mut membership = self.membership.borrow_mut();
        membership.member_id = member_id.to_owned();
        match Refusal::of(error) {
            Refusal::Fault => return Err(ClientFault::refused(error)),
            Refusal::Lost { .. } => {
                let was_in_group = membership.lose();
                if was_in_group {
                    self.abandon_jobs("the group has removed this worker");
                }
            }
            Refusal::Rejoin => {}
        }
        Ok(())
    }

    /// As the leader, computes the assignment of each member.
    async fn assign(&self, group: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
        let all_metadata: Vec<Metadata> = group
            .members
            .iter()
            .map(|member| Metadata::decode(&member.metadata).unwrap_or_default())
            .collect();
        // The leader must have read the config topic at least as far as every member.
        let newest = all_metadata.iter().map(|metadata| metadata.config_version).max().unwrap_or(-1);
        let has_caught_up = self.wait_for_version(newest).await;
        let mut common = Assignment {
            has_failed: !has_caught_up,
            leader_id: group.leader.clone(),
            leader_url: self.url_in_group().to_owned(),
            config_version: newest.max(self.configs.state().version),
            ..Assignment::default()
        };
        let claims = self.claims(group, all_metadata);
        let (changes, delay_ms) = if has_caught_up {
            let configs = self.configs.state();
            common.config_version = configs.version;
            let delay_max_ms = self.settings.number(&REBALANCE_DELAY);
            self.assignor.borrow_mut().assign(&configs.jobs(), &claims, self.now(), delay_max_ms)
        } else {
            // All members keep their jobs, and join again.
            (vec![Change::default(); claims.len()], 0)
        };
        common.delay_ms = delay_ms.try_into().unwrap_or(i32::MAX);

        let mut assignments = Vec::new();
        for (member, change) in group.members.iter().zip(changes) {
            let assignment =
                Assignment { assigned: change.assigned, revoked: change.revoked, ..common.clone() };
            assignments.push(SyncGroupRequestAssignment {
                member_id: member.member_id.clone(),
                assignment: assignment.encode(),
            });
        }
        assignments
    }

    /// `all_metadata` and the result are in the order of the group's members.
    fn claims(&self, group: &JoinGroupResponse, all_metadata: Vec<Metadata>) -> Vec<Claim> {
        let mut claims = Vec::new();
        for (member, metadata) in group.members.iter().zip(all_metadata) {
            claims.push(Claim {
                url: metadata.url,
                jobs: metadata.current.map(|current| current.assigned).unwrap_or_default(),
                // Without a listener, only the leader's connectors can store their tasks.
                takes_connectors: self.url.is_some() || member.member_id == group.leader,
            });
        }
        claims
    }

    /// Waits until the config topic is read as far as `version`. Returns false after
    /// `worker.sync.timeout.ms`.
    async fn wait_for_version(&self, version: Version) -> bool {
        let is_read = || self.configs.state().version >= version;
        let waited = timeout(self.settings.millis(&SYNC_TIMEOUT), self.changes.until(&is_read)).await;
        waited.is_ok()
    }

    /// The leader may assign a job that this worker does not know, if compaction has removed records since
    /// the leader has read them.
    fn warn_of_unknown_jobs(&self) {
        if !self.is_stable() {
            return;
        }
        let membership = self.membership.borrow();
        let Some(assignment) = &membership.assignment else { return };
        for job in &assignment.assigned {
            let is_known = self.configs.state().version_of(job).is_some();
            if !is_known {
                warn!(
                    "{job} cannot start, because the config topic no longer has it; \
                     stop and resume its connector"
                );
            }
        }
    }

    /// Waits until the config topic is read as far as the assignment needs. A worker that cannot read the
    /// configuration of its jobs leaves them to the others until it can.
    async fn catch_up(&self, cluster: &Cluster, version: Version) {
        if self.wait_for_version(version).await {
            self.warn_of_unknown_jobs();
            return;
        }
        warn!(
            "leaving the group, because the config topic was not read to offset {version} within {}",
            SYNC_TIMEOUT.name
        );
        self.membership.borrow_mut().lose();
        self.changes.notify();
        // No heartbeats follow, so the jobs can commit only in the rest of the session.
        let left = self.membership.borrow().session_left(self.now());
        let stopped = timeout(left, self.changes.until(&|| self.has_nothing_to_stop())).await;
        if stopped.is_err() {
            self.abandon_jobs("the session has ended");
        }
        self.leave(cluster).await;
        while let Err(failure) = self.configs.refresh().await {
            warn!("{failure}");
            sleep(LONG_PAUSE).await;
        }
    }
}
