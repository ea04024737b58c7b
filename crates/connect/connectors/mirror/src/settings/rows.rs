//! Kinds of settings that several tables have.

use klamm_connect_api::settings::{Kind, Rule};
use klamm_connect_api::{Importance, Setting};

/// A list of regular expressions.
pub const fn patterns(name: &'static str, default: &'static str) -> Setting {
    Setting::list(name).default(default).rule(Rule::Pattern).importance(Importance::High)
}

/// A plug-in of which only Kafka's default is built in.
pub const fn java_class(name: &'static str, default: &'static str) -> Setting {
    Setting::new(name, Kind::Class).default(default).unsupported().doc("Only the default class is built in.")
}

/// The name that a filter `*.exclude` also has in Kafka 3. Ignoring it, as Kafka 4 does, would copy what it excludes.
pub const fn older_name(name: &'static str) -> Setting {
    Setting::list(name).rule(Rule::Pattern).internal()
}

/// The replication factor of an internal topic.
pub const fn replication_factor(name: &'static str) -> Setting {
    Setting::new(name, Kind::Short)
        .default("3")
        .doc("Replication factor of this internal topic; -1 is the cluster's default.")
}
