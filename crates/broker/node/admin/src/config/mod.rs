//! Settings of topics, brokers, loggers, client-metrics subscriptions and groups: described by this broker, changed by
//! the controller.
//!
//! * [`describe_configs`] – values and their sources
//! * [`incremental_alter_configs`], [`alter_configs`] – single settings, or all of them;
//!   `alteration` – what both have in common
//! * [`list_config_resources`] – resources that have settings
//! * [`describe_client_quotas`], [`alter_client_quotas`] – quotas of clients
//! * `preprocess` – checks before a request goes to the controller; `broker_loggers` – log levels, which never go there

pub mod alter_client_quotas;
pub mod alter_configs;
mod alteration;
mod broker_loggers;
pub mod describe_client_quotas;
pub mod describe_configs;
pub mod incremental_alter_configs;
pub mod list_config_resources;
mod preprocess;

use klamm_base::ErrorCode;
use klamm_config::Properties;
use klamm_metadata::ApiError;
use klamm_metadata::image::{ConfigResource, ConfigResourceType};
use klamm_node_host::access::authorizer::Resource;
use klamm_node_host::image::ImageView;
use klamm_settings::table;

fn invalid_request(message: impl Into<String>) -> ApiError {
    ApiError::new(ErrorCode::InvalidRequest, message)
}

fn resource(type_id: i8, name: &str) -> ConfigResource {
    ConfigResource { resource_type: ConfigResourceType::from_id(type_id), name: name.to_owned() }
}

/// The resource to which a client needs the right: topics and groups themselves, the cluster for all other settings.
fn guarded_by(type_id: i8, name: &str) -> Resource<'_> {
    match ConfigResourceType::from_id(type_id) {
        ConfigResourceType::Topic => Resource::Topic(name),
        ConfigResourceType::Group => Resource::Group(name),
        _ => Resource::Cluster,
    }
}

/// Settings of a resource that this version knows; others were written by another version.
fn own_configs(image: &ImageView, resource: &ConfigResource) -> Properties {
    let table = match resource.resource_type {
        ConfigResourceType::Topic => table::topic(),
        ConfigResourceType::Group => table::group(),
        ConfigResourceType::ClientMetrics => table::client_metrics(),
        _ => return image.configs.get(resource).clone(),
    };
    let set = image.configs.get(resource).iter();
    let known = set.filter(|(name, _)| table.contains_key(name.as_str()));
    known.map(|(name, value)| (name.clone(), value.clone())).collect()
}
