//! Reads and writes `__remote_log_metadata` as a client.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use klamm_base::codec::Records;
use klamm_client_core::{ClientFault, Cluster, Connection, ErrorCode, TopicPartition};
use klamm_records::{AnyBatch, BatchBuilder, BatchOptions, Batches, Limits, Scratch};
use klamm_remote::{Catalogue, Event, METADATA_TOPIC, metadata_partition};
use klamm_wire::fetch::{FetchPartition, FetchTopic};
use klamm_wire::produce::{PartitionProduceData, TopicProduceData};
use klamm_wire::{FetchRequest, ProduceRequest};

use super::leaders;
use super::workers::{self, Progress};
use crate::brokers::layout::TopicLayout;
use crate::brokers::permission::refusal;
use crate::{Fault, FaultKind, Result};

/// The last version of Fetch and Produce with names of topics.
const LAST_WITH_NAMES: i16 = 12;
const FETCH_BYTES: i32 = 1 << 20;
/// Size after which a batch ends: half of the default of `max.message.bytes`.
const BATCH_BYTES: usize = 500_000;

type Answer<T> = std::result::Result<T, ClientFault>;

/// All records of the topic.
pub async fn read(cluster: &Cluster, topic: &TopicLayout, progress: Progress<'_>) -> Result<Catalogue> {
    let failed = |fault| refusal(fault, format!("cannot read {METADATA_TOPIC}"), "Read on this topic");
    let ends = topic.partitions.iter().map(|partition| (topic.id_of(partition), 0)).collect();
    let ranges = Vec::from_iter(leaders::wait(cluster, ends, &|_, _, _| ()).await?);
    let catalogue = RefCell::new(Catalogue::default());
    let read = workers::map(&ranges, progress, "reading the catalogue", async |(id, range)| {
        let range = range.clone().map_err(failed)?;
        let mut offset = range.start;
        while offset < range.end {
            let fetched =
                on_leader(cluster, id, async |leader| fetch(leader, id.partition, offset).await).await;
            offset =
                replay(&mut catalogue.borrow_mut(), &fetched.map_err(failed)?, offset).ok_or_else(|| {
                    Fault::new(
                        FaultKind::Unavailable,
                        format!("cannot read the batch at offset {offset} of {id}"),
                    )
                })?;
        }
        Ok(())
    });
    read.await?;
    Ok(catalogue.take())
}

/// Applies the records from `offset` on, and returns the offset after them. Like brokers, it skips malformed values.
fn replay(catalogue: &mut Catalogue, batches: &[u8], offset: i64) -> Option<i64> {
    let mut scratch = Scratch::default();
    let mut next = None;
    // The last batch may be cut off.
    for batch in Batches::new(batches).map_while(|batch| batch.ok()) {
        batch.check_crc().ok()?;
        if let AnyBatch::V2(view) = batch
            && !view.header().attributes.is_control()
        {
            let mut records = view.records(&mut scratch, &Limits::default()).ok()?;
            while let Some(record) = records.next() {
                let value = record.ok().map(|record| record.value.filter(|_| record.offset >= offset))?;
                let event = value.and_then(|value| Event::decode(Bytes::copy_from_slice(value)).ok()?);
                event.into_iter().for_each(|event| catalogue.replay(event));
            }
        }
        next = Some(batch.last_offset() + 1);
    }
    next.filter(|next| *next > offset)
}

/// Commits the records of each segment in one batch. A missing topic is created by a broker, with its settings.
pub async fn write(
    cluster: &Cluster,
    segments: impl Iterator<Item = [Event; 2]>,
    progress: Progress<'_>,
) -> Result<()> {
    let count =
        cluster.retry(|| cluster.topic(METADATA_TOPIC, true)).await.map_err(not_created)?.partitions.len();
    let mut open = BTreeMap::new();
    let mut batches = Vec::new();
    let now_ms = crate::now_ms();
    let mut scratch = Scratch::default();
    for events in segments {
        let (Event::Added(of, _) | Event::Changed(of, _)) = &events[0];
        let index = metadata_partition(of.id, count as i32);
        let batch = open.entry(index).or_insert_with(|| BatchBuilder::new(BatchOptions::default()));
        for event in &events {
            batch.append(now_ms, None, Some(&event.encode()), &[]).map_err(Fault::invalid)?;
        }
        if batch.uncompressed_size() >= BATCH_BYTES {
            batches.extend(open.remove(&index).map(|batch| (index, batch.build(&mut scratch))));
        }
    }
    batches.extend(open.into_iter().map(|(index, batch)| (index, batch.build(&mut scratch))));
    let timeout_ms =
        i32::try_from(cluster.options().connection.request_timeout.as_millis()).unwrap_or(i32::MAX);
    let written = workers::map(&batches, progress, "writing the catalogue", async |(index, batch)| {
        let request = produce_request(*index, batch.clone(), timeout_ms);
        on_leader(cluster, &TopicPartition::new(METADATA_TOPIC, *index), async |leader| {
            produce(leader, &request).await
        })
        .await
    });
    let failure = format!("cannot write {METADATA_TOPIC}");
    written.await.map(drop).map_err(|fault| refusal(fault, failure, "Write on this topic"))
}

fn not_created(fault: ClientFault) -> Fault {
    let fault = refusal(fault, format!("cannot create {METADATA_TOPIC}"), "Create on this topic");
    match fault.remedy {
        Some(_) => fault,
        None => fault.with_remedy(
            "The log of a broker has the cause. The cluster needs as many brokers as \
             rlmm.config.remote.log.metadata.topic.replication.factor.",
        ),
    }
}

/// Repeats a request after faults that pass. A record that is written twice has no further effect.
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

async fn fetch(leader: Connection, partition: i32, fetch_offset: i64) -> Answer<Bytes> {
    let partitions = vec![FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: FETCH_BYTES,
        ..Default::default()
    }];
    let topics = vec![FetchTopic { topic: METADATA_TOPIC.to_owned(), partitions, ..Default::default() }];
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

fn produce_request(index: i32, batch: Bytes, timeout_ms: i32) -> ProduceRequest {
    let partition_data = vec![PartitionProduceData { index, records: Records::Bytes(batch) }];
    let topic_data =
        vec![TopicProduceData { name: METADATA_TOPIC.to_owned(), partition_data, ..Default::default() }];
    ProduceRequest { transactional_id: None, acks: -1, timeout_ms, topic_data }
}

async fn produce(leader: Connection, request: &ProduceRequest) -> Answer<()> {
    let (mut response, _) = leader.call_at_most(request, LAST_WITH_NAMES).await?;
    let result = response.responses.pop().and_then(|mut topic| topic.partition_responses.pop());
    let result = result.ok_or(ClientFault::refused(ErrorCode::UnknownServerError))?;
    ClientFault::check(result.error_code, result.error_message)
}
