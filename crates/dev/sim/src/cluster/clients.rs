//! Clients that use the cluster through any broker: each pursues one goal at a time, finds leaders by Metadata, and
//! retries until it gets the response that ends the goal.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{ErrorCode, Mono};
use klamm_node::PeerResponse;
use klamm_records::BatchOptions;
use klamm_wire::{
    CreateTopicsResponse, DeleteTopicsResponse, FetchResponse, IncrementalAlterConfigsResponse,
    InitProducerIdResponse, MetadataResponse, ProduceResponse,
};

use super::promises::{Moment, Promises};
use super::requests::{self, ClientRequest, read, send, value_of, values};

/// Maximum number of topics at a time.
const TOPICS_MAX: usize = 10;
const PAUSE_MS: i64 = 100;

/// What a client wants to reach.
#[derive(Clone, Debug, PartialEq)]
pub enum Goal {
    Create {
        name: String,
        partitions: i32,
        syncs: bool,
    },
    /// Creates a topic with three replicas. Its records have clients of their own, so nothing is promised here.
    CreateReplicated {
        name: String,
        min_isr: u8,
        partitions: i32,
    },
    /// Metadata with `allow_auto_topic_creation`.
    CreateByMetadata {
        name: String,
    },
    /// Sets [`SETTING`] to a value that depends on the name only, so that late repetitions change nothing.
    Configure {
        name: String,
    },
    Delete {
        name: String,
    },
    AllocateProducerId,
    Produce {
        topic: String,
        partition: i32,
        value: u64,
    },
    /// Reads from offset 0 to the high watermark.
    Read {
        topic: String,
        partition: i32,
    },
}

/// A simulated client that pursues one goal at a time.
#[derive(Default)]
pub struct SimClient {
    pub goal: Option<Goal>,
    /// When the client acts again; it does not while a request is in flight.
    pub next: Mono,
    pub is_in_flight: bool,
    /// Error of the last response, for the message of a goal that is never reached.
    pub last_error: Option<ErrorCode>,
    /// The request in flight is a Metadata request for the leader.
    is_looking_for_leader: bool,
    leaders: BTreeMap<(String, i32), i32>,
    since: Moment,
    /// What has been read for [`Goal::Read`].
    read: BTreeMap<i64, u64>,
}

/// What a response means for the goal.
enum Step {
    Reached,
    /// The next request is due now.
    Continue,
    Retry(ErrorCode),
}

impl SimClient {
    /// Sets the next goal.
    pub fn choose(&mut self, id: usize, unique: u64, promises: &mut Promises, rng: &mut SeededRng) {
        let partitions = promises.partitions();
        let name = format!("topic-{id}-{unique}");
        let is_full = promises.topics.len() >= TOPICS_MAX;
        let chance = rng.below(100);
        let goal = if partitions.is_empty() || (chance < 15 && !is_full) {
            match rng.below(4) {
                0 => Goal::CreateByMetadata { name },
                _ => Goal::Create { name, partitions: 1 + rng.below(3) as i32, syncs: rng.below(2) == 0 },
            }
        } else {
            let (topic, partition) = partitions[rng.below(partitions.len() as u64) as usize].clone();
            match chance {
                0..=20 => Goal::Configure { name: topic },
                21..=26 => {
                    promises.forget(&topic);
                    Goal::Delete { name: topic }
                }
                27..=36 => Goal::AllocateProducerId,
                37..=80 => Goal::Produce { topic, partition, value: unique },
                _ => Goal::Read { topic, partition },
            }
        };
        self.set_goal(goal);
    }

    pub fn set_goal(&mut self, goal: Goal) {
        self.goal = Some(goal);
        self.read.clear();
    }

    /// Returns the next request for the goal. `any` is a random broker.
    pub fn request(&mut self, any: i32, promises: &mut Promises) -> Option<ClientRequest> {
        self.is_looking_for_leader = false;
        let request = match self.goal.as_ref()? {
            Goal::Create { name, partitions, syncs } => {
                let config = syncs.then_some(("flush.messages", "1"));
                send(any, 7, requests::create(name, *partitions, 1, config))
            }
            Goal::CreateReplicated { name, min_isr, partitions } => {
                let min_isr = min_isr.to_string();
                let config = Some(("min.insync.replicas", &*min_isr));
                send(any, 7, requests::create(name, *partitions, 3, config))
            }
            Goal::CreateByMetadata { name } => send(any, 9, requests::metadata(name, true)),
            Goal::Configure { name } => send(any, 1, requests::configure(name)),
            Goal::Delete { name } => send(any, 6, requests::delete(name)),
            Goal::AllocateProducerId => send(any, 4, requests::init_producer_id()),
            Goal::Produce { topic, partition, .. } | Goal::Read { topic, partition } => {
                if !promises.topics.contains_key(topic) {
                    self.goal = None;
                    return None;
                }
                match self.leaders.get(&(topic.clone(), *partition)) {
                    Some(leader) => self.request_to_leader(*leader, promises),
                    None => {
                        let request = send(any, 9, requests::metadata(topic, false));
                        self.is_looking_for_leader = true;
                        request
                    }
                }
            }
        };
        self.is_in_flight = true;
        Some(request)
    }

    fn request_to_leader(&mut self, leader: i32, promises: &mut Promises) -> ClientRequest {
        if self.read.is_empty() {
            self.since = promises.now();
        }
        match self.goal.as_ref().expect("a goal") {
            Goal::Produce { topic, partition, value } => {
                promises.sent(topic, *partition, *value);
                let records = requests::batch(BatchOptions::default(), [*value].into_iter());
                send(leader, 9, requests::produce(topic, *partition, records))
            }
            Goal::Read { topic, partition } => {
                let from = self.read.last_key_value().map_or(0, |(offset, _)| offset + 1);
                send(leader, 11, requests::fetch(topic, *partition, from, -1))
            }
            other => panic!("{other:?} needs no leader"),
        }
    }

    /// Applies a response. `offset` is that of the newest image.
    pub fn answered(&mut self, response: PeerResponse, offset: i64, promises: &mut Promises, now: Mono) {
        self.is_in_flight = false;
        let step = match response {
            Ok((body, version)) if self.is_looking_for_leader => self.found_leader(read(body, version)),
            Ok((body, version)) => self.apply(body, version, offset, promises),
            Err(_) => Step::Retry(ErrorCode::NetworkException),
        };
        self.next = now;
        match step {
            Step::Reached => self.goal = None,
            Step::Continue => {}
            Step::Retry(error) => {
                self.last_error = Some(error);
                self.next = now.plus_ms(PAUSE_MS);
                self.read.clear();
                if let Some(Goal::Produce { topic, partition, .. } | Goal::Read { topic, partition }) =
                    &self.goal
                {
                    self.leaders.remove(&(topic.clone(), *partition));
                }
            }
        }
    }

    fn found_leader(&mut self, response: MetadataResponse) -> Step {
        for topic in response.topics {
            let name = topic.name.unwrap_or_default();
            for partition in topic.partitions.iter().filter(|partition| partition.leader_id >= 0) {
                self.leaders.insert((name.clone(), partition.partition_index), partition.leader_id);
            }
        }
        match &self.goal {
            Some(Goal::Produce { topic, partition, .. } | Goal::Read { topic, partition })
                if !self.leaders.contains_key(&(topic.clone(), *partition)) =>
            {
                Step::Retry(ErrorCode::LeaderNotAvailable)
            }
            _ => Step::Continue,
        }
    }

    fn apply(&mut self, body: Bytes, version: i16, offset: i64, promises: &mut Promises) -> Step {
        let goal = self.goal.clone().expect("a response without a goal");
        let error = match &goal {
            Goal::Create { name, partitions, syncs } => {
                let response: CreateTopicsResponse = read(body, version);
                let error = ErrorCode::from_code(response.topics[0].error_code);
                // An earlier attempt without a response may have created it.
                let is_created = matches!(error, ErrorCode::None | ErrorCode::TopicAlreadyExists);
                if is_created {
                    promises.created(name, *partitions, *syncs, offset);
                }
                if is_created { ErrorCode::None } else { error }
            }
            Goal::CreateReplicated { .. } => {
                let response: CreateTopicsResponse = read(body, version);
                let error = ErrorCode::from_code(response.topics[0].error_code);
                if error == ErrorCode::TopicAlreadyExists { ErrorCode::None } else { error }
            }
            Goal::CreateByMetadata { name } => {
                let response: MetadataResponse = read(body, version);
                let topic = &response.topics[0];
                if topic.error_code == 0 {
                    promises.created(name, topic.partitions.len() as i32, false, offset);
                }
                ErrorCode::from_code(topic.error_code)
            }
            Goal::Configure { name } => {
                let response: IncrementalAlterConfigsResponse = read(body, version);
                let error = response.responses[0].error_code;
                if error == 0 {
                    promises.configured(name, value_of(name), offset);
                }
                ErrorCode::from_code(if promises.topics.contains_key(name) { error } else { 0 })
            }
            Goal::Delete { .. } => {
                let response: DeleteTopicsResponse = read(body, version);
                let error = ErrorCode::from_code(response.responses[0].error_code);
                if error.is_none() {
                    promises.deleted(response.responses[0].topic_id, offset);
                }
                if error == ErrorCode::UnknownTopicOrPartition { ErrorCode::None } else { error }
            }
            Goal::AllocateProducerId => {
                let response: InitProducerIdResponse = read(body, version);
                if response.error_code == 0 {
                    promises.producer_id(response.producer_id);
                }
                ErrorCode::from_code(response.error_code)
            }
            Goal::Produce { topic, partition, value } => {
                let response: ProduceResponse = read(body, version);
                let response = &response.responses[0].partition_responses[0];
                if response.error_code == 0 {
                    promises.acknowledged(topic, *partition, response.base_offset, *value, self.since);
                }
                ErrorCode::from_code(response.error_code)
            }
            Goal::Read { topic, partition } => {
                return self.apply_fetch(topic, *partition, read(body, version), promises);
            }
        };
        if error.is_none() { Step::Reached } else { Step::Retry(error) }
    }

    fn apply_fetch(&mut self, topic: &str, index: i32, response: FetchResponse, promises: &Promises) -> Step {
        let partition = &response.responses[0].partitions[0];
        if partition.error_code != 0 {
            return Step::Retry(ErrorCode::from_code(partition.error_code));
        }
        self.read.extend(values(&partition.records));
        let end = self.read.last_key_value().map_or(0, |(offset, _)| offset + 1);
        if end < partition.high_watermark {
            return Step::Continue;
        }
        promises.read(topic, index, &self.read, self.since);
        Step::Reached
    }
}
