//! Applies the results of a consumer's requests to its positions.

use std::collections::BTreeSet;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use tokio::time::Instant;

use super::collect::Read;
use super::fault::ReadFault;
use super::fetch::PartitionResponse;
use super::leader::{Answered, Kind};
use super::offsets::{FoundOffset, OffsetSpec};
use super::position::{Leader, OffsetReset, Position, StartAt};
use super::validate::EpochEnd;
use super::{Consumer, Event, Interest};
use crate::cluster::ByPartition;
use crate::cluster::TopicsByName;
use crate::{ClientFault, Topic};

impl Consumer {
    pub(super) fn take_event(&mut self, ended: Result<Event, tokio::task::JoinError>) {
        match ended.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic())) {
            Event::Metadata(told) => self.take_metadata(told),
            Event::Found(answered) => self.take_responses(Kind::Find, answered, Consumer::found),
            Event::Validated(answered) => self.take_responses(Kind::Validate, answered, Consumer::validated),
            Event::Fetched(mut answered, session) => {
                let node = answered.node;
                self.sessions.insert(node, session);
                if answered.result.as_ref().is_err_and(is_about_session) {
                    // The next request begins a new session at once.
                    answered.result = Ok(ByPartition::new());
                }
                self.take_responses(Kind::Fetch, answered, |consumer, partition, part| {
                    consumer.fetched(node, partition, part)
                });
            }
        }
    }

    fn take_metadata(&mut self, told: Result<TopicsByName, ClientFault>) {
        self.updates += u64::from(told.is_ok());
        let needed: BTreeSet<&str> = self.positions.keys().map(|partition| &*partition.topic).collect();
        let has_leaders = |topic: &Arc<Topic>| topic.partitions.iter().all(|at| at.leader.is_some());
        let is_complete = match &told {
            Ok(topics) => {
                let is_named = |name: &String| match &self.interest {
                    Interest::Named(named) => named.contains(name),
                    Interest::Assigned | Interest::All => false,
                };
                topics.iter().all(|(name, topic)| match topic {
                    Ok(topic) => has_leaders(topic) || !needed.contains(&**name),
                    Err(_) => !needed.contains(&**name) && !is_named(name),
                })
            }
            Err(_) => false,
        };
        let fatal = match told {
            Ok(topics) => topics.into_iter().find_map(|(name, topic)| {
                let fault = topic.err().filter(|fault| !fault.is_retriable())?.about_topic(&name);
                Some(ReadFault { fault, partition: Some(TopicPartition::new(name, -1)), offset: None })
            }),
            Err(fault) => (!fault.is_retriable()).then(|| fault.into()),
        };
        self.fault = self.fault.take().or(fatal);
        self.refresh.ended(Instant::now(), is_complete, self.cluster.options());
    }

    /// Applies the results for partitions whose positions have not changed since the request.
    fn take_responses<T>(
        &mut self,
        kind: Kind,
        answered: Answered<T>,
        take: impl Fn(&mut Consumer, &TopicPartition, T) -> Result<(), ClientFault>,
    ) {
        let Answered { node, asked, result } = answered;
        self.in_flight.remove(&(kind, node));
        let (mut responses, missing) = match result {
            // Throttled responses and those in a session leave partitions out.
            Ok(responses) if kind == Kind::Fetch => (responses, None),
            Ok(responses) => (responses, Some(ClientFault::refused(ErrorCode::UnknownServerError))),
            Err(fault) => (ByPartition::new(), Some(fault)),
        };
        for (partition, asked) in asked {
            let position = self.positions.get(&partition);
            if position.is_none_or(|position| position.version() != asked.version) {
                continue;
            }
            let response = responses.remove(&partition).or_else(|| missing.clone().map(Err));
            let Some(response) = response else { continue };
            if let Err(fault) = response.and_then(|response| take(self, &partition, response)) {
                self.take_fault(partition, asked.leader, fault);
            }
        }
    }

    /// The position belongs to an earlier topic of the same name, and there is no offset reset.
    pub(super) fn refuse_new_topic(&mut self, partition: TopicPartition, leader: Leader) {
        let text = |_| format!("the topic of {partition} was created again, and there is no offset reset");
        let fault = ClientFault::refused(ErrorCode::OffsetOutOfRange).or_message(text);
        self.take_fault(partition, leader, fault);
    }

    fn take_fault(&mut self, partition: TopicPartition, leader: Leader, fault: ClientFault) {
        if let Err(fault) = self.refused(&partition, leader, fault) {
            let offset = self.positions.get(&partition).and_then(Position::next_offset);
            self.fault.get_or_insert(ReadFault { fault, partition: Some(partition), offset });
        }
    }

    fn found(&mut self, partition: &TopicPartition, found: FoundOffset) -> Result<(), ClientFault> {
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match found.offset {
            // No record has this timestamp or a later one: the next record is the first.
            -1 => position.seek(StartAt::Spec(OffsetSpec::Latest)),
            offset => position.found(offset, found.leader_epoch),
        }
        Ok(())
    }

    pub(super) fn validated(
        &mut self,
        partition: &TopicPartition,
        end: Option<EpochEnd>,
    ) -> Result<(), ClientFault> {
        let has_reset = self.options.offset_reset != OffsetReset::Fail;
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match end {
            None => position.skip_validation(),
            // Kafka: `LogTruncationException`
            Some(end) if !has_reset && position.next_offset().is_some_and(|next| end.end_offset < next) => {
                let text = |_| {
                    let at = position.describe(partition);
                    format!("the log was truncated to offset {}, before {at}", end.end_offset)
                };
                return Err(ClientFault::refused(ErrorCode::OffsetOutOfRange).or_message(text));
            }
            Some(end) if position.validated(end.leader_epoch, end.end_offset) => {}
            Some(_) => return Err(ClientFault::refused(ErrorCode::OffsetOutOfRange)),
        }
        Ok(())
    }

    fn fetched(
        &mut self,
        node: i32,
        partition: &TopicPartition,
        part: PartitionResponse,
    ) -> Result<(), ClientFault> {
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        match part {
            PartitionResponse::Read(fetched, ends, topic_id) => {
                let Some(offset) = position.next_offset() else { return Ok(()) };
                position.progress.ends = Some(ends).filter(|ends| ends.readable >= 0);
                position.progress.bytes += fetched.bytes.len() as u64;
                let scratch = &mut self.buffer.scratch;
                let mut read =
                    Read::new(partition.clone(), offset, fetched, self.options.check_crcs, scratch)?;
                read.topic_id = topic_id;
                if offset < read.next_offset {
                    self.reads += 1;
                    position.read(self.reads);
                }
                self.buffer.add(node, read, position);
            }
            PartitionResponse::Nearby(node) => {
                position.prefer(node, Instant::now() + self.cluster.options().metadata_max_age);
            }
            PartitionResponse::Moved { fault, leader, leader_epoch, nodes } => {
                self.cluster.learn_leader(partition, leader, leader_epoch, nodes);
                return Err(fault);
            }
        }
        Ok(())
    }

    /// A request for a partition has failed (Kafka: `FetchCollector.handleInitializeErrors`).
    ///
    /// # Errors
    /// The fault, if [`Consumer::poll`] returns it.
    fn refused(
        &mut self,
        partition: &TopicPartition,
        leader: Leader,
        fault: ClientFault,
    ) -> Result<(), ClientFault> {
        let now = Instant::now();
        let pause = self.cluster.options().backoff().pause(0);
        let reset = self.options.offset_reset.spec();
        let Some(position) = self.positions.get_mut(partition) else { return Ok(()) };
        let is_nearby = position.preferred(now).is_some();
        match (fault.error_code(), reset) {
            // The leader may have records that the nearby replica does not have.
            (Some(ErrorCode::OffsetOutOfRange), _) if is_nearby => {
                position.prefer_leader();
                return Ok(());
            }
            (Some(ErrorCode::OffsetOutOfRange), Some(reset)) => {
                tracing::warn!(%partition, offset = position.next_offset(), "the offset does not exist; resetting it as auto.offset.reset says");
                if let Some(offset) = position.next_offset() {
                    self.missing_offsets.insert(partition.clone(), offset);
                }
                position.seek(StartAt::Spec(reset));
                return Ok(());
            }
            _ => {}
        }
        let fault = fault.or_message(|error| {
            let at = position.describe(partition);
            match error {
                ErrorCode::OffsetOutOfRange => format!("{at} does not exist, and there is no offset reset"),
                ErrorCode::TopicAuthorizationFailed => {
                    format!("Not authorized to access topics: [{}]", partition.topic)
                }
                _ => format!("cannot read {at}"),
            }
        });
        tracing::debug!(%partition, %fault, "cannot read");
        position.refuse(leader, now + pause);
        self.refresh.request();
        let is_retried = match fault.error_code() {
            Some(ErrorCode::CorruptMessage) => false,
            Some(ErrorCode::UnknownServerError) => true,
            _ => fault.is_retriable(),
        };
        if is_retried { Ok(()) } else { Err(fault) }
    }
}

/// Whether the broker has only lost the session, for example to make room for another one.
fn is_about_session(fault: &ClientFault) -> bool {
    matches!(
        fault.error_code(),
        Some(ErrorCode::FetchSessionIdNotFound | ErrorCode::InvalidFetchSessionEpoch)
    )
}
