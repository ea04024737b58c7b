//! One round: reads the source, and makes a point of it.

use std::collections::{BTreeMap, BTreeSet};

use klamm_link::fault::Fault;
use klamm_link::rounds::{Fallen, Observation, Span};

use super::faults::Faults;
use super::point::{self, Point};
use super::state::Rounds;
use crate::queries::status::{self, LinkedTopic};
use crate::source::groups::{self, GroupQuery, Groups};
use crate::source::offsets;
use crate::source::topics::{self, Listing};

/// A group costs the source as much as this number of partitions in its metadata.
const COST_OF_GROUP: usize = 10;

type Spans = BTreeMap<String, Result<Vec<Span>, Fault>>;

impl Rounds {
    /// The round of an active link.
    pub(super) async fn observe(&mut self, faults: &mut Faults) -> Result<(), Fault> {
        let link = self.link.clone();
        let source = &link.running.source;
        let time_ms = link.common().host.clock.wall_ms();
        let is_promoting = self.is_promoting();
        let copies = status::topics_of(&link.common().image.get(), link.definition());
        let is_announced = point::announce(&link, &copies, time_ms, self.status.recovery_point_ms).await;

        let query = GroupQuery {
            link: link.definition(),
            selection: &self.selection,
            known: &self.groups,
            requires_stable: is_promoting,
        };
        let groups = groups::read(source, &query).await?;
        let names = copies.keys().filter(|name| !link.is_rest_topic(name)).cloned().collect();
        let mut listing = topics::all(source, link.definition(), &self.selection, &names).await?;
        let mut spans = offsets::of_all(source, &listing).await;

        self.cost = listing.cost + COST_OF_GROUP * groups.offsets.len();
        self.note_later_offsets(&copies, &spans);
        listing.topics.retain(|name, _| copies.get(name).is_none_or(|copy| copy.link.ended.is_none()));
        spans.retain(|name, _| listing.topics.contains_key(name));
        let has_all_topics = check_topics(&listing, &copies, &spans, faults);
        let kept = self.keeper.keep(&link, &listing, &copies, (time_ms, is_promoting), faults).await;
        self.status.settings_ms = self.keeper.settings_ms();
        faults.of_link.extend(groups.fault.clone());
        // A point that waits for a topic which the source has deleted would wait for ever.
        let is_gone = |topic: &str| matches!(listing.topics.get(topic), Some(Err(Fault::Deleted)));
        self.discard_points(|point| point.topics().any(is_gone));
        if has_all_topics && kept && is_announced {
            self.add_point(time_ms, groups, spans, faults);
        }
        // The stop of a partition explains why its watermark has fallen.
        let has_stopped = |name: &str| copies.get(name).is_some_and(|copy| !copy.link.stopped.is_empty());
        faults.of_topics.retain(|name, fault| !matches!(fault, Fault::Fallen { .. }) || !has_stopped(name));
        Ok(())
    }

    fn add_point(&mut self, time_ms: i64, groups: Groups, spans: Spans, faults: &mut Faults) {
        let lacks_groups = groups.fault.is_some();
        let mut topics: BTreeMap<_, _> =
            spans.into_iter().filter_map(|(name, spans)| Some((name, spans.ok()?))).collect();
        // The schemas have no offsets at the source. The point waits for a poll that begins after it.
        let rest_topic =
            self.link.definition().schemas_topic.clone().filter(|name| self.keeper.keeps_rest_topic(name));
        topics.extend(rest_topic.map(|name| (name, vec![Span { log_start: 0, watermark: 0 }])));
        let Groups { offsets, unstable_topics, unread, .. } = groups;
        match self.history.add(Observation { time_ms, offsets, lacks_groups, unstable_topics, topics }) {
            Ok(round) => {
                self.groups = round.offsets.keys().cloned().chain(unread).collect();
                self.status.groups = round.offsets.len() as i32;
                self.status.observed_ms = time_ms;
                self.newest = Point::of(&self.link, round);
            }
            Err(Fallen { topic, watermark, before }) => {
                self.discard_points(|_| true);
                faults.of_topics.insert(topic, Fault::Fallen { watermark, before });
            }
        }
    }

    fn discard_points(&mut self, is_outdated: impl Fn(&Point) -> bool) {
        self.awaited.take_if(|point| is_outdated(point));
        self.newest.take_if(|point| is_outdated(point));
    }

    /// The round of a link that has ended.
    pub(super) async fn watch_ended(&mut self) -> Result<(), Fault> {
        let link = self.link.clone();
        let time_ms = link.common().host.clock.wall_ms();
        let copies = status::topics_of(&link.common().image.get(), link.definition());
        let names: BTreeSet<String> =
            copies.keys().filter(|name| !link.is_rest_topic(name)).cloned().collect();
        // A source that is switched off is no fault any more.
        if let Ok(listing) = topics::some(&link.running.source, names.into_iter().collect()).await {
            self.cost = listing.cost;
            let spans = offsets::of_all(&link.running.source, &listing).await;
            self.note_later_offsets(&copies, &spans);
            let is_listed = listing.topics.values().all(|topic| matches!(topic, Ok(_) | Err(Fault::Deleted)));
            if is_listed && spans.values().all(Result::is_ok) {
                self.status.observed_ms = time_ms;
            }
        }
        Ok(())
    }

    /// Compares the source's ends of writable topics with the ends of their copies.
    fn note_later_offsets(&mut self, copies: &BTreeMap<String, LinkedTopic>, spans: &Spans) {
        self.later_offsets.retain(|name, _| copies.get(name).is_some_and(|copy| copy.link.ended.is_some()));
        for (name, copy) in copies {
            let Some(ended) = copy.link.ended.filter(|ended| ended.copied_end_sum >= 0) else { continue };
            if let Some(Ok(spans)) = spans.get(name) {
                let sum = spans.iter().fold(0i64, |sum, span| sum.saturating_add(span.watermark));
                self.later_offsets.insert(name.clone(), (sum - ended.copied_end_sum).max(0));
            }
        }
    }
}

/// Notes the faults of the listed topics. Returns false if one of them may have results that the round lacks.
fn check_topics(
    listing: &Listing,
    copies: &BTreeMap<String, LinkedTopic>,
    spans: &Spans,
    faults: &mut Faults,
) -> bool {
    let mut has_all = true;
    for (name, listed) in &listing.topics {
        let copy = copies.get(name);
        let fault = match (listed, spans.get(name)) {
            (Err(Fault::Deleted), _) if copy.is_none() => Fault::Missing,
            (Err(fault), _) | (_, Some(Err(fault))) => fault.clone(),
            // A topic cannot lose partitions. Without topic ids, the leaders of those that are gone cannot tell.
            (Ok(topic), _)
                if copy.is_some_and(|copy| copy.image.num_partitions() > topic.partitions.len()) =>
            {
                Fault::FewerPartitions
            }
            _ => continue,
        };
        has_all &= matches!(fault, Fault::Deleted | Fault::Missing);
        faults.of_topics.insert(name.clone(), fault);
    }
    has_all
}
