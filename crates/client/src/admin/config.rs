//! Describes and changes the settings of topics, brokers and other resources.

use std::collections::BTreeMap;
use std::fmt;

use klamm_client_core::ClientFault;
use klamm_client_core::admin::configs::{self, Change, Operation, Resource, ResourceType};

use super::client::Admin;
use super::config_entry::ConfigEntry;
use super::outcome::{cannot, only};
use crate::error::{Error, Result};

/// What settings belong to.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let settings = admin.describe_configs(&klamm_client::admin::ConfigResource::Broker(1)).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ConfigResource {
    /// The topic with this name.
    Topic(String),
    /// The broker with this id.
    Broker(i32),
    /// The defaults of all brokers.
    AllBrokers,
    /// The log levels of the broker with this id.
    BrokerLogger(i32),
    /// The subscription to metrics of clients with this name (KIP-714).
    ClientMetrics(String),
    /// The group with this id.
    Group(String),
}

impl ConfigResource {
    /// The topic with this name.
    pub fn topic(name: impl Into<String>) -> ConfigResource {
        ConfigResource::Topic(name.into())
    }

    fn of(Resource { kind, name }: Resource) -> ConfigResource {
        match (kind, name.parse()) {
            (ResourceType::Topic, _) => ConfigResource::Topic(name),
            (ResourceType::Broker, Ok(id)) => ConfigResource::Broker(id),
            (ResourceType::BrokerLogger, Ok(id)) => ConfigResource::BrokerLogger(id),
            (ResourceType::Broker | ResourceType::BrokerLogger, Err(_)) => ConfigResource::AllBrokers,
            (ResourceType::ClientMetrics, _) => ConfigResource::ClientMetrics(name),
            (ResourceType::Group, _) => ConfigResource::Group(name),
        }
    }

    fn to_engine(&self) -> Resource {
        let (kind, name) = match self {
            ConfigResource::Topic(name) => (ResourceType::Topic, name.clone()),
            ConfigResource::Broker(id) => (ResourceType::Broker, id.to_string()),
            ConfigResource::AllBrokers => (ResourceType::Broker, String::new()),
            ConfigResource::BrokerLogger(id) => (ResourceType::BrokerLogger, id.to_string()),
            ConfigResource::ClientMetrics(name) => (ResourceType::ClientMetrics, name.clone()),
            ConfigResource::Group(name) => (ResourceType::Group, name.clone()),
        };
        Resource { kind, name }
    }

    fn failure(&self, action: &str, fault: ClientFault) -> Error {
        let error = cannot(format_args!("{action} the settings of {self}"), fault);
        match self {
            ConfigResource::Topic(name) => error.at_topic(name),
            _ => error,
        }
    }
}

impl fmt::Display for ConfigResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigResource::Topic(name) => write!(f, "topic {name}"),
            ConfigResource::Broker(id) => write!(f, "broker {id}"),
            ConfigResource::AllBrokers => f.write_str("all brokers"),
            ConfigResource::BrokerLogger(id) => write!(f, "the loggers of broker {id}"),
            ConfigResource::ClientMetrics(name) => write!(f, "client metrics {name}"),
            ConfigResource::Group(name) => write!(f, "group {name}"),
        }
    }
}

/// Changes of the settings of one resource. Each setting may occur once.
///
/// ```
/// let changes = klamm_client::admin::ConfigChanges::new().set("retention.ms", 60_000).delete("retention.bytes");
/// ```
#[derive(Clone, Default)]
#[must_use]
pub struct ConfigChanges {
    changes: Vec<Change>,
    validate_only: bool,
}

impl ConfigChanges {
    /// No changes.
    pub fn new() -> ConfigChanges {
        ConfigChanges::default()
    }

    /// Gives a setting a value.
    ///
    /// ```
    /// let changes = klamm_client::admin::ConfigChanges::new().set("retention.ms", 60_000);
    /// ```
    pub fn set(self, name: impl Into<String>, value: impl ToString) -> ConfigChanges {
        self.with(name.into(), Operation::Set, Some(value.to_string()))
    }

    /// Removes the resource's own value, so that the default applies.
    ///
    /// ```
    /// let changes = klamm_client::admin::ConfigChanges::new().delete("retention.ms");
    /// ```
    pub fn delete(self, name: impl Into<String>) -> ConfigChanges {
        self.with(name.into(), Operation::Delete, None)
    }

    /// Adds items, separated by commas, to a setting that is a list.
    ///
    /// ```
    /// let changes = klamm_client::admin::ConfigChanges::new().append("cleanup.policy", "compact");
    /// ```
    pub fn append(self, name: impl Into<String>, items: impl Into<String>) -> ConfigChanges {
        self.with(name.into(), Operation::Append, Some(items.into()))
    }

    /// Removes items, separated by commas, from a setting that is a list.
    ///
    /// ```
    /// let changes = klamm_client::admin::ConfigChanges::new().subtract("cleanup.policy", "delete");
    /// ```
    pub fn subtract(self, name: impl Into<String>, items: impl Into<String>) -> ConfigChanges {
        self.with(name.into(), Operation::Subtract, Some(items.into()))
    }

    /// The cluster only checks whether it would make the changes.
    pub fn validate_only(self) -> ConfigChanges {
        ConfigChanges { validate_only: true, ..self }
    }

    fn with(mut self, name: String, operation: Operation, value: Option<String>) -> ConfigChanges {
        self.changes.push(Change { name, operation, value });
        self
    }
}

/// Shows no values, because they may be secrets.
impl fmt::Debug for ConfigChanges {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let changes: Vec<_> = self.changes.iter().map(|change| (change.operation, &change.name)).collect();
        let mut fields = f.debug_struct("ConfigChanges");
        fields.field("changes", &changes).field("validate_only", &self.validate_only).finish_non_exhaustive()
    }
}

impl Admin {
    /// The settings of a resource by name, including those that have their defaults.
    ///
    /// # Errors
    /// [`ErrorKind::NotFound`](crate::ErrorKind) for a topic that does not exist.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// let settings = admin.describe_configs(&klamm_client::admin::ConfigResource::topic("orders")).await?;
    /// println!("{:?}", settings["retention.ms"].value);
    /// # Ok(()) }
    /// ```
    pub async fn describe_configs(&self, resource: &ConfigResource) -> Result<BTreeMap<String, ConfigEntry>> {
        let results = configs::describe_configs(self.cluster(), &[resource.to_engine()]).await;
        let entries = results.and_then(only).map_err(|fault| resource.failure("describe", fault))?;
        Ok(entries.into_iter().map(ConfigEntry::named).collect())
    }

    /// Makes all of the changes or none. Other settings keep their values.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::ErrorKind) for an invalid name or value; `NotFound` for a topic that does not exist.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// use klamm_client::admin::{ConfigChanges, ConfigResource};
    ///
    /// admin.alter_configs(&ConfigResource::topic("orders"), ConfigChanges::new().set("retention.ms", 60_000)).await?;
    /// # Ok(()) }
    /// ```
    pub async fn alter_configs(&self, resource: &ConfigResource, changes: ConfigChanges) -> Result<()> {
        let wanted = BTreeMap::from([(resource.to_engine(), changes.changes)]);
        let results = configs::alter_configs(self.cluster(), wanted, changes.validate_only).await;
        results.and_then(only).map_err(|fault| resource.failure("alter", fault))
    }

    /// The topics, brokers, loggers, subscriptions to metrics and groups that have settings, sorted.
    ///
    /// # Errors
    /// [`ErrorKind::Unsupported`](crate::ErrorKind) before Kafka 4.1.
    ///
    /// ```
    /// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
    /// for resource in admin.list_config_resources().await? {
    ///     println!("{resource}");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn list_config_resources(&self) -> Result<Vec<ConfigResource>> {
        use ResourceType::{Broker, BrokerLogger, ClientMetrics, Group, Topic};
        let kinds = [Topic, Broker, BrokerLogger, ClientMetrics, Group];
        let listed = configs::list_config_resources(self.cluster(), &kinds).await;
        let listed = listed.map_err(|fault| cannot("list the resources with settings", fault))?;
        let mut resources: Vec<ConfigResource> = listed.into_iter().map(ConfigResource::of).collect();
        resources.sort();
        Ok(resources)
    }
}
