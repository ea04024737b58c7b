//! Applies the results of a share consumer's background tasks.

use std::time::Duration;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::ShareConsumer;
use super::acknowledgements::Acknowledged;
use super::acquired::{Acquired, Source};
use super::event::Event;
use super::exchange::Response;
use super::requests::session_ended;
use super::session::{Pending, Purpose};
use crate::cluster::TopicsByName;
use crate::consumer::ReadFault;
use crate::{ClientFault, Connection};

/// The longest lock that Kafka allows, for responses that name no duration.
const LOCK_DURATION_MAX: Duration = Duration::from_secs(3600);

impl ShareConsumer {
    pub(super) fn take_event(&mut self, event: Event) {
        match event {
            Event::Assigned(partitions) => {
                self.assignment = partitions;
                if !self.route() {
                    self.refresh_after(Duration::ZERO);
                }
            }
            Event::Left(ended) => {
                self.membership.left();
                self.assignment.clear();
                self.route();
                ended.err().into_iter().for_each(|fault| self.fail(fault, None));
            }
            Event::Metadata(topics) => self.take_metadata(topics),
            Event::Answered { node, result } => self.take_answer(node, result),
        }
    }

    /// Keeps a fault for the next poll.
    fn fail(&mut self, fault: ClientFault, partition: Option<TopicPartition>) {
        self.fault.get_or_insert(ReadFault { fault, partition, offset: None });
    }

    fn take_metadata(&mut self, topics: Result<TopicsByName, ClientFault>) {
        self.refreshing = None;
        let mut is_complete = self.route() && topics.is_ok();
        match topics {
            Ok(topics) => {
                for (name, topic) in topics {
                    if let Some(fault) = topic.err().filter(|fault| !fault.is_retriable()) {
                        is_complete = false;
                        self.fail(fault.about_topic(&name), Some(TopicPartition::new(name, -1)));
                    }
                }
            }
            Err(fault) if !fault.is_retriable() => self.fail(fault, None),
            Err(_) => {}
        }
        if is_complete {
            self.refresh_failures = 0;
        } else {
            self.refresh_after(self.cluster.options().backoff().pause(self.refresh_failures));
            self.refresh_failures += 1;
        }
    }

    fn take_answer(&mut self, node: i32, result: Result<(Connection, Response), ClientFault>) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        let Some(mut pending) = session.pending.take() else { return };
        let is_progress = match result {
            Ok((connection, response)) => {
                session.answered(connection);
                self.take_response(node, &mut pending, response)
            }
            Err(fault) => {
                pending.acknowledged.values_mut().for_each(|it| it.result = Err(fault.clone()));
                self.take_fault(node, pending.purpose, fault);
                false
            }
        };
        self.report(pending.acknowledged.into_values());
        if pending.purpose == Purpose::Close {
            self.end_session(node, &session_ended());
        }
        if let Some(session) = self.sessions.get_mut(&node).filter(|_| pending.purpose == Purpose::Fetch) {
            let backoff = self.cluster.options().backoff();
            session.not_before = (!is_progress).then(|| Instant::now() + backoff.pause(session.failures));
            session.failures = if is_progress { 0 } else { session.failures.saturating_add(1) };
        }
    }

    /// A whole request has failed.
    fn take_fault(&mut self, node: i32, purpose: Purpose, fault: ClientFault) {
        // A renewal that an old broker cannot receive was not sent, so the session continues.
        if purpose == Purpose::Acknowledge && matches!(fault, ClientFault::UnsupportedVersion { .. }) {
            return;
        }
        self.end_session(node, &session_ended());
        self.refresh_after(Duration::ZERO);
        match fault.error_code() {
            Some(ErrorCode::ShareSessionLimitReached) => {
                tracing::warn!(node, %fault, "cannot open a share session")
            }
            Some(ErrorCode::ShareSessionNotFound | ErrorCode::InvalidShareSessionEpoch) => {}
            _ if purpose == Purpose::Fetch && !fault.is_retriable() => self.fail(fault, None),
            _ => tracing::debug!(node, %fault, "a share session has ended"),
        }
    }

    /// False if the response has errors and no records.
    fn take_response(&mut self, node: i32, pending: &mut Pending, response: Response) -> bool {
        let lock_duration = match u64::try_from(response.lock_duration_ms) {
            Ok(ms @ 1..) => Duration::from_millis(ms),
            _ => LOCK_DURATION_MAX,
        };
        let received = Instant::now();
        let mut has_records = false;
        let mut has_errors = false;
        for data in response.partitions {
            let mut partition = self.sessions.get(&node).and_then(|it| it.partitions.get(&data.id)).cloned();
            if let Some(mut acknowledged) = pending.acknowledged.remove(&data.id) {
                partition.get_or_insert_with(|| acknowledged.partition.clone());
                acknowledged.result = data.acknowledged;
                self.report([acknowledged].into_iter());
            }
            let Some(partition) = partition else { continue };
            match data.fetched {
                Ok((ranges, _)) if ranges.is_empty() => {}
                Ok((ranges, bytes)) => {
                    let source = Source { node, topic_id: data.id.0, partition, received, lock_duration };
                    self.acquired.push_back(Acquired::new(source, ranges, bytes));
                    has_records = true;
                }
                Err(fault) => {
                    has_errors = true;
                    let (leader, epoch) = data.leader;
                    let has_moved = matches!(
                        fault.error_code(),
                        Some(ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch)
                    );
                    if !(has_moved
                        && self.cluster.learn_leader(&partition, leader, epoch, response.nodes.clone()))
                    {
                        self.take_partition_fault(partition, fault);
                    }
                }
            }
        }
        for unanswered in pending.acknowledged.values_mut() {
            let message = Some("the response has no result for this partition".to_owned());
            unanswered.result = Err(ClientFault::Refused { error: ErrorCode::InvalidRecordState, message });
        }
        if has_errors {
            self.route();
        }
        self.release_unsubscribed();
        has_records || !has_errors
    }

    fn take_partition_fault(&mut self, partition: TopicPartition, fault: ClientFault) {
        match fault.error_code() {
            Some(ErrorCode::UnknownServerError) => tracing::warn!(%partition, %fault, "cannot fetch"),
            Some(code) if code != ErrorCode::CorruptMessage && fault.is_retriable() => {
                self.refresh_after(Duration::ZERO);
            }
            _ => self.fail(fault.about_topic(&partition.topic), Some(partition)),
        }
    }

    /// Forgets a session. Its records are no longer locked, so its acknowledgements fail.
    pub(super) fn end_session(&mut self, node: i32, fault: &ClientFault) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        let sent = session.pending.take().map(|pending| pending.acknowledged).unwrap_or_default();
        let failed = sent.into_values().chain(session.unsent.take().into_values());
        self.results.extend(failed.map(|it| Acknowledged { result: Err(fault.clone()), ..it }));
        session.end();
        self.acquired.retain(|acquired| acquired.source.node != node);
        self.held.lose(node);
    }

    fn report(&mut self, results: impl Iterator<Item = Acknowledged>) {
        self.results.extend(results.filter(|it| it.result.is_err() || self.options.reports_successes));
    }

    /// Releases the acquired records of topics that the consumer no longer subscribes to.
    pub(super) fn release_unsubscribed(&mut self) {
        for acquired in &mut self.acquired {
            if !self.topics.contains(&*acquired.source.partition.topic) {
                acquired.release(&mut self.sessions.entry(acquired.source.node).or_default().unsent);
            }
        }
    }
}
