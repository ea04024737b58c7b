//! DescribeConfigs (key 32), versions 1-4: settings with the source of each value.
//!
//! | version | adds |
//! |---|---|
//! | 2 | throttling |
//! | 3 | types, and documentation on demand (KIP-569) |
//! | 4 | flexible |
//!
//! Each resource has its own error; an unknown type of resource fails the whole request. Entries are sorted by name, those
//! of topics in Kafka's order. Sensitive values are null. Kafka: `ConfigHelper`.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_metadata::image::{ConfigResource, ConfigResourceType};
use klamm_metadata::{ApiError, ResponseBudget, topic_name};
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::{Operation, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::loggers::LogLevel;
use klamm_node_host::request::RequestContext;
use klamm_node_host::waiting::gather::pause;
use klamm_settings::{ConfigEntry, ConfigSource, ConfigSynonym, SettingsFault, table};
use klamm_wire::describe_configs::{
    DescribeConfigsResource, DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use klamm_wire::{ApiKey, DescribeConfigsRequest, DescribeConfigsResponse};

use super::{guarded_by, invalid_request, own_configs, resource};

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeConfigs,
    versions: 1..=4,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::Resources(&[
        (Operation::DescribeConfigs, ResourceType::Topic),
        (Operation::DescribeConfigs, ResourceType::Group),
        (Operation::DescribeConfigs, ResourceType::Cluster),
    ]),
    cost: Cost::Request,
    handler: handler!(common, |context, request| handle(common, context, request).await),
};

const TOO_LARGE: &str =
    "The response would be larger than klamm.max.response.bytes. Describe fewer resources at a time.";
/// Kafka's own text for INVALID_REQUEST.
const MALFORMED: &str = "This most likely occurs because of a request being malformed by the client library or the \
                         message was sent to an incompatible broker. See the broker logs for more details.";

/// Cost of an entry, in the response or not.
const BYTES_PER_ENTRY: usize = 100;
/// Cost after which other requests run.
const BYTES_PER_TURN: usize = 512 * 1024;

/// Handles a request. A resource may be named often, and its result is much larger than its name: resources that do not
/// fit into the response are refused.
pub async fn handle(
    common: &Common,
    context: &RequestContext,
    request: DescribeConfigsRequest,
) -> DescribeConfigsResponse {
    let rights = common.rights(context);
    let is_unknown = |asked: &DescribeConfigsResource| {
        matches!(ConfigResourceType::from_id(asked.resource_type), ConfigResourceType::Other(_))
    };
    let spoilt = request.resources.iter().any(is_unknown);
    let mut budget = ResponseBudget::new(common.access.response_max);
    let mut this_turn = 0;
    let mut results = Vec::with_capacity(request.resources.len());
    for asked in &request.resources {
        let described = if spoilt {
            Err(ApiError::new(ErrorCode::InvalidRequest, MALFORMED))
        } else if budget.is_full() {
            Err(ApiError::new(ErrorCode::PolicyViolation, TOO_LARGE))
        } else {
            let resource = guarded_by(asked.resource_type, &asked.resource_name);
            let allowed = rights.check(Operation::DescribeConfigs, resource).map_err(ApiError::from);
            allowed.and_then(|()| describe(common, asked, &request))
        };
        let (result, looked_at) = described.unwrap_or_else(|error| (failed(asked, error), 1));
        let size = size_of(&result) + looked_at * BYTES_PER_ENTRY;
        budget.take(size);
        results.push(result);
        this_turn += size;
        if this_turn > BYTES_PER_TURN {
            this_turn = 0;
            pause().await;
        }
    }
    DescribeConfigsResponse { throttle_time_ms: 0, results }
}

/// Approximate size of a result in the response.
fn size_of(result: &DescribeConfigsResult) -> usize {
    let text = |text: &Option<String>| text.as_ref().map_or(0, String::len);
    let synonym = |synonym: &DescribeConfigsSynonym| synonym.name.len() + text(&synonym.value);
    let configs = result.configs.iter().map(|config| {
        let synonyms: usize = config.synonyms.iter().map(synonym).sum();
        config.name.len() + text(&config.value) + text(&config.documentation) + synonyms
    });
    configs.sum::<usize>() + result.resource_name.len() + text(&result.error_message)
}

fn failed(asked: &DescribeConfigsResource, error: ApiError) -> DescribeConfigsResult {
    DescribeConfigsResult {
        error_code: error.error.code(),
        error_message: error.message,
        resource_type: asked.resource_type,
        resource_name: asked.resource_name.clone(),
        configs: Vec::new(),
    }
}

fn describe(
    common: &Common,
    asked: &DescribeConfigsResource,
    request: &DescribeConfigsRequest,
) -> Result<(DescribeConfigsResult, usize), ApiError> {
    let resource = resource(asked.resource_type, &asked.resource_name);
    let keys: BTreeSet<&str> = asked.configuration_keys.iter().flatten().map(String::as_str).collect();
    let is_wanted = |name: &str| keys.is_empty() || keys.contains(name);
    let looked_at;
    let configs = if resource.resource_type == ConfigResourceType::BrokerLogger {
        check_node(common, &resource, "")?;
        let levels = common.host.loggers.levels();
        looked_at = levels.len();
        levels.into_iter().filter(|(name, _)| is_wanted(name)).map(logger).collect()
    } else {
        let entries = entries(common, &resource)?;
        looked_at = entries.len();
        entries.into_iter().filter(|entry| is_wanted(&entry.name)).map(|e| shown(e, request)).collect()
    };
    let result = DescribeConfigsResult {
        error_code: ErrorCode::None.code(),
        // As in Kafka, the field has its default, an empty text.
        error_message: Some(String::new()),
        resource_type: asked.resource_type,
        resource_name: asked.resource_name.clone(),
        configs,
    };
    Ok((result, looked_at))
}

fn entries(common: &Common, resource: &ConfigResource) -> Result<Vec<ConfigEntry>, ApiError> {
    let image = common.image.get();
    let settings = common.settings();
    let name = resource.name.as_str();
    // An invalid stored value is an internal error, without details for the client.
    let told = |_: SettingsFault| ApiError::bare(ErrorCode::UnknownServerError);
    match resource.resource_type {
        ConfigResourceType::Topic => {
            topic_name::validate(name)
                .map_err(|fault| ApiError::new(ErrorCode::InvalidTopicException, fault.to_string()))?;
            match image.topic(name) {
                Some(_) => {
                    let mut entries = settings.describe_topic_with_synonyms(&own_configs(&image, resource));
                    entries.sort_by_cached_key(|entry| table::topic_position(&entry.name));
                    Ok(entries)
                }
                None => Err(ApiError::new(ErrorCode::UnknownTopicOrPartition, "")),
            }
        }
        ConfigResourceType::Broker if name.is_empty() => Ok(settings.describe_cluster_default()),
        ConfigResourceType::Broker => {
            check_node(common, resource, " or empty string,")?;
            Ok(settings.describe_broker())
        }
        ConfigResourceType::ClientMetrics if name.is_empty() => {
            Err(invalid_request("Client metrics subscription name must not be empty"))
        }
        ConfigResourceType::ClientMetrics => {
            settings.describe_client_metrics(&own_configs(&image, resource)).map_err(told)
        }
        ConfigResourceType::Group if name.is_empty() => Err(invalid_request("Group name must not be empty")),
        ConfigResourceType::Group => settings.describe_group(&own_configs(&image, resource)).map_err(told),
        ConfigResourceType::BrokerLogger | ConfigResourceType::Other(_) => {
            unreachable!("loggers have no entries in the table, and unknown types are refused first")
        }
    }
}

/// Checks that a resource names this broker; `or` is the other valid name for the message.
fn check_node(common: &Common, resource: &ConfigResource, or: &str) -> Result<(), ApiError> {
    let name = &resource.name;
    if name.is_empty() {
        return Err(invalid_request("Broker id must not be empty"));
    }
    let id: i32 = name
        .parse()
        .map_err(|_| invalid_request(format!("Broker id must be an integer, but it is: {name}")))?;
    if id == common.node_id {
        return Ok(());
    }
    let expected = common.node_id;
    Err(invalid_request(format!("Unexpected broker id, expected {expected}{or} but received {name}")))
}

fn logger((name, level): (&str, LogLevel)) -> DescribeConfigsResourceResult {
    DescribeConfigsResourceResult {
        name: name.to_owned(),
        value: Some(level.name().to_owned()),
        read_only: false,
        config_source: ConfigSource::DynamicBrokerLogger as i8,
        is_sensitive: false,
        synonyms: Vec::new(),
        config_type: 0,
        // As in Kafka, the field has its default.
        documentation: Some(String::new()),
    }
}

fn shown(entry: ConfigEntry, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let synonyms = if request.include_synonyms { entry.synonyms } else { Vec::new() };
    DescribeConfigsResourceResult {
        name: entry.name,
        value: entry.value,
        read_only: entry.read_only,
        config_source: entry.source as i8,
        is_sensitive: entry.sensitive,
        synonyms: synonyms.into_iter().map(synonym).collect(),
        config_type: entry.kind.map_or(0, |kind| kind as i8),
        documentation: entry.doc.filter(|_| request.include_documentation).map(str::to_owned),
    }
}

fn synonym(synonym: ConfigSynonym) -> DescribeConfigsSynonym {
    DescribeConfigsSynonym { name: synonym.name, value: synonym.value, source: synonym.source as i8 }
}
