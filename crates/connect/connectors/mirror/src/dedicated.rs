//! The dedicated mode: the workers and connectors that an `mm2.properties` describes
//! (Kafka: `MirrorMakerConfig`).
//!
//! | Property | Is for |
//! |---|---|
//! | `NAME` | all connectors, if it is one of their settings; all clients, if it is about addresses, TLS or SASL |
//! | `A.NAME` | the clients of cluster A, and the workers of the flows into A |
//! | `A->B.NAME` | the connectors of the flow from A to B |

use klamm_connect_api::settings::Kind;
use klamm_connect_api::{Failure, Properties, Setting};
use klamm_java::java_trim;

use crate::clients::{is_cluster_property, is_security_property};
use crate::settings::heartbeat::EMITS_HEARTBEATS;
use crate::settings::source::DEFAULTS_FROM;
use crate::settings::{ENABLED, SOURCE_ALIAS, SOURCE_TABLE, TARGET_ALIAS};

const CONNECTORS: [&str; 3] =
    ["MirrorSourceConnector", "MirrorHeartbeatConnector", "MirrorCheckpointConnector"];
const CLIENTS: [&str; 3] = ["producer", "consumer", "admin"];

/// A property of the workers, and its default here. The producer's own default of 1 MiB would stop a task at
/// a larger record that both topics accept. The value is the size of the producer's `buffer.memory`.
pub(crate) const REQUEST_SIZE: (&str, &str) = ("producer.max.request.size", "33554432");

/// Beginnings of the properties that workers and connectors both get.
const SHARED_PREFIXES: [&str; 2] = ["config.providers", "replication.policy"];
/// Beginnings of the properties that the workers of all flows get.
const WORKER_PREFIXES: [&str; 8] = [
    "offset.storage",
    "config.storage",
    "status.storage",
    "key.converter",
    "value.converter",
    "header.converter",
    "task",
    "worker",
];

/// The settings of every connector of Kafka Connect (Kafka: `ConnectorConfig`).
const COMMON_CONNECTOR_SETTINGS: [&str; 19] = [
    "name",
    "connector.class",
    "connector.plugin.version",
    "tasks.max",
    "tasks.max.enforce",
    "key.converter",
    "key.converter.plugin.version",
    "value.converter",
    "value.converter.plugin.version",
    "header.converter",
    "header.converter.plugin.version",
    "transforms",
    "predicates",
    "config.action.reload",
    "errors.retry.timeout",
    "errors.retry.delay.max.ms",
    "errors.tolerance",
    "errors.log.enable",
    "errors.log.include.messages",
];

/// One direction between two clusters. It is run by a distributed worker on the target cluster. The
/// properties may contain secrets, so the type has no `Debug`.
pub struct Flow {
    pub source: String,
    pub target: String,
    /// The properties of the worker. Placeholders of config providers are not resolved yet.
    pub worker: Properties,
    /// The name and the configuration of each connector, which the leader of the workers stores.
    pub connectors: Vec<(String, Properties)>,
}

/// Returns the flows whose target is among `clusters`, or all flows if that is empty. A flow that is not
/// enabled exists for its heartbeats, unless these are disabled too.
///
/// # Errors
/// The property `clusters` is missing, a property that selects flows has a placeholder, or there is no flow.
pub fn flows(properties: &Properties, clusters: &[String]) -> Result<Vec<Flow>, Failure> {
    let aliases = aliases(properties)?;
    let is_wanted = |alias: &str| clusters.is_empty() || clusters.iter().any(|wanted| wanted == alias);
    let mut flows = Vec::new();
    for &source in &aliases {
        for &target in &aliases {
            if source != target && is_wanted(target) && has_worker(properties, source, target)? {
                flows.push(flow(properties, source, target));
            }
        }
    }
    if flows.is_empty() {
        return Err(Failure::fatal(
            "No source->target replication flows. List at least two aliases in the property clusters, set \
             SOURCE->TARGET.enabled=true, and give --clusters only the aliases of targets",
        ));
    }
    Ok(flows)
}

fn aliases(properties: &Properties) -> Result<Vec<&str>, Failure> {
    let list = literal(properties, "clusters")?.ok_or_else(|| {
        Failure::fatal("Missing required configuration \"clusters\" which has no default value.")
    })?;
    // The order of the list is kept, without repetitions.
    let mut aliases = Vec::new();
    for alias in list.split(',').map(java_trim) {
        if !alias.is_empty() && !aliases.contains(&alias) {
            aliases.push(alias);
        }
    }
    Ok(aliases)
}

/// Reads a property that must have no placeholder, because it is needed before any worker has config
/// providers.
fn literal<'a>(properties: &'a Properties, name: &str) -> Result<Option<&'a str>, Failure> {
    match properties.get(name) {
        Some(value) if value.contains("${") => Err(Failure::fatal(format!(
            "{name} must not contain a placeholder, because it selects the flows"
        ))),
        value => Ok(value.map(String::as_str)),
    }
}

/// A flow needs a worker if it is enabled, or has heartbeats. It has them by default.
fn has_worker(properties: &Properties, source: &str, target: &str) -> Result<bool, Failure> {
    let flow_value = |setting: &Setting| literal(properties, &format!("{source}->{target}.{}", setting.name));
    let is_true = |value: &str| java_trim(value).eq_ignore_ascii_case("true");
    let flow_heartbeats = flow_value(&EMITS_HEARTBEATS)?;
    let global_heartbeats = literal(properties, EMITS_HEARTBEATS.name)?;
    let has_heartbeats = flow_heartbeats.or(global_heartbeats).is_none_or(is_true);
    let is_enabled = flow_value(&ENABLED)?.is_some_and(is_true);
    Ok(is_enabled || has_heartbeats)
}

fn flow(properties: &Properties, source: &str, target: &str) -> Flow {
    let connector = |name: &str| (name.to_owned(), connector_config(properties, source, target, name));
    Flow {
        source: source.to_owned(),
        target: target.to_owned(),
        worker: worker_properties(properties, source, target),
        connectors: CONNECTORS.into_iter().map(connector).collect(),
    }
}

fn worker_properties(properties: &Properties, source: &str, target: &str) -> Properties {
    let mut worker = cluster_properties(properties, target);
    worker.extend(selected(properties, &|name| {
        has_prefix(name, &WORKER_PREFIXES) || has_prefix(name, &SHARED_PREFIXES)
    }));
    set_default(&mut worker, "client.id", &format!("{source}->{target}"));
    set_default(&mut worker, REQUEST_SIZE.0, REQUEST_SIZE.1);
    set_default(&mut worker, "group.id", &format!("{source}-mm2"));
    for (store, topic) in [("offset", "offsets"), ("status", "status"), ("config", "configs")] {
        set_default(
            &mut worker,
            &format!("{store}.storage.topic"),
            &format!("mm2-{topic}.{source}.internal"),
        );
    }
    for name in ["key.converter", "value.converter", "header.converter"] {
        set_default(&mut worker, name, "org.apache.kafka.connect.converters.ByteArrayConverter");
    }
    worker
}

fn connector_config(properties: &Properties, source: &str, target: &str, name: &str) -> Properties {
    let mut config =
        selected(properties, &|name| is_connector_setting(name) || has_prefix(name, &SHARED_PREFIXES));
    for (side, alias) in [("source", source), ("target", target)] {
        for (name, value) in cluster_properties(properties, alias) {
            // `A.consumer.x` becomes `source.consumer.x`, and any other `A.x` becomes `source.cluster.x`.
            let infix = if has_prefix(&name, &CLIENTS) { "" } else { "cluster." };
            config.insert(format!("{side}.{infix}{name}"), value);
        }
    }
    set_default(&mut config, "name", name);
    set_default(&mut config, "connector.class", &format!("org.apache.kafka.connect.mirror.{name}"));
    set_default(&mut config, SOURCE_ALIAS.name, source);
    set_default(&mut config, TARGET_ALIAS.name, target);
    config.extend(without_prefix(properties, &format!("{source}->{target}.")));
    set_default(&mut config, ENABLED.name, "false");
    config
}

/// The properties of a cluster. Those about its addresses, TLS and SASL are repeated for each kind of client.
fn cluster_properties(properties: &Properties, alias: &str) -> Properties {
    let mut cluster = without_prefix(properties, &format!("{alias}."));
    let specific = selected(&cluster, &is_cluster_property);
    let global = selected(properties, &is_cluster_property);
    // The first value counts, so those of this cluster take precedence.
    for (name, value) in specific.iter().chain(&global) {
        set_default(&mut cluster, name, value);
        for client in CLIENTS {
            set_default(&mut cluster, &format!("{client}.{name}"), value);
        }
    }
    cluster
}

/// Whether the connectors get a property that has no prefix. One table is enough to decide that, because the
/// table of each connector also has the settings of the others.
fn is_connector_setting(name: &str) -> bool {
    // Java reads `use.defaults.from` only with the prefix of a flow.
    let defines = |row: &Setting| row.name == name && row.kind != Kind::Prefix && name != DEFAULTS_FROM.name;
    is_security_property(name)
        || COMMON_CONNECTOR_SETTINGS.contains(&name)
        || SOURCE_TABLE.iter().any(defines)
}

fn has_prefix(name: &str, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

fn selected(properties: &Properties, is_selected: &dyn Fn(&str) -> bool) -> Properties {
    let mut selected = properties.clone();
    selected.retain(|name, _| is_selected(name));
    selected
}

fn without_prefix(properties: &Properties, prefix: &str) -> Properties {
    let mut found = Properties::new();
    for (name, value) in properties {
        if let Some(rest) = name.strip_prefix(prefix)
            && !rest.is_empty()
        {
            found.insert(rest.to_owned(), value.clone());
        }
    }
    found
}

fn set_default(properties: &mut Properties, name: &str, value: &str) {
    properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
}
