//! Membership in a classic group: heartbeats, commits, and leaving (Kafka: `AbstractCoordinator`, `HeartbeatThread`).
//!
//! | State | Event | Next |
//! |---|---|---|
//! | outside | [`Membership::join`] | joining |
//! | joining | the round ends in a generation | stable |
//! | joining | the round ends: lost | outside |
//! | stable | heartbeat or commit: REBALANCE_IN_PROGRESS; the leader sees other partitions | stable, must join |
//! | stable, must join | [`Membership::join`] | joining, as the same member |
//! | stable | UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION | lost, must join |
//! | stable | no poll for `max.poll.interval.ms` | lost, must join; it has left the group |
//! | lost | [`Membership::join`] | joining |
//! | any | FENCED_INSTANCE_ID | failed: every poll returns the fault |
//! | any | GROUP_AUTHORIZATION_FAILED | the same state; one poll returns the fault |
//! | any | [`Membership::leave`] | outside |
//!
//! A member that must join sends heartbeats until it does: the application may be busy for longer than the session
//! timeout. [`round`]: one JoinGroup and SyncGroup.

mod round;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::leave_group::MemberIdentity;
use klamm_wire::{ApiKey, HeartbeatRequest, LeaveGroupRequest};
use tokio::time::Instant;

use super::GroupOptions;
use super::commits::{self, Committed, GroupMetadata};
use super::extensions::Extensions;
use super::membership::{Assigned, Change, Joining};
use super::task::Task;
use crate::{ClientFault, Cluster, Connection, CoordinatorType};
use round::{Round, RoundEnd};
use status::{Identity, MembershipStatus, RejoinReason, rejoin_reason};

/// The first version in which a list of members leaves.
const FIRST_BATCHED_LEAVE: i16 = 3;

/// Membership of one consumer in its group.
pub struct Membership {
    cluster: Cluster,
    /// Connections of the thread that sends heartbeats.
    heartbeat_cluster: Cluster,
    options: Arc<GroupOptions>,
    extensions: Extensions,
    identity: Arc<Identity>,
    status: Arc<MembershipStatus>,
    state: State,
    /// -1 before the first generation, and after the member was lost.
    generation_id: i32,
    /// Number of rounds in a row that have ended with a fault.
    failures: u32,
}

enum State {
    Outside,
    Joining(Task<Result<RoundEnd, ClientFault>>),
    /// The task sends heartbeats.
    Stable(#[expect(dead_code, reason = "dropping it ends the task")] Task<()>),
}

impl Membership {
    pub fn new(cluster: Cluster, options: Arc<GroupOptions>, extensions: Extensions) -> Membership {
        Membership {
            heartbeat_cluster: cluster.with_own_connections(),
            cluster,
            options,
            extensions,
            identity: Arc::default(),
            status: Arc::new(MembershipStatus::new()),
            state: State::Outside,
            generation_id: -1,
            failures: 0,
        }
    }

    /// Every poll returns that the subscription is not supported (Kafka: `ClassicKafkaConsumer.subscribe`).
    fn refuse_regex(&self) {
        let text = "Subscribe to RE2/J pattern is not supported when using the CLASSIC protocol defined in config \
                    group.protocol";
        let (error, message) = (ErrorCode::UnsupportedVersion, Some(text.to_owned()));
        self.status.set(RejoinReason::Fatal(ClientFault::Refused { error, message }));
    }

    /// In a generation, as far as is known.
    pub fn is_member(&self) -> bool {
        let is_over =
            matches!(self.status.rejoin_reason(), Some(RejoinReason::Lost { .. } | RejoinReason::Fatal(_)));
        matches!(self.state, State::Stable(_)) && !is_over
    }

    pub fn is_joining(&self) -> bool {
        matches!(self.state, State::Joining(_))
    }

    /// `None` outside the group.
    pub fn member_id(&self) -> Option<String> {
        matches!(self.state, State::Stable(_)).then(|| self.identity.get())
    }

    /// The last generation that this consumer was a member of. While it joins again, it may still commit.
    pub fn metadata(&self) -> GroupMetadata {
        let GroupOptions { group_id, group_instance_id, .. } = &*self.options;
        GroupMetadata {
            group_id: group_id.clone(),
            generation_id: self.generation_id,
            member_id: self.identity.get(),
            group_instance_id: group_instance_id.clone(),
        }
    }

    /// The application has called poll.
    pub fn polled(&self) {
        *self.status.polled() = Instant::now();
    }

    /// Whether its partitions may belong to another member.
    pub fn is_lost(&self) -> bool {
        matches!(self.status.rejoin_reason(), Some(RejoinReason::Lost { .. }))
    }

    /// Whether a round has to begin.
    ///
    /// # Errors
    /// The fault after which the member cannot join again, or one that is returned once.
    pub fn must_join(&self) -> Result<bool, ClientFault> {
        if let Some(fault) = self.status.passing_fault().take() {
            return Err(fault);
        }
        match (&self.state, self.status.rejoin_reason()) {
            (_, Some(RejoinReason::Fatal(fault))) => Err(fault),
            (State::Joining(_), _) => Ok(false),
            (State::Outside, _) => Ok(true),
            (State::Stable(_), reason) => Ok(reason.is_some()),
        }
    }

    /// Makes this member join again.
    pub fn request_rejoin(&self) {
        self.status.set(RejoinReason::Rejoin);
    }

    /// Begins a round, in the background; it commits `offsets` first, as a member of the old generation.
    pub fn join(&mut self, joining: Joining) {
        let Joining { topics, owned, last, offsets, creates_topics } = joining;
        let commit = (!offsets.is_empty()).then(|| self.commit(offsets));
        // Late errors of the old generation do not concern the new one.
        let old = std::mem::replace(&mut self.status, Arc::new(MembershipStatus::new()));
        if let Some(RejoinReason::Lost { keep_id }) = old.rejoin_reason() {
            self.generation_id = -1;
            if !keep_id {
                self.identity.set(String::new());
            }
        }
        if topics.regex.is_some() {
            self.state = State::Outside;
            return self.refuse_regex();
        }
        let round = Round {
            cluster: self.cluster.clone(),
            options: self.options.clone(),
            strategies: self.extensions.strategies.clone(),
            identity: self.identity.clone(),
            topics: topics.names,
            owned,
            last,
            generation_id: self.generation_id,
            creates_topics,
        };
        let pause =
            self.failures.checked_sub(1).map(|earlier| self.cluster.options().backoff().pause(earlier));
        let old_state = std::mem::replace(&mut self.state, State::Outside);
        self.state = State::Joining(Task::spawn(async move {
            if let Some(commit) = commit {
                // After a failed commit the next owner reads some records again.
                let _ = commit.await;
            }
            // Heartbeats of the old generation end here.
            drop(old_state);
            if let Some(pause) = pause {
                tokio::time::sleep(pause).await;
            }
            round.run().await
        }));
    }

    /// Waits until a round has ended, or until a change of the status may make this member join again.
    ///
    /// # Errors
    /// [`ClientFault`] of a round: the next poll joins again, unless the fault is fatal.
    pub async fn changed(&mut self) -> Result<Change, ClientFault> {
        let State::Joining(round) = &mut self.state else {
            while !self.must_join()? {
                self.status.changed.notified().await;
            }
            return Ok(Change::Status);
        };
        let end = round.ended().await;
        self.state = State::Outside;
        self.failures = if end.is_ok() { 0 } else { self.failures + 1 };
        let end = end.inspect_err(|fault| {
            // Later polls return fatal faults only.
            if let Some(RejoinReason::Fatal(fault)) = fault.error_code().and_then(rejoin_reason) {
                self.status.set(RejoinReason::Fatal(fault));
            }
        });
        let RoundEnd::Joined(joined) = end? else {
            self.generation_id = -1;
            return Ok(Change::Lost);
        };
        self.generation_id = joined.generation_id;
        self.polled();
        self.state = State::Stable(Task::spawn_in_background(self.heartbeats()));
        Ok(Change::Assigned(Assigned { partitions: joined.partitions, shared: joined.shared }))
    }

    /// Sends heartbeats until the group has lost the member. The next one follows an interval after a success, and soon
    /// after a failure; after a session timeout without a response the coordinator is looked up again.
    fn heartbeats(&self) -> impl Future<Output = ()> + Send + 'static {
        let request = HeartbeatRequest {
            group_id: self.options.group_id.clone(),
            generation_id: self.generation_id,
            member_id: self.identity.get(),
            group_instance_id: self.options.group_instance_id.clone(),
        };
        let cluster = self.heartbeat_cluster.clone();
        let (status, options) = (self.status.clone(), self.options.clone());
        async move {
            let limits = cluster.options();
            let (mut pause, mut failures) = (options.heartbeat_interval, 0);
            loop {
                let idle_until = *status.polled() + options.rebalance_timeout;
                tokio::time::sleep_until((Instant::now() + pause).min(idle_until)).await;
                if status.polled().elapsed() >= options.rebalance_timeout {
                    tracing::warn!(
                        group = options.group_id,
                        "no poll within max.poll.interval.ms; leaving the group"
                    );
                    status.set(RejoinReason::Lost { keep_id: false });
                    if options.group_instance_id.is_none() {
                        // Without a response the session expires instead.
                        let _ = leave(&cluster, &options.group_id, request.member_id).await;
                    }
                    return;
                }
                let timeout = options.session_timeout.min(limits.connection.request_timeout);
                let request = &request;
                let call = |coordinator: Connection| async move {
                    coordinator.call_within(request, i16::MAX, timeout).await.map(|(response, _)| response)
                };
                let (kind, group_id) = (CoordinatorType::Group, &options.group_id);
                let response =
                    cluster.try_coordinator(kind, group_id, call, |response| response.error_code).await;
                (pause, failures) = match response {
                    Ok(_) => (options.heartbeat_interval, 0),
                    Err(_) => {
                        (limits.backoff().pause(failures).min(options.heartbeat_interval), failures + 1)
                    }
                };
                if let Err(fault) =
                    response.and_then(|response| ClientFault::check(response.error_code, None))
                    && !status.goes_on_after(fault)
                {
                    return;
                }
            }
        }
    }

    /// Commits as this member; returns the committed offsets.
    ///
    /// # Errors
    /// [`ClientFault`] of the first partition that has one.
    pub fn commit(
        &self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, i64>, ClientFault>> + Send + 'static {
        let (cluster, committer, status) = (self.cluster.clone(), self.metadata(), self.status.clone());
        let (is_joining, on_commit) = (self.is_joining(), self.extensions.on_commit.clone());
        async move {
            let committed = commits::commit_all(&cluster, committer, offsets, on_commit.as_ref()).await;
            let Err(fault) = committed else { return committed };
            match fault.error_code().and_then(rejoin_reason) {
                // The generation may have ended because this member has joined the next one, which the next poll learns.
                Some(RejoinReason::Rejoin | RejoinReason::Lost { .. }) if is_joining => {
                    let text =
                        |_| "the member is joining its group again; commit after the next poll".to_owned();
                    return Err(ClientFault::refused(ErrorCode::RebalanceInProgress).or_message(text));
                }
                Some(reason) => status.set(reason),
                None => {}
            }
            Err(fault)
        }
    }

    /// The offsets that the group has committed for these partitions.
    ///
    /// # Errors
    /// [`ClientFault`]
    pub fn committed(
        &self,
        partitions: BTreeSet<TopicPartition>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, Committed>, ClientFault>> + Send + 'static {
        let (cluster, options) = (self.cluster.clone(), self.options.clone());
        async move {
            // `fetch` retries faults of the whole request, not those of partitions, such as UNSTABLE_OFFSET_COMMIT.
            let fetch = || commits::fetch(&cluster, &options.group_id, Some(&partitions), true);
            cluster.retry(fetch).await
        }
    }

    /// Leaves the group. A static member only stops its heartbeats.
    ///
    /// # Errors
    /// [`ClientFault`]: the coordinator removes the member when its session expires.
    pub async fn leave(&mut self) -> Result<(), ClientFault> {
        self.state = State::Outside;
        self.generation_id = -1;
        let member_id = self.identity.get();
        let left = match member_id.is_empty() || self.options.group_instance_id.is_some() {
            true => Ok(()),
            false => leave(&self.cluster, &self.options.group_id, member_id).await,
        };
        // Only now, so that another call can repeat a cancelled one.
        self.identity.set(String::new());
        left
    }
}

async fn leave(cluster: &Cluster, group_id: &str, member_id: String) -> Result<(), ClientFault> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rejoin_does_not_replace_a_lost_membership() {
        let status = MembershipStatus::new();
        status.set(RejoinReason::Rejoin);
        assert!(matches!(status.rejoin_reason(), Some(RejoinReason::Rejoin)));
        status.set(RejoinReason::Lost { keep_id: true });
        status.set(RejoinReason::Rejoin);
        assert!(matches!(status.rejoin_reason(), Some(RejoinReason::Lost { keep_id: true })));
    }

    #[test]
    fn error_codes_decide_whether_a_member_joins_again() {
        assert!(matches!(rejoin_reason(ErrorCode::RebalanceInProgress), Some(RejoinReason::Rejoin)));
        assert!(matches!(
            rejoin_reason(ErrorCode::UnknownMemberId),
            Some(RejoinReason::Lost { keep_id: false })
        ));
        assert!(matches!(
            rejoin_reason(ErrorCode::IllegalGeneration),
            Some(RejoinReason::Lost { keep_id: true })
        ));
        assert!(matches!(rejoin_reason(ErrorCode::FencedInstanceId), Some(RejoinReason::Fatal(_))));
        for nothing in [ErrorCode::None, ErrorCode::NotCoordinator, ErrorCode::RequestTimedOut] {
            assert!(rejoin_reason(nothing).is_none());
        }
    }
}
