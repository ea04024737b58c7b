//! Fetch (key 1), versions 4-18.
//!
//! | version | adds |
//! |---|---|
//! | 4 | read_committed |
//! | 5 | log start offset |
//! | 7 | sessions (KIP-227) |
//! | 9 | leader epochs (KIP-320) |
//! | 11 | preferred replica (KIP-392) |
//! | 12 | flexible; divergence (KIP-595) |
//! | 13 | topic ids (KIP-516) |
//! | 15 | replica epoch (KIP-903) |
//! | 16 | node endpoints (KIP-951) |
//! | 17, 18 | a replica's directory; its high watermark |
//!
//! Zstd in answers below version 10 is not converted or refused, as in Kafka 4. The records of a response are file slices;
//! the connection sends them.
//!
//! * [`asked`] – what the request names; [`response`] – what each partition answers; [`quota`] – throttled consumers
//! * [`idle`] – partitions that are not read for followers; [`sender`] – consumer or broker
//! * [`reading`] – reads the partitions; [`remote`] – waits for records in remote storage
//! * [`stream`] – the requests of a follower that keeps several in flight

mod asked;
mod idle;
mod quota;
mod reading;
mod remote;
mod response;
mod sender;
mod stream;

use std::sync::Arc;

use klamm_base::{ErrorCode, Mono};
use klamm_log::FileSlice;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Handler, Listeners, Owner, Response, Usage};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::{Gather, Wakes};
use klamm_node_host::waiting::request_memory::Charged;
use klamm_replica::ReadBound;
use klamm_replica::fetch_session::{
    FetchContext, FetchKey, FetchTopic, PartitionFetch, SessionPartitions, SessionRequest,
};
use klamm_settings::{LimitSettings, ReplicaSelector};
use klamm_wire::fetch::ReplicaState;
use klamm_wire::{ApiKey, FetchRequest, FetchResponse};

use self::asked::{asked, forgotten, may_exist};
use self::idle::Skipping;
use self::quota::FetchQuota;
use self::reading::FetchResults;
use self::response::{FetchedPartition, refuse, respond};
pub use self::sender::is_of_follower;
use self::sender::{is_node, is_other_broker, replica_of};
use crate::ReplicaManager;
use crate::partitions::{FetchPlaces, Partition, PartitionRead, Read, WaitingRequest};

pub static API: Api<ReplicaManager> = Api {
    key: ApiKey::Fetch,
    versions: 4..=18,
    owner: Owner::PartitionLeader,
    // The crate `quorum` has the row for the controller's listener.
    listeners: Listeners::BROKER,
    authorization: Authorization::Resources(&[
        (Operation::Read, ResourceType::Topic),
        (Operation::ClusterAction, ResourceType::Cluster),
    ]),
    cost: Cost::FetchSession,
    handler: Handler(|replicas, mut call| {
        Box::pin(async move {
            let request = call.decode_charged()?;
            if stream::may_concern(call.context, &request)
                && let Some(stream) = stream::find_or_open(replicas, call.context, &request)
            {
                return Ok(Box::pin(stream::answer(replicas, &call, stream, request)).await);
            }
            let (message, records) = handle(replicas, call.context, call.usage, request).await;
            Ok(call.answer(Response { message, records }))
        })
    }),
};

/// First version that names topics by id.
const TOPIC_IDS: i16 = 13;
/// Replica id of consumers. With -2, Kafka's tools also read from followers.
const CONSUMER: i32 = -1;
/// Replica id of a broker that copies a partition to another log directory.
const FUTURE_REPLICA: i32 = -3;
/// First version of consumers that may read from followers.
const PREFERRED_REPLICA: i16 = 11;

/// A fetch of more partitions takes milliseconds. Its session can only be used by connections that have sent a
/// request with more than this number of partitions, so that the server can recognise them before it schedules a
/// request (`Connection::fetches_many`).
pub const FEW_PARTITIONS: usize = 2_000;

/// Size of one partition of a waiting fetch, with its entry in the partition. With a session, a small request may have very
/// many.
const WAITING_BYTES: usize =
    size_of::<Part>() + size_of::<Result<PartitionRead, ErrorCode>>() + size_of::<Read>() + 64;

/// Maximum throttle time for a client whose fetch cannot wait, because it would fetch again at once.
pub const NO_ROOM_THROTTLE_MS: i32 = 100;

/// Maximum memory of all waiting fetches: enough for the partitions of all fetch sessions, because idle consumers wait at the
/// same time, and at least half of the limit for decoded requests, for fetches without a session.
pub fn waiting_max(limits: &LimitSettings) -> u64 {
    let of_sessions = limits.fetch_session_partitions.saturating_mul(WAITING_BYTES);
    (limits.decoded_requests / 2).max(of_sessions as u64)
}

/// Handles a fetch. The slices fill the gaps of the message, in order.
async fn handle(
    replicas: &ReplicaManager,
    context: &RequestContext,
    usage: Option<&Usage<'_>>,
    mut request: Charged<'_, FetchRequest>,
) -> (FetchResponse, Vec<FileSlice>) {
    let version = context.api_version;
    if !matches!(request.isolation_level, 0 | 1) {
        return (refuse(version, &request, ErrorCode::UnknownServerError), Vec::new());
    }
    if !may_exist(&request) {
        return (refuse(version, &request, ErrorCode::UnknownTopicOrPartition), Vec::new());
    }
    let replica = replica_of(version, &request);
    let is_follower = replica.replica_id >= 0 && is_node(&replicas.common, context);
    let follower = is_follower.then_some((replica.replica_id, context.now.mono));
    let quota = usage.and_then(|usage| FetchQuota::of(usage, is_follower));
    let is_broker = is_follower && is_other_broker(&replicas.common, replica.replica_id);
    let skipping = Skipping::of(replicas, &request, replica.replica_id, context.now.mono);
    let (mut session, asked) = match begin_session(replicas, context, &mut request, is_broker) {
        Ok(begun) => begun,
        Err(error) => return (FetchResponse { error_code: error.code(), ..Default::default() }, Vec::new()),
    };
    request.max_bytes = quota.as_ref().map_or(request.max_bytes, |quota| quota.limit(request.max_bytes));
    let fetch = Fetch::new(replicas, context, &request, replica, asked);
    // Waiting fetches have their own memory limit.
    drop(request);
    let (mut responses, for_memory_ms) = fetch.answers(skipping).await;
    let for_quota_ms = quota.map_or(0, |quota| quota.apply(replicas, version, &mut session, &mut responses));
    let session = finish_session(replicas, context, session, &mut responses);
    let (response, slices) = respond(replicas, context, session, follower, responses);
    (FetchResponse { throttle_time_ms: for_memory_ms.max(for_quota_ms), ..response }, slices)
}

/// Applies the request to its session. Returns all partitions that have to be read.
fn begin_session(
    replicas: &ReplicaManager,
    context: &RequestContext,
    request: &mut FetchRequest,
    is_follower: bool,
) -> Result<(FetchContext, Vec<(FetchKey, PartitionFetch)>), ErrorCode> {
    let version = context.api_version;
    let session = SessionRequest {
        session_id: request.session_id,
        epoch: request.session_epoch,
        uses_topic_ids: version >= TOPIC_IDS,
        is_follower,
        partitions_max: if context.connection.fetches_many() { usize::MAX } else { FEW_PARTITIONS },
    };
    let mut asked = asked(version, request);
    if asked.len() > FEW_PARTITIONS {
        context.connection.note_fetches_many();
    }
    // Before the lock, because all other fetches may wait for it.
    let forgotten = forgotten(version, std::mem::take(&mut request.forgotten_topics_data));
    let now_ms = context.now.mono.0 / 1000;
    let sessions = &replicas.fetch_sessions;
    let begun = sessions.read().try_begin(session, &mut asked, &forgotten, now_ms);
    let session =
        begun.map_or_else(|| sessions.write().begin(session, &mut asked, &forgotten, now_ms), Ok)?;
    Ok((session, asked))
}

/// Opens or updates the session, and removes the responses that it leaves out.
fn finish_session(
    replicas: &ReplicaManager,
    context: &RequestContext,
    session: FetchContext,
    responses: &mut Vec<FetchedPartition>,
) -> (i32, ErrorCode) {
    let FetchContext::Full { uses_topic_ids, is_follower } = session else {
        return replicas.fetch_sessions.read().finish(session, responses);
    };
    let now_ms = context.now.mono.0 / 1000;
    let mut rng = replicas.common.host.rng.clone();
    let opened = SessionPartitions::opened_by(responses);
    (
        replicas.fetch_sessions.write().open(uses_topic_ids, is_follower, opened, now_ms, &mut rng),
        ErrorCode::None,
    )
}

/// One partition of a fetch.
struct Part {
    key: FetchKey,
    fetch: PartitionFetch,
    target: Target,
}

/// Where a partition is.
enum Target {
    Here(Arc<Partition>),
    /// It exists, but cannot be read here by this reader.
    NotReadable(ErrorCode),
    /// Unknown to the client: it does not exist, or the client may not read it.
    Unknown(ErrorCode),
    /// The first read has found it idle: it is not read again, and not answered.
    Idle,
}

/// A fetch with the partitions of its session.
struct Fetch<'a> {
    replicas: &'a ReplicaManager,
    context: &'a RequestContext,
    parts: Vec<Part>,
    /// Whether followers serve this reader, too.
    from_followers: bool,
    /// The follower that fetches.
    follower: Option<ReplicaState>,
    /// Rack of a consumer that should read from a replica near to it.
    rack: Option<String>,
    bound: ReadBound,
    max_wait_ms: i32,
    min_bytes: u64,
    max_bytes: i32,
}

impl<'a> Fetch<'a> {
    fn new(
        replicas: &'a ReplicaManager,
        context: &'a RequestContext,
        request: &FetchRequest,
        replica: ReplicaState,
        asked: Vec<(FetchKey, PartitionFetch)>,
    ) -> Fetch<'a> {
        let image = replicas.common.image.get();
        let is_replica = replica.replica_id >= 0;
        let is_consumer = replica.replica_id == CONSUMER;
        let copies = is_replica || replica.replica_id == FUTURE_REPLICA;
        let may_replicate =
            is_replica && replicas.common.rights(context).allow(Operation::ClusterAction, Resource::Cluster);
        let mut readable = Readable::new(&replicas.common, context);
        let find = |(key, fetch): (FetchKey, PartitionFetch)| {
            let allowed = match is_replica {
                true if may_replicate => Ok(()),
                true => Err(ErrorCode::TopicAuthorizationFailed),
                false => readable.check(&key.topic),
            };
            let target = match allowed.map(|()| find(replicas, &image, &key)) {
                Ok(target) => target,
                Err(error) => Target::Unknown(error),
            };
            if !is_replica && let Target::Here(partition) = &target {
                replicas.common.audit_read(context, partition.id.topic_id, &partition.topic);
            }
            Part { key, fetch, target }
        };
        let settings = replicas.common.settings();
        let max_bytes = request.max_bytes.min(settings.fetch.max_bytes);
        let is_rack_aware = !is_replica && settings.replication.selector == ReplicaSelector::RackAware;
        Fetch {
            replicas,
            context,
            parts: asked.into_iter().map(find).collect(),
            from_followers: !is_replica && (context.api_version >= PREFERRED_REPLICA || !is_consumer),
            follower: is_replica.then_some(replica),
            rack: (is_rack_aware && !request.rack_id.is_empty()).then(|| request.rack_id.clone()),
            bound: match request.isolation_level {
                _ if copies && is_node(&replicas.common, context) => ReadBound::LogEnd,
                1 => ReadBound::LastStableOffset,
                _ => ReadBound::HighWatermark,
            },
            max_wait_ms: request.max_wait_ms,
            min_bytes: max_bytes.min(request.min_bytes).max(0) as u64,
            max_bytes,
        }
    }

    /// Reads the partitions. Without enough bytes, waits and reads again. Returns also the throttle time.
    async fn answers(mut self, skipping: Option<Skipping<'_>>) -> (Vec<FetchedPartition>, i32) {
        let first = self.read(None).await;
        if let Some(skipping) = &skipping {
            self.skip_idle(&first, skipping);
        }
        if !first.remote.is_empty() {
            let (last, throttle_ms) = Box::pin(self.wait_for_store(first)).await;
            return (self.into_responses(last), throttle_ms);
        }
        let is_empty = self.parts.iter().all(|part| matches!(part.target, Target::Unknown(_)));
        if self.is_enough(&first) || (is_empty && skipping.is_none()) {
            return (self.into_responses(first), 0);
        }
        let memory = self.replicas.common.request_memory_of(&self.context.connection);
        let Some(_held) = memory.reserve_for_waiting_fetch(self.parts.len() * WAITING_BYTES) else {
            let throttle_ms = self.max_wait_ms.min(NO_ROOM_THROTTLE_MS);
            return (self.into_responses(first), throttle_ms);
        };
        let gather = Gather::new(self.min_bytes - first.bytes);
        let places = self.wait_for_bytes(&first, &gather, skipping.as_ref());
        let now = self.context.now.mono;
        let wait_ms = match &self.follower {
            Some(_) => self.replicas.follower_waits.begin(gather.clone(), self.max_wait_ms, now),
            None => self.max_wait_ms,
        };
        let throttled = first.throttled_until.filter(|_| !first.throttled.is_empty());
        let at = now.plus_ms(wait_ms.into()).min(throttled.unwrap_or(Mono::NEVER));
        let deadline = self.replicas.common.host.timers.arm(at, gather.clone());
        gather.wait().await;
        drop((deadline, places));
        let mut second = self.read(Some(&first)).await;
        if self.has_only_new_epoch(&first, &second) {
            second = Box::pin(self.keep_waiting(second, at)).await;
        }
        if !second.remote.is_empty() {
            second = Box::pin(self.wait_for_store(second)).await.0;
        }
        (self.into_responses(second), 0)
    }

    fn is_enough(&self, reading: &FetchResults) -> bool {
        // No append adds to remote records.
        let has_remote = || reading.found.iter().flatten().any(PartitionRead::is_remote);
        self.max_wait_ms <= 0 || reading.bytes >= self.min_bytes || reading.urgent || has_remote()
    }

    /// Whether a new leader epoch has woken a consumer that names none, and so gets no error.
    fn has_only_new_epoch(&self, before: &FetchResults, after: &FetchResults) -> bool {
        let mut pairs = before.found.iter().zip(&after.found);
        self.follower.is_none()
            && !self.is_enough(after)
            && after.remote.is_empty()
            && pairs.any(|pair| matches!(pair, (Ok(old), Ok(new)) if old.leader_epoch != new.leader_epoch))
    }

    /// Continues a wait after a new leader epoch (Kafka: `DelayedFetch.tryComplete`). After an early response from a
    /// stopping broker, KafkaJS would look for its coordinator, and end for good if no other broker answers.
    async fn keep_waiting(&self, mut last: FetchResults, until: Mono) -> FetchResults {
        loop {
            let gather = Gather::new(self.min_bytes - last.bytes);
            let places = self.wait_for_bytes(&last, &gather, None);
            let deadline = self.replicas.common.host.timers.arm(until, gather.clone());
            gather.wait().await;
            drop((deadline, places));
            let next = self.read(Some(&last)).await;
            if !self.has_only_new_epoch(&last, &next) {
                return next;
            }
            last = next;
        }
    }

    fn skip_idle(&mut self, first: &FetchResults, skipping: &Skipping<'_>) {
        for (Part { key, target, .. }, found) in self.parts.iter_mut().zip(&first.found) {
            if let (Target::Here(partition), Ok(found)) = (&*target, found)
                && skipping.skips(key, partition, found)
            {
                *target = Target::Idle;
            }
        }
    }

    fn wait_for_bytes(
        &self,
        reading: &FetchResults,
        gather: &Arc<Gather>,
        skipping: Option<&Skipping<'_>>,
    ) -> FetchPlaces {
        let mut places = FetchPlaces::default();
        let mut wakes = Wakes::default();
        let found = reading.found.iter().zip(&reading.reads).zip(&self.parts).enumerate();
        for (at, ((found, read), part)) in found {
            let (Ok(found), Target::Here(partition)) = (found, &part.target) else { continue };
            if reading.throttled.binary_search(&at).is_ok() {
                continue;
            }
            let sleeper = WaitingRequest { gather: gather.clone(), part: at as u32 };
            let read = Read { max_bytes: part.fetch.max_bytes.max(0) as u32, ..*read };
            let slot = partition.wait_for_bytes(&read, found, sleeper, &mut wakes);
            places.push(partition.clone(), slot);
        }
        if let Some(skipping) = skipping {
            skipping.interrupt_on_change(gather, &mut wakes);
        }
        wakes.wake_all();
        places
    }

    fn into_responses(self, reading: FetchResults) -> Vec<FetchedPartition> {
        // Unknown partitions come last, as in Kafka.
        let mut responses = Vec::with_capacity(self.parts.len());
        let mut unknown = Vec::new();
        let answered = self.parts.into_iter().zip(reading.found);
        for (part, found) in answered.filter(|(part, _)| !matches!(part.target, Target::Idle)) {
            let is_known = !matches!(part.target, Target::Unknown(_));
            let response = FetchedPartition::new(self.context.api_version, part, found);
            if is_known { responses.push(response) } else { unknown.push(response) }
        }
        responses.append(&mut unknown);
        responses
    }
}

/// Asks the authorizer once for consecutive partitions of a topic.
struct Readable<'a> {
    common: &'a Common,
    context: &'a RequestContext,
    last: Option<(FetchTopic, Result<(), ErrorCode>)>,
}

impl<'a> Readable<'a> {
    fn new(common: &'a Common, context: &'a RequestContext) -> Readable<'a> {
        Readable { common, context, last: None }
    }

    fn check(&mut self, topic: &FetchTopic) -> Result<(), ErrorCode> {
        let (id, name) = match (topic, &self.last) {
            _ if self.common.rights(self.context).are_all() => return Ok(()),
            (_, Some((last, allowed))) if last == topic => return *allowed,
            (FetchTopic::Id(id), _) => (Some(*id), ""),
            (FetchTopic::Name(name), _) => (None, &**name),
        };
        let allowed = self.common.check_topic(self.context, Operation::Read, id, name);
        self.last.insert((topic.clone(), allowed)).1
    }
}

fn find(replicas: &ReplicaManager, image: &ImageView, key: &FetchKey) -> Target {
    let (found, id, name) = match &key.topic {
        FetchTopic::Id(id) => (replicas.partitions.by_id(*id, key.partition), Some(*id), ""),
        FetchTopic::Name(name) => (replicas.partitions.by_name(name, key.partition), None, &**name),
    };
    match found {
        Some(partition) => Target::Here(partition),
        None => match image.error_of_missing(id, name, key.partition) {
            error @ ErrorCode::NotLeaderOrFollower => Target::NotReadable(error),
            error => Target::Unknown(error),
        },
    }
}
