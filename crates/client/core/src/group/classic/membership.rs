//! A consumer in a classic group: when it joins, its commits, and leaving (Kafka: `ConsumerCoordinator`, `HeartbeatThread`).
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
//! timeout. Rounds and heartbeats run on the thread of [`background`](crate::runtime::background), for the same reason.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::coordinator::remove_member;
use super::heartbeats::Heartbeats;
use super::round::{ConsumerProtocol, Joined, Round, RoundEnd};
use super::status::{Identity, MembershipStatus, RejoinReason, rejoin_reason};
use crate::group::GroupOptions;
use crate::group::commits::{self, Committed, GroupMetadata};
use crate::group::consumer_protocol::Subscription;
use crate::group::extensions::Extensions;
use crate::group::membership::{Assigned, Change, Joining};
use crate::group::task::Task;
use crate::{ClientFault, Cluster};

/// Membership of one consumer in its group.
pub struct Membership {
    cluster: Cluster,
    /// Connections of the background thread.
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
    /// Closed when the commit before the current round has ended.
    last_commit: Option<oneshot::Receiver<()>>,
}

type Generation = (Joined, Task<()>);

enum State {
    Outside,
    /// The task returns the member's generation with the task of its heartbeats; `None` if the member is lost.
    Joining(Task<Result<Option<Generation>, ClientFault>>),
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
            last_commit: None,
        }
    }

    /// Every poll returns that the subscription is not supported (Kafka: `ClassicKafkaConsumer.subscribe`).
    fn refuse_regex(&self) {
        let text = "Subscribe to RE2/J pattern is not supported when using the CLASSIC protocol defined in config \
                    group.protocol";
        let error = ErrorCode::UnsupportedVersion;
        let message = Some(text.to_owned());
        self.status.set(RejoinReason::Fatal(ClientFault::Refused { error, message }));
    }

    /// Whether the consumer is in a generation, as far as it knows.
    pub fn is_member(&self) -> bool {
        let is_over =
            matches!(self.status.rejoin_reason(), Some(RejoinReason::Lost { .. } | RejoinReason::Fatal(_)));
        matches!(self.state, State::Stable(_)) && !is_over
    }

    pub fn is_joining(&self) -> bool {
        matches!(self.state, State::Joining(_))
    }

    /// The member id; `None` outside the group.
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

    /// Notes that the application has called poll.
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
        if let Some(fault) = self.status.transient_fault().take() {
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
        let commit = (!offsets.is_empty()).then(|| self.commit_on(self.heartbeat_cluster.clone(), offsets));
        // Late errors of the old generation do not concern the new one.
        let old = std::mem::replace(&mut self.status, Arc::new(MembershipStatus::new()));
        if let Some(RejoinReason::Lost { keep_id }) = old.rejoin_reason() {
            if !owned.is_empty() {
                // The member was lost just now: the next poll gives the partitions up, and joins then.
                self.status = old;
                return;
            }
            self.generation_id = -1;
            if !keep_id {
                self.identity.set(String::new());
            }
        }
        if topics.regex.is_some() {
            self.state = State::Outside;
            return self.refuse_regex();
        }
        let subscription = Subscription {
            topics: topics.names,
            user_data: None,
            owned,
            generation_id: self.generation_id,
            rack: self.options.rack.clone(),
        };
        let strategies = self.extensions.strategies.clone();
        let round = Round {
            cluster: self.heartbeat_cluster.clone(),
            options: self.options.clone(),
            identity: self.identity.clone(),
            protocol: Arc::new(ConsumerProtocol { strategies, subscription, last }),
            creates_topics,
        };
        self.begin(round, commit);
    }

    fn begin(&mut self, round: Round, commit: Option<impl Future<Output: Send> + Send + 'static>) {
        let pause =
            self.failures.checked_sub(1).map(|earlier| self.cluster.options().backoff().pause(earlier));
        let old_state = std::mem::replace(&mut self.state, State::Outside);
        let heartbeats = Heartbeats {
            cluster: round.cluster.clone(),
            options: self.options.clone(),
            status: self.status.clone(),
        };
        let (committing, last_commit) = oneshot::channel();
        self.last_commit = Some(last_commit);
        self.state = State::Joining(Task::spawn_in_background(async move {
            if let Some(commit) = commit {
                // After a failed commit the next owner reads some records again.
                commit.await;
            }
            // Heartbeats of the old generation end here.
            drop((committing, old_state));
            if let Some(pause) = pause {
                tokio::time::sleep(pause).await;
            }
            let RoundEnd::Joined(joined, member) = round.run().await? else { return Ok(None) };
            *heartbeats.status.polled() = Instant::now();
            let heartbeats = Task::spawn(heartbeats.run(*member));
            Ok(Some((joined, heartbeats)))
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
        let Some((joined, heartbeats)) = end? else {
            self.generation_id = -1;
            return Ok(Change::Lost);
        };
        self.generation_id = joined.generation_id;
        self.state = State::Stable(heartbeats);
        Ok(Change::Assigned(Assigned { partitions: joined.partitions, shared: joined.shared }))
    }

    /// Commits as this member; returns the committed offsets.
    ///
    /// # Errors
    /// [`ClientFault`] of the first partition that has one.
    pub fn commit(
        &self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, i64>, ClientFault>> + Send + 'static {
        self.commit_on(self.cluster.clone(), offsets)
    }

    fn commit_on(
        &self,
        cluster: Cluster,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, i64>, ClientFault>> + Send + 'static {
        let committer = self.metadata();
        let status = self.status.clone();
        let is_joining = self.is_joining();
        let on_commit = self.extensions.on_commit.clone();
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
        let cluster = self.cluster.clone();
        let options = self.options.clone();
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
        if let Some(last_commit) = &mut self.last_commit {
            // The sender is dropped when the commit has ended.
            let _ = last_commit.await;
        }
        self.last_commit = None;
        self.state = State::Outside;
        self.generation_id = -1;
        let member_id = self.identity.get();
        let left = match member_id.is_empty() || self.options.group_instance_id.is_some() {
            true => Ok(()),
            false => remove_member(&self.cluster, &self.options.group_id, member_id)
                .await
                .and_then(|error| ClientFault::check(error.code(), None)),
        };
        // The member id is cleared last, so that another call can repeat a cancelled one.
        self.identity.set(String::new());
        left
    }
}
