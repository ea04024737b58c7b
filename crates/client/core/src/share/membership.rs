//! Membership in a share group (Kafka: `ShareHeartbeatRequestManager`, `ShareMembershipManager`).
//!
//! | Event | Epoch | Next heartbeat |
//! |---|---|---|
//! | start | 0 | at once, with the subscription |
//! | response | that of the response | after its interval; sooner while the member has no partitions |
//! | new subscription | unchanged | at once, with the subscription |
//! | retriable fault | unchanged | after a pause, with the subscription, so that the response has the assignment |
//! | FENCED_MEMBER_EPOCH, UNKNOWN_MEMBER_ID | 0, no partitions | as after a retriable fault |
//! | other fault; no poll in time | 0, no partitions | none until the next poll |
//!
//! A member does not confirm assignments, because partitions are shared.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, RandomState};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_base::rng::{SeededRng, random_uuid};
use klamm_wire::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use tokio::sync::Notify;
use tokio::sync::mpsc::UnboundedSender;
use tokio::time::Instant;

use super::acknowledgements::PartitionId;
use super::event::Event;
use super::options::ShareOptions;
use crate::group::task::Task;
use crate::runtime::backoff::doubled;
use crate::{ClientFault, Cluster, Connection, CoordinatorType};

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

pub struct Membership {
    shared: Arc<Shared>,
    heartbeats: Option<Task<()>>,
}

/// The state that polls and heartbeats share.
struct Shared {
    options: Arc<ShareOptions>,
    member_id: String,
    state: Mutex<State>,
    /// Has the next heartbeat sent at once, with the new subscription.
    subscribed: Notify,
}

struct State {
    topics: BTreeSet<String>,
    /// When the application last polled.
    polled: Instant,
}

impl Membership {
    pub fn new(options: Arc<ShareOptions>) -> Membership {
        // Each `RandomState` has other random keys, so the hash is a random number.
        let seed = RandomState::new().hash_one(&options.group_id);
        let member_id = random_uuid(&mut SeededRng::new(seed));
        let state = Mutex::new(State { topics: BTreeSet::new(), polled: Instant::now() });
        let shared = Shared { options, member_id: member_id.to_string(), state, subscribed: Notify::new() };
        Membership { shared: Arc::new(shared), heartbeats: None }
    }

    pub fn member_id(&self) -> &str {
        &self.shared.member_id
    }

    pub fn subscribe(&self, topics: BTreeSet<String>) {
        self.shared.state().topics = topics;
        self.shared.subscribed.notify_one();
    }

    /// Notes a poll, and joins the group if this consumer is not a member.
    pub fn poll(&mut self, cluster: &Cluster, events: &UnboundedSender<Event>, now: Instant) {
        self.shared.state().polled = now;
        if self.heartbeats.is_none() {
            let shared = self.shared.clone();
            let cluster = cluster.with_own_connections();
            let events = events.clone();
            self.heartbeats = Some(Task::spawn_in_background(async move {
                let ended = shared.heartbeats(&cluster, &events).await;
                // The receiver is gone when the consumer is.
                let _ = events.send(Event::Left(ended));
            }));
        }
    }

    /// Notes that the heartbeats have ended, so that the next poll joins again.
    pub fn left(&mut self) {
        self.heartbeats = None;
    }

    /// # Errors
    /// [`ClientFault`]: the coordinator removes the member when its session expires.
    pub async fn leave(&mut self, cluster: &Cluster) -> Result<(), ClientFault> {
        if self.heartbeats.take().is_none() {
            return Ok(());
        }
        match self.shared.send_leave(cluster).await {
            // The first heartbeat has not arrived.
            Err(ClientFault::Refused {
                error: ErrorCode::UnknownMemberId | ErrorCode::GroupIdNotFound,
                ..
            }) => Ok(()),
            left => left,
        }
    }
}

impl Shared {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends heartbeats until a fault that is not retriable, or until the application stops polling.
    async fn heartbeats(
        &self,
        cluster: &Cluster,
        events: &UnboundedSender<Event>,
    ) -> Result<(), ClientFault> {
        let assign = |partitions: Vec<PartitionId>| drop(events.send(Event::Assigned(partitions)));
        let mut epoch = JOIN_EPOCH;
        // Whether the next heartbeat has the subscription and the rack.
        let mut is_full = true;
        let mut failures = 0;
        // Number of responses since the member last had partitions; `None` while it has some.
        let mut empty_responses: Option<u32> = Some(0);
        loop {
            let pause = match self.send(cluster, epoch, is_full).await {
                Ok(response) => {
                    epoch = response.member_epoch;
                    is_full = false;
                    failures = 0;
                    if let Some(partitions) = partitions_of(&response) {
                        empty_responses =
                            if partitions.is_empty() { empty_responses.or(Some(0)) } else { None };
                        assign(partitions);
                    }
                    let interval = Duration::from_millis(response.heartbeat_interval_ms.max(0) as u64);
                    // Partitions are assigned once their state is initialized, which takes much less than an
                    // interval. So a member without partitions asks sooner, and doubles its pause after every
                    // second response.
                    if let Some(count) = empty_responses {
                        empty_responses = Some(count.saturating_add(1));
                        doubled(cluster.options().retry_backoff, count / 2, interval).min(interval)
                    } else {
                        interval
                    }
                }
                Err(fault) => {
                    match fault.error_code() {
                        Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => {
                            epoch = JOIN_EPOCH;
                            empty_responses = Some(0);
                            assign(Vec::new());
                        }
                        _ if fault.is_retriable() => {}
                        _ => return Err(fault),
                    }
                    is_full = true;
                    failures += 1;
                    cluster.options().backoff().pause(failures - 1)
                }
            };
            let has_new_subscription = tokio::time::timeout(pause, self.subscribed.notified()).await.is_ok();
            if has_new_subscription {
                is_full = true;
                empty_responses = Some(0);
            }
            if self.state().polled.elapsed() >= self.options.max_poll_interval {
                tracing::warn!("no poll within max.poll.interval.ms; leaving the share group");
                // Without a response the session expires instead.
                let _ = self.send_leave(cluster).await;
                return Ok(());
            }
        }
    }

    async fn send_leave(&self, cluster: &Cluster) -> Result<(), ClientFault> {
        let is_full = false;
        self.send(cluster, LEAVE_EPOCH, is_full).await?;
        Ok(())
    }

    /// Sends one heartbeat. Only a full one has the subscription and the rack.
    async fn send(
        &self,
        cluster: &Cluster,
        member_epoch: i32,
        is_full: bool,
    ) -> Result<ShareGroupHeartbeatResponse, ClientFault> {
        let request = &ShareGroupHeartbeatRequest {
            group_id: self.options.group_id.clone(),
            member_id: self.member_id.clone(),
            member_epoch,
            rack_id: if is_full { self.options.rack.clone() } else { None },
            subscribed_topic_names: is_full.then(|| self.state().topics.iter().cloned().collect()),
        };
        let call = |coordinator: Connection| async move { coordinator.call(request).await };
        let kind = CoordinatorType::Group;
        let mut response =
            cluster.try_coordinator(kind, &request.group_id, call, |response| response.error_code).await?;
        ClientFault::check(response.error_code, response.error_message.take()).map_err(|fault| {
            fault.or_message(|error| match error {
                ErrorCode::UnsupportedVersion => "share groups need the feature share.version".to_owned(),
                _ => format!("cannot join the share group {}", request.group_id),
            })
        })?;
        Ok(response)
    }
}

/// The new assignment, if it has changed.
fn partitions_of(response: &ShareGroupHeartbeatResponse) -> Option<Vec<PartitionId>> {
    let topics = response.assignment.as_ref()?.topic_partitions.iter();
    Some(topics.flat_map(|topic| topic.partitions.iter().map(|index| (topic.topic_id, *index))).collect())
}
