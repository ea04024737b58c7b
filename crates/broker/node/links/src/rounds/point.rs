//! A round that waits until the copies have reached its watermarks.

use std::collections::BTreeMap;

use klamm_base::{TopicIdPartition, Uuid};
use klamm_link::copier::has_repartition_name;
use klamm_link::definition;
use klamm_link::rounds::{GroupOffset, Observation};
use klamm_link::topic::TopicLink;
use klamm_metadata::MetadataImage;
use klamm_wire::link::{AwaitedPartition, ProgressQuery, RoundsStatus};

use crate::Link;
use crate::queries::progress;
use crate::queries::status::LinkedTopic;

pub struct Point {
    pub round: Observation,
    /// The ids of its topics in this cluster.
    pub ids: BTreeMap<String, Uuid>,
    /// The partitions that have not reached their watermarks.
    behind: Vec<AwaitedPartition>,
    /// A copy will never reach it.
    is_missed: bool,
}

/// The log starts that leaders have confirmed since a time.
#[derive(Default)]
pub struct LogStarts {
    pub since_ms: i64,
    pub confirmed: BTreeMap<TopicIdPartition, i64>,
}

impl Point {
    /// `None` if a topic has no copy with all its partitions yet.
    pub fn of(link: &Link, round: Observation) -> Option<Point> {
        let image = link.common().image.get();
        let mut ids = BTreeMap::new();
        let mut behind = Vec::new();
        for (name, spans) in &round.topics {
            let topic_id = linked_id(&image, link, name)?;
            image.topics.partition(topic_id, spans.len() as i32 - 1)?;
            ids.insert(name.clone(), topic_id);
            behind.extend((0..).zip(spans).map(|(index, span)| AwaitedPartition {
                topic_id,
                index,
                watermark: span.watermark,
                ..AwaitedPartition::default()
            }));
        }
        Some(Point { round, ids, behind, is_missed: false })
    }

    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.ids.keys().map(String::as_str)
    }

    /// False once one of its topics has ended, has been deleted or replaced in this cluster, or has missed it.
    pub fn is_possible(&self, link: &Link) -> bool {
        let image = link.common().image.get();
        !self.is_missed && self.ids.iter().all(|(name, id)| linked_id(&image, link, name) == Some(*id))
    }

    /// Asks the leaders. Returns the partition that is furthest behind, if any.
    pub async fn poll(&mut self, link: &Link, recovery_point_ms: i64) -> Option<AwaitedPartition> {
        let partitions = std::mem::take(&mut self.behind);
        let query = ProgressQuery { round: self.round.time_ms, recovery_point_ms, partitions };
        let behind = progress::ask(&link.links, &definition::id_of(link.definition()), query).await;
        self.is_missed = behind.iter().any(|(_, end)| *end == progress::MISSED_END);
        let furthest = behind
            .iter()
            .max_by_key(|(awaited, end)| awaited.watermark.saturating_sub(*end))
            .map(|(awaited, _)| awaited.clone());
        self.behind = behind.into_iter().map(|(awaited, _)| awaited).collect();
        furthest
    }

    /// Checks what the commit of its offsets relies on. [`klamm_link::rounds::History::add`] has lowered or dropped the
    /// offsets that the source's partitions do not have.
    pub fn assert_reached(&self) {
        let time_ms = self.round.time_ms;
        assert!(
            self.behind.is_empty(),
            "invariant 78: the point of {time_ms} is applied while {} partitions are behind it",
            self.behind.len()
        );
        for (group, offsets) in &self.round.offsets {
            for GroupOffset { topic, partition, offset, .. } in offsets {
                let span = self.round.topics.get(topic).and_then(|spans| spans.get(*partition as usize));
                let watermark = span.map_or(-1, |span| span.watermark);
                assert!(
                    (0..=watermark).contains(offset),
                    "invariant 79: the group {group} gets the offset {offset} of {topic}-{partition}, whose watermark \
                     at {time_ms} is {watermark}"
                );
            }
        }
    }
}

/// Tells some leaders that a round begins. Those of compacted copies need the recovery point to decide whether they are
/// stale, also while no point is awaited. Those of repartition topics accept only the rounds that they have been told.
///
/// Returns false if one of the latter may receive the announcement too late, after the round has read its offsets.
pub async fn announce(
    link: &Link,
    copies: &BTreeMap<String, LinkedTopic>,
    round: i64,
    recovery_point_ms: i64,
) -> bool {
    let image = link.common().image.get().into_inner();
    let is_compacted =
        |name: &str| image.configs.topic(name).get("cleanup.policy").is_some_and(|it| it.contains("compact"));
    let mut partitions = Vec::new();
    for (name, copy) in copies.iter().filter(|(_, copy)| copy.link.ended.is_none()) {
        if is_compacted(name) || has_repartition_name(name) {
            let asked =
                |(index, _)| AwaitedPartition { topic_id: copy.image.id, index, ..Default::default() };
            partitions.extend(copy.image.partitions().map(asked));
        }
    }
    let query = ProgressQuery { round, recovery_point_ms, partitions };
    let untold = progress::ask(&link.links, &definition::id_of(link.definition()), query).await;
    !untold
        .iter()
        .any(|(it, _)| image.topics.name(it.topic_id).is_some_and(|name| has_repartition_name(name)))
}

/// Names the awaited partition in the status. Returns whether it is another one than before.
pub fn set_awaited(status: &mut RoundsStatus, link: &Link, awaited: Option<&AwaitedPartition>) -> bool {
    let name = awaited.and_then(|awaited| link.common().image.get().topics.name(awaited.topic_id).cloned());
    let before = std::mem::replace(&mut status.awaited_topic, name.as_deref().unwrap_or_default().to_owned());
    status.awaited_partition = awaited.map_or(0, |awaited| awaited.index);
    status.awaited_watermark = awaited.map_or(0, |awaited| awaited.watermark);
    before != status.awaited_topic
}

/// The id of a topic that the link copies now.
fn linked_id(image: &MetadataImage, link: &Link, name: &str) -> Option<Uuid> {
    let topic = TopicLink::of(image.configs.topic(name))?;
    image.topics.id(name).filter(|_| topic.is_of(link.definition()) && topic.ended.is_none())
}
