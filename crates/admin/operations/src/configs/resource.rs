//! The things that have settings, and Kafka's definitions of their settings.

use std::fmt;

use klamm_client_core::admin::configs::{Resource, ResourceType};
use klamm_config::definition::Definition;
use klamm_config::table::Table;
use klamm_settings::table;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Fault, Result};

/// The name that stands for the defaults of all brokers, in place of a broker's id.
pub const ALL_BROKERS: &str = "default";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConfigKind {
    Topic,
    /// Named by its id, or `default` for all brokers.
    Broker,
    Group,
    /// The log levels of a broker, named by its id.
    Logger,
}

impl ConfigKind {
    pub(super) fn resource(self, name: &str) -> Result<Resource> {
        let id = || name.parse::<u32>().map(|id| id.to_string()).map_err(|_| not_an_id(name));
        let (kind, name) = match self {
            ConfigKind::Topic => (ResourceType::Topic, name.to_owned()),
            ConfigKind::Group => (ResourceType::Group, name.to_owned()),
            ConfigKind::Broker if name == ALL_BROKERS => (ResourceType::Broker, String::new()),
            ConfigKind::Broker => (ResourceType::Broker, id()?),
            ConfigKind::Logger => (ResourceType::BrokerLogger, id()?),
        };
        Ok(Resource { kind, name })
    }

    /// The resource of the ACLs.
    pub(super) fn guard(self) -> &'static str {
        match self {
            ConfigKind::Topic => "the topic",
            ConfigKind::Group => "the group",
            ConfigKind::Broker | ConfigKind::Logger => "the cluster",
        }
    }

    fn tables(self) -> Vec<&'static Table> {
        match self {
            ConfigKind::Topic => vec![table::topic()],
            ConfigKind::Broker => vec![table::broker(), table::broker_dynamic_only()],
            ConfigKind::Group => vec![table::group()],
            ConfigKind::Logger => Vec::new(),
        }
    }

    /// Also finds settings of a listener: `listener.name.NAME.KEY` and `listener.name.NAME.MECHANISM.KEY`.
    pub(super) fn definition(self, key: &str) -> Option<&'static Definition> {
        let find = |key: &str| self.tables().into_iter().find_map(|table| table.get(key).copied());
        let of_listener = || {
            let (_, key) = key.strip_prefix("listener.name.")?.split_once('.')?;
            find(key).or_else(|| find(key.split_once('.')?.1))
        };
        find(key).or_else(of_listener)
    }

    /// A known setting with a similar name.
    pub(super) fn nearest(self, key: &str) -> Option<&'static str> {
        klamm_config::nearest(key, self.tables().into_iter().flat_map(|table| table.keys().copied()))
    }

    /// Kafka also hides the settings of brokers that it does not know, since they may belong to a plug-in.
    pub(super) fn is_secret(self, key: &str) -> bool {
        self.definition(key).map_or(self == ConfigKind::Broker, Definition::sensitive)
    }
}

fn not_an_id(name: &str) -> Fault {
    Fault::invalid(format!("{name} is not the id of a broker"))
        .with_remedy(format!("Give a number, or `{ALL_BROKERS}` for the settings of all brokers."))
}

impl fmt::Display for ConfigKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            ConfigKind::Topic => "topic",
            ConfigKind::Broker => "broker",
            ConfigKind::Group => "group",
            ConfigKind::Logger => "logger",
        })
    }
}
