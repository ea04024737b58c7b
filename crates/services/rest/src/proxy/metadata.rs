//! The routes that describe topics, partitions, brokers and the cluster.

use klamm_client_core::ErrorCode;
use klamm_client_core::admin::configs::{Resource, ResourceType, describe_configs};
use klamm_client_core::admin::nodes::describe_cluster;
use klamm_client_core::admin::topics::{
    PartitionDescription, TopicDescription, describe_topics, list_topics,
};
use klamm_http::{Response, Status};
use serde_json::{Map, Value, json};

use crate::call::Call;
use crate::fault::{Fault, Kind, Result};
use crate::json::excerpt;
use crate::producing::no_partition;

/// Number of partitions in one response of a broker.
const PAGE_PARTITIONS: i32 = 2000;

pub async fn topics(call: &Call<'_>) -> Result<Response> {
    let topics = list_topics(&call.caller.cluster).await?;
    let names = topics.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name);
    Ok(ok(call, &names.collect()))
}

/// The settings are empty for a user who may not read them, so that a producer still gets the partitions.
pub async fn topic(call: &Call<'_>) -> Result<Response> {
    let name = call.parameter("topic");
    let partitions = described_partitions(call).await?;
    let resource = Resource { kind: ResourceType::Topic, name: name.to_owned() };
    let described = describe_configs(&call.caller.cluster, &[resource]).await?.into_values().next();
    let settings = match described.transpose().map_err(Fault::from) {
        Err(fault) if fault.kind == Kind::Forbidden => Vec::new(),
        settings => settings?.unwrap_or_default(),
    };
    let configs: Map<_, _> =
        settings.into_iter().map(|setting| (setting.name, json!(setting.value))).collect();
    Ok(ok(call, &json!({"name": name, "configs": configs, "partitions": partitions})))
}

pub async fn partitions(call: &Call<'_>) -> Result<Response> {
    Ok(ok(call, &described_partitions(call).await?.into()))
}

pub async fn partition(call: &Call<'_>) -> Result<Response> {
    let index = partition_of_path(call)?;
    let found = described_partitions(call).await?.into_iter().find(|it| it["partition"] == index);
    Ok(ok(call, &found.ok_or_else(|| no_partition(call.parameter("topic"), index))?))
}

pub fn partition_of_path(call: &Call<'_>) -> Result<i32> {
    let text = call.parameter("partition");
    text.parse().map_err(|_| no_partition(call.parameter("topic"), excerpt(text)))
}

pub async fn brokers(call: &Call<'_>) -> Result<Response> {
    let nodes = describe_cluster(&call.caller.cluster, false).await?.nodes;
    Ok(ok(call, &json!({"brokers": Vec::from_iter(nodes.iter().map(|node| node.id))})))
}

pub async fn clusters(call: &Call<'_>) -> Result<Response> {
    let metadata = json!({"self": clusters_url(call), "next": null});
    let cluster = described_cluster(call).await?;
    Ok(ok(call, &json!({"kind": "KafkaClusterList", "metadata": metadata, "data": [cluster]})))
}

pub async fn cluster(call: &Call<'_>) -> Result<Response> {
    check_cluster(call)?;
    Ok(ok(call, &described_cluster(call).await?))
}

pub async fn cluster_topics(call: &Call<'_>) -> Result<Response> {
    check_cluster(call)?;
    let listed = list_topics(&call.caller.cluster).await?;
    let names = Vec::from_iter(listed.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name));
    let mut topics = Vec::new();
    for (name, described) in describe_topics(&call.caller.cluster, &names, PAGE_PARTITIONS).await? {
        match described {
            // The topic was deleted after it was listed.
            Err(fault) if fault.error_code() == Some(ErrorCode::UnknownTopicOrPartition) => {}
            described => topics.push(topic_in_v3(call, &name, &described?)),
        }
    }
    let metadata = json!({"self": topics_url(call), "next": null});
    Ok(ok(call, &json!({"kind": "KafkaTopicList", "metadata": metadata, "data": topics})))
}

pub async fn cluster_topic(call: &Call<'_>) -> Result<Response> {
    check_cluster(call)?;
    let topic = described_topic(call).await.map_err(Fault::in_v3)?;
    Ok(ok(call, &topic_in_v3(call, call.parameter("topic"), &topic)))
}

/// Refuses a path with the id of another cluster.
fn check_cluster(call: &Call<'_>) -> Result<()> {
    let own = &call.context.options.cluster_id;
    match call.parameter("cluster") {
        asked if asked == own => Ok(()),
        asked => Err(Fault::new(Kind::NotFound, format!("this is cluster {own}, not {}", excerpt(asked)))),
    }
}

/// The links are required by clients that were generated from Confluent's description, although only producing is served.
async fn described_cluster(call: &Call<'_>) -> Result<Value> {
    let id = &call.context.options.cluster_id;
    let url = format!("{}/{id}", clusters_url(call));
    let controller = describe_cluster(&call.caller.cluster, false).await?.controller_id;
    let link = |path: &str| json!({"related": format!("{url}/{path}")});
    Ok(json!({
        "kind": "KafkaCluster",
        "metadata": {"self": url, "resource_name": format!("crn:///kafka={id}")},
        "cluster_id": id,
        "controller": controller.map(|node| link(&format!("brokers/{node}"))),
        "acls": link("acls"),
        "brokers": link("brokers"),
        "broker_configs": link("broker-configs"),
        "consumer_groups": link("consumer-groups"),
        "topics": link("topics"),
        "partition_reassignments": link("topics/-/partitions/-/reassignment"),
    }))
}

/// It has links for the same reason as the cluster.
fn topic_in_v3(call: &Call<'_>, name: &str, topic: &TopicDescription) -> Value {
    let id = &call.context.options.cluster_id;
    let url = format!("{}/{name}", topics_url(call));
    let link = |path: &str| json!({"related": format!("{url}/{path}")});
    json!({
        "kind": "KafkaTopic",
        "metadata": {"self": url, "resource_name": format!("crn:///kafka={id}/topic={name}")},
        "cluster_id": id,
        "topic_name": name,
        "is_internal": topic.is_internal,
        "replication_factor": topic.partitions.first().map_or(0, |partition| partition.replicas.len()),
        "partitions_count": topic.partitions.len(),
        "partitions": link("partitions"),
        "configs": link("configs"),
        "partition_reassignments": link("partitions/-/reassignment"),
    })
}

fn topics_url(call: &Call<'_>) -> String {
    format!("{}/{}/topics", clusters_url(call), call.context.options.cluster_id)
}

fn clusters_url(call: &Call<'_>) -> String {
    let scheme = if call.request.peer.is_encrypted { "https" } else { "http" };
    format!("{scheme}://{}/v3/clusters", call.request.head.host.as_deref().unwrap_or("localhost"))
}

async fn described_topic(call: &Call<'_>) -> Result<TopicDescription> {
    let topic = call.caller.topic(call.parameter("topic"), false).await?;
    let names = std::slice::from_ref(&topic.name);
    let described = describe_topics(&call.caller.cluster, names, PAGE_PARTITIONS).await?;
    let described = described.into_values().next().transpose()?;
    described
        .ok_or_else(|| Fault::new(Kind::Unavailable, "the broker has not described the topic; try again"))
}

async fn described_partitions(call: &Call<'_>) -> Result<Vec<Value>> {
    Ok(described_topic(call).await?.partitions.iter().map(partition_json).collect())
}

fn partition_json(partition: &PartitionDescription) -> Value {
    let replica = |broker: &i32| {
        let is_leader = partition.leader == Some(*broker);
        json!({"broker": broker, "leader": is_leader, "in_sync": partition.isr.contains(broker)})
    };
    let replicas = Vec::from_iter(partition.replicas.iter().map(replica));
    json!({"partition": partition.index, "leader": partition.leader.unwrap_or(-1), "replicas": replicas})
}

fn ok(call: &Call<'_>, body: &Value) -> Response {
    super::response(&call.request.head, Status::Ok, body)
}
