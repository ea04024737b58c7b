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
/// Kafka's default of `group.share.max.record.lock.duration.ms`.
const USUAL_LOCK_MAX_MS: i32 = 60_000;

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
                if let Err(fault) = ended {
                    self.fail(fault, None);
                }
            }
            Event::Metadata(topics) => self.take_metadata(topics),
            Event::Answered { node, result } => self.take_answer(node, result),
        }
    }

    /// Keeps a fault for the next poll, unless there is an earlier one.
    fn fail(&mut self, fault: ClientFault, partition: Option<TopicPartition>) {
        self.fault.get_or_insert(ReadFault { fault, partition, offset: None });
    }

    /// Gives the partitions to their leaders' sessions. Plans another request if a topic or a leader is still
    /// missing.
    fn take_metadata(&mut self, topics: Result<TopicsByName, ClientFault>) {
        self.refreshing = None;
        let has_all_leaders = self.route();
        let mut is_complete = has_all_leaders && topics.is_ok();
        match topics {
            Ok(topics) => {
                for (name, topic) in topics {
                    if let Err(fault) = topic
                        && !fault.is_retriable()
                    {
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
                session.has_long_locks = response.lock_duration_ms > USUAL_LOCK_MAX_MS;
                self.take_response(node, &mut pending, response)
            }
            Err(fault) => {
                for acknowledged in pending.acknowledged.values_mut() {
                    acknowledged.result = Err(fault.clone());
                }
                self.take_fault(node, pending.purpose, fault);
                false
            }
        };
        self.report(pending.acknowledged.into_values());
        if pending.purpose == Purpose::Close {
            self.end_session(node, &session_ended());
        }
        if pending.purpose == Purpose::Fetch {
            self.plan_next_fetch(node, is_progress);
        }
    }

    /// Lets a session pause after a fetch that has failed, and longer after each further one.
    fn plan_next_fetch(&mut self, node: i32, is_progress: bool) {
        let Some(session) = self.sessions.get_mut(&node) else { return };
        if is_progress {
            session.not_before = None;
            session.failures = 0;
        } else {
            let pause = self.cluster.options().backoff().pause(session.failures);
            session.not_before = Some(Instant::now() + pause);
            session.failures = session.failures.saturating_add(1);
        }
    }

    /// Handles the failure of a whole request.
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

    /// Reports the results of the acknowledgements, and keeps the records for the next polls. Returns false
    /// if the response has errors and no records.
    fn take_response(&mut self, node: i32, pending: &mut Pending, response: Response) -> bool {
        let lock_duration = match u64::try_from(response.lock_duration_ms) {
            Ok(ms @ 1..) => Duration::from_millis(ms),
            _ => LOCK_DURATION_MAX,
        };
        let received = Instant::now();
        let mut has_records = false;
        let mut has_errors = false;
        for data in response.partitions {
            // A response has only topic ids. The name is known from the session or from the acknowledgements.
            let session = self.sessions.get(&node);
            let mut partition = session.and_then(|session| session.partitions.get(&data.id)).cloned();
            if let Some(mut acknowledged) = pending.acknowledged.remove(&data.id) {
                partition.get_or_insert_with(|| acknowledged.partition.clone());
                acknowledged.result = data.acknowledged;
                self.report([acknowledged].into_iter());
            }
            let Some(partition) = partition else { continue };
            match data.fetched {
                Ok((ranges, _)) if ranges.is_empty() => {}
                Ok((ranges, bytes)) => {
                    let (topic_id, _) = data.id;
                    let source = Source { node, topic_id, partition, received, lock_duration };
                    self.acquired.push_back(Acquired::new(source, ranges, bytes));
                    has_records = true;
                }
                Err(fault) => {
                    has_errors = true;
                    let has_moved = matches!(
                        fault.error_code(),
                        Some(ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch)
                    );
                    let knows_new_leader = has_moved
                        && self.cluster.learn_leader(
                            &partition,
                            data.leader_id,
                            data.leader_epoch,
                            response.nodes.clone(),
                        );
                    if !knows_new_leader {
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

    /// Handles the failure of a fetch in one partition.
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
        self.results
            .extend(failed.map(|acknowledged| Acknowledged { result: Err(fault.clone()), ..acknowledged }));
        session.end();
        self.acquired.retain(|acquired| acquired.source.node != node);
        self.held.lose(node);
    }

    /// Keeps the results that [`ShareConsumer::take_results`] must return.
    fn report(&mut self, results: impl Iterator<Item = Acknowledged>) {
        for acknowledged in results {
            if acknowledged.result.is_err() || self.options.reports_successes {
                self.results.push(acknowledged);
            }
        }
    }

    /// Releases the acquired records of topics that the consumer no longer subscribes to.
    pub(super) fn release_unsubscribed(&mut self) {
        for acquired in &mut self.acquired {
            if !self.topics.contains(&*acquired.source.partition.topic) {
                let session = self.sessions.entry(acquired.source.node).or_default();
                acquired.release(&mut session.unsent);
            }
        }
    }
}
