//! Requests on one connection, without retries. None of them creates a topic.

use std::collections::BTreeMap;

use klamm_base::TopicPartition;
use klamm_base::codec::{Message, Writer};
use klamm_client_core::admin::configs::{Resource, ResourceType, describe_request};
use klamm_client_core::admin::log_dirs::{call_log_dirs, replicas_request};
use klamm_client_core::admin::records::OffsetSpec;
use klamm_client_core::{ClientFault, Connection, ErrorCode};
use klamm_config::Properties;
use klamm_wire::list_offsets::{ListOffsetsPartition, ListOffsetsPartitionResponse, ListOffsetsTopic};
use klamm_wire::metadata::{MetadataRequestTopic, MetadataResponseTopic};
use klamm_wire::{
    ApiKey, ListOffsetsRequest, MetadataRequest, MetadataResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};

/// Maximum time for which a broker searches remote storage for an offset; below the default time limit of a step.
const SEARCH_MS: i32 = 2000;

pub async fn metadata(connection: &Connection, topic: Option<&str>) -> Result<MetadataResponse, ClientFault> {
    let has_operations = connection.ranges().at_least(ApiKey::Metadata, 8).is_ok();
    let named = |name: &str| MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };
    let request = MetadataRequest {
        topics: Some(Vec::from_iter(topic.map(named))),
        // Old versions cannot express `false`, so they are only asked for brokers.
        allow_auto_topic_creation: topic.is_none(),
        include_topic_authorized_operations: has_operations,
        ..Default::default()
    };
    connection.call(&request).await
}

pub async fn topic(connection: &Connection, name: &str) -> Result<MetadataResponseTopic, ClientFault> {
    let topic = metadata(connection, Some(name)).await?.topics.pop();
    let topic = topic.ok_or(ClientFault::refused(ErrorCode::UnknownServerError))?;
    ClientFault::check(topic.error_code, None).map(|()| topic)
}

pub async fn all_topics(connection: &Connection) -> Result<Vec<MetadataResponseTopic>, ClientFault> {
    Ok(connection.call(&MetadataRequest { topics: None, ..Default::default() }).await?.topics)
}

pub async fn configs(
    connection: &Connection,
    kind: ResourceType,
    name: String,
    keys: &[&str],
) -> Result<Properties, ClientFault> {
    let request = describe_request([Resource { kind, name }], Some(keys));
    let mut properties = Properties::new();
    for result in connection.call(&request).await?.results {
        ClientFault::check(result.error_code, result.error_message)?;
        properties.extend(result.configs.into_iter().filter_map(|config| Some((config.name, config.value?))));
    }
    Ok(properties)
}

/// Some settings of each resource that the user may describe.
pub async fn configs_of_each(
    connection: &Connection,
    kind: ResourceType,
    names: Vec<String>,
    keys: &[&str],
) -> Result<BTreeMap<String, Properties>, ClientFault> {
    let request = describe_request(names.into_iter().map(|name| Resource { kind, name }), Some(keys));
    let mut found = BTreeMap::<String, Properties>::new();
    for result in connection.call(&request).await?.results.into_iter().filter(|it| it.error_code == 0) {
        let values = result.configs.into_iter().filter_map(|it| Some((it.name, it.value?)));
        found.entry(result.resource_name).or_default().extend(values);
    }
    Ok(found)
}

/// Offsets of partitions that the broker leads, which must be sorted. Those that it no longer leads are left out.
pub async fn offsets(
    connection: &Connection,
    wanted: &[(&TopicPartition, OffsetSpec)],
) -> Result<BTreeMap<TopicPartition, ListOffsetsPartitionResponse>, ClientFault> {
    let mut found = BTreeMap::new();
    let Some(version) = wanted.iter().map(|(_, spec)| spec.first_version()).max() else { return Ok(found) };
    connection.ranges().at_least(ApiKey::ListOffsets, version)?;
    let partition = |(id, spec): &(&TopicPartition, OffsetSpec)| ListOffsetsPartition {
        partition_index: id.partition,
        timestamp: spec.timestamp(),
        ..Default::default()
    };
    let topics = wanted.chunk_by(|one, next| one.0.topic == next.0.topic).map(|run| ListOffsetsTopic {
        name: run[0].0.topic.to_string(),
        partitions: run.iter().map(partition).collect(),
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: 0,
        topics: topics.collect(),
        timeout_ms: SEARCH_MS,
    };
    for topic in connection.call(&request).await?.topics {
        for partition in topic.partitions {
            match ClientFault::check(partition.error_code, None) {
                Ok(()) => {
                    _ = found.insert(
                        TopicPartition::new(topic.name.as_str(), partition.partition_index),
                        partition,
                    )
                }
                Err(fault) if fault.error_code() == Some(ErrorCode::NotLeaderOrFollower) => {}
                Err(fault) => return Err(fault),
            }
        }
    }
    Ok(found)
}

/// The sizes of replicas on the broker's disks.
pub async fn sizes(
    connection: &Connection,
    partitions: &[&TopicPartition],
) -> Result<BTreeMap<TopicPartition, i64>, ClientFault> {
    let mut sizes = BTreeMap::new();
    if partitions.is_empty() {
        return Ok(sizes);
    }
    let response = call_log_dirs(connection, &replicas_request(partitions.iter().copied())).await?;
    for topic in response.results.iter().flat_map(|directory| &directory.topics) {
        let replicas = topic.partitions.iter().filter(|replica| !replica.is_future_key);
        sizes.extend(
            replicas
                .map(|it| (TopicPartition::new(topic.name.as_str(), it.partition_index), it.partition_size)),
        );
    }
    Ok(sizes)
}

/// The settings that groups have set, for each group that the user may describe.
pub async fn group_settings(
    connection: &Connection,
    ids: &[String],
) -> Result<BTreeMap<String, Properties>, ClientFault> {
    const DYNAMIC_GROUP_CONFIG: i8 = 8;
    let resources = ids.iter().map(|id| Resource { kind: ResourceType::Group, name: id.clone() });
    let mut request = describe_request(resources, None);
    // They would multiply the size of the response.
    request.include_synonyms = false;
    let mut groups = BTreeMap::<String, Properties>::new();
    for result in connection.call(&request).await?.results.into_iter().filter(|result| result.error_code == 0)
    {
        let own = result.configs.into_iter().filter(|it| it.config_source == DYNAMIC_GROUP_CONFIG);
        groups
            .entry(result.resource_name)
            .or_default()
            .extend(own.filter_map(|it| Some((it.name, it.value?))));
    }
    Ok(groups)
}

/// The SASL mechanisms of the listener, which it names when it refuses one.
pub async fn mechanisms(connection: &Connection, limit: std::time::Duration) -> Option<Vec<String>> {
    let request = SaslHandshakeRequest { mechanism: "NONE".to_owned() };
    let encode = |writer: &mut Writer, version| request.encode(writer, version);
    let (body, version) = connection.begin_encoded(ApiKey::SaslHandshake, &encode, limit).ok()?.await.ok()?;
    Some(SaslHandshakeResponse::from_bytes(body, version).ok()?.mechanisms).filter(|names| !names.is_empty())
}
