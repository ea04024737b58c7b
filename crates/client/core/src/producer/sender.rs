//! The task that sends batches and handles the responses (Kafka: `Sender`).
//!
//! A batch is taken from its queue only when it can be sent: its partition has a leader, there is a connection, and an
//! idempotent producer has an id. Separate jobs fetch what is missing, and are repeated until they succeed; the batch
//! waits for at most `delivery.timeout.ms`.
//!
//! - [`missing`]: fetches metadata, connections and producer ids; [`responses`]: applies responses to batches
//! - [`coordinators`]: requests of transactions

mod coordinators;
mod missing;
mod responses;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;

use klamm_base::codec::Records;
use klamm_base::{TopicPartition, Uuid};
use klamm_records::{Scratch, SplicedBatch};
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::{ProduceRequest, ProduceResponse};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::Shared;
use super::accumulator::Due;
use super::options::Acks;
use super::queue::{Response, Which};
use super::sequences::ProducerId;
use super::transactions::{CoordinatorResponse, Protocol, Refusal, Support};
use crate::runtime::BoxFuture;
use crate::{ClientFault, Connection, PartitionLeader, Topic};
use missing::Missing;

/// First version that names topics by id.
const FIRST_VERSION_WITH_IDS: i16 = 13;
/// Later versions add partitions to the transaction (KIP-890).
const LAST_VERSION_OF_V1: i16 = 11;

pub struct Sender {
    shared: Arc<Shared>,
    scratch: Scratch,
    /// `None` without idempotence, and until the cluster has assigned an id.
    producer: Option<ProducerId>,
    /// Number of requests in flight by node.
    in_flight: BTreeMap<i32, usize>,
    /// Running jobs that fetch what batches need.
    fetching: BTreeSet<Missing>,
    jobs: JoinSet<Event>,
    /// Rotates the partitions that are due, so that each one comes first at times.
    turn: usize,
}

/// The response to a request; `None` for a request without a response, once it is written.
type Responded = Result<Option<ProduceResponse>, ClientFault>;
type Pending = Pin<Box<dyn Future<Output = Responded> + Send>>;

/// The result of a job.
enum Event {
    Responded { node: i32, sent: Vec<Sent>, result: Responded },
    Fetched(Missing),
    ProducerId(Result<ProducerId, ClientFault>),
    Coordinated(Option<Support>, Result<CoordinatorResponse, Refusal>),
}

/// A waiting batch, with its partition's leader epoch.
struct Destination {
    partition: TopicPartition,
    size: usize,
    topic_id: Uuid,
    leader_epoch: i32,
}

/// A batch in flight.
struct Sent {
    partition: TopicPartition,
    topic_id: Uuid,
    attempt: u64,
}

impl Sender {
    pub fn new(shared: Arc<Shared>) -> Sender {
        Sender {
            shared,
            scratch: Scratch::default(),
            producer: None,
            in_flight: BTreeMap::new(),
            fetching: BTreeSet::new(),
            jobs: JoinSet::new(),
            turn: 0,
        }
    }

    /// Sends batches until the task is aborted.
    pub fn run(mut self) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let shared = self.shared.clone();
            loop {
                let woken = shared.ready.notified();
                let next = self.send_due();
                let mut ended = tokio::select! {
                    ended = self.jobs.join_next(), if !self.jobs.is_empty() => ended,
                    () = woken => None,
                    () = sleep_until(next) => None,
                };
                while let Some(event) = ended {
                    match event {
                        Ok(event) => self.handle(event),
                        Err(failed) => {
                            failed.try_into_panic().map_or((), |panic| std::panic::resume_unwind(panic))
                        }
                    }
                    ended = self.jobs.try_join_next();
                }
            }
        })
    }

    /// Sends all batches that can be sent, and starts to fetch what the others need. Returns when the next batch is
    /// due; the end of a job may make one due earlier.
    fn send_due(&mut self) -> Option<Instant> {
        let shared = self.shared.clone();
        let leader_epoch = |partition: &TopicPartition| {
            let topic = shared.cluster.known_topic(&partition.topic)?;
            topic.partition(partition.partition).map(|known| known.leader_epoch)
        };
        loop {
            let Due { mut partitions, mut next } = shared.accumulator.due(Instant::now(), leader_epoch);
            self.continue_transaction();
            if partitions.is_empty() {
                return next;
            }
            self.turn += 1;
            let first = self.turn % partitions.len();
            partitions.rotate_left(first);
            let mut has_sent = false;
            for (node, batches) in self.by_leader(partitions) {
                let Some(connection) = shared.cluster.open_node(node) else {
                    self.connect(node, &batches);
                    continue;
                };
                match connection.throttled_until() {
                    Some(until) => next = next.into_iter().chain([until]).min(),
                    None => has_sent |= self.send_to(node, &connection, batches),
                }
            }
            if !has_sent {
                return next;
            }
        }
    }

    /// The partitions that have a leader, by the id of the leader.
    fn by_leader(&mut self, mut partitions: Vec<(TopicPartition, usize)>) -> BTreeMap<i32, Vec<Destination>> {
        let mut by_leader = BTreeMap::<i32, Vec<Destination>>::new();
        if let Some(transactional) = &self.shared.transactional {
            let state = transactional.state();
            partitions.retain(|(partition, _)| state.may_send_to(partition));
        }
        if self.needs_producer_id() {
            self.fetch_producer_id();
            return by_leader;
        }
        let cluster = self.shared.cluster.clone();
        let mut known = None::<Arc<Topic>>;
        let mut to_ask = BTreeSet::new();
        for (partition, size) in partitions {
            if known.as_ref().is_none_or(|known| *known.name != *partition.topic) {
                known = cluster.known_topic(&partition.topic);
                if cluster.must_ask(&partition.topic) {
                    to_ask.insert(partition.topic.to_string());
                }
            }
            let leader_of = |topic: &Arc<Topic>| {
                let PartitionLeader { leader, leader_epoch, .. } = *topic.partition(partition.partition)?;
                Some((leader?, topic.id, leader_epoch))
            };
            match known.as_ref().and_then(leader_of) {
                Some((leader, topic_id, leader_epoch)) => {
                    let destination = Destination { partition, size, topic_id, leader_epoch };
                    by_leader.entry(leader).or_default().push(destination);
                }
                None => {
                    cluster.forget_topic(&partition.topic);
                    to_ask.insert(partition.topic.to_string());
                }
            }
        }
        if !to_ask.is_empty() {
            self.fetch_topics(to_ask);
        }
        by_leader
    }

    /// Sends the first batch of each partition, in as few requests as `max.request.size` allows. False when none was
    /// sent.
    fn send_to(&mut self, node: i32, connection: &Connection, mut batches: Vec<Destination>) -> bool {
        let max = self.shared.options.request_size_max;
        let mut has_sent = false;
        while !batches.is_empty()
            && self.in_flight.get(&node).is_none_or(|count| *count < self.in_flight_max())
        {
            let mut size = 0;
            let fit = batches.iter().take_while(|batch| {
                size += batch.size;
                size <= max
            });
            let count = fit.count().max(1);
            has_sent |= self.send(node, connection, batches.drain(..count).collect());
        }
        has_sent
    }

    fn needs_producer_id(&self) -> bool {
        self.shared.options.idempotent && self.producer.is_none() && self.shared.transactional.is_none()
    }

    fn in_flight_max(&self) -> usize {
        self.shared.options.in_flight_max.max(1)
    }

    /// Sends one request. False when no batch has a sequence number.
    fn send(&mut self, node: i32, connection: &Connection, mut batches: Vec<Destination>) -> bool {
        // A request names each topic once.
        batches.sort_unstable_by(|one, other| one.partition.cmp(&other.partition));
        let accumulator = &self.shared.accumulator;
        let mut topics = Vec::<TopicProduceData>::new();
        let mut sent = Vec::new();
        let mut sealed = Vec::new();
        for Destination { partition, topic_id, leader_epoch, .. } in batches {
            let Some(mut batch) = accumulator.take(&partition, self.producer, leader_epoch) else {
                // This partition has used all epochs of the producer id. A batch of a transaction may have ended.
                if self.shared.transactional.is_none() {
                    self.producer = None;
                }
                continue;
            };
            let bytes = batch.seal(&mut self.scratch);
            let records = Records::Gap(bytes.size() as u32);
            sealed.push(bytes);
            let data = PartitionProduceData { index: partition.partition, records };
            match topics.last_mut().filter(|last| *last.name == *partition.topic) {
                Some(last) => last.partition_data.push(data),
                None => topics.push(TopicProduceData {
                    name: partition.topic.to_string(),
                    topic_id,
                    partition_data: vec![data],
                }),
            }
            sent.push(Sent { partition, topic_id, attempt: accumulator.sent(batch) });
        }
        if self.needs_producer_id() {
            self.fetch_producer_id();
        }
        if sent.is_empty() {
            return false;
        }
        let timeout_ms = self.shared.cluster.options().connection.request_timeout.as_millis();
        let request = ProduceRequest {
            transactional_id: self.shared.options.transactional_id.clone(),
            acks: self.shared.options.acks as i16,
            timeout_ms: i32::try_from(timeout_ms).unwrap_or(i32::MAX),
            topic_data: topics,
        };
        *self.in_flight.entry(node).or_default() += 1;
        self.begin(node, connection, &request, sealed, sent);
        true
    }

    fn begin(
        &mut self,
        node: i32,
        connection: &Connection,
        request: &ProduceRequest,
        sealed: Vec<SplicedBatch>,
        sent: Vec<Sent>,
    ) {
        let has_ids = sent.iter().all(|sent| sent.topic_id != Uuid::ZERO);
        let protocol =
            self.shared.transactional.as_ref().map(|transactional| transactional.state().protocol());
        let version_max = match protocol {
            Some(Protocol::V1) => LAST_VERSION_OF_V1,
            _ if has_ids => i16::MAX,
            _ => FIRST_VERSION_WITH_IDS - 1,
        };
        let response = match self.shared.options.acks {
            Acks::None => connection
                .begin_unanswered_with(request, sealed, version_max)
                .map(|written| -> Pending { Box::pin(async { written.await.map(|()| None) }) }),
            _ => connection
                .begin_with(request, sealed, version_max)
                .map(|response| -> Pending { Box::pin(async { response.await.map(Some) }) }),
        };
        let fault = match response {
            Ok(response) => {
                self.spawn(async move { Event::Responded { node, sent, result: response.await } });
                return;
            }
            Err(fault) => fault,
        };
        self.end_request(node);
        for Sent { partition, attempt, .. } in sent {
            let response = match fault.is_retriable() {
                true => Response::Unsent,
                false => Response::Failed(fault.clone()),
            };
            self.shared.accumulator.respond(&partition, attempt, response);
        }
    }

    fn spawn(&mut self, job: impl Future<Output = Event> + Send + 'static) {
        self.jobs.spawn(Box::pin(job) as BoxFuture<'static, Event>);
    }

    fn end_request(&mut self, node: i32) {
        self.in_flight.entry(node).and_modify(|count| *count -= 1);
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Responded { node, sent, result } => {
                self.end_request(node);
                match result {
                    Ok(response) => self.responded(sent, response.as_ref()),
                    Err(fault) => sent.into_iter().for_each(|sent| self.failed(&sent, fault.clone())),
                }
            }
            Event::Fetched(missing) => drop(self.fetching.remove(&missing)),
            Event::Coordinated(support, result) => {
                if let Some(transactional) = &self.shared.transactional {
                    transactional.change(|state| state.answered(support, result));
                }
            }
            Event::ProducerId(result) => {
                self.fetching.remove(&Missing::ProducerId);
                match result {
                    Ok(producer) => self.producer = Some(producer),
                    Err(fault) => self.shared.accumulator.fail(Which::Waiting, &fault.into()),
                }
            }
        }
    }
}

async fn sleep_until(next: Option<Instant>) {
    match next {
        Some(next) => tokio::time::sleep_until(next).await,
        None => std::future::pending().await,
    }
}
