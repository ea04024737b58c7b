//! Offsets of many partitions. Unlike the client's `list_offsets`, these functions do not wait for a partition to get
//! a leader: each partition has its own result within the limit of [`ask::each_about`].

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};
use klamm_client_core::{ClientFault, Cluster, TopicPartition};
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsTopic};
use klamm_wire::{ApiKey, ListOffsetsRequest, ListOffsetsResponse};

use super::ask::{self, Missing};
use super::layout::Layout;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

pub type ByPartition<T> = BTreeMap<TopicPartition, Result<T>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetRange {
    pub start: i64,
    /// The high watermark.
    pub end: i64,
}

/// The start and end offset of each partition.
pub fn ranges<'a>(
    cluster: &'a Cluster,
    layout: &'a Layout,
    partitions: &'a [TopicPartition],
) -> LocalBoxFuture<'a, ByPartition<OffsetRange>> {
    Box::pin(async move {
        let at = |spec| find(cluster, layout, partitions, spec, IsolationLevel::ReadUncommitted);
        let (starts, ends) = tokio::join!(at(OffsetSpec::Earliest), at(OffsetSpec::Latest));
        let range = |start: Result<i64>, end: Result<i64>| {
            let start = start?;
            Ok(OffsetRange { start, end: end?.max(start) })
        };
        starts.into_iter().zip(ends.into_values()).map(|((id, start), end)| (id, range(start, end))).collect()
    })
}

/// The offset that `spec` names in each partition; -1 if no record is as new as its timestamp.
pub fn find<'a>(
    cluster: &'a Cluster,
    layout: &'a Layout,
    partitions: &'a [TopicPartition],
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> LocalBoxFuture<'a, ByPartition<i64>> {
    find_within(cluster, layout, partitions, spec, isolation, ask::TIME_LIMIT)
}

/// [`find`] with another time limit, for searches by time that may read remote storage.
pub fn find_within<'a>(
    cluster: &'a Cluster,
    layout: &'a Layout,
    partitions: &'a [TopicPartition],
    spec: OffsetSpec,
    isolation: IsolationLevel,
    limit: Duration,
) -> LocalBoxFuture<'a, ByPartition<i64>> {
    Box::pin(async move {
        let mut found = ByPartition::new();
        let mut led = BTreeMap::<i32, Vec<&TopicPartition>>::new();
        for id in partitions {
            match layout.partition(id).and_then(|partition| partition.leader.ok_or_else(no_leader)) {
                Ok(leader) => led.entry(leader).or_default().push(id),
                Err(fault) => drop(found.insert(id.clone(), Err(fault))),
            }
        }
        let ask = |leader| ask_leader(cluster, leader, spec, request(&led[&leader], spec, isolation, limit));
        for (leader, mut response) in
            ask::each_within(limit, partitions.len(), led.keys().copied(), ask).await
        {
            let mut take = |id: &TopicPartition| match &mut response {
                Ok(offsets) => offsets.remove(id).unwrap_or_else(|| Err(no_leader())),
                Err(fault) => Err(fault.clone().context(format!("broker {leader}"))),
            };
            found.extend(led[&leader].iter().map(|id| ((*id).clone(), take(id))));
        }
        found
    })
}

/// One entry for each cause, such as `offsets of 3 partitions`.
pub fn missing<T>(found: &ByPartition<T>) -> Vec<Missing> {
    let mut causes = BTreeMap::<&str, (&TopicPartition, &Fault, usize)>::new();
    for (id, fault) in found.iter().filter_map(|(id, result)| Some((id, result.as_ref().err()?))) {
        causes.entry(&fault.message).or_insert((id, fault, 0)).2 += 1;
    }
    let entry = |(id, fault, count): (&TopicPartition, &Fault, usize)| match count {
        1 => Missing::new(format!("offsets of {id}"), fault.clone()),
        _ => Missing::new(format!("offsets of {count} partitions"), fault.clone()),
    };
    causes.into_values().map(entry).collect()
}

fn no_leader() -> Fault {
    Fault::new(FaultKind::Unavailable, "the partition has no leader")
        .with_remedy("Start the brokers that have its replicas.")
}

fn request(
    partitions: &[&TopicPartition],
    spec: OffsetSpec,
    isolation: IsolationLevel,
    limit: Duration,
) -> ListOffsetsRequest {
    let mut topics = BTreeMap::<&str, Vec<ListOffsetsPartition>>::new();
    for id in partitions {
        let partition_index = id.partition;
        let timestamp = spec.timestamp();
        let asked = ListOffsetsPartition { partition_index, timestamp, ..Default::default() };
        topics.entry(&id.topic).or_default().push(asked);
    }
    let topics =
        topics.into_iter().map(|(name, partitions)| ListOffsetsTopic { name: name.into(), partitions });
    ListOffsetsRequest {
        replica_id: -1,
        isolation_level: isolation as i8,
        topics: topics.collect(),
        timeout_ms: limit.as_millis() as i32,
    }
}

/// Asks a few times, because a new leader refuses until it has opened its log.
async fn ask_leader(
    cluster: &Cluster,
    leader: i32,
    spec: OffsetSpec,
    request: ListOffsetsRequest,
) -> Result<ByPartition<i64>> {
    let connection = cluster.node(leader).await?;
    // An older broker would take the number of the spec for a time.
    connection.ranges().at_least(ApiKey::ListOffsets, spec.first_version())?;
    let mut pauses = [50, 150, 300].map(Duration::from_millis).into_iter();
    loop {
        let response = connection.call(&request).await?;
        let mut partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
        let is_early = partitions
            .any(|found| ClientFault::check(found.error_code, None).is_err_and(|fault| fault.is_retriable()));
        match pauses.next().filter(|_| is_early) {
            Some(pause) => tokio::time::sleep(pause).await,
            None => return Ok(offsets_of(response)),
        }
    }
}

fn offsets_of(response: ListOffsetsResponse) -> ByPartition<i64> {
    let of_topics = response.topics.into_iter().flat_map(|topic| {
        let name = std::sync::Arc::<str>::from(topic.name);
        topic.partitions.into_iter().map(move |found| {
            let offset = ClientFault::check(found.error_code, None).map(|()| found.offset);
            (TopicPartition::new(name.clone(), found.partition_index), offset.map_err(Fault::from))
        })
    });
    of_topics.collect()
}
