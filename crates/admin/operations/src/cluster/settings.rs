//! One setting of brokers or topics. The client's `describe_configs` returns all settings.

use std::collections::BTreeMap;

use klamm_client_core::admin::configs::{Resource, ResourceType, describe_request};
use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::{DescribeConfigsRequest, DescribeConfigsResponse};

use crate::brokers::ask;
use crate::{Fault, Result};

/// `None` if the setting has no value, or the broker does not know it.
///
/// # Errors
/// The broker cannot be reached, or the user may not read its settings.
pub async fn of_broker(cluster: &Cluster, id: i32, setting: &str) -> Result<Option<String>> {
    let request = request(ResourceType::Broker, vec![id.to_string()], setting);
    let response = cluster.node(id).await?.call(&request).await?;
    values(response).into_values().next().unwrap_or(Ok(None))
}

/// The setting of each topic, from one request.
///
/// # Errors
/// No broker responds. Each topic has its own result.
pub async fn of_topics(
    cluster: &Cluster,
    names: Vec<String>,
    setting: &str,
) -> Result<BTreeMap<String, Result<Option<String>>>> {
    let request = request(ResourceType::Topic, names, setting);
    Ok(values(ask::any(cluster, || cluster.send_to_any(&request)).await?))
}

pub(super) fn request(kind: ResourceType, names: Vec<String>, setting: &str) -> DescribeConfigsRequest {
    describe_request(names.into_iter().map(|name| Resource { kind, name }), Some(&[setting]))
}

/// The values in a response, by the name of their resource.
pub(super) fn values(response: DescribeConfigsResponse) -> BTreeMap<String, Result<Option<String>>> {
    let values = response.results.into_iter().map(|result| {
        let checked = ClientFault::check(result.error_code, result.error_message).map_err(Fault::from);
        let value = result.configs.into_iter().next().and_then(|setting| setting.value);
        (result.resource_name, checked.map(|()| value))
    });
    values.collect()
}
