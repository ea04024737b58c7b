//! Why a setting of a node, a topic or a group is refused, with Kafka's messages.
//!
//! In the order of the checks: one value ([`ConfigFault`]), listeners ([`ListenerFault`]), combinations of settings
//! ([`Rule`], [`Conflict`]), changes at run time ([`DynamicFault`]), settings of groups and subscriptions
//! ([`GroupFault`], [`ClientMetricsFault`]), and of tiered storage ([`RemoteFault`]).

mod dynamic;
mod listener;
mod remote;
mod resource;
mod rule;

use klamm_config::ConfigFault;
use klamm_config::definition::Refusal;
use klamm_config::fault::SecurityFault;

use crate::zookeeper::Replacement;

pub use dynamic::{DynamicFault, Reconfiguration};
pub use listener::{ListWhy, ListenerFault, ListenerRule};
pub use remote::{RemoteFault, RetentionFault};
pub use resource::{ClientMetricsFault, GroupFault};
pub use rule::{Conflict, Relation, Rule};

/// A rejected setting. `Display` is one line and Kafka's message where Kafka has one.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum SettingsFault {
    /// A value is missing or invalid, or the options of TLS cannot be honoured.
    #[error("{0}")]
    Value(ConfigFault),
    /// No property of that name in the resource's table; `resource` as in Kafka's message, e.g. `topic`.
    #[error("Unknown {resource} config name: {name}")]
    UnknownName { resource: &'static str, name: String },
    /// Stored as a dynamic value at a level where the property cannot be set.
    #[error("{name} cannot be set dynamically at this level")]
    NotDynamic { name: String },
    /// A stored dynamic value is valid by itself, but not together with the other settings.
    #[error("{name} conflicts with other settings, so change or delete it: {why}")]
    Conflicting { name: String, why: Box<SettingsFault> },
    /// The value refers to a config provider where none is asked.
    #[error("{name} refers to a config provider, which works only in the settings of klamm serve")]
    Unresolved { name: String },
    /// Conflicting listeners.
    #[error("{0}")]
    Listener(ListenerFault),
    /// A voter has the address 0.0.0.0, to which other nodes cannot connect.
    #[error("Host string ({host}) is not routeable")]
    VoterUnroutable { host: String },
    /// Conflicting settings.
    #[error("{0}")]
    Rule(Rule),
    #[error("{0}")]
    Conflict(Conflict),
    #[error("{0}")]
    Dynamic(DynamicFault),
    #[error("{0}")]
    Group(GroupFault),
    #[error("{0}")]
    ClientMetrics(ClientMetricsFault),
    #[error("{0}")]
    Remote(RemoteFault),
    /// Kafka accepts the value; Klamm refuses it.
    #[error("{name} is refused: {}", .refusal.reason)]
    Refused { name: &'static str, refusal: Refusal },
    /// The file is for a cluster with ZooKeeper.
    #[error("{0}")]
    ZooKeeper(Box<Replacement>),
}

impl SettingsFault {
    /// What to do about it, where the message does not say what is valid.
    pub fn advice(&self) -> Option<&'static str> {
        match self {
            SettingsFault::Value(fault) => fault.advice(),
            SettingsFault::Refused { refusal, .. } => Some(refusal.advice),
            SettingsFault::Remote(fault) => fault.advice(),
            _ => None,
        }
    }

    /// Whether the fault is that a property without a default is not set.
    pub(crate) fn is_missing(&self) -> bool {
        matches!(self, SettingsFault::Value(ConfigFault::Missing { .. }))
    }

    /// Whether Kafka checks the rule with Scala's `require`, which throws an `IllegalArgumentException`.
    pub fn is_scala_require(&self) -> bool {
        match self {
            SettingsFault::Rule(rule) => rule.is_scala_require(),
            SettingsFault::Conflict(conflict) => conflict.is_scala_require(),
            SettingsFault::Listener(fault) => fault.is_scala_require(),
            _ => false,
        }
    }

    /// The message in a response. Where Kafka checks a rule with Scala's `require`, it begins with "requirement failed: ".
    pub fn java_message(&self) -> String {
        if self.is_scala_require() { format!("requirement failed: {self}") } else { self.to_string() }
    }
}

impl From<ConfigFault> for SettingsFault {
    fn from(fault: ConfigFault) -> SettingsFault {
        SettingsFault::Value(fault)
    }
}

impl From<SecurityFault> for SettingsFault {
    fn from(fault: SecurityFault) -> SettingsFault {
        SettingsFault::Value(fault.into())
    }
}

impl From<ListenerFault> for SettingsFault {
    fn from(fault: ListenerFault) -> SettingsFault {
        SettingsFault::Listener(fault)
    }
}

impl From<Rule> for SettingsFault {
    fn from(fault: Rule) -> SettingsFault {
        SettingsFault::Rule(fault)
    }
}

impl From<Conflict> for SettingsFault {
    fn from(fault: Conflict) -> SettingsFault {
        SettingsFault::Conflict(fault)
    }
}

impl From<ListenerRule> for SettingsFault {
    fn from(rule: ListenerRule) -> SettingsFault {
        SettingsFault::Listener(ListenerFault::Rule(rule))
    }
}

impl From<DynamicFault> for SettingsFault {
    fn from(fault: DynamicFault) -> SettingsFault {
        SettingsFault::Dynamic(fault)
    }
}

impl From<GroupFault> for SettingsFault {
    fn from(fault: GroupFault) -> SettingsFault {
        SettingsFault::Group(fault)
    }
}

impl From<ClientMetricsFault> for SettingsFault {
    fn from(fault: ClientMetricsFault) -> SettingsFault {
        SettingsFault::ClientMetrics(fault)
    }
}

impl From<RemoteFault> for SettingsFault {
    fn from(fault: RemoteFault) -> SettingsFault {
        SettingsFault::Remote(fault)
    }
}

impl From<RetentionFault> for SettingsFault {
    fn from(fault: RetentionFault) -> SettingsFault {
        SettingsFault::Conflict(Conflict::Retention(fault))
    }
}
