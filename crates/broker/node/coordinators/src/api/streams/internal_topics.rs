//! Creates the repartition and changelog topics of a topology, with the rights of the member that needs them. The heartbeat
//! does not wait for them; its status tells the member why they are still missing.

use klamm_coordinator::group::streams::status::{StatusCode, listed};
use klamm_node_host::access::authorizer::{Operation, Resource};
use klamm_node_host::request::RequestContext;
use klamm_node_quorum::MetadataManager;
use klamm_node_quorum::auto_topic_creation::{self, Creator};
use klamm_wire::StreamsGroupHeartbeatResponse;
use klamm_wire::create_topics::CreatableTopic;

pub fn create(
    metadata: &MetadataManager,
    context: &RequestContext,
    topics: Vec<CreatableTopic>,
    response: &mut StreamsGroupHeartbeatResponse,
) {
    // Each member repeats the request with each heartbeat, so a refusal is remembered for two of them.
    let remember_ms = 2 * i64::from(response.heartbeat_interval_ms);
    let Some(reason) = request(metadata, context, topics, remember_ms) else { return };
    let mut all = response.status.iter_mut().flatten();
    if let Some(status) = all.find(|it| it.status_code == StatusCode::MissingInternalTopics as i8) {
        status.status_detail.push_str(&reason);
    }
}

/// Requests the topics, and returns why some cannot be created.
fn request(
    metadata: &MetadataManager,
    context: &RequestContext,
    mut topics: Vec<CreatableTopic>,
    remember_ms: i64,
) -> Option<String> {
    let rights = metadata.common.rights(context);
    if !rights.quiet().allow(Operation::Create, Resource::Cluster) {
        let names = topics.iter().map(|topic| topic.name.as_str());
        let denied =
            Vec::from_iter(names.filter(|name| !rights.allow(Operation::Create, Resource::Topic(name))));
        if !denied.is_empty() {
            return Some(format!("; Unauthorized to CREATE on topics {}.", listed(&denied)));
        }
    }
    let now = context.now.mono;
    let mut failures = Vec::new();
    topics.retain(|topic| {
        let refusal = metadata.refused_topics.reason(&topic.name, now);
        failures.extend(refusal.iter().map(|why| format!("{} ({why})", topic.name)));
        refusal.is_none()
    });
    auto_topic_creation::request(metadata, context, Creator::Client, topics, Some(now.plus_ms(remember_ms)));
    (!failures.is_empty()).then(|| format!("; Creation failed: {}.", listed(&failures)))
}
