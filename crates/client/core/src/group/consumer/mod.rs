//! Membership in a group whose coordinator assigns the partitions (KIP-848; Kafka: `AsyncKafkaConsumer`).
//!
//! - [`member`]: the state machine; here are its clock, its requests and its commits
//!
//! Heartbeats are sent in the background as long as the member is in the group, whether the application polls or not.
//! Partitions change during polls only:
//!
//! ```text
//! heartbeat: another assignment ─► poll: stops reading the revoked partitions ─► commits the positions
//!   ─► poll: informs the application, reads the new partitions ─► heartbeat: acknowledges
//! ```

mod member;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use klamm_base::rng::{SeededRng, random_uuid};
use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_wire::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::GroupOptions;
use super::commits::{self, Committed, GroupMetadata};
use super::extensions::OnCommit;
use super::membership::{Assigned, Change, Due};
use super::task::Task;
use super::watch::Topics;
use crate::fault::Unsupported;
use crate::runtime::clock::millis;
use crate::{ClientFault, Cluster, Connection, CoordinatorType};
use member::{Identity, Member, NOT_SUPPORTED, Pace};

pub use member::Reconciliation;

/// Kafka: `ConsumerGroupHeartbeatRequest.REGEX_RESOLUTION_NOT_SUPPORTED_MSG`
const REGEX_NOT_SUPPORTED: &str = "The cluster does not support regular expressions resolution on \
    ConsumerGroupHeartbeat API version 0. It must be upgraded to use ConsumerGroupHeartbeat API version >= 1 to allow to \
    subscribe to a SubscriptionPattern.";

/// Membership of one consumer in its group.
pub struct Membership {
    cluster: Cluster,
    /// Connections of the thread that sends heartbeats.
    heartbeat_cluster: Cluster,
    shared: Arc<Shared>,
    rebalance_timeout: Duration,
    on_commit: Option<OnCommit>,
    heartbeats: Option<Task<()>>,
    /// Requests the names of assigned topics.
    naming: Option<Task<Names>>,
    /// Commits before partitions are revoked.
    committing: Option<Task<Reconciliation>>,
    /// The application reads its partitions, and the coordinator does not know it yet.
    taken: Option<Reconciliation>,
    /// The last heartbeat until its response, so that another call can repeat a cancelled one.
    leaving: Option<Box<ConsumerGroupHeartbeatRequest>>,
}

type Names = BTreeMap<Uuid, Option<String>>;

/// The state that polls and heartbeats share.
struct Shared {
    member: Mutex<Member>,
    polled: Mutex<Instant>,
    /// Wakes the poll: the member has changed.
    changed: Notify,
    /// Wakes the heartbeats: one may be due at once.
    due: Notify,
}

impl Shared {
    fn member(&self) -> MutexGuard<'_, Member> {
        self.member.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn polled(&self) -> MutexGuard<'_, Instant> {
        self.polled.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }
}

impl Membership {
    pub fn new(cluster: Cluster, options: GroupOptions, on_commit: Option<OnCommit>) -> Membership {
        let seed = RandomState::new().hash_one(&options.group_id);
        let identity = Identity {
            group_id: options.group_id,
            member_id: random_uuid(&mut SeededRng::new(seed)).to_string(),
            instance_id: options.group_instance_id,
            rack: options.rack,
            rebalance_timeout_ms: millis(options.rebalance_timeout),
            assignor: options.remote_assignor,
        };
        let shared = Shared {
            member: Mutex::new(Member::new(identity)),
            polled: Mutex::new(Instant::now()),
            changed: Notify::new(),
            due: Notify::new(),
        };
        Membership {
            heartbeat_cluster: cluster.with_own_connections(),
            cluster,
            shared: Arc::new(shared),
            rebalance_timeout: options.rebalance_timeout,
            on_commit,
            heartbeats: None,
            naming: None,
            committing: None,
            taken: None,
            leaving: None,
        }
    }

    pub fn is_member(&self) -> bool {
        self.shared.member().is_member()
    }

    pub fn is_lost(&self) -> bool {
        self.shared.member().is_lost()
    }

    pub fn metadata(&self) -> GroupMetadata {
        self.shared.member().metadata()
    }

    pub fn polled(&self) {
        *self.shared.polled() = Instant::now();
    }

    pub fn subscribe(&self, topics: Topics) {
        self.shared.member().subscribe(topics);
        self.shared.due.notify_one();
    }

    /// # Errors
    /// The fault that has ended the membership, or one that is returned once.
    pub fn due(&mut self) -> Result<Due, ClientFault> {
        let mut member = self.shared.member();
        if let Some(fault) = member.take_fault() {
            return Err(fault);
        }
        if member.is_outside() {
            return Ok(Due::Join);
        }
        if self.committing.is_some() {
            return Ok(Due::Nothing);
        }
        let nameless = member.nameless();
        if !nameless.is_empty() && self.naming.is_none() {
            let known = self.cluster.known_topics().into_iter().filter(|topic| nameless.contains(&topic.id));
            member.learn_names(known.map(|topic| (topic.id, Some(topic.name.clone()))));
            let nameless = member.nameless();
            if !nameless.is_empty() {
                let backoff = self.cluster.options().retry_backoff_max;
                let pause = if member.are_missing(&nameless) { backoff } else { Duration::ZERO };
                self.naming = Some(Task::spawn(names(self.cluster.clone(), nameless, pause)));
            }
        }
        Ok(member.reconciliation().map_or(Due::Nothing, Due::Reconcile))
    }

    pub fn join(&mut self, topics: Topics) {
        self.naming = None;
        self.committing = None;
        self.taken = None;
        self.leaving = None;
        self.shared.member().join(topics);
        let cluster = self.heartbeat_cluster.clone();
        let shared = self.shared.clone();
        let heartbeats = heartbeats(cluster, shared, self.rebalance_timeout);
        self.heartbeats = Some(Task::spawn_in_background(heartbeats));
    }

    pub fn reconcile(&mut self, step: Reconciliation, offsets: BTreeMap<TopicPartition, Committed>) {
        let commit = (!offsets.is_empty()).then(|| self.commit(offsets));
        self.committing = Some(Task::spawn(async move {
            if let Some(commit) = commit {
                // After a failed commit the next owner reads some records again.
                let _ = commit.await;
            }
            step
        }));
    }

    pub async fn changed(&mut self) -> Change {
        tokio::select! {
            biased;
            step = Task::end_of(&mut self.committing) => {
                let partitions = step.assigned.clone();
                self.taken = Some(step);
                Change::Assigned(Assigned { partitions, shared: None })
            }
            named = Task::end_of(&mut self.naming) => {
                self.shared.member().learn_names(named);
                Change::Status
            }
            () = self.shared.changed.notified() => Change::Status,
        }
    }

    pub fn acknowledge(&mut self) {
        if let Some(step) = self.taken.take() {
            self.shared.member().acknowledge(step);
            self.shared.due.notify_one();
        }
    }

    pub fn commit(
        &self,
        offsets: BTreeMap<TopicPartition, Committed>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, i64>, ClientFault>> + Send + 'static {
        let cluster = self.cluster.clone();
        let shared = self.shared.clone();
        let on_commit = self.on_commit.clone();
        async move {
            let commit = |member| commits::commit_all(&cluster, member, offsets.clone(), on_commit.as_ref());
            repeat_after(&[ErrorCode::StaleMemberEpoch], &cluster, &shared, commit).await
        }
    }

    pub fn committed(
        &self,
        partitions: BTreeSet<TopicPartition>,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, Committed>, ClientFault>> + Send + 'static {
        let cluster = self.cluster.clone();
        let shared = self.shared.clone();
        async move {
            let cluster = &cluster;
            let partitions = &partitions;
            let fetch = |member: GroupMetadata| async move {
                // `fetch_as` retries faults of the whole request, not those of partitions, such as
                // UNSTABLE_OFFSET_COMMIT.
                cluster.retry(|| commits::fetch_as(cluster, &member, Some(partitions), true)).await
            };
            // The next heartbeat will show that the group has removed the member.
            let errors = [ErrorCode::StaleMemberEpoch, ErrorCode::UnknownMemberId];
            repeat_after(&errors, cluster, &shared, fetch).await
        }
    }

    /// # Errors
    /// [`ClientFault`]: the coordinator removes the member when its session expires.
    pub async fn leave(&mut self) -> Result<(), ClientFault> {
        self.heartbeats = None;
        self.naming = None;
        self.committing = None;
        self.taken = None;
        let last = self.shared.member().leave();
        self.leaving = last.map(Box::new).or(self.leaving.take());
        let Some(last) = &self.leaving else { return Ok(()) };
        let response = send(&self.cluster, last).await;
        self.leaving = None;
        match response? {
            response if response.error_code == ErrorCode::UnknownMemberId.code() => Ok(()),
            response => ClientFault::check(response.error_code, response.error_message),
        }
    }
}

/// Repeats a request after these errors while this consumer is a member. With STALE_MEMBER_EPOCH the coordinator has a
/// newer epoch, which is in a response that has not arrived yet.
async fn repeat_after<T, F: Future<Output = Result<T, ClientFault>>>(
    errors: &[ErrorCode],
    cluster: &Cluster,
    shared: &Shared,
    request: impl Fn(GroupMetadata) -> F,
) -> Result<T, ClientFault> {
    let limits = cluster.options();
    let deadline = Instant::now() + limits.api_timeout;
    loop {
        let member = shared.member().metadata();
        let ended = request(member).await;
        let error = ended.as_ref().err().and_then(ClientFault::error_code);
        let is_repeated = error.is_some_and(|error| errors.contains(&error));
        if !is_repeated || !shared.member().is_member() || Instant::now() >= deadline {
            return ended;
        }
        tokio::time::sleep(limits.retry_backoff).await;
    }
}

/// Requests the names of topics.
async fn names(cluster: Cluster, topics: BTreeSet<Uuid>, pause: Duration) -> Names {
    tokio::time::sleep(pause).await;
    let known = cluster.topic_names(&topics).await.unwrap_or_default();
    topics.into_iter().map(|topic| (topic, known.get(&topic).cloned())).collect()
}

/// Sends heartbeats until the member has left the group or is lost. A failed one is repeated soon.
async fn heartbeats(cluster: Cluster, shared: Arc<Shared>, rebalance_timeout: Duration) {
    let limits = cluster.options();
    let mut next = Instant::now();
    let mut failures = 0;
    loop {
        let Some(pace) = shared.member().pace() else { return };
        let is_urgent = pace == Pace::AtOnce && failures == 0;
        let due = if is_urgent { Instant::now() } else { next };
        let idle_until = *shared.polled() + rebalance_timeout;
        tokio::select! {
            () = tokio::time::sleep_until(due.min(idle_until)) => {}
            () = shared.due.notified() => continue,
        }
        if shared.polled().elapsed() >= rebalance_timeout {
            tracing::warn!("no poll within max.poll.interval.ms; leaving the group");
            let last = shared.member().expire();
            shared.changed.notify_one();
            // Without a response the session expires instead.
            let _ = send(&cluster, &last).await;
            return;
        }
        let sent = Instant::now();
        let request = shared.member().heartbeat();
        let response = send(&cluster, &request).await;
        let is_success = response.as_ref().is_ok_and(|response| response.error_code == 0);
        if let Ok(response) = &response
            && is_success
        {
            let interval = u64::try_from(response.heartbeat_interval_ms).unwrap_or_default();
            next = sent + Duration::from_millis(interval);
            failures = 0;
        } else {
            next = Instant::now() + limits.backoff().pause(failures);
            failures += 1;
        }
        take(&mut shared.member(), response);
        shared.changed.notify_one();
    }
}

fn take(member: &mut Member, response: Result<ConsumerGroupHeartbeatResponse, ClientFault>) {
    match response {
        Ok(response) => member.answered(response),
        Err(fault) if fault.is_retriable() => member.unanswered(),
        Err(ClientFault::UnsupportedVersion { why, .. }) => {
            let message = match why {
                // The first version has no regular expressions.
                Unsupported::Inexpressible(_) => REGEX_NOT_SUPPORTED,
                _ => NOT_SUPPORTED,
            };
            let error = ErrorCode::UnsupportedVersion;
            let message = Some(message.to_owned());
            member.failed(ClientFault::Refused { error, message });
        }
        Err(ClientFault::Refused { error: error @ ErrorCode::GroupAuthorizationFailed, message }) => {
            member.refused(error, message)
        }
        Err(fault) => member.failed(fault),
    }
}

async fn send(
    cluster: &Cluster,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ClientFault> {
    let call = |coordinator: Connection| async move { coordinator.call(request).await };
    let kind = CoordinatorType::Group;
    let group_id = &request.group_id;
    cluster.try_coordinator(kind, group_id, call, |response| response.error_code).await
}
