//! Reads and writes the batches of one partition. Requests are repeated after faults that pass.

use std::collections::BTreeSet;

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_client_core::{ClientFault, Cluster, Connection, ErrorCode, TopicPartition};
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::{FetchRequest, ProduceRequest};

use crate::Result;

/// The last version of Fetch and Produce with names of topics.
const LAST_WITH_NAMES: i16 = 12;
const FETCH_BYTES: i32 = 1 << 20;
/// The value of `acks` that waits for all replicas in sync.
pub const ALL_REPLICAS: i16 = -1;

type Answer<T> = std::result::Result<T, ClientFault>;

/// The batches from an offset on, which must be below the high watermark. The last one may be cut off.
pub async fn fetch(cluster: &Cluster, id: &TopicPartition, offset: i64) -> Result<Bytes> {
    on_leader(cluster, id, async |leader| fetch_once(leader, id, offset).await).await
}

/// Returns the base offset of the response.
pub async fn produce(cluster: &Cluster, id: &TopicPartition, batches: Bytes, acks: i16) -> Result<i64> {
    let timeout_ms =
        i32::try_from(cluster.options().connection.request_timeout.as_millis()).unwrap_or(i32::MAX);
    let partition_data = vec![PartitionProduceData { index: id.partition, records: Records::Bytes(batches) }];
    let topic_data =
        vec![TopicProduceData { name: id.topic.to_string(), partition_data, ..Default::default() }];
    let request = ProduceRequest { transactional_id: None, acks, timeout_ms, topic_data };
    on_leader(cluster, id, async |leader| produce_once(leader, &request).await).await
}

async fn on_leader<T>(
    cluster: &Cluster,
    id: &TopicPartition,
    ask: impl AsyncFn(Connection) -> Answer<T>,
) -> Result<T> {
    let ask = &ask;
    let asked = cluster.send_to_leaders(BTreeSet::from([id.clone()]), |leader, _| async move {
        Ok([(id.clone(), ask(leader).await)].into_iter().collect())
    });
    crate::brokers::ask::only(asked.await)
}

async fn fetch_once(leader: Connection, id: &TopicPartition, fetch_offset: i64) -> Answer<Bytes> {
    let partitions = vec![FetchPartition {
        partition: id.partition,
        fetch_offset,
        partition_max_bytes: FETCH_BYTES,
        ..Default::default()
    }];
    let topics = vec![FetchTopic { topic: id.topic.to_string(), partitions, ..Default::default() }];
    let request = FetchRequest { topics, ..Default::default() };
    let (mut response, _) = leader.call_at_most(&request, LAST_WITH_NAMES).await?;
    ClientFault::check(response.error_code, None)?;
    let data = response.responses.pop().and_then(|mut topic| topic.partitions.pop());
    match data.map(|data| (ClientFault::check(data.error_code, None), data.records)) {
        Some((Err(fault), _)) => Err(fault),
        Some((Ok(()), Records::Bytes(bytes))) if !bytes.is_empty() => Ok(bytes),
        // A quota applies, or the high watermark of a new leader is behind.
        _ => Err(ClientFault::refused(ErrorCode::OffsetNotAvailable)),
    }
}

async fn produce_once(leader: Connection, request: &ProduceRequest) -> Answer<i64> {
    let (mut response, _) = leader.call_at_most(request, LAST_WITH_NAMES).await?;
    let result = response.responses.pop().and_then(|mut topic| topic.partition_responses.pop());
    let result = result.ok_or(ClientFault::refused(ErrorCode::UnknownServerError))?;
    ClientFault::check(result.error_code, result.error_message).map(|()| result.base_offset)
}
