//! The log starts and high watermarks of a source's partitions.

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_link::fault::Fault;
use klamm_link::rounds::Span;
use klamm_node_host::peers::{Peer, REQUEST_TIMEOUT_MS};
use klamm_node_host::waiting::tasks::join_all;
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{ApiKey, ListOffsetsRequest};

use super::topic_fault;
use super::topics::Listing;
use crate::state::source::{Broker, Source};

const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const CONSUMER: i32 = -1;

#[derive(Clone, Debug)]
pub struct Place {
    pub topic: String,
    pub index: i32,
    /// A deposed leader could report an old watermark.
    pub leader_epoch: i32,
}

/// The spans of all partitions of the listed topics; for each topic, its first fault.
pub async fn of_all(source: &Source, listing: &Listing) -> BTreeMap<String, Result<Vec<Span>, Fault>> {
    let mut results = BTreeMap::<String, Result<Vec<Span>, Fault>>::new();
    let mut by_leader = BTreeMap::<&Peer, Vec<Place>>::new();
    for (name, topic) in listing.found() {
        let mut result = Ok(vec![Span { log_start: 0, watermark: 0 }; topic.partitions.len()]);
        for index in 0..topic.partitions.len() as i32 {
            match listing.leader(name, index) {
                Ok((leader, address)) => {
                    let place = Place { topic: name.clone(), index, leader_epoch: leader.epoch };
                    by_leader.entry(address).or_default().push(place);
                }
                Err(fault) => result = result.and(Err(fault)),
            }
        }
        results.insert(name.clone(), result);
    }
    let calls = by_leader.iter().map(|(address, places)| Box::pin(of_leader(source, address, places)));
    let spans = join_all(calls.collect()).await.into_iter().flatten();
    for (place, span) in by_leader.values().flatten().zip(spans) {
        match (results.get_mut(&place.topic), span) {
            (Some(Ok(spans)), Ok(span)) => spans[place.index as usize] = span,
            (Some(result @ Ok(_)), Err(fault)) => *result = Err(fault),
            _ => {}
        }
    }
    results
}

/// One result for each place.
async fn of_leader(source: &Source, address: &Peer, places: &[Place]) -> Vec<Result<Span, Fault>> {
    let spans = async { spans(&*source.broker(address).await?, places).await };
    spans.await.unwrap_or_else(|fault| vec![Err(fault); places.len()])
}

/// The same on a given connection. Places of one topic must follow each other.
pub async fn spans(broker: &Broker, places: &[Place]) -> Result<Vec<Result<Span, Fault>>, Fault> {
    // In this order, no log start is beyond its watermark.
    let starts = list(broker, places, EARLIEST).await?;
    let ends = list(broker, places, LATEST).await?;
    Ok(starts
        .into_iter()
        .zip(ends)
        .map(|(start, end)| Ok(Span { log_start: start?, watermark: end? }))
        .collect())
}

/// The first offset of each place with this timestamp or a later one; -1 if there is none.
pub async fn list(
    broker: &Broker,
    places: &[Place],
    timestamp: i64,
) -> Result<Vec<Result<i64, Fault>>, Fault> {
    let asked = |place: &Place| ListOffsetsPartition {
        partition_index: place.index,
        current_leader_epoch: place.leader_epoch,
        timestamp,
    };
    let topics = places.chunk_by(|a, b| a.topic == b.topic).map(|same| ListOffsetsTopic {
        name: same[0].topic.clone(),
        partitions: same.iter().map(asked).collect(),
    });
    let timeout_ms = REQUEST_TIMEOUT_MS as i32 / 2;
    let request =
        ListOffsetsRequest { replica_id: CONSUMER, isolation_level: 0, topics: topics.collect(), timeout_ms };
    let (response, _) = broker.call(request).await?;
    let mut answers = BTreeMap::new();
    for topic in &response.topics {
        answers.extend(topic.partitions.iter().map(|it| ((topic.name.as_str(), it.partition_index), it)));
    }
    let result = |place: &Place| {
        let error = match answers.get(&(place.topic.as_str(), place.index)) {
            Some(answer) if answer.error_code != 0 => ErrorCode::from_code(answer.error_code),
            Some(answer) if answer.offset >= 0 || timestamp >= 0 => return Ok(answer.offset),
            _ => ErrorCode::OffsetNotAvailable,
        };
        Err(topic_fault(ApiKey::ListOffsets, &place.topic, error))
    };
    Ok(places.iter().map(result).collect())
}
