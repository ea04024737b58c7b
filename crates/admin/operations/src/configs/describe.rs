//! The settings of one resource.

use klamm_client_core::admin::configs::{
    DescribeConfigsResourceResult as Entry, Resource, ResourceType, describe_request,
};
use klamm_client_core::runtime::concurrent::first_ok;
use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::{DescribeConfigsRequest, DescribeConfigsResponse};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::levels::Levels;
use super::resource::ConfigKind;
use super::setting::{ConfigOrigin, Setting};
use crate::brokers::layout::Layout;
use crate::brokers::{ask, permission};
use crate::page::Search;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConfigQuery {
    pub kind: ConfigKind,
    pub name: String,
    /// Words that must all occur in name, value or description.
    #[serde(default)]
    pub search: String,
    /// Only settings that are set somewhere: on the resource, on the brokers or in their files.
    #[serde(default)]
    pub changed: bool,
}

impl ConfigQuery {
    /// # Errors
    /// The faults of [`describe`].
    pub fn run<'a>(&'a self, cluster: &'a Cluster) -> LocalBoxFuture<'a, Result<Settings>> {
        Box::pin(async move {
            let mut settings = describe(cluster, self.kind, &self.name).await?;
            let search = Search::new(&self.search);
            settings.items.retain(|setting| {
                let value = setting.text();
                let description = setting.description.as_deref();
                search.matches(&[&setting.name, value.unwrap_or_default(), description.unwrap_or_default()])
                    && !(self.changed && setting.origin == ConfigOrigin::Default)
            });
            Ok(settings)
        })
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct Settings {
    /// The settings, sorted by name.
    pub items: Vec<Setting>,
}

impl Settings {
    pub fn get(&self, key: &str) -> Option<&Setting> {
        self.items.iter().find(|setting| setting.name == key)
    }

    /// # Errors
    /// There is no such setting.
    pub fn named(&self, key: &str) -> Result<&Setting> {
        self.get(key).ok_or_else(|| {
            let meant = klamm_config::nearest(key, self.items.iter().map(|setting| setting.name.as_str()));
            let remedy = meant.map(|meant| format!("Did you mean {meant}?"));
            Fault { remedy, ..Fault::not_found(format!("there is no setting {key}")) }
        })
    }
}

/// # Errors
/// The resource does not exist, the user lacks DescribeConfigs on it, or the broker does not respond.
pub async fn describe(cluster: &Cluster, kind: ConfigKind, name: &str) -> Result<Settings> {
    let resource = kind.resource(name)?;
    let (entries, of_broker) = tokio::join!(entries(cluster, &resource), inherited(cluster, kind));
    if kind == ConfigKind::Topic && entries.as_ref().is_err_and(|fault| fault.kind == FaultKind::NotFound) {
        Layout::of(cluster, [name]).await?.topic(name)?;
    }
    let failure = format!("cannot read the settings of {kind} {name}");
    let needed = format!("DescribeConfigs on {}", kind.guard());
    let entries = entries.map_err(|fault| permission::refusal(fault, failure, &needed))?;
    let levels = Levels::new(kind, name, of_broker);
    let mut items: Vec<Setting> = entries.into_iter().filter_map(|entry| levels.setting(entry)).collect();
    items.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(Settings { items })
}

async fn entries(cluster: &Cluster, resource: &Resource) -> Result<Vec<Entry>> {
    match (resource.kind, resource.name.parse()) {
        (ResourceType::Broker | ResourceType::BrokerLogger, Ok(id)) => {
            of_broker(cluster, resource.kind, id).await
        }
        (ResourceType::Broker, Err(_)) => of_any_broker(cluster).await,
        _ => {
            let request = DescribeConfigsRequest {
                include_documentation: true,
                ..describe_request([resource.clone()], None)
            };
            entries_of(ask::any(cluster, || cluster.send_to_any(&request)).await?)
        }
    }
}

/// The settings of a broker from which topics and groups inherit, if the user may read them.
async fn inherited(cluster: &Cluster, kind: ConfigKind) -> Vec<Entry> {
    match kind {
        ConfigKind::Topic | ConfigKind::Group => of_any_broker(cluster).await.unwrap_or_default(),
        ConfigKind::Broker | ConfigKind::Logger => Vec::new(),
    }
}

async fn of_any_broker(cluster: &Cluster) -> Result<Vec<Entry>> {
    let nodes = cluster.nodes().await?;
    let attempts = nodes.iter().map(|node| of_broker(cluster, ResourceType::Broker, node.id));
    let entries = first_ok(attempts.collect(), ask::TIME_LIMIT / 4).await;
    entries.map_err(|fault| fault.unwrap_or_else(|| Fault::new(FaultKind::Unavailable, "no broker is alive")))
}

async fn of_broker(cluster: &Cluster, kind: ResourceType, id: i32) -> Result<Vec<Entry>> {
    let request = describe_request([Resource { kind, name: id.to_string() }], None);
    let request = DescribeConfigsRequest { include_documentation: true, ..request };
    entries_of(ask::within(ask::TIME_LIMIT, async { cluster.node(id).await?.call(&request).await }).await?)
}

/// The settings of the only resource in a response.
pub fn entries_of(response: DescribeConfigsResponse) -> Result<Vec<Entry>> {
    let results = response.results.into_iter();
    let checked = results.map(|result| {
        ((), ClientFault::check(result.error_code, result.error_message).map(|()| result.configs))
    });
    ask::only(checked.collect())
}
