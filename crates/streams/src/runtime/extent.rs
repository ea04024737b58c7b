//! The offsets that a partition has, and whether local state can continue with them.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{CollectByInserting, SortedMap, TopicPartition, Uuid};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_client_core::{Cluster, Topic};
use klamm_streams_task::plan::TopicId;

use super::interruption::{Interruption, Outcome};
use crate::cluster::Prepared;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Extent {
    pub start: i64,
    /// The high watermark, since an open transaction before it may still commit.
    pub end: i64,
}

/// What the cluster says about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape {
    /// `None` if the cluster has no ids.
    pub id: Option<Uuid>,
    pub partitions: i32,
}

impl Shape {
    pub fn of(topic: &Topic) -> Shape {
        Shape { id: Some(topic.id).filter(|id| *id != Uuid::ZERO), partitions: topic.partitions.len() as i32 }
    }
}

impl Extent {
    /// Why state with all records before `position` cannot be completed from this log. It was last complete `unused_ms` ago.
    pub fn objection(
        self,
        position: i64,
        unused_ms: i64,
        delete_retention_ms: Option<i64>,
    ) -> Option<String> {
        let Extent { start, end } = self;
        match delete_retention_ms {
            _ if position == 0 => None,
            _ if position > end => {
                Some(format!("it is at offset {position}, after the end {end} of its log"))
            }
            _ if position < start => {
                Some(format!("it is at offset {position}, before the start {start} of its log"))
            }
            Some(retention_ms) if position < end && unused_ms > retention_ms => Some(format!(
                "it was unused for {unused_ms} ms, and its log may lack deletions after delete.retention.ms={retention_ms}"
            )),
            _ => None,
        }
    }
}

/// Asks for the current metadata of topics. A broker that lags must not hide a partition, which no task would then read.
pub async fn shapes(
    cluster: &Cluster,
    prepared: &Prepared,
    topics: &[TopicId],
) -> Outcome<SortedMap<TopicId, Shape>> {
    let application = &prepared.application;
    let names: BTreeSet<String> =
        topics.iter().map(|topic| application.topic(*topic).to_string()).collect_by_inserting();
    names.iter().for_each(|name| cluster.forget_topic(name));
    let found = cluster.topics(&names, false).await;
    let found = found.map_err(|fault| Interruption::of_request("cannot describe topics", &fault))?;
    let shape = |&topic: &TopicId| {
        let name = application.topic(topic);
        let known = prepared.topics[topic.0].map_or(1, |it| it.partitions);
        match found.get(&**name) {
            Some(Ok(found)) if Shape::of(found).partitions >= known => Ok((topic, Shape::of(found))),
            Some(Err(fault)) => {
                Err(Interruption::of_request(format_args!("cannot describe topic {name}"), fault))
            }
            _ => Err(Interruption::Retry(format!("a broker does not know all partitions of topic {name}"))),
        }
    };
    topics.iter().map(shape).collect()
}

pub async fn offsets(
    cluster: &Cluster,
    partitions: &BTreeSet<TopicPartition>,
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> Outcome<SortedMap<TopicPartition, i64>> {
    let wanted: BTreeMap<_, _> = partitions.iter().map(|it| (it.clone(), spec)).collect_by_inserting();
    let found = list_offsets(cluster, &wanted, isolation).await.into_iter();
    found
        .map(|(partition, found)| match found {
            Ok(found) => Ok((partition, found.offset)),
            Err(fault) => {
                Err(Interruption::of_request(format_args!("cannot list the offsets of {partition}"), &fault))
            }
        })
        .collect()
}

pub async fn extents(
    cluster: &Cluster,
    partitions: &BTreeSet<TopicPartition>,
) -> Outcome<SortedMap<TopicPartition, Extent>> {
    let starts = offsets(cluster, partitions, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted).await?;
    let ends = offsets(cluster, partitions, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await?;
    let both = starts.into_iter().zip(ends.into_values());
    Ok(both.map(|((partition, start), end)| (partition, Extent { start, end })).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_discarded_outside_the_log_or_when_deletions_may_be_gone() {
        let is_kept = |position, unused_ms, retention_ms| {
            Extent { start: 10, end: 20 }.objection(position, unused_ms, retention_ms).is_none()
        };
        assert_eq!([0, 9, 10, 20, 21].map(|at| is_kept(at, 5, Some(5))), [true, false, true, true, false]);
        assert_eq!([0, 19, 20].map(|at| is_kept(at, 6, Some(5))), [true, false, true]);
        assert!(is_kept(19, 6, None));
    }
}
