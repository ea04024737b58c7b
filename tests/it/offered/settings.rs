//! The names of the settings of a node, its resources, and a registry in a process of its own.

use klamm_config::definition::Status;
use klamm_offered::settings::{NO_EFFECT, REFUSED, works_now};
use klamm_offered::{Entries, List, source};
use klamm_settings::{RegistrySettings, table};

#[test]
fn the_settings_of_brokers_topics_groups_and_subscriptions() {
    let tables = [
        ("broker", table::broker()),
        ("broker", table::broker_dynamic_only()),
        ("topic", table::topic()),
        ("group", table::group()),
        ("client-metrics", table::client_metrics()),
    ];
    let mut offered = Entries::new();
    for (resource, table) in tables {
        for (name, definition) in table {
            let limit = match definition.status {
                Status::Works | Status::Partly(_) => "",
                Status::NoEffectYet => NO_EFFECT,
                Status::Refused(_) => REFUSED,
            };
            offered.insert(format!("{resource} {name}{limit}"));
        }
    }
    List::read("settings/node").check_or(&offered, |entry| works_now(&offered, entry));
}

#[test]
fn the_settings_of_a_separate_registry() {
    // Those of its connections and logins are in no table. A word without a dot is a value, as is a Java class.
    let mut offered = source::setting_names("crates/services/assembly/src/registry/file.rs");
    offered.retain(|name| name.contains('.') && !name.starts_with("io.confluent."));
    offered.extend(RegistrySettings::names_of_process().map(str::to_owned));
    List::read("settings/registry").check(&offered);
}
