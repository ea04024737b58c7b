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
use crate::group::{Assignment, Assignor, Claim, Metadata};
use crate::settings::{REBALANCE_DELAY, REBALANCE_TIMEOUT, SESSION_TIMEOUT, SYNC_TIMEOUT};

/// Pause after a fault, and after one that lasts until an operator acts.
const PAUSE: Duration = Duration::from_millis(100);
const LONG_PAUSE: Duration = Duration::from_secs(2);

impl Herder {
    /// Returns only if the group refuses this worker before its first assignment.
    pub(super) async fn take_part(&self, cluster: &Cluster) -> WorkerFault {
        let mut fault_log = RepeatedFaultLog::default();
        loop {
            self.changes
                .until(&|| self.membership.borrow().must_join(&self.configs.state(), self.now()))
                .await;
            // So the tasks that have caused this rebalance stop on all workers before their successors start. If the topic
            // cannot be read, they stop when the assignment shows that they are outdated.
            let _ = timeout(self.settings.millis(&SYNC_TIMEOUT), self.configs.refresh()).await;
            self.changes.until(&|| self.is_quiet() && !self.is_stopping.get()).await;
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
                    fault_log.report(self.describe(&fault), !fault.is_retriable());
                    sleep(if fault.is_retriable() { PAUSE } else { LONG_PAUSE }).await;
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
        failure
            .remedy("only Connect's workers with connect.protocol=sessioned may have this group.id")
            .message
    }

    /// One attempt. Returns the version of the config topic that the assignment is for; `None` if the member must join again.
    async fn join(&self, cluster: &Cluster) -> Result<Option<Version>, ClientFault> {
        let mut member = self.new_member();
        loop {
            let response = member.request().send(cluster, member.response_timeout()).await?;
            let event = match member.receive(response) {
                Ok(event) => event,
                Err(error) => return self.refused(error, member.id()).map(|()| None),
            };
            self.membership.borrow_mut().joined(member.id(), member.generation_id(), self.now());
            match event {
                Event::Elected(group) => member.assign(self.assign(&group).await),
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
        let metadata =
            membership.join(self.url.as_ref().unwrap_or(&self.worker_id), self.configs.state().version);
        Member::new(options, Arc::new(metadata), membership.member_id.clone())
    }

    fn refused(&self, error: ErrorCode, member_id: &str) -> Result<(), ClientFault> {
        let mut membership = self.membership.borrow_mut();
        membership.member_id = member_id.to_owned();
        match Refusal::of(error) {
            Refusal::Fault => return Err(ClientFault::refused(error)),
            Refusal::Lost { .. } if membership.lose() => {
                self.abandon_jobs("the group has removed this worker")
            }
            Refusal::Lost { .. } | Refusal::Rejoin => {}
        }
        Ok(())
    }

    async fn assign(&self, group: &JoinGroupResponse) -> Vec<SyncGroupRequestAssignment> {
        let members: Vec<Metadata> = group
            .members
            .iter()
            .map(|member| Metadata::decode(&member.metadata).unwrap_or_default())
            .collect();
        let newest = members.iter().map(|member| member.config_version).max().unwrap_or(-1);
        let mut common = Assignment {
            has_failed: !self.reach(newest).await,
            leader_id: group.leader.clone(),
            leader_url: self.url.clone().unwrap_or_else(|| self.worker_id.clone()),
            config_version: newest.max(self.configs.state().version),
            ..Assignment::default()
        };
        let claim = |(metadata, id): (Metadata, &String)| Claim {
            url: metadata.url,
            jobs: metadata.current.map(|current| current.assigned).unwrap_or_default(),
            // Without a listener, only the leader's connectors can store their tasks.
            takes_connectors: self.url.is_some() || *id == group.leader,
        };
        let ids = group.members.iter().map(|member| &member.member_id);
        let claims: Vec<Claim> = members.into_iter().zip(ids.clone()).map(claim).collect();
        let (changes, delay_ms) = match common.has_failed {
            true => (vec![Default::default(); claims.len()], 0),
            false => {
                let configs = self.configs.state();
                common.config_version = configs.version;
                self.assignor.borrow_mut().assign(
                    &configs.jobs(),
                    &claims,
                    self.now(),
                    self.settings.number(&REBALANCE_DELAY),
                )
            }
        };
        common.delay_ms = delay_ms.try_into().unwrap_or(i32::MAX);
        let assignments = changes.into_iter().map(|change| Assignment {
            assigned: change.assigned,
            revoked: change.revoked,
            ..common.clone()
        });
        ids.zip(assignments)
            .map(|(id, assignment)| SyncGroupRequestAssignment {
                member_id: id.clone(),
                assignment: assignment.encode(),
            })
            .collect()
    }

    /// Whether the config topic is read as far as `version` in time.
    async fn reach(&self, version: Version) -> bool {
        timeout(
            self.settings.millis(&SYNC_TIMEOUT),
            self.changes.until(&|| self.configs.state().version >= version),
        )
        .await
        .is_ok()
    }

    /// Compaction may have removed records that the leader has read earlier.
    fn warn_of_unknown_jobs(&self) {
        let is_stable = self.is_stable();
        let membership = self.membership.borrow();
        let assigned = membership.assignment.iter().filter(|_| is_stable).flat_map(|it| &it.assigned);
        for job in assigned.filter(|job| self.configs.state().version_of(job).is_none()) {
            warn!(
                "{job} cannot start, because the config topic no longer has it; stop and resume its connector"
            );
        }
    }

    /// A worker that cannot read the configuration of its jobs leaves them to the others until it can.
    async fn catch_up(&self, cluster: &Cluster, version: Version) {
        if self.reach(version).await {
            return self.warn_of_unknown_jobs();
        }
        warn!(
            "leaving the group, because the config topic was not read to offset {version} within {}",
            SYNC_TIMEOUT.name
        );
        self.membership.borrow_mut().lose();
        self.changes.notify();
        // No heartbeats follow, so the jobs can commit only in the rest of the session.
        let left = self.membership.borrow().session_left(self.now());
        if timeout(left, self.changes.until(&|| self.is_quiet())).await.is_err() {
            self.abandon_jobs("the session has ended");
        }
        self.leave(cluster).await;
        while let Err(failure) = self.configs.refresh().await {
            warn!("{failure}");
            sleep(LONG_PAUSE).await;
        }
    }
}
