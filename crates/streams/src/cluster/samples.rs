//! Reads some records of topics, and checks where their keys are placed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use klamm_base::{CollectByInserting, TopicPartition, murmur2};
use klamm_client_core::consumer::{
    ConsumedRecord, IsolationLevel, OffsetReset, OffsetSpec, StartAt, list_offsets,
};
use klamm_client_core::{ClientFault, Cluster, Consumer, ConsumerOptions};
use klamm_streams_task::outbox::Placement;

/// Maximum number of partitions of a topic, and of offsets at the end of each, that are read.
const PARTITIONS: i32 = 8;
const OFFSETS: i64 = 50;

/// The last committed records of topics, each of which is given with its number of partitions. Returns what has arrived
/// when the time is over.
pub async fn read(
    cluster: &Cluster,
    topics: &[(Arc<str>, i32)],
    timeout: Duration,
) -> Result<Vec<ConsumedRecord>, ClientFault> {
    let deadline = Instant::now() + timeout;
    let Ok(ranges) = tokio::time::timeout(timeout, ranges(cluster, topics)).await else {
        return Err(ClientFault::TimedOut { api: None });
    };
    let mut left = ranges?;
    let mut records = Vec::new();
    let options = ConsumerOptions {
        isolation_level: IsolationLevel::ReadCommitted,
        offset_reset: OffsetReset::To(OffsetSpec::Earliest),
        max_partition_fetch_bytes: 256 << 10,
        create_topics: false,
        ..ConsumerOptions::default()
    };
    // A fetch that still waits would delay later requests on its connection.
    let mut consumer = Consumer::new(cluster.with_own_connections(), options);
    while !left.is_empty() && Instant::now() < deadline {
        consumer
            .assign(left.iter().map(|(partition, start, _)| (partition.clone(), StartAt::Offset(*start))));
        let polled = consumer.poll(Duration::from_millis(20)).await?;
        let is_wanted = |it: &ConsumedRecord| {
            left.iter().any(|(partition, _, end)| *partition == it.partition && it.offset < *end)
        };
        records.extend(polled.into_iter().filter(is_wanted));
        let positions = consumer.positions();
        left.retain(|(partition, _, end)| {
            positions.get(partition).copied().flatten().is_none_or(|at| at < *end)
        });
    }
    Ok(records)
}

/// Start and end of the sample of each partition that is not empty.
async fn ranges(
    cluster: &Cluster,
    topics: &[(Arc<str>, i32)],
) -> Result<Vec<(TopicPartition, i64, i64)>, ClientFault> {
    let partitions = topics.iter().flat_map(|(topic, count)| {
        (0..PARTITIONS.min(*count)).map(|index| TopicPartition::new(topic.clone(), index))
    });
    let all = |spec| -> BTreeMap<_, _> {
        partitions.clone().map(|partition| (partition, spec)).collect_by_inserting()
    };
    let mut starts = list_offsets(cluster, &all(OffsetSpec::Earliest), IsolationLevel::ReadCommitted).await;
    let mut ranges = Vec::new();
    for (partition, end) in
        list_offsets(cluster, &all(OffsetSpec::Latest), IsolationLevel::ReadCommitted).await
    {
        let start = starts.remove(&partition).transpose()?.map_or(0, |it| it.offset);
        let end = end?.offset;
        if start < end {
            ranges.push((partition, start.max(end - OFFSETS), end));
        }
    }
    Ok(ranges)
}

/// A warning if keys of this topic are not in the partitions that murmur2 selects.
pub fn misplaced(topic: &str, partitions: i32, records: &[ConsumedRecord]) -> Option<String> {
    let of_topic = records.iter().filter(|record| *record.partition.topic == *topic);
    let keys: Vec<(&[u8], i32)> =
        of_topic.filter_map(|it| Some((it.key.as_deref()?, it.partition.partition))).collect();
    let wrong = |suffix: usize| {
        let place =
            |key: &[u8]| Placement::Hash(murmur2(&key[..key.len().saturating_sub(suffix)])).among(partitions);
        keys.iter().filter(|(key, partition)| place(key) != Some(*partition)).count()
    };
    // Windowed keys are placed without their one or two times.
    [0, 8, 16].into_iter().all(|suffix| wrong(suffix) > 0).then(|| {
        format!(
            "{} of {} sampled keys of topic {topic} are not in the partition that murmur2 selects, so joins may miss \
             them. Either partitions were added, or the producer has another partitioner (librdkafka: set \
             partitioner=murmur2_random); repartition the stream before the join",
            wrong(0),
            keys.len()
        )
    })
}
