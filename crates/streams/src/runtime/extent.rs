//! The offsets that a partition has, and whether local state can continue with them.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{TopicPartition, Uuid};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::{Cluster, Topic};
use klamm_streams_task::plan::TopicId;

use super::interruption::{Interruption, Outcome};
use crate::cluster::Prepared;

/// The range of offsets of a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extent {
    /// The log start offset.
    pub start: i64,
    /// The high watermark, since an open transaction before it may still commit.
    pub end: i64,
}

/// What the cluster says about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicMetadata {
    /// `None` if the cluster has no ids.
    pub id: Option<Uuid>,
    pub partitions: i32,
}

impl TopicMetadata {
    pub fn of(topic: &Topic) -> TopicMetadata {
        let id = if topic.id == Uuid::ZERO { None } else { Some(topic.id) };
        TopicMetadata { id, partitions: topic.partitions.len() as i32 }
    }
}

impl Extent {
    /// Why local state cannot be completed from this log; `None` if it can. The state has all records before
    /// `position`, and was last at the end of the log `unused_ms` ago.
    pub fn reason_to_discard(
        self,
        position: i64,
        unused_ms: i64,
        delete_retention_ms: Option<i64>,
    ) -> Option<String> {
        let Extent { start, end } = self;
        // Empty state can be filled from any log.
        if position == 0 {
            return None;
        }
        if position > end {
            return Some(format!("it is at offset {position}, after the end {end} of its log"));
        }
        if position < start {
            return Some(format!("it is at offset {position}, before the start {start} of its log"));
        }
        // Compaction may have removed tombstones that the state has not read, so deleted keys would stay.
        let retention_ms = delete_retention_ms?;
        if position < end && unused_ms > retention_ms {
            return Some(format!(
                "it was unused for {unused_ms} ms, and its log may lack deletions after \
                 delete.retention.ms={retention_ms}"
            ));
        }
        None
    }
}

/// Asks for the current metadata of topics. A broker that lags must not hide a partition, which no task would
/// then read.
pub async fn topic_metadata(
    cluster: &Cluster,
    prepared: &Prepared,
    topics: &[TopicId],
) -> Outcome<BTreeMap<TopicId, TopicMetadata>> {
    let application = &prepared.application;
    let names: BTreeSet<String> = topics.iter().map(|topic| application.topic(*topic).to_string()).collect();
    for name in &names {
        cluster.forget_topic(name);
    }
    let described = cluster.topics(&names, false).await;
    let described = described.map_err(|fault| Interruption::of_request("cannot describe topics", &fault))?;
    let mut metadata = BTreeMap::new();
    for &topic in topics {
        let name = application.topic(topic);
        let partitions_min = prepared.topics[topic.0].map_or(1, |facts| facts.partitions);
        match described.get(&**name) {
            Some(Ok(current)) if TopicMetadata::of(current).partitions >= partitions_min => {
                metadata.insert(topic, TopicMetadata::of(current));
            }
            Some(Err(fault)) => {
                return Err(Interruption::of_request(format_args!("cannot describe topic {name}"), fault));
            }
            _ => {
                let cause = format!("a broker does not know all partitions of topic {name}");
                return Err(Interruption::Retry(cause));
            }
        }
    }
    Ok(metadata)
}

/// Lists the same kind of offset for all partitions. It fails if one of them has a fault.
pub async fn offsets(
    cluster: &Cluster,
    partitions: &BTreeSet<TopicPartition>,
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> Outcome<BTreeMap<TopicPartition, i64>> {
    let wanted: BTreeMap<_, _> = partitions.iter().map(|partition| (partition.clone(), spec)).collect();
    let results = list_offsets(cluster, &wanted, isolation).await;
    let mut offsets = BTreeMap::new();
    for (partition, result) in results {
        let listed = result.map_err(|fault| {
            Interruption::of_request(format_args!("cannot list the offsets of {partition}"), &fault)
        })?;
        offsets.insert(partition, listed.offset);
    }
    Ok(offsets)
}

pub async fn extents(
    cluster: &Cluster,
    partitions: &BTreeSet<TopicPartition>,
) -> Outcome<BTreeMap<TopicPartition, Extent>> {
    let starts = offsets(cluster, partitions, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted).await?;
    let ends = offsets(cluster, partitions, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await?;
    // Both maps have the same partitions, in the same order.
    let both = starts.into_iter().zip(ends.into_values());
    Ok(both.map(|((partition, start), end)| (partition, Extent { start, end })).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_discarded_outside_the_log_or_when_deletions_may_be_gone() {
        let is_kept = |position, unused_ms, retention_ms| {
            Extent { start: 10, end: 20 }.reason_to_discard(position, unused_ms, retention_ms).is_none()
        };
        assert_eq!([0, 9, 10, 20, 21].map(|at| is_kept(at, 5, Some(5))), [true, false, true, true, false]);
        assert_eq!([0, 19, 20].map(|at| is_kept(at, 6, Some(5))), [true, false, true]);
        assert!(is_kept(19, 6, None));
    }
}
