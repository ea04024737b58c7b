//! Describes and creates topics.

use klamm_base::{ErrorCode, Uuid};
use klamm_client_core::admin::configs::{self, Resource, ResourceType};
use klamm_client_core::admin::topics::{self, CreatableTopic, CreatableTopicConfig};
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::{ClientFault, Cluster};
use klamm_streams_task::plan::TopicKind;

use crate::error::{Error, ErrorKind, Result};
use crate::settings::InternalTopics;

/// Maximum number of partitions in one response to the description of topics.
const PARTITIONS_PER_RESPONSE: i32 = 2000;

/// A topic as it exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicFacts {
    pub partitions: i32,
    /// Zero if the cluster has no topic ids.
    pub id: Uuid,
    /// `None` if the application may not read the topic's settings. Kafka's default is one day.
    pub delete_retention_ms: Option<i64>,
    /// Set if the topic is known to delete all records after this time.
    pub retention_ms: Option<i64>,
    /// Maximum size of a batch, if it is known (Kafka: `max.message.bytes`).
    pub batch_bytes_max: Option<usize>,
}

/// The error for a failed request. `action` completes "cannot", as in "list the topics".
pub fn failure(action: &str, fault: &ClientFault) -> Error {
    Error::new(ErrorKind::Cluster, format!("cannot {action}: {fault}"))
}

/// Asks the cluster for each topic; `None` if it does not exist. For all topics of a plan, pass
/// `Application::topics`. The broker creates internal topics only after a member has joined, and other
/// brokers learn of them a little later.
pub fn describe<'a>(
    cluster: &'a Cluster,
    names: &'a [std::sync::Arc<str>],
) -> BoxFuture<'a, Result<Vec<Option<TopicFacts>>>> {
    Box::pin(async move {
        let names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let mut distinct = names.clone();
        distinct.sort();
        distinct.dedup();
        let described = topics::describe_topics(cluster, &distinct, PARTITIONS_PER_RESPONSE).await;
        let described = described.map_err(|fault| failure("describe the topics", &fault))?;
        let mut existing = Vec::new();
        for (name, result) in &described {
            if result.is_ok() {
                existing.push(resource(name));
            }
        }
        let settings = if existing.is_empty() {
            configs::ByResource::new()
        } else {
            let settings = configs::describe_configs(cluster, &existing).await;
            settings.map_err(|fault| failure("describe the topics", &fault))?
        };
        let facts = |name: &String| {
            let topic = match described.get(name) {
                Some(Ok(topic)) => topic,
                Some(Err(fault)) if fault.error_code() != Some(ErrorCode::UnknownTopicOrPartition) => {
                    return Err(failure(&format!("describe topic {name}"), fault));
                }
                _ => return Ok(None),
            };
            // The application may lack the right to read the settings, which are then unknown.
            let all = settings.get(&resource(name)).and_then(|all| all.as_deref().ok()).unwrap_or_default();
            let setting = |name: &str| all.iter().find(|entry| entry.name == name)?.value.as_deref();
            let deletes = setting("cleanup.policy").is_some_and(|policy| policy.contains("delete"));
            let retention_ms = setting("retention.ms").and_then(|text| text.parse().ok());
            Ok(Some(TopicFacts {
                partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
                id: topic.id,
                delete_retention_ms: setting("delete.retention.ms").and_then(|text| text.parse().ok()),
                retention_ms: retention_ms.filter(|ms: &i64| deletes && *ms >= 0),
                batch_bytes_max: setting("max.message.bytes").and_then(|text| text.parse().ok()),
            }))
        };
        names.iter().map(facts).collect()
    })
}

fn resource(topic: &str) -> Resource {
    Resource { kind: ResourceType::Topic, name: topic.to_owned() }
}

/// A warning for each setting with the prefix `topic.` that one of these existing topics has with another
/// value.
pub async fn unapplied(
    cluster: &Cluster,
    existing: &[(&str, TopicKind)],
    internal: &InternalTopics,
) -> Result<Vec<String>> {
    let mut resources = Vec::new();
    let mut wanted = Vec::new();
    for &(name, kind) in existing {
        let settings = internal.given_settings(kind);
        if !settings.is_empty() {
            resources.push(resource(name));
            wanted.push(settings);
        }
    }
    let mut warnings = Vec::new();
    if resources.is_empty() {
        return Ok(warnings);
    }
    let found = configs::describe_configs(cluster, &resources).await;
    let found = found.map_err(|fault| failure("describe the topics", &fault))?;
    for (resource, settings) in resources.iter().zip(wanted) {
        let all = found.get(resource).and_then(|all| all.as_deref().ok()).unwrap_or_default();
        for (name, value) in settings {
            let entry = all.iter().find(|entry| entry.name == name);
            let Some(actual) = entry.and_then(|entry| entry.value.as_deref()) else { continue };
            if actual != value.trim() {
                let topic = &resource.name;
                warnings.push(format!(
                    "topic.{name} applies only to new topics, and {topic} has {actual}; change it with \
                     kafka-configs"
                ));
            }
        }
    }
    Ok(warnings)
}

pub fn creatable(name: &str, kind: TopicKind, partitions: i32, internal: &InternalTopics) -> CreatableTopic {
    let settings = internal.settings(kind).into_iter();
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: partitions,
        replication_factor: internal.replication_factor,
        configs: settings.map(|(name, value)| CreatableTopicConfig { name, value: Some(value) }).collect(),
        ..CreatableTopic::default()
    }
}

/// Creates topics, and returns `max.message.bytes` of those for which the cluster reports it. A topic may
/// exist already.
pub async fn create(
    cluster: &Cluster,
    wanted: Vec<CreatableTopic>,
    validate_only: bool,
) -> Result<Vec<(String, usize)>> {
    let results = topics::create_topics(cluster, wanted, validate_only).await;
    let mut limits = Vec::new();
    let mut problems = Vec::new();
    for (name, result) in results.map_err(|fault| failure("create the internal topics", &fault))? {
        match result {
            Ok(created) => {
                let mut settings = created.configs.into_iter().flatten();
                let entry = settings.find(|entry| entry.name == "max.message.bytes");
                if let Some(text) = entry.and_then(|entry| entry.value)
                    && let Ok(limit) = text.parse::<usize>()
                {
                    limits.push((name, limit));
                }
            }
            Err(fault) if fault.error_code() == Some(ErrorCode::TopicAlreadyExists) => {}
            Err(fault) if fault.error_code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                return Err(failure(&format!("create {name} without the right Create for it"), &fault));
            }
            Err(fault) => problems.push(format!("{name}: {fault}")),
        }
    }
    if problems.is_empty() {
        return Ok(limits);
    }
    let message =
        format!("cannot create internal topics with replication.factor and topic.*: {}", problems.join("; "));
    Err(Error::new(ErrorKind::Cluster, message))
}
