//! Requests on one connection, without retries. None of them creates a topic.

use klamm_base::SortedMap;
use klamm_base::codec::{Message, Writer};
use klamm_client_core::admin::configs::ResourceType;
use klamm_client_core::{ClientFault, Connection};
use klamm_config::Properties;
use klamm_wire::describe_configs::DescribeConfigsResource;
use klamm_wire::metadata::{MetadataRequestTopic, MetadataResponseTopic};
use klamm_wire::{
    ApiKey, DescribeConfigsRequest, MetadataRequest, MetadataResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};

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
    let topic = topic.ok_or(ClientFault::refused(klamm_base::ErrorCode::UnknownServerError))?;
    ClientFault::check(topic.error_code, None).map(|()| topic)
}

pub async fn configs(
    connection: &Connection,
    kind: ResourceType,
    name: String,
    keys: &[&str],
) -> Result<Properties, ClientFault> {
    let configuration_keys = Some(keys.iter().map(|key| (*key).to_owned()).collect());
    let resource =
        DescribeConfigsResource { resource_type: kind as i8, resource_name: name, configuration_keys };
    let request = DescribeConfigsRequest { resources: vec![resource], ..Default::default() };
    let mut properties = Properties::new();
    for result in connection.call(&request).await?.results {
        ClientFault::check(result.error_code, result.error_message)?;
        properties.extend(result.configs.into_iter().filter_map(|config| Some((config.name, config.value?))));
    }
    Ok(properties)
}

/// The settings that groups have set, for each group that the user may describe.
pub async fn group_settings(
    connection: &Connection,
    ids: &[String],
) -> Result<SortedMap<String, Properties>, ClientFault> {
    const DYNAMIC_GROUP_CONFIG: i8 = 8;
    let resource = |id: &String| DescribeConfigsResource {
        resource_type: ResourceType::Group as i8,
        resource_name: id.clone(),
        configuration_keys: None,
    };
    let request =
        DescribeConfigsRequest { resources: ids.iter().map(resource).collect(), ..Default::default() };
    let mut groups = SortedMap::<String, Properties>::new();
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
