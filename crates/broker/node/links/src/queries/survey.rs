//! The preview of a link. It makes each kind of request that the link would make, so it finds missing rights.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::ErrorCode;
use klamm_link::definition::{self, to_list};
use klamm_link::fault::Fault;
use klamm_link::rounds::Span;
use klamm_link::selection::{self, Selection};
use klamm_link::topic_settings::CopiedSettings;
use klamm_metadata::ApiError;
use klamm_wire::link::{LinkDefinition, LinkQuery, SourceSurvey, SurveyedTopic};
use klamm_wire::{ApiKey, DescribeLogDirsRequest};

use super::{adoption, status};
use crate::Links;
use crate::source::groups::{self, GroupQuery};
use crate::source::topics::{self, Listing};
use crate::source::{offsets, records, registry, settings, topic_fault};
use crate::state::source::Source;

struct Surveyor<'a> {
    links: &'a Links,
    link: &'a LinkDefinition,
    selection: &'a Selection,
    source: &'a Source,
    /// The topics that the link has already, and those that it has had.
    linked: BTreeSet<String>,
    ended: BTreeSet<String>,
}

pub async fn run(links: &Links, query: &LinkQuery) -> Result<SourceSurvey, ApiError> {
    let link = &with_client(links, query)?;
    let selection =
        &Selection::of(link).map_err(|bad| ApiError::new(ErrorCode::InvalidRequest, bad.to_string()))?;
    let source = &Source::new(&links.common, link);
    let mut surveyor =
        Surveyor { links, link, selection, source, linked: BTreeSet::new(), ended: BTreeSet::new() };
    for (name, topic) in status::topics_of(&links.common.image.get(), link) {
        let names = if topic.link.ended.is_some() { &mut surveyor.ended } else { &mut surveyor.linked };
        names.insert(name);
    }
    let failed =
        |fault: Fault| SourceSurvey { faults: vec![fault.report(&link.name, "")], ..Default::default() };
    Ok(surveyor.survey().await.unwrap_or_else(failed))
}

/// The link of a query, with the stored client properties if it asks for them.
fn with_client(links: &Links, query: &LinkQuery) -> Result<LinkDefinition, ApiError> {
    if !query.keeps_client {
        return Ok(query.definition.clone());
    }
    let stored = &status::running(links, &query.link.name)?.definition;
    if !definition::has_same_addresses(stored, &query.definition) {
        let message =
            "A new address needs the client properties again, because the stored ones contain secrets.";
        return Err(ApiError::new(ErrorCode::InvalidRequest, message));
    }
    Ok(LinkDefinition { client: stored.client.clone(), ..query.definition.clone() })
}

impl Surveyor<'_> {
    async fn survey(&self) -> Result<SourceSurvey, Fault> {
        let Surveyor { link, selection, source, .. } = *self;
        let mut listing = topics::all(source, link, selection, &self.linked).await?;
        listing.topics.retain(|name, _| !self.ended.contains(name));
        let query = GroupQuery { link, selection, known: &BTreeSet::new(), requires_stable: false };
        let groups = groups::read(source, &query).await?;
        let mut faults = Vec::from_iter(groups.fault);
        let mut survey = SourceSurvey {
            cluster_id: source.cluster_id(),
            brokers: listing.brokers.len() as i32,
            topics: self.topics(&listing).await,
            ..SourceSurvey::default()
        };
        let mut unselected = BTreeSet::new();
        for (group, offsets) in groups.offsets {
            let topics = offsets.into_iter().filter(|it| it.offset >= 0).map(|it| it.topic);
            let (inside, outside): (Vec<_>, Vec<_>) =
                topics.partition(|topic| listing.topics.contains_key(topic));
            if !inside.is_empty() {
                survey.groups.push(group);
                unselected.extend(
                    outside.into_iter().filter(|it| !selection::is_internal(it) && !self.ended.contains(it)),
                );
            }
        }
        survey.unselected_topics = unselected.into_iter().collect();
        if link.copies_acls {
            survey.acls = settings::acls(source, &listing)
                .await
                .map_err(|fault| faults.push(fault))
                .unwrap_or_default();
        }
        let subjects = registry::count_subjects(&self.links.common, link).await;
        survey.subjects = subjects.map_err(|fault| faults.push(fault)).unwrap_or(-1);
        survey.faults = faults.iter().map(|fault| fault.report(&link.name, "")).collect();
        Ok(survey)
    }

    async fn topics(&self, listing: &Listing) -> Vec<SurveyedTopic> {
        let target = self.links.common.settings().to_arc();
        let names: Vec<&String> = listing.found().map(|(name, _)| name).collect();
        let mut settings = settings::of_topics(self.source, self.link, &target, listing, &names).await;
        let mut spans = offsets::of_all(self.source, listing).await;
        let unreadable = records::unreadable_topics(self.source, listing, &spans).await;
        let sizes = sizes(self.source, listing).await;
        let mut topics = Vec::new();
        for (name, listed) in &listing.topics {
            let mut topic = SurveyedTopic { name: name.clone(), ..SurveyedTopic::default() };
            topic.bytes = sizes.as_ref().map_or(-1, |sizes| sizes.get(name).copied().unwrap_or(0));
            let checked = match (listed, spans.remove(name), settings.remove(name)) {
                (Err(Fault::Deleted), ..) if !self.linked.contains(name) => Err(Fault::Missing),
                (Err(fault), ..) => Err(fault.clone()),
                _ if unreadable.contains(name) => {
                    Err(topic_fault(ApiKey::Fetch, name, ErrorCode::TopicAuthorizationFailed))
                }
                (Ok(listed), Some(spans), Some(settings)) => {
                    topic.partitions = listed.partitions.len() as i32;
                    self.check(&mut topic, spans, settings).await
                }
                (Ok(_), ..) => Err(topic_fault(ApiKey::Metadata, name, ErrorCode::UnknownTopicOrPartition)),
            };
            topic.fault = checked.err().map(|fault| fault.report(&self.link.name, name)).unwrap_or_default();
            topics.push(topic);
        }
        topics
    }

    async fn check(
        &self,
        topic: &mut SurveyedTopic,
        spans: Result<Vec<Span>, Fault>,
        settings: Result<CopiedSettings, Fault>,
    ) -> Result<(), Fault> {
        let CopiedSettings { configs, skipped } = settings?;
        if let Err(fault) = self.links.common.settings().check_topic_configs(&configs) {
            return Err(Fault::Conflict {
                cause: format!("this cluster refuses the topic's settings: {fault}"),
            });
        }
        topic.configs = to_list(configs);
        topic.skipped_configs = to_list(skipped);
        if !self.linked.contains(&topic.name) {
            adoption::check(self.links, &topic.name, topic.partitions as usize).await?;
        }
        topic.offsets =
            spans?.iter().map(|span| (span.watermark - span.log_start).max(0)).fold(0, i64::saturating_add);
        Ok(())
    }
}

/// The bytes of each topic at its leaders; `None` if a broker does not tell.
async fn sizes(source: &Source, listing: &Listing) -> Option<BTreeMap<String, i64>> {
    let mut sizes = BTreeMap::<String, i64>::new();
    for (id, address) in &listing.brokers {
        let (response, _) =
            source.call(address, DescribeLogDirsRequest { topics: None, ..Default::default() }).await.ok()?;
        // Old versions answer without any directory if the right is missing.
        if response.error_code != 0 || response.results.is_empty() {
            return None;
        }
        for topic in response.results.into_iter().flat_map(|directory| directory.topics) {
            let is_led = |index| {
                listing.topic(&topic.name).is_some()
                    && listing.leader(&topic.name, index).is_ok_and(|(leader, _)| leader.id == *id)
            };
            let led = topic.partitions.iter().filter(|it| !it.is_future_key && is_led(it.partition_index));
            let size = sizes.entry(topic.name.clone()).or_default();
            *size = led.fold(*size, |sum, it| sum.saturating_add(it.partition_size));
        }
    }
    Some(sizes)
}
