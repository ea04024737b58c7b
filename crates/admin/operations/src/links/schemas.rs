//! Decides whether a link copies the schemas, and checks that this cluster's Schema Registry can serve them.
//!
//! Nothing has to be prepared. A registry writes no record before its first change, so the link adopts its topic. After a
//! deletion of that topic, a running registry writes its highest ids again. The link then replaces the topic.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use klamm_client_core::Cluster;
use klamm_link::selection::SCHEMAS_TOPIC;
use klamm_wire::link::{LinkDefinition, LinkFault, LinkedTopicChange, SourceSurvey};
use serde_json::Value;

use super::observed::{Answers, Observed};
use crate::brokers::layout::Layout;
use crate::brokers::{ask, offsets};
use crate::cluster::settings;
use crate::schemas::stored;
use crate::{Fault, FaultKind, Result};

const LISTENERS: &str = "klamm.schema.registry.listeners";
const TOPIC: &str = "klamm.schema.registry.topic";
/// The beginning of the subjects under which Klamm's registry stores its highest ids.
const HIGHEST_ID: &str = "__highest_schema_id";
/// Maximum time for which the first round of a link is awaited.
const ADOPTION_WAIT: Duration = Duration::from_secs(5);
const ADOPTION_PAUSE: Duration = Duration::from_millis(50);

/// Decides for a new link whose options do not mention schemas, and that was surveyed with them. Returns a warning.
pub(super) fn keep_if_needed(link: &mut LinkDefinition, survey: &mut SourceSurvey) -> Option<String> {
    if !survey.schemas_link.is_empty() {
        return None;
    }
    let topic = survey.topics.iter().find(|topic| topic.name == SCHEMAS_TOPIC);
    // Such a fault passes, and hides whether there are schemas. It refuses the link for now.
    if topic.is_some_and(|topic| ["source", "unreachable"].contains(&topic.fault.kind.as_str())) {
        return None;
    }
    let topic = topic.filter(|topic| topic.offsets > 0);
    if topic.is_some_and(|topic| topic.fault.is_none()) {
        return Some(
            "The source has schemas, so the link copies them. This cluster's registry is read-only until they are \
             promoted. --no-schemas leaves them out."
                .to_owned(),
        );
    }
    let warning = topic.map(|topic| {
        format!(
            "The schemas of the source cannot be copied: {}. The id in a copied record may mean another schema in this \
             cluster. {}",
            topic.fault.cause, topic.fault.remedy
        )
    });
    link.schemas_topic = None;
    survey.topics.retain(|topic| topic.name != SCHEMAS_TOPIC);
    warning
}

/// Checks a link that begins to copy schemas. What the user may not see is left to the brokers. Returns the topic of this
/// cluster that the link has to replace.
///
/// # Errors
/// The topic has schemas or settings already.
pub(super) async fn check_target(
    cluster: &Cluster,
    link: &LinkDefinition,
    survey: &mut SourceSurvey,
    warnings: &mut Vec<String>,
) -> Result<Option<LinkedTopicChange>> {
    let Some(topic) = link.schemas_topic.as_ref().filter(|_| survey.schemas_link.is_empty()) else {
        return Ok(None);
    };
    let layout = Layout::of(cluster, [topic]).await?;
    warnings.extend(of_other_registries(cluster, &layout, topic).await);
    let Some(replaced) = replaceable(cluster, &layout, topic).await? else { return Ok(None) };
    let conflicting = survey.topics.iter_mut().filter(|it| it.name == *topic && it.fault.kind == "conflict");
    conflicting.for_each(|it| it.fault = LinkFault::default());
    warnings.push(format!(
        "The topic {topic} of this cluster has no schemas or settings, so the link replaces it."
    ));
    Ok(Some(replaced))
}

/// `None` if the topic has never had records, so that a link can adopt it.
async fn replaceable(cluster: &Cluster, layout: &Layout, topic: &str) -> Result<Option<LinkedTopicChange>> {
    let mut has_records = false;
    for (id, range) in offsets::ranges(cluster, layout, &Vec::from_iter(layout.partition_ids())).await {
        let Some(range) = range.ok().filter(|range| range.end > 0) else { continue };
        let mut has_content = false;
        let read = stored::read(cluster, &id, range, &mut |key, _| has_content |= !is_dispensable(key)).await;
        if has_content || read.is_err() {
            return Err(has_schemas(topic));
        }
        has_records = true;
    }
    if !has_records {
        return Ok(None);
    }
    let topic_id = layout.topic(topic)?.id;
    Ok(Some(LinkedTopicChange { name: topic.to_owned(), topic_id, ..Default::default() }))
}

/// Waits for the link to adopt the topic. Returns it if the registry has written its highest ids there since
/// [`check_target`]. The link itself reports all other faults.
pub(super) async fn taken_meanwhile(cluster: &Cluster, link: &LinkDefinition) -> Option<LinkedTopicChange> {
    let topic = link.schemas_topic.as_ref().filter(|_| link.state == LinkDefinition::ACTIVE)?;
    let began = Instant::now();
    while began.elapsed() < ADOPTION_WAIT {
        let observed = Observed::load(cluster, &link.name).await.ok()?;
        match observed.sources.get(topic).map_or("", |source| &source.fault.kind) {
            "" if !observed.topics.contains_key(topic) => tokio::time::sleep(ADOPTION_PAUSE).await,
            "conflict" => {
                return replaceable(cluster, &Layout::of(cluster, [topic]).await.ok()?, topic).await.ok()?;
            }
            _ => break,
        }
    }
    None
}

/// Whether a registry writes such a record by itself.
fn is_dispensable(key: &Value) -> bool {
    let is_mark = key["subject"].as_str().is_some_and(|subject| subject.contains(HIGHEST_ID));
    key["keytype"] == "NOOP" || (key["keytype"] == "DELETE_SUBJECT" && is_mark)
}

/// The other links from the same source. All their records have the ids of one registry.
#[derive(Default)]
pub(super) struct Siblings {
    /// Those that still copy other topics than schemas.
    pub copying: Vec<String>,
    /// One that copies only schemas any more.
    pub with_only_schemas: Option<String>,
}

impl Siblings {
    pub async fn of(cluster: &Cluster, link: &LinkDefinition) -> Result<Siblings> {
        let mut siblings = Siblings::default();
        let is_sibling =
            |it: &Observed| it.link.name != link.name && it.link.source_cluster_id == link.source_cluster_id;
        for other in Answers::load(cluster, "", None).await?.all_merged().filter(is_sibling) {
            // A link that has just been created has no topics yet.
            let is_new = other.link.state == LinkDefinition::ACTIVE
                && other.topics.is_empty()
                && other.recovery_point_ms().is_none();
            if is_new || other.linked().any(|topic| !other.is_schemas(&topic.name)) {
                siblings.copying.push(other.link.name);
            } else if other.linked().next().is_some() {
                siblings.with_only_schemas = Some(other.link.name);
            }
        }
        Ok(siblings)
    }
}

async fn of_other_registries(cluster: &Cluster, layout: &Layout, topic: &String) -> Vec<String> {
    let topics = ask::each(layout.brokers.keys().copied(), |id| topic_of_registry(cluster, id)).await;
    let others: BTreeSet<String> =
        topics.into_values().flatten().flatten().filter(|it| it != topic).collect();
    let warning = |other: String| {
        format!(
            "The Schema Registry in this cluster's brokers uses the topic {other}, so it will not serve the schemas \
             that are copied to {topic}. Set {TOPIC}={topic}, or run `klamm schema-registry` for that topic."
        )
    };
    others.into_iter().map(warning).collect()
}

/// A warning if the source does not show the topic of its schemas. Hosted registries keep it in another cluster.
pub(super) fn missing_at_source(link: &LinkDefinition, has_topic: &dyn Fn(&str) -> bool) -> Option<String> {
    let topic = link.schemas_topic.as_ref().filter(|_| link.registry_url.is_none())?;
    (!has_topic(topic)).then(|| {
        format!(
            "No schemas are copied until the source has the topic {topic}. Name another topic with --schemas-topic, \
             or the REST API of the source's registry with --schemas-from URL."
        )
    })
}

fn has_schemas(topic: &str) -> Fault {
    let message = format!(
        "the topic {topic} of this cluster already has schemas or settings of a registry, and the source's ids \
         cannot be merged with them"
    );
    Fault::new(FaultKind::Conflict, message).with_remedy(format!(
        "If nothing needs them, run `klamm topic delete {topic}`. Otherwise, leave the schemas out with --no-schemas, \
         or use a new cluster."
    ))
}

/// `None` if the broker runs no registry.
async fn topic_of_registry(cluster: &Cluster, broker: i32) -> Result<Option<String>> {
    match settings::of_broker(cluster, broker, LISTENERS).await? {
        Some(listeners) if !listeners.is_empty() => settings::of_broker(cluster, broker, TOPIC).await,
        _ => Ok(None),
    }
}
