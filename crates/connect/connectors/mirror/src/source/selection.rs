//! Decides which topics are copied, and with which settings and ACLs.

use std::collections::BTreeSet;

use klamm_client_core::admin::acls::{AclBinding, Operation as AclOperation, PatternType, Permission};
use klamm_client_core::admin::configs::{Change, DescribeConfigsResourceResult, Operation};
use klamm_connect_api::{Failure, Settings};

use crate::filter::{Filter, Patterns};
use crate::policy::Policy;
use crate::settings::source::{COPIES_HEARTBEATS, DEFAULTS_FROM, EXCLUDED_CONFIGS};
use crate::settings::{EXCLUDED_TOPICS, TOPICS};

/// A setting of a topic, with the origin of its value.
pub type TopicConfig = DescribeConfigsResourceResult;

/// Values of `config_source`, with Kafka's names.
pub const DYNAMIC_TOPIC_CONFIG: i8 = 1;
const STATIC_BROKER_CONFIG: i8 = 4;
const DEFAULT_CONFIG: i8 = 5;

/// With the original's value of this setting, a copy would refuse the old records of a backlog.
const AGE_LIMIT: &str = "message.timestamp.before.max.ms";
/// The broker's name for it, which is the only one in Java's default for `config.properties.exclude`.
const BROKER_AGE_LIMIT: &str = "log.message.timestamp.before.max.ms";

/// The beginning of the settings that only Klamm's topics have.
pub const OWN_PREFIX: &str = "klamm.";

/// The settings that decide how long a topic keeps its records.
pub const KEEPING_CONFIGS: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

/// The beginnings of the settings of tiered storage.
const TIERING_PREFIXES: [&str; 2] = ["remote.", "local.retention."];

/// What Kafka's `LogConfig` and Klamm say before the name of a setting that they do not know.
const UNKNOWN_NAME: &str = "Unknown topic config name: ";

/// The filters of a source connector.
pub struct Selection {
    pub policy: Policy,
    topics: Filter,
    copies_heartbeats: bool,
    excluded_configs: Patterns,
    /// Whether a copy gets no limit instead of the original's [`AGE_LIMIT`].
    lifts_age_limit: bool,
    copies_defaults: bool,
    /// False since the target cluster has shown that it does not know the settings with [`OWN_PREFIX`].
    copies_own_configs: bool,
    /// The settings that the target cluster has refused as unknown. Copies do not get the source's defaults for them.
    unknown_defaults: BTreeSet<String>,
}

impl Selection {
    /// # Errors
    /// A regular expression is invalid.
    pub fn new(settings: &Settings) -> Result<Selection, Failure> {
        let excluded_configs = Patterns::new(settings, &EXCLUDED_CONFIGS)?;
        Ok(Selection {
            policy: Policy::new(settings),
            topics: Filter::new(settings, &TOPICS, &EXCLUDED_TOPICS)?,
            copies_heartbeats: settings.flag(&COPIES_HEARTBEATS),
            lifts_age_limit: excluded_configs.matches(BROKER_AGE_LIMIT)?,
            excluded_configs,
            copies_defaults: settings.is(&DEFAULTS_FROM, "source"),
            copies_own_configs: true,
            unknown_defaults: BTreeSet::new(),
        })
    }

    /// # Errors
    /// A regular expression needs too much backtracking.
    pub fn copies(&self, topic: &str) -> Result<bool, Failure> {
        let is_wanted =
            self.topics.selects(topic)? || (self.copies_heartbeats && self.policy.is_heartbeats(topic));
        Ok(is_wanted && !self.policy.is_internal(topic) && !self.policy.is_cycle(topic))
    }

    /// Takes the target's reason for refusing settings. Returns true if that is an unknown setting of Klamm, for the
    /// first time. All of these are left out from now on, so the request is worth repeating.
    pub fn learns_from(&mut self, refusal: &str) -> bool {
        let is_unknown = refusal.contains(OWN_PREFIX) && refusal.to_ascii_lowercase().contains("unknown");
        is_unknown && std::mem::replace(&mut self.copies_own_configs, false)
    }

    /// As [`Selection::learns_from`], for a default of the source that the target's version lacks. Before a copy
    /// exists, only a refusal shows that.
    pub fn learns_unknown_default(&mut self, refusal: &str) -> bool {
        let Some((_, rest)) = refusal.split_once(UNKNOWN_NAME) else { return false };
        let name = rest.split([';', ',', ' ']).next().unwrap_or_default();
        self.copies_defaults && self.unknown_defaults.insert(name.trim_end_matches('.').to_owned())
    }

    pub fn copies_own_configs(&self) -> bool {
        self.copies_own_configs
    }

    /// # Errors
    /// As [`Selection::copies`].
    pub fn excludes_config(&self, name: &str) -> Result<bool, Failure> {
        self.excluded_configs.matches(name)
    }

    /// The changes that give a copy the settings of its original. For a new copy, `copy` is empty.
    ///
    /// # Errors
    /// As [`Selection::copies`].
    pub fn config_changes(
        &self,
        original: &[TopicConfig],
        copy: &[TopicConfig],
    ) -> Result<Vec<Change>, Failure> {
        let mut changes = Vec::new();
        for config in original {
            // The source shows a hold only while it lasts, so that of the copy would never end.
            let is_local = config.read_only
                || config.is_sensitive
                || config.config_source == STATIC_BROKER_CONFIG
                || config.name == "klamm.retention.hold";
            if is_local || self.is_unknown_to_target(config, copy) || self.excludes_config(&config.name)? {
                continue;
            }
            let wanted = self.value_for_copy(config);
            let current = copy
                .iter()
                .find(|other| other.name == config.name && other.config_source == DYNAMIC_TOPIC_CONFIG);
            let is_same = match (&wanted, current.and_then(|current| current.value.as_ref())) {
                (Some(wanted), Some(current)) => is_same_value(wanted, current),
                (wanted, current) => wanted.is_none() && current.is_none(),
            };
            if is_same {
                continue;
            }
            let operation = if wanted.is_some() { Operation::Set } else { Operation::Delete };
            let change = Change { name: config.name.clone(), operation, value: wanted };
            if !endangers_records(&change, original, copy) {
                changes.push(change);
            }
        }
        Ok(changes)
    }

    /// Whether the target lacks this setting, and the copy can do without it.
    fn is_unknown_to_target(&self, original: &TopicConfig, copy: &[TopicConfig]) -> bool {
        let name = &original.name;
        if !self.copies_own_configs && name.starts_with(OWN_PREFIX) {
            return true;
        }
        if original.config_source != DEFAULT_CONFIG {
            return false;
        }
        if copy.is_empty() { self.unknown_defaults.contains(name) } else { find(copy, name).is_none() }
    }

    /// `None` if the copy should have the default of the target cluster.
    fn value_for_copy(&self, original: &TopicConfig) -> Option<String> {
        if original.config_source == DEFAULT_CONFIG && !self.copies_defaults {
            return None;
        }
        let value = original.value.as_ref()?;
        if self.lifts_age_limit && original.name == AGE_LIMIT {
            return Some(i64::MAX.to_string());
        }
        Some(value.clone())
    }

    /// Turns an ACL of an original into that of its copy, if the copy gets one. It never allows writing,
    /// because only the connector writes to copies.
    ///
    /// # Errors
    /// As [`Selection::copies`].
    pub fn remote_acl(&self, mut acl: AclBinding) -> Result<Option<AclBinding>, Failure> {
        if acl.pattern.pattern_type != PatternType::Literal || !self.copies(&acl.pattern.name)? {
            return Ok(None);
        }
        match (acl.entry.permission, acl.entry.operation) {
            (Permission::Allow, AclOperation::Write) => return Ok(None),
            (Permission::Allow, AclOperation::All) => acl.entry.operation = AclOperation::Read,
            _ => {}
        }
        acl.pattern.name = self.policy.remote_topic(&acl.pattern.name);
        Ok(Some(acl))
    }
}

/// Whether a change would undo what a user has set on the copy to keep its records.
fn endangers_records(change: &Change, original: &[TopicConfig], copy: &[TopicConfig]) -> bool {
    let name = change.name.as_str();
    let is_removal = change.value.is_none();
    if KEEPING_CONFIGS.contains(&name) {
        // The target's default may keep less than the source's.
        return is_removal && is_same_value(value(original, name), value(copy, name));
    }
    // A broker ends tiering only if it may delete the remote segments.
    let is_of_tiering = TIERING_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
    is_of_tiering && is_tiered(copy) && (is_removal || !is_tiered(original))
}

fn is_tiered(configs: &[TopicConfig]) -> bool {
    is_same_value(value(configs, "remote.storage.enable"), "true")
}

pub fn find<'a>(configs: &'a [TopicConfig], name: &str) -> Option<&'a TopicConfig> {
    configs.iter().find(|config| config.name == name)
}

/// The value of a setting; empty if it has none.
pub fn value<'a>(configs: &'a [TopicConfig], name: &str) -> &'a str {
    find(configs, name).and_then(|config| config.value.as_deref()).unwrap_or_default()
}

/// Whether two values differ at most in spaces, case, the order of a list, or the notation of a number.
pub fn is_same_value(a: &str, b: &str) -> bool {
    normalised(a) == normalised(b)
}

fn normalised(list: &str) -> Vec<String> {
    let mut items = Vec::new();
    for item in list.split(',').map(str::trim).filter(|item| !item.is_empty()) {
        // Integers come first, because a float cannot tell large ones apart.
        let integer = item.parse::<i64>().map(|number| number.to_string());
        let number = integer.or_else(|_| item.parse::<f64>().map(|number| number.to_string()));
        items.push(number.unwrap_or_else(|_| item.to_ascii_lowercase()));
    }
    items.sort();
    items.dedup();
    items
}

/// Whether a transform chooses the topics, so that the connector does not know them.
pub fn is_routed(settings: &Settings) -> bool {
    let given = |name: &str| settings.properties().get(name).map_or("", |value| value.trim());
    let is_router = |alias: &str| given(&format!("transforms.{}.type", alias.trim())).contains("Router");
    given("transforms").split(',').any(is_router)
}
