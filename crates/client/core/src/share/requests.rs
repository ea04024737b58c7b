//! Starts the requests of a share consumer that are due (Kafka: `ShareConsumeRequestManager`).

use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::ShareConsumer;
use super::event::Event;
use super::options::AcquireMode;
use super::session::{Purpose, Sender, Session};
use crate::ClientFault;
use crate::cluster::SILENT_AFTER;
use crate::group::task::Task;

/// Why requests are sent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    /// The application waits for records.
    Fetch,
    /// Only acknowledgements are due.
    Flush,
    /// The consumer closes all its sessions.
    Close,
}

impl ShareConsumer {
    /// Starts a request in each session that needs one and has none pending. Returns the time at which
    /// another request may be due.
    pub(super) fn send_requests(&mut self, occasion: Occasion, now: Instant) -> Option<Instant> {
        self.end_disconnected_sessions();
        self.flushed = now;
        let turn = self.next_turn(now);
        let mut due = None::<Instant>;
        let mut is_silent = false;
        let mut wake_at = |time: Instant| due = Some(due.map_or(time, |due| due.min(time)));
        let cluster = &self.cluster;
        let options = &*self.options;
        let events = &self.sender;
        let sender = Sender { cluster, options, member_id: self.membership.member_id(), events };
        for (&node, session) in &mut self.sessions {
            if let Some(pending) = &session.pending {
                let silent_at = pending.sent + options.fetch_max_wait + SILENT_AFTER;
                is_silent |= silent_at <= now;
                wake_at(if silent_at <= now { now + SILENT_AFTER } else { silent_at });
                continue;
            }
            let pause_end = session.not_before.filter(|end| *end > now);
            if let Some(end) = pause_end {
                wake_at(end);
            }
            let has_turn = options.acquire_mode == AcquireMode::BatchOptimized || turn == Some(node);
            let fetches = occasion == Occasion::Fetch
                && has_turn
                && pause_end.is_none()
                && !session.wanted.is_empty()
                // A fetch with a renewal must not ask for records.
                && !session.unsent.has_renewals();
            // Closing a session releases its records, so it stays open while the application holds some.
            let is_unused =
                occasion == Occasion::Fetch && session.wanted.is_empty() && !self.held.has_locks_at(node);
            let purpose = if fetches {
                Purpose::Fetch
            } else if session.is_open() && (occasion == Occasion::Close || is_unused) {
                Purpose::Close
            } else if !session.unsent.is_empty() {
                Purpose::Acknowledge
            } else {
                continue;
            };
            session.send(node, purpose, &sender);
            wake_at(now + options.fetch_max_wait + SILENT_AFTER);
            if fetches {
                self.last_fetched = node;
            }
        }
        // A node that does not respond may have failed, and its partitions may have new leaders.
        if is_silent {
            self.refresh_after(SILENT_AFTER);
        }
        if occasion == Occasion::Fetch
            && let Some(time) = self.request_metadata(now)
        {
            wake_at(time);
        }
        due
    }

    /// The node for the next fetch if only one may be pending. The nodes take turns in the order of their
    /// ids.
    fn next_turn(&self, now: Instant) -> Option<i32> {
        if self.sessions.values().any(|session| session.is_fetching()) {
            return None;
        }
        let ready = self.sessions.iter().filter(|(_, session)| {
            let is_paused = session.not_before.is_some_and(|end| end > now);
            !session.wanted.is_empty() && session.pending.is_none() && !is_paused
        });
        // `false` sorts first, so the nodes after the last one come before the others.
        ready.map(|(node, _)| *node).min_by_key(|node| (*node <= self.last_fetched, *node))
    }

    fn end_disconnected_sessions(&mut self) {
        loop {
            let is_lost = |(node, session): &(&i32, &Session)| {
                let has_locks = self.held.has_locks_at(**node) || !session.unsent.is_empty();
                session.pending.is_none()
                    && session.is_disconnected()
                    && !(session.has_long_locks && has_locks)
            };
            let Some((&node, _)) = self.sessions.iter().find(is_lost) else { return };
            self.end_session(node, &session_ended());
            self.refresh_after(Duration::ZERO);
        }
    }

    /// Asks for the metadata of the subscribed topics after a pause, or earlier if that is planned already.
    pub(super) fn refresh_after(&mut self, pause: Duration) {
        let time = Instant::now() + pause;
        self.refresh_due = Some(self.refresh_due.map_or(time, |due| due.min(time)));
    }

    /// Asks for metadata if that is due, and no such request is pending. Returns the time if it is due later.
    fn request_metadata(&mut self, now: Instant) -> Option<Instant> {
        if self.refreshing.is_some() {
            return None;
        }
        let due = self.refresh_due?;
        if now < due {
            return Some(due);
        }
        let cluster = self.cluster.clone();
        let events = self.sender.clone();
        let create = self.options.create_topics;
        let names = self.topics.clone();
        self.refresh_due = None;
        self.refreshing = Some(Task::spawn(async move {
            for name in &names {
                cluster.forget_topic(name);
            }
            // The receiver is gone when the consumer is.
            let _ = events.send(Event::Metadata(cluster.topics(&names, create).await));
        }));
        None
    }

    /// Gives each assigned partition to the session with its leader. False if a leader is not known.
    pub(super) fn route(&mut self) -> bool {
        for session in self.sessions.values_mut() {
            session.wanted.clear();
        }
        let topics = Vec::from_iter(self.topics.iter().filter_map(|name| self.cluster.known_topic(name)));
        let mut is_complete = true;
        for &(topic_id, index) in &self.assignment {
            let topic = topics.iter().find(|topic| topic.id == topic_id);
            let leader = topic.and_then(|topic| topic.partition(index)?.leader);
            let (Some(topic), Some(leader)) = (topic, leader) else {
                is_complete = false;
                continue;
            };
            let session = self.sessions.entry(leader).or_default();
            session.wanted.insert((topic_id, index), TopicPartition::new(topic.name.as_str(), index));
        }
        is_complete
    }
}

/// The fault of acknowledgements whose session has ended.
pub fn session_ended() -> ClientFault {
    let message = "the share session has ended, and the broker has released its records".to_owned();
    ClientFault::Refused { error: ErrorCode::ShareSessionNotFound, message: Some(message) }
}
