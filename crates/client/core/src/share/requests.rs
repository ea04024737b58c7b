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
    Close,
}

impl ShareConsumer {
    /// Returns the time at which another request may be due.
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
            let pause = session.not_before.filter(|end| *end > now);
            pause.into_iter().for_each(&mut wake_at);
            let fetches = occasion == Occasion::Fetch
                && pause.is_none()
                && !session.wanted.is_empty()
                // A fetch with a renewal must not ask for records.
                && !session.unsent.has_renewals()
                && (options.acquire_mode == AcquireMode::BatchOptimized || turn == Some(node));
            let is_unused =
                || session.wanted.is_empty() && occasion == Occasion::Fetch && !self.held.has_locks_at(node);
            let purpose = match fetches {
                true => Purpose::Fetch,
                false if session.is_open() && (occasion == Occasion::Close || is_unused()) => Purpose::Close,
                false if !session.unsent.is_empty() => Purpose::Acknowledge,
                false => continue,
            };
            session.send(node, purpose, &sender);
            wake_at(now + options.fetch_max_wait + SILENT_AFTER);
            if fetches {
                self.last_fetched = node;
            }
        }
        if is_silent {
            self.refresh_after(SILENT_AFTER);
        }
        if occasion == Occasion::Fetch {
            self.request_metadata(now).into_iter().for_each(wake_at);
        }
        due
    }

    /// The node for the next fetch if only one may be pending.
    fn next_turn(&self, now: Instant) -> Option<i32> {
        if self.sessions.values().any(|session| session.is_fetching()) {
            return None;
        }
        let ready = self.sessions.iter().filter(|(_, session)| {
            !session.wanted.is_empty() && session.pending.is_none() && session.not_before <= Some(now)
        });
        ready.map(|(node, _)| *node).min_by_key(|node| (*node <= self.last_fetched, *node))
    }

    fn end_disconnected_sessions(&mut self) {
        let is_lost = |session: &Session| session.pending.is_none() && session.is_disconnected();
        while let Some(node) =
            self.sessions.iter().find(|(_, session)| is_lost(session)).map(|(node, _)| *node)
        {
            self.end_session(node, &session_ended());
            self.refresh_after(Duration::ZERO);
        }
    }

    /// Asks for the metadata of the subscribed topics after a pause, or earlier if that is planned already.
    pub(super) fn refresh_after(&mut self, pause: Duration) {
        let time = Instant::now() + pause;
        self.refresh_due = Some(self.refresh_due.map_or(time, |due| due.min(time)));
    }

    /// Returns the time of the next request.
    fn request_metadata(&mut self, now: Instant) -> Option<Instant> {
        let due = self.refresh_due.filter(|_| self.refreshing.is_none())?;
        if now < due {
            return Some(due);
        }
        let cluster = self.cluster.clone();
        let events = self.sender.clone();
        let create = self.options.create_topics;
        let names = self.topics.clone();
        self.refresh_due = None;
        self.refreshing = Some(Task::spawn(async move {
            names.iter().for_each(|name| cluster.forget_topic(name));
            // The receiver is gone when the consumer is.
            let _ = events.send(Event::Metadata(cluster.topics(&names, create).await));
        }));
        None
    }

    /// Gives each assigned partition to the session with its leader. False if a leader is not known.
    pub(super) fn route(&mut self) -> bool {
        self.sessions.values_mut().for_each(|session| session.wanted.clear());
        let topics = Vec::from_iter(self.topics.iter().filter_map(|name| self.cluster.known_topic(name)));
        let mut is_complete = true;
        for &(topic_id, index) in &self.assignment {
            let topic = topics.iter().find(|topic| topic.id == topic_id);
            match topic.and_then(|topic| Some((&topic.name, topic.partition(index)?.leader?))) {
                Some((name, leader)) => {
                    let session = self.sessions.entry(leader).or_default();
                    session.wanted.insert((topic_id, index), TopicPartition::new(name.as_str(), index));
                }
                None => is_complete = false,
            }
        }
        is_complete
    }
}

/// The fault of acknowledgements whose session has ended.
pub fn session_ended() -> ClientFault {
    let message = "the share session has ended, and the broker has released its records".to_owned();
    ClientFault::Refused { error: ErrorCode::ShareSessionNotFound, message: Some(message) }
}
