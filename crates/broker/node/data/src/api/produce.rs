//! Produce (key 0), versions 3-13; 0-2 are advertised and refused (KAFKA-18659).
//!
//! | version | adds |
//! |---|---|
//! | 4 | nothing but the error KAFKA_STORAGE_ERROR |
//! | 5 | log start offset in the response |
//! | 7 | zstd (KIP-110) |
//! | 8 | record errors and a message (KIP-467) |
//! | 9 | flexible |
//! | 10 | current leader and node endpoints (KIP-951) |
//! | 11, 12 | transactions of version 2 (KIP-890) |
//! | 13 | topic ids (KIP-516) |
//!
//! Differences from Kafka: null records are refused with INVALID_RECORD; Kafka's handler throws an exception. A batch
//! of an unknown magic fails its partition, not the whole request. A partition named twice takes both batches, Kafka
//! drops the first. Clients cannot write values into internal topics, because the next start loads these topics into
//! memory.

mod once;
mod refusal;
mod restore;
mod slow;
mod transaction;
mod waiting;

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_base::{ErrorCode, Mono, TopicIdPartition};
use klamm_node_host::access::authorizer::{Operation, ResourceType};
use klamm_node_host::api::{Api, Authorization, Call, Cost, Handler, Listeners, Owner, Undecoded, Usage};
use klamm_node_host::image::CurrentLeader;
use klamm_node_host::outcome::{CloseReason, RequestOutcome};
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::Gather;
use klamm_node_host::waiting::slow_work::ThreadBudget;
use klamm_records::{BatchHeader, RecordErrors, Scratch};
use klamm_replica::Acks;
use klamm_wire::produce::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceData, TopicProduceResponse,
};
use klamm_wire::{ApiKey, ProduceRequest, ProduceResponse};

use self::slow::{Slow, SlowBatchValidator, unpinned};
use self::transaction::{Confirmed, Transaction};
use self::waiting::{Part, Registrations};
use crate::ReplicaManager;
use crate::partitions::leader::refused::Named;
use crate::partitions::leader::schema_ids::KnownSchemas;
use crate::partitions::{Append, AppendFailure, AppendResult, Partition, TransactionCheck, WaitingRequest};

pub static API: Api<ReplicaManager> = Api {
    key: ApiKey::Produce,
    versions: 3..=13,
    owner: Owner::PartitionLeader,
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Write, ResourceType::Topic),
        (Operation::Write, ResourceType::TransactionalId),
        (Operation::Alter, ResourceType::Cluster),
    ]),
    cost: Cost::Records,
    handler: Handler(|replicas, call| Box::pin(answer(replicas, call))),
};

/// The client id that may write into internal topics (Kafka: `AdminUtils.ADMIN_CLIENT_ID`); here it may write only
/// tombstones.
const ADMIN_CLIENT_ID: &str = "__admin_client";

/// Outcome of a Produce request.
pub enum Produced {
    Response(ProduceResponse),
    /// acks=0, without an error.
    NoReply,
    /// acks=0, and a partition failed with this error.
    Failed(ErrorCode),
}

async fn answer(replicas: &ReplicaManager, mut call: Call<'_>) -> Result<RequestOutcome, Undecoded> {
    let produced = handle(replicas, call.context, call.decode()?).await;
    let throttle_ms = || call.usage.map_or(0, Usage::throttle_ms_without_response).unsigned_abs();
    Ok(match produced {
        Produced::Response(message) => call.answer(message),
        Produced::NoReply => match throttle_ms() {
            0 => RequestOutcome::NoReply,
            throttle_ms => RequestOutcome::Throttled { throttle_ms },
        },
        Produced::Failed(error) => {
            // Other partitions may have taken their records.
            throttle_ms();
            RequestOutcome::Close(CloseReason::ProduceFailed { error })
        }
    })
}

pub(crate) async fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: ProduceRequest,
) -> Produced {
    let doubt_ends = replicas.doubt.until();
    let acks = match request.acks {
        0 => Ok(Acks::None),
        1 if context.now.mono < doubt_ends => Ok(Acks::LeaderInDoubt),
        1 => Ok(Acks::Leader),
        -1 => Ok(Acks::All),
        _ => Err(ErrorCode::InvalidRequiredAcks),
    };
    let transaction = Transaction::of(&replicas.common, context, &request);
    let mut append = Appending::new(replicas, context, request.topic_data);
    match (transaction, acks) {
        _ if request.acks == ProduceRequest::ACKS_OF_RESTORE => {
            Box::pin(append.restore(request.timeout_ms)).await
        }
        _ if request.acks == ProduceRequest::ACKS_ONCE => Box::pin(append.once(request.timeout_ms)).await,
        (Err(error), _) => append.refuse_all(error),
        (Ok(_), Err(error)) => append.refuse_known(error),
        (Ok(transaction), Ok(acks)) => {
            context.connection.produce_order.wait().await;
            if let Some(transaction) = transaction {
                append.confirmed = Box::pin(transaction.confirm(&append)).await;
            }
            append.append_all(acks);
            let timeout = context.now.mono.plus_ms(request.timeout_ms.into());
            append.append_slow(acks, timeout).await;
            append.settle();
            replicas.partitions.bound_producers_at_once();
            append.wait(acks, timeout, doubt_ends).await;
        }
    }
    append.add_current_leaders();
    match request.acks {
        0 => append.first_error().map_or(Produced::NoReply, Produced::Failed),
        _ => Produced::Response(append.response),
    }
}

/// State of one request. The response has the topics and partitions of the request, in the same order.
struct Appending<'a> {
    replicas: &'a ReplicaManager,
    context: &'a RequestContext,
    gather: Arc<Gather>,
    /// The records of each partition of the response, in the same order.
    records: Vec<Vec<Records>>,
    response: ProduceResponse,
    parts: Vec<Part>,
    /// Responses of the transaction coordinator.
    confirmed: Confirmed,
    /// Batches that are validated as slow work.
    slow: Vec<Slow>,
    /// Partitions of these batches. Further batches for them are slow work too, so that the order is kept.
    slow_partitions: BTreeSet<TopicIdPartition>,
    /// Maximum number of further record errors in the response.
    record_errors_left: usize,
    /// See [`Append::led_since`].
    led_since: Option<i32>,
}

impl<'a> Appending<'a> {
    fn new(
        replicas: &'a ReplicaManager,
        context: &'a RequestContext,
        topics: Vec<TopicProduceData>,
    ) -> Appending<'a> {
        let mut response = ProduceResponse::default();
        let mut records = Vec::with_capacity(topics.len());
        response.responses.reserve_exact(topics.len());
        let mut count = 0;
        for topic in topics {
            count += topic.partition_data.len();
            let (answers, batches) = topic
                .partition_data
                .into_iter()
                .map(|partition| (unanswered(partition.index), partition.records))
                .unzip();
            records.push(batches);
            response.responses.push(TopicProduceResponse {
                name: topic.name,
                topic_id: topic.topic_id,
                partition_responses: answers,
            });
        }
        let gather = Gather::new(count as u64);
        let parts = Vec::with_capacity(count);
        let record_errors_left = RecordErrors::KEPT_MAX;
        Appending {
            replicas,
            context,
            gather,
            records,
            response,
            parts,
            confirmed: Confirmed::default(),
            slow: Vec::new(),
            slow_partitions: BTreeSet::new(),
            record_errors_left,
            led_since: None,
        }
    }

    /// Appends all batches but the slow ones, before anything is awaited.
    fn append_all(&mut self, acks: Acks) {
        let mut scratch = self.replicas.partitions.take_scratch();
        let mut budget = ThreadBudget::of_request(
            self.records.iter().flatten().map(|records| bytes_of(records).len()).sum(),
        );
        for topic in 0..self.records.len() {
            for partition in 0..self.records[topic].len() {
                self.append_one(acks, topic, partition, &mut budget, &mut scratch);
            }
        }
        self.replicas.partitions.give_scratch(scratch);
    }

    /// Appends the slow batches. Later Produce requests of the connection wait for them.
    async fn append_slow(&mut self, acks: Acks, timeout: Mono) {
        if self.slow.is_empty() {
            return;
        }
        let _blocking = self.context.connection.produce_order.block();
        let mut validator = SlowBatchValidator::new(self.replicas, self.context, self.is_zstd_allowed());
        for slow in std::mem::take(&mut self.slow) {
            let ready = Box::pin(validator.examine(&slow)).await;
            let Slow { topic, partition, mut target, records, transaction } = slow;
            let sleeper = self.sleeper();
            let append = self.append_of(acks, records, transaction, &sleeper);
            let landed = Box::pin(slow::append(self.replicas, &mut target, ready, &append, timeout)).await;
            if let Some(error) = landed.as_ref().err().and_then(AppendFailure::error_of_partition) {
                self.note_refused(topic, partition, &append.records, error);
            }
            self.landed(topic, partition, target, landed);
        }
    }

    /// Counts down the appends that have ended already.
    fn settle(&self) {
        let waiting = self.parts.iter().filter(|part| part.landed.outcome.is_none()).count();
        let total: usize = self.records.iter().map(Vec::len).sum();
        self.gather.settle((total - waiting) as u64);
    }

    fn append_one(
        &mut self,
        acks: Acks,
        topic: usize,
        partition: usize,
        budget: &mut ThreadBudget,
        scratch: &mut Scratch,
    ) {
        let place = (topic, partition);
        let checked =
            self.target(topic, partition).and_then(|target| Ok((target, self.confirmed.check(place)?)));
        let (target, transaction) = match checked {
            Ok(checked) => checked,
            Err(error) => {
                self.response_mut(topic, partition).error_message = self.confirmed.message(place);
                let records = std::mem::take(&mut self.records[topic][partition]);
                self.note_refused(topic, partition, bytes_of(&records), error);
                return self.response_mut(topic, partition).error_code = error.code();
            }
        };
        let records = match std::mem::take(&mut self.records[topic][partition]) {
            Records::Bytes(bytes) => bytes,
            Records::Null | Records::Gap(_) => Bytes::new(),
        };
        let sleeper = self.sleeper();
        let append = self.append_of(acks, records, transaction, &sleeper);
        let landed = match self.slow_partitions.contains(&target.id) {
            true => Err(AppendFailure::Slow),
            false => target.append(&append, budget, scratch),
        };
        match landed {
            Err(AppendFailure::Slow | AppendFailure::Held | AppendFailure::UndecidedIds(_)) => {
                self.slow_partitions.insert(target.id);
                let records = unpinned(append.records);
                self.slow.push(Slow { topic, partition, target, records, transaction });
            }
            landed => {
                if let Some(error) = landed.as_ref().err().and_then(AppendFailure::error_of_partition) {
                    self.note_refused(topic, partition, &append.records, error);
                }
                self.landed(topic, partition, target, landed);
            }
        }
    }

    /// Keeps later batches of the same producer from being appended before this one is sent again.
    fn note_refused(&self, topic: usize, partition: usize, records: &[u8], error: ErrorCode) {
        let Ok(header) = BatchHeader::parse(records) else { return };
        let TopicProduceResponse { name, topic_id, partition_responses, .. } =
            &self.response.responses[topic];
        let partition = partition_responses[partition].index;
        let place = || Named { topic_id: *topic_id, topic: name.clone(), partition };
        self.replicas.partitions.refused.add(error, &header, place, self.context.now.mono);
    }

    /// The waiter for the next part.
    fn sleeper(&self) -> WaitingRequest {
        WaitingRequest { gather: self.gather.clone(), part: self.parts.len() as u32 }
    }

    fn is_zstd_allowed(&self) -> bool {
        self.context.api_version >= 7
    }

    fn append_of<'s>(
        &self,
        acks: Acks,
        records: Bytes,
        transaction: TransactionCheck,
        sleeper: &'s WaitingRequest,
    ) -> Append<'s>
    where
        'a: 's,
    {
        Append {
            records,
            acks,
            zstd_allowed: self.is_zstd_allowed(),
            now: self.context.now,
            clock: &*self.replicas.common.host.clock,
            limits: self.replicas.batch_limits,
            refused: &self.replicas.partitions.refused,
            schemas: KnownSchemas {
                lookups: &self.replicas.common.host.schema_lookups,
                answers: None,
                arrived: self.context.now.mono,
            },
            transaction,
            led_since: self.led_since,
            sleeper,
        }
    }

    /// Writes the result of an append into the response, and keeps the part for waiting.
    fn landed(
        &mut self,
        topic: usize,
        partition: usize,
        target: Arc<Partition>,
        landed: Result<AppendResult, AppendFailure>,
    ) {
        match landed {
            Ok(landed) => {
                let response = self.response_mut(topic, partition);
                response.base_offset = landed.base_offset;
                response.log_append_time_ms = landed.log_append_time;
                response.log_start_offset = landed.log_start_offset;
                if let Some(error) = landed.outcome {
                    response.error_code = error.code();
                }
                self.parts.push(Part { topic, partition, target, landed });
            }
            Err(failure) => self.failed(topic, partition, &target, failure),
        }
    }

    /// The partition that a part of the request names, or the error if it is not here or the client may not write to it.
    fn target(&self, topic: usize, partition: usize) -> Result<Arc<Partition>, ErrorCode> {
        let TopicProduceResponse { name, topic_id, partition_responses, .. } =
            &self.response.responses[topic];
        let index = partition_responses[partition].index;
        let by_id = self.context.api_version >= 13;
        self.replicas.common.check_topic(self.context, Operation::Write, by_id.then_some(*topic_id), name)?;
        let found = match by_id {
            true => self.replicas.partitions.by_id(*topic_id, index),
            false => self.replicas.partitions.by_name(name, index),
        };
        let Some(target) = found else {
            return Err(self.replicas.common.image.get().error_of_missing(
                by_id.then_some(*topic_id),
                name,
                index,
            ));
        };
        if target.is_internal && self.context.client_id.as_deref() != Some(ADMIN_CLIENT_ID) {
            return Err(ErrorCode::InvalidTopicException);
        }
        self.replicas.common.audit_write(self.context, target.id.topic_id, &target.topic);
        self.replicas.isolation.check(self.context, target.id).map(|()| target)
    }

    /// Name and number of a partition that is here.
    fn named(&self, (topic, partition): (usize, usize)) -> (String, i32) {
        let TopicProduceResponse { name, topic_id, partition_responses, .. } =
            &self.response.responses[topic];
        let name = match topic_id.is_zero() {
            true => name.clone(),
            false => {
                let image = self.replicas.common.image.get();
                image.topics.by_id(*topic_id).map(|topic| topic.name.to_string()).unwrap_or_default()
            }
        };
        (name, partition_responses[partition].index)
    }

    /// Waits until all appends have ended, and writes the errors of failed ones into the response.
    async fn wait(&mut self, acks: Acks, timeout: Mono, doubt_ends: Mono) {
        let timed_out = match self.gather.is_complete() {
            true => Vec::new(),
            // When the doubt ends, it suffices that the leader has the records.
            false if acks == Acks::LeaderInDoubt && doubt_ends < timeout => {
                self.wait_for_parts(Acks::Leader, Some(doubt_ends)).await
            }
            false => {
                self.wait_for_parts(acks, matches!(acks, Acks::All | Acks::LeaderInDoubt).then_some(timeout))
                    .await
            }
        };
        // Also without a wait: another thread may have failed an append since it was made.
        for (part, error) in self.gather.take_failed().into_iter().chain(timed_out) {
            if acks == Acks::LeaderInDoubt && error == ErrorCode::NotEnoughReplicasAfterAppend {
                continue;
            }
            let Part { topic, partition, .. } = self.parts[part as usize];
            let index = self.response_mut(topic, partition).index;
            *self.response_mut(topic, partition) =
                PartitionProduceResponse { error_code: error.code(), ..unanswered(index) };
        }
    }

    /// Returns the appends that have not ended in time, with their errors.
    async fn wait_for_parts(&self, acks: Acks, deadline: Option<Mono>) -> Vec<(u32, ErrorCode)> {
        let registrations = Registrations { acks, gather: &self.gather, parts: &self.parts };
        let deadline = deadline.filter(|_| self.parts.iter().any(|part| part.target.has_followers()));
        let deadline = deadline.map(|at| self.replicas.common.host.timers.arm(at, self.gather.clone()));
        self.gather.wait().await;
        drop(deadline);
        registrations.take_back()
    }

    /// Answers partitions that exist here with `error`, and all others with their own error.
    fn refuse_known(&mut self, error: ErrorCode) {
        for topic in 0..self.records.len() {
            for partition in 0..self.records[topic].len() {
                let error = self.target(topic, partition).err().unwrap_or(error);
                self.response_mut(topic, partition).error_code = error.code();
            }
        }
    }

    fn refuse_all(&mut self, error: ErrorCode) {
        let answers = self.response.responses.iter_mut().flat_map(|topic| &mut topic.partition_responses);
        answers.for_each(|answer| answer.error_code = error.code());
    }

    fn failed(&mut self, topic: usize, partition: usize, target: &Partition, failure: AppendFailure) {
        target.count_failed_produce();
        refusal::event(target, &failure).into_iter().for_each(|event| self.replicas.common.log(event));
        let named_max = self.record_errors_left;
        let response = self.response_mut(topic, partition);
        refusal::respond(response, target, failure, named_max);
        // Limited, because small compressed batches can hold very many records.
        let named = response.record_errors.len();
        self.record_errors_left -= named;
    }

    /// Adds the current leaders for clients of version 10 and later (KIP-951).
    fn add_current_leaders(&mut self) {
        if self.context.api_version < 10 {
            return;
        }
        let mut endpoints: Vec<NodeEndpoint> = Vec::new();
        for topic in &mut self.response.responses {
            for answer in &mut topic.partition_responses {
                if answer.error_code != ErrorCode::NotLeaderOrFollower.code() {
                    continue;
                }
                let image = self.replicas.common.image.get();
                let id = if topic.topic_id.is_zero() { image.topic_id(&topic.name) } else { topic.topic_id };
                let CurrentLeader { leader_id, leader_epoch, endpoint } =
                    image.current_leader(id, answer.index, &self.context.connection.listener);
                answer.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch };
                if let Some(endpoint) =
                    endpoint.filter(|_| endpoints.iter().all(|known| known.node_id != leader_id))
                {
                    let (host, port, rack) = endpoint;
                    endpoints.push(NodeEndpoint { node_id: leader_id, host, port, rack });
                }
            }
        }
        self.response.node_endpoints = endpoints;
    }

    fn first_error(&self) -> Option<ErrorCode> {
        let answers = self.response.responses.iter().flat_map(|topic| &topic.partition_responses);
        answers.map(|answer| ErrorCode::from_code(answer.error_code)).find(|error| !error.is_none())
    }

    fn response_mut(&mut self, topic: usize, partition: usize) -> &mut PartitionProduceResponse {
        &mut self.response.responses[topic].partition_responses[partition]
    }
}

fn bytes_of(records: &Records) -> &[u8] {
    match records {
        Records::Bytes(bytes) => bytes,
        Records::Null | Records::Gap(_) => &[],
    }
}

fn unanswered(index: i32) -> PartitionProduceResponse {
    PartitionProduceResponse { index, base_offset: -1, ..PartitionProduceResponse::default() }
}
