//! Reads the settings of topics in one cluster.

use std::collections::BTreeMap;

use klamm_client_core::admin::configs::{Resource, ResourceType, describe_configs};
use klamm_client_core::{Cluster, ErrorCode};
use klamm_connect_api::{Failure, FailureKind};

use super::selection::TopicConfig;
use crate::clients::Side;
use crate::requests::{failure, is_error};

/// The settings of each topic, or why they cannot be read.
type Configs = BTreeMap<String, Result<Vec<TopicConfig>, String>>;

/// Maximum number of topics in a request. A response has all their settings, and brokers limit its size.
const TOPICS_PER_REQUEST: usize = 500;

/// Without the comparison, nothing notices a copy that removes records, so the user has to rule that out first.
const WITHOUT_COMPARISON: &str = "Or make sure yourself that each copy has the cleanup.policy and at least the \
                                  retention of its original, and set sync.topic.configs.enabled=false";

/// Adds to the reason why a comparison holds a topic how to do without comparisons.
pub fn with_alternative(reason: &str) -> String {
    format!("{}. {WITHOUT_COMPARISON}", reason.trim_end_matches('.'))
}

pub fn topic_resource(name: String) -> Resource {
    Resource { kind: ResourceType::Topic, name }
}

/// Asks for the settings of topics. Leaves out the topics that do not exist.
///
/// # Errors
/// The cluster has not answered.
pub async fn configs(cluster: &Cluster, names: Vec<String>, side: Side) -> Result<Configs, Failure> {
    let mut configs = BTreeMap::new();
    for chunk in names.chunks(TOPICS_PER_REQUEST) {
        configs.extend(request_configs(cluster, chunk, side).await?);
    }
    Ok(configs)
}

async fn request_configs(cluster: &Cluster, names: &[String], side: Side) -> Result<Configs, Failure> {
    let mut configs = BTreeMap::new();
    let side = side.name();
    let resources = Vec::from_iter(names.iter().cloned().map(topic_resource));
    let described = describe_configs(cluster, &resources).await;
    let failed =
        |fault| failure(format_args!("cannot read settings of topics in the {side} cluster"), &fault);
    let described = match described.map_err(failed) {
        // A cluster that lacks this request refuses it as a whole.
        Err(refused) if refused.kind != FailureKind::Transient => {
            let reason = refused.remedy("use a cluster that supports DescribeConfigs").message;
            return Ok(resources.into_iter().map(|topic| (topic.name, Err(reason.clone()))).collect());
        }
        described => described?,
    };
    for (Resource { name, .. }, found) in described {
        match found {
            Ok(found) => {
                configs.insert(name, Ok(found));
            }
            Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) if fault.is_retriable() => return Err(failed(fault)),
            Err(fault) => {
                let what = format!("cannot read the settings of the topic {name} in the {side} cluster");
                let reason = failure(what, &fault).remedy("allow DESCRIBE_CONFIGS on it").message;
                configs.insert(name, Err(reason));
            }
        }
    }
    Ok(configs)
}
