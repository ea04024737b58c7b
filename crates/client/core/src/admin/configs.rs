//! Settings (Kafka: `Admin.describeConfigs`, `incrementalAlterConfigs`, `listConfigResources`).

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
pub use klamm_wire::describe_configs::DescribeConfigsResourceResult;
use klamm_wire::describe_configs::{DescribeConfigsResource, DescribeConfigsResult};
use klamm_wire::incremental_alter_configs::{AlterConfigsResource, AlterableConfig};
use klamm_wire::{
    ApiKey, DescribeConfigsRequest, IncrementalAlterConfigsRequest, ListConfigResourcesRequest,
};

use crate::{ClientFault, Cluster};

/// What a setting belongs to (Kafka: `ConfigResource.Type`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[repr(i8)]
pub enum ResourceType {
    Topic = 2,
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// One resource; a broker's name is its id, that of all brokers is empty.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Resource {
    pub kind: ResourceType,
    pub name: String,
}

/// Each resource's own result.
pub type ByResource<T> = BTreeMap<Resource, Result<T, ClientFault>>;

/// What happens to a setting (Kafka: `AlterConfigOp.OpType`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(i8)]
pub enum Operation {
    Set = 0,
    Delete = 1,
    Append = 2,
    Subtract = 3,
}

/// One change; no value for [`Operation::Delete`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub name: String,
    pub operation: Operation,
    pub value: Option<String>,
}

impl Resource {
    /// The broker that alone knows about it: its own settings and loggers.
    fn only_at(&self) -> Option<i32> {
        match self.kind {
            ResourceType::Broker | ResourceType::BrokerLogger => self.name.parse().ok(),
            _ => None,
        }
    }
}

/// The request for the settings with these keys, or for all, with their synonyms.
#[doc(hidden)]
pub fn describe_request(
    resources: impl IntoIterator<Item = Resource>,
    keys: Option<&[&str]>,
) -> DescribeConfigsRequest {
    let resources = resources.into_iter().map(|resource| DescribeConfigsResource {
        resource_type: resource.kind as i8,
        resource_name: resource.name,
        configuration_keys: keys.map(|keys| keys.iter().map(ToString::to_string).collect()),
    });
    DescribeConfigsRequest {
        resources: resources.collect(),
        include_synonyms: true,
        include_documentation: false,
    }
}

/// The settings of some resources with their synonyms. Each resource is described by a broker that knows it.
///
/// # Errors
/// [`ClientFault`]: no broker has answered.
pub async fn describe_configs(
    cluster: &Cluster,
    resources: &[Resource],
) -> Result<ByResource<Vec<DescribeConfigsResourceResult>>, ClientFault> {
    let mut found = BTreeMap::new();
    for (node_id, resources) in by_node(resources.iter().cloned(), Resource::only_at) {
        let request = describe_request(resources.iter().cloned(), None);
        let response = match node_id {
            Some(node_id) => cluster.send_to_node(node_id, &request).await?,
            None => cluster.send_to_any(&request).await?,
        };
        found.extend(paired(resources, response.results));
    }
    Ok(found)
}

/// Finds the result of each resource by its type and name. Kafka moves the denied ones to the end.
fn paired(
    resources: Vec<Resource>,
    results: Vec<DescribeConfigsResult>,
) -> ByResource<Vec<DescribeConfigsResourceResult>> {
    let mut by_name = BTreeMap::new();
    for told in results {
        let checked = ClientFault::check(told.error_code, told.error_message).map(|()| told.configs);
        by_name.insert((told.resource_type, told.resource_name), checked);
    }
    let mut found = BTreeMap::new();
    for resource in resources {
        if let Some(result) = by_name.remove(&(resource.kind as i8, resource.name.clone())) {
            found.insert(resource, result);
        }
    }
    found
}

/// Changes settings. For each resource, either all changes are applied or none.
///
/// # Errors
/// [`ClientFault`]: no broker has answered.
pub async fn alter_configs(
    cluster: &Cluster,
    changes: BTreeMap<Resource, Vec<Change>>,
    validate_only: bool,
) -> Result<ByResource<()>, ClientFault> {
    let mut altered = BTreeMap::new();
    for (node_id, changes) in by_node(changes, |(resource, _)| resource.only_at()) {
        let (resources, changes): (Vec<Resource>, Vec<Vec<Change>>) = changes.into_iter().unzip();
        let request = IncrementalAlterConfigsRequest {
            resources: resources
                .iter()
                .zip(changes)
                .map(|(resource, changes)| wire(resource, changes))
                .collect(),
            validate_only,
        };
        let error_of = |code: Option<i16>| code.unwrap_or(ErrorCode::None.code());
        let response = match node_id {
            Some(node_id) => cluster.send_to_node(node_id, &request).await?,
            None => {
                let ask = cluster.send_to_controller(&request, |response| {
                    error_of(response.responses.first().map(|told| told.error_code))
                });
                ask.await?
            }
        };
        for told in response.responses {
            let is_meant = |resource: &&Resource| {
                resource.kind as i8 == told.resource_type && resource.name == told.resource_name
            };
            if let Some(resource) = resources.iter().find(is_meant) {
                altered.insert(resource.clone(), ClientFault::check(told.error_code, told.error_message));
            }
        }
    }
    Ok(altered)
}

fn wire(resource: &Resource, changes: Vec<Change>) -> AlterConfigsResource {
    let configs = changes.into_iter().map(|change| AlterableConfig {
        name: change.name,
        config_operation: change.operation as i8,
        value: change.value,
    });
    AlterConfigsResource {
        resource_type: resource.kind as i8,
        resource_name: resource.name.clone(),
        configs: configs.collect(),
    }
}

/// Names of the resources of some kinds.
///
/// # Errors
/// [`ClientFault`]: UNSUPPORTED_VERSION from brokers that list client metrics alone.
pub async fn list_config_resources(
    cluster: &Cluster,
    kinds: &[ResourceType],
) -> Result<Vec<Resource>, ClientFault> {
    const FIRST_VERSION_WITH_TYPES: i16 = 1;
    let any = cluster.retry(|| cluster.any()).await?;
    let has_types = any.ranges().serves(ApiKey::ListConfigResources, FIRST_VERSION_WITH_TYPES);
    let is_old_question = kinds == [ResourceType::ClientMetrics];
    let request = ListConfigResourcesRequest {
        resource_types: match is_old_question && !has_types {
            true => Vec::new(),
            false => kinds.iter().map(|kind| *kind as i8).collect(),
        },
    };
    let response = cluster.send_to_any(&request).await?;
    ClientFault::check(response.error_code, None)?;
    let known = |code: i8| kinds.iter().copied().find(|kind| *kind as i8 == code);
    let resources = response
        .config_resources
        .into_iter()
        .filter_map(|told| Some(Resource { kind: known(told.resource_type)?, name: told.resource_name }));
    Ok(resources.collect())
}

fn by_node<T>(
    items: impl IntoIterator<Item = T>,
    node_of: impl Fn(&T) -> Option<i32>,
) -> BTreeMap<Option<i32>, Vec<T>> {
    let mut by_node = BTreeMap::<Option<i32>, Vec<T>>::new();
    for item in items {
        by_node.entry(node_of(&item)).or_default().push(item);
    }
    by_node
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_belong_to_their_resources_in_any_order() {
        let topic = |name: &str| Resource { kind: ResourceType::Topic, name: name.to_owned() };
        let result = |name: &str, error: ErrorCode| DescribeConfigsResult {
            error_code: error.code(),
            error_message: None,
            resource_type: ResourceType::Topic as i8,
            resource_name: name.to_owned(),
            configs: Vec::new(),
        };
        let results =
            vec![result("allowed", ErrorCode::None), result("denied", ErrorCode::TopicAuthorizationFailed)];
        let found = paired(vec![topic("denied"), topic("allowed")], results);
        assert!(found[&topic("allowed")].is_ok());
        assert!(found[&topic("denied")].is_err());
    }
}
