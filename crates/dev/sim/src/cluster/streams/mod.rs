//! Producers and consumers of a topic with three replicas. Each finds the leader by Metadata, and tries again until it
//! gets a response.
//!
//! * [`producer`], [`consumer`] – what they send, and what must be true of the responses
//! * [`journal`] – what they know together

mod consumer;
pub mod journal;
mod producer;

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{ErrorCode, Mono};
use klamm_node::PeerResponse;
use klamm_wire::{
    FetchResponse, InitProducerIdResponse, ListOffsetsResponse, MetadataResponse, ProduceResponse,
};

use self::consumer::Consumer;
use self::journal::Journal;
use self::producer::Producer;
use super::requests::{self, ClientRequest, read, send};

pub const TOPIC: &str = "replicated";
pub const PARTITIONS: i32 = 2;
const PRODUCERS: u32 = 3;
const CONSUMERS: i32 = 2;
const RETRY_MS: i64 = 100;
/// Maximum number of records in a batch.
const RECORDS_MAX: u64 = 3;
/// Maximum time in milliseconds between two batches of a producer.
const PAUSE_MAX_MS: u64 = 60;
/// Time in milliseconds for which a leader may wait for records.
const FETCH_WAIT_MS: i32 = 300;

/// What a client has asked for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ask {
    Leader,
    ProducerId,
    /// Sequence number of the batch.
    Append(i32),
    /// Leader epoch of the request.
    Records(i32),
    Latest,
}

#[derive(Debug)]
enum Role {
    Producer(Producer),
    Consumer(Consumer),
}

#[derive(Debug)]
struct Client {
    partition: i32,
    /// Leader and epoch. Never of an earlier epoch than before (Kafka: `Metadata.updateLatestMetadata`).
    leader: Option<i32>,
    epoch: i32,
    /// Metadata or InitProducerId is in flight.
    is_asking: bool,
    next: Mono,
    last_error: ErrorCode,
    role: Role,
}

/// The simulated producers and consumers of one topic.
#[derive(Debug, Default)]
pub struct Streams {
    clients: Vec<Client>,
    /// The journal of each partition.
    pub journals: Vec<Journal>,
    pause_max_ms: u64,
}

impl Client {
    fn new(partition: i32, role: Role) -> Client {
        let leader = None;
        let epoch = -1;
        let next = Mono::ZERO;
        Client { partition, leader, epoch, is_asking: false, next, last_error: ErrorCode::None, role }
    }

    fn is_done(&self, journal: &Journal) -> bool {
        match &self.role {
            Role::Producer(producer) => producer.is_done(),
            Role::Consumer(consumer) => consumer.position() >= journal.end(),
        }
    }

    /// Whether there is something to send, apart from the pause.
    fn is_ready(&self, is_ending: bool, journal: &Journal) -> bool {
        if self.is_asking || (is_ending && self.is_done(journal)) {
            return false;
        }
        match &self.role {
            Role::Producer(producer) => self.leader.is_none() || producer.is_ready(is_ending),
            Role::Consumer(consumer) => !consumer.is_in_flight,
        }
    }

    fn request(&mut self, any: i32, journal: &mut Journal, rng: &mut SeededRng) -> (Ask, ClientRequest) {
        let Some(leader) = self.leader else {
            self.is_asking = true;
            return (Ask::Leader, send(any, 9, requests::metadata(TOPIC, false)));
        };
        let partition = self.partition;
        let epoch = self.epoch;
        match &mut self.role {
            Role::Producer(producer) if producer.id.is_none() => {
                self.is_asking = true;
                (Ask::ProducerId, send(any, 4, requests::init_producer_id()))
            }
            Role::Producer(producer) => {
                let count = 1 + rng.below(RECORDS_MAX) as i32;
                let (sequence, records) = producer.next_batch(count, journal);
                (Ask::Append(sequence), send(leader, 9, requests::produce(TOPIC, partition, records)))
            }
            Role::Consumer(consumer) => {
                consumer.is_in_flight = true;
                if consumer.asks_latest() {
                    return (Ask::Latest, send(leader, 4, requests::latest_offset(TOPIC, partition, epoch)));
                }
                let mut request = requests::fetch(TOPIC, partition, consumer.position(), epoch);
                request.max_wait_ms = FETCH_WAIT_MS;
                (Ask::Records(epoch), send(leader, 11, request))
            }
        }
    }

    fn found_leader(&mut self, response: &MetadataResponse) -> ErrorCode {
        let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let mut partitions = partitions.filter(|partition| partition.partition_index == self.partition);
        match partitions.next().filter(|found| found.leader_id >= 0 && found.leader_epoch >= self.epoch) {
            Some(found) => {
                self.leader = Some(found.leader_id);
                self.epoch = found.leader_epoch;
                ErrorCode::None
            }
            None => ErrorCode::LeaderNotAvailable,
        }
    }

    fn answered(
        &mut self,
        ask: Ask,
        response: Result<(Bytes, i16), ErrorCode>,
        journal: &mut Journal,
    ) -> ErrorCode {
        match (ask, &mut self.role) {
            (Ask::Leader, _) => {
                self.is_asking = false;
                response.map_or_else(|error| error, |(body, version)| self.found_leader(&read(body, version)))
            }
            (Ask::ProducerId, Role::Producer(producer)) => {
                self.is_asking = false;
                let response = response.map(|(body, version)| read::<InitProducerIdResponse>(body, version));
                let error =
                    response.as_ref().map_or_else(|error| *error, |it| ErrorCode::from_code(it.error_code));
                producer.id = response.ok().filter(|_| error.is_none()).map(|response| response.producer_id);
                error
            }
            (Ask::Append(sequence), Role::Producer(producer)) => {
                let result = response.and_then(|(body, version)| appended(&read(body, version)));
                producer.answered(sequence, result, journal);
                result.err().unwrap_or(ErrorCode::None)
            }
            (Ask::Records(epoch), Role::Consumer(consumer)) => {
                consumer.is_in_flight = false;
                let response = response.map(|(body, version)| read::<FetchResponse>(body, version));
                response.map_or_else(
                    |error| error,
                    |response| consumer.fetched(epoch, &response.responses[0].partitions[0], journal),
                )
            }
            (Ask::Latest, Role::Consumer(consumer)) => {
                consumer.is_in_flight = false;
                consumer.listed(response.and_then(|(body, version)| listed(&read(body, version))))
            }
            (ask, role) => panic!("a response to {ask:?} for {role:?}"),
        }
    }
}

fn appended(response: &ProduceResponse) -> Result<i64, ErrorCode> {
    let response = &response.responses[0].partition_responses[0];
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok(response.base_offset),
        error => Err(error),
    }
}

fn listed(response: &ListOffsetsResponse) -> Result<i64, ErrorCode> {
    let response = &response.topics[0].partitions[0];
    match ErrorCode::from_code(response.error_code) {
        ErrorCode::None => Ok(response.offset),
        error => Err(error),
    }
}

impl Streams {
    pub fn new() -> Streams {
        let producers = (0..PRODUCERS)
            .map(|number| Client::new(number as i32 % PARTITIONS, Role::Producer(Producer::new(number))));
        let consumers = (0..CONSUMERS)
            .map(|number| Client::new(number % PARTITIONS, Role::Consumer(Consumer::default())));
        Streams {
            clients: producers.chain(consumers).collect(),
            journals: (0..PARTITIONS).map(|_| Journal::default()).collect(),
            pause_max_ms: PAUSE_MAX_MS,
        }
    }

    /// Without the consumers, which expect that no record is ever deleted.
    pub fn of_producers(pause_max_ms: u64) -> Streams {
        let mut streams = Streams { pause_max_ms, ..Streams::new() };
        streams.clients.truncate(PRODUCERS as usize);
        streams
    }

    pub fn len(&self) -> usize {
        self.clients.len()
    }

    fn journal(&self, client: &Client) -> &Journal {
        &self.journals[client.partition as usize]
    }

    /// Clients that act now.
    pub fn ready(&self, now: Mono, is_ending: bool) -> impl Iterator<Item = usize> {
        let clients = self.clients.iter().enumerate();
        let acts =
            move |client: &Client| client.next <= now && client.is_ready(is_ending, self.journal(client));
        clients.filter(move |(_, client)| acts(client)).map(|(id, _)| id)
    }

    pub fn next_deadline(&self, is_ending: bool) -> Mono {
        let waiting = self.clients.iter().filter(|client| client.is_ready(is_ending, self.journal(client)));
        waiting.map(|client| client.next).min().unwrap_or(Mono::NEVER)
    }

    /// Returns the next request of a client. `any` is a random broker.
    pub fn request(&mut self, id: usize, any: i32, now: Mono, rng: &mut SeededRng) -> (Ask, ClientRequest) {
        let client = &mut self.clients[id];
        client.next = match client.role {
            Role::Producer(_) => now.plus_ms(rng.below(self.pause_max_ms) as i64),
            Role::Consumer(_) => now,
        };
        client.request(any, &mut self.journals[client.partition as usize], rng)
    }

    pub fn answered(&mut self, id: usize, ask: Ask, response: PeerResponse, now: Mono) -> ErrorCode {
        let client = &mut self.clients[id];
        let response = response.map_err(|_| ErrorCode::NetworkException);
        let error = client.answered(ask, response, &mut self.journals[client.partition as usize]);
        if !error.is_none() {
            client.last_error = error;
            client.leader = None;
            client.next = now.plus_ms(RETRY_MS);
        }
        error
    }

    /// The state of each client, a line each.
    pub fn states(&self) -> impl Iterator<Item = String> {
        self.clients.iter().map(|client| format!("{client:?}"))
    }

    /// Everything sent is acknowledged, and everything acknowledged is read.
    pub fn are_done(&self) -> bool {
        self.clients.iter().all(|client| client.is_done(self.journal(client)))
    }

    pub fn acknowledged(&self) -> u64 {
        self.journals.iter().map(|journal| journal.acknowledged).sum()
    }
}
