//! The clients of both clusters, from a connector's settings (Kafka: `MirrorConnectorConfig`).
//!
//! The consumer of the source cluster takes the address, TLS and SASL from `source.cluster.*`, then
//! `consumer.*`, then `source.consumer.*`; the last value counts. The other clients are configured in the
//! same way.

mod side;

use std::collections::BTreeMap;

use klamm_client_core::consumer::{OffsetReset, OffsetSpec};
use klamm_client_core::properties::{self, PropertiesFault};
use klamm_client_core::{Cluster, Consumer, Producer, Security};
use klamm_connect_api::{Failure, Problem, Properties, Settings};

pub use side::Side;

use crate::settings::{ADMIN_TIMEOUT, SOURCE_ALIAS, TARGET_ALIAS, TASK_INDEX};

/// A kind of client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientKind {
    Admin,
    Consumer,
    Producer,
}

impl ClientKind {
    pub fn name(self) -> &'static str {
        match self {
            ClientKind::Admin => "admin",
            ClientKind::Consumer => "consumer",
            ClientKind::Producer => "producer",
        }
    }
}

/// Whether all clients of a cluster share the property.
pub fn is_cluster_property(name: &str) -> bool {
    name == "bootstrap.servers" || is_security_property(name)
}

/// Whether the property is about TLS or SASL.
pub fn is_security_property(name: &str) -> bool {
    name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.")
}

/// The setting of the connector from which a property of a client comes.
struct Given<'a> {
    /// The whole name, with its prefix. Messages use it, because it is what the user has written.
    setting: &'a str,
    value: &'a str,
}

/// The properties of one client. They may contain secrets.
pub struct ClientConfig<'a> {
    settings: &'a Settings,
    side: Side,
    kind: ClientKind,
    /// The keys are the names of the client's properties.
    given: BTreeMap<&'a str, Given<'a>>,
}

impl<'a> ClientConfig<'a> {
    pub fn new(settings: &'a Settings, side: Side, kind: ClientKind) -> ClientConfig<'a> {
        let cluster = side.name();
        let client = kind.name();
        let cluster_prefix = format!("{cluster}.cluster.");
        let mut given = BTreeMap::new();
        // The values of a later prefix replace those of an earlier one.
        for prefix in [cluster_prefix.clone(), format!("{client}."), format!("{cluster}.{client}.")] {
            let is_for_all_clients = prefix == cluster_prefix;
            for (setting, value) in settings.properties() {
                let Some(name) = setting.strip_prefix(prefix.as_str()) else { continue };
                if !is_for_all_clients || is_cluster_property(name) {
                    given.insert(name, Given { setting: setting.as_str(), value: value.as_str() });
                }
            }
        }
        ClientConfig { settings, side, kind, given }
    }

    /// The value that the user has given.
    pub fn get(&self, name: &str) -> Option<&'a str> {
        self.given.get(name).map(|given| given.value.trim())
    }

    /// The properties as Java's client gets them. `role` is the last part of `client.id`.
    pub fn properties(&self, role: &str) -> Properties {
        let mut properties = Properties::new();
        for (name, given) in &self.given {
            properties.insert((*name).to_owned(), given.value.to_owned());
        }
        if self.kind == ClientKind::Consumer {
            properties.insert("enable.auto.commit".to_owned(), "false".to_owned());
            properties.entry("auto.offset.reset".to_owned()).or_insert_with(|| "earliest".to_owned());
        }
        properties.insert("client.id".to_owned(), self.client_id(role));
        properties
    }

    fn client_id(&self, role: &str) -> String {
        let source = self.settings.text(&SOURCE_ALIAS);
        let target = self.settings.text(&TARGET_ALIAS);
        let given = self.get("client.id").map(|id| format!("{id}|")).unwrap_or_default();
        let connector = self.settings.properties().get("name").map_or("", String::as_str);
        let task = self.settings.optional(&TASK_INDEX).map(|index| format!("-{index}")).unwrap_or_default();
        format!("{given}{source}->{target}|{connector}{task}|{role}")
    }

    /// Finds an invalid property, or one that names a Java class. It reads no files.
    pub fn check(&self) -> Option<Problem> {
        for (name, given) in &self.given {
            if needs_java(name, given.value.trim()) {
                let setting = given.setting;
                let message = format!(
                    "{setting} is not supported, because Klamm loads no Java classes; if the records or the \
                     login depend on it, run this flow with Kafka's MirrorMaker"
                );
                return Some(Problem { name: setting.to_owned(), message });
            }
        }
        if self.get("bootstrap.servers").is_none() {
            let name = format!("{}.cluster.bootstrap.servers", self.side.name());
            let message = format!("Missing required configuration \"{name}\" which has no default value.");
            return Some(Problem { name, message });
        }
        // The properties of TLS and SASL name files, so they are left to `probe`.
        let mut plain = self.properties("");
        plain.retain(|name, _| !is_security_property(name));
        let fault = match self.kind {
            ClientKind::Admin => properties::admin(&plain).err(),
            ClientKind::Consumer => properties::consumer(&plain).err(),
            ClientKind::Producer => properties::producer(&plain).err(),
        };
        fault.map(|fault| self.problem(&fault, "bootstrap.servers"))
    }

    /// Finds a key store or a login that cannot be used. It does not connect.
    pub fn probe(&self) -> Option<Problem> {
        self.secured("").err()
    }

    /// Loads what TLS and SASL need. Also returns the remaining properties, with MirrorMaker's defaults.
    fn secured(&self, role: &str) -> Result<(Security, Properties), Problem> {
        if let Some(problem) = self.check() {
            return Err(problem);
        }
        let mut properties = self.properties(role);
        let security =
            Security::take(&mut properties).map_err(|fault| self.problem(&fault, "security.protocol"))?;
        if self.kind == ClientKind::Consumer {
            // Polls are large, because each is one transaction by default, and has a fixed cost in the
            // worker.
            properties.entry("max.poll.records".to_owned()).or_insert_with(|| "2000".to_owned());
            properties.entry("allow.auto.create.topics".to_owned()).or_insert_with(|| "false".to_owned());
        }
        if self.kind == ClientKind::Consumer && self.side == Side::Source {
            // With Java's default, aborted records become ordinary ones, which no consumer of the copy can leave out.
            properties.entry("isolation.level".to_owned()).or_insert_with(|| "read_committed".to_owned());
        }
        let timeout_ms = self.settings.number(&ADMIN_TIMEOUT).clamp(0, i32::MAX.into());
        properties.entry("default.api.timeout.ms".to_owned()).or_insert_with(|| timeout_ms.to_string());
        Ok((security, properties))
    }

    /// Assigns a fault to the setting whose property it mentions, or else to that of the property `usual`.
    /// The longest name counts, because one name can be a part of another.
    fn problem(&self, fault: &PropertiesFault, usual: &str) -> Problem {
        let text = fault.to_string();
        let mentioned = self.given.keys().filter(|name| text.contains(**name)).max_by_key(|name| name.len());
        let name = match self.given.get(mentioned.copied().unwrap_or(usual)) {
            Some(given) => given.setting.to_owned(),
            None => format!("{}.cluster.{usual}", self.side.name()),
        };
        Problem { message: format!("{name}: {text}"), name }
    }

    fn failure(&self, fault: &PropertiesFault) -> Failure {
        self.problem(fault, "bootstrap.servers").into()
    }
}

/// Whether a property names a Java class that is not Kafka's own.
fn needs_java(name: &str, value: &str) -> bool {
    match name {
        // The providers of a client would also read files that the worker's do not allow.
        "interceptor.classes" | "security.providers" | "config.providers" => !value.is_empty(),
        _ => name.ends_with(".class") && !value.is_empty() && !value.starts_with("org.apache.kafka."),
    }
}

/// The first problem of each client, without repetitions.
pub fn problems(
    settings: &Settings,
    clients: &[(Side, ClientKind)],
    find: fn(&ClientConfig<'_>) -> Option<Problem>,
) -> Vec<Problem> {
    let mut problems: Vec<Problem> = Vec::new();
    for &(side, kind) in clients {
        let Some(problem) = find(&ClientConfig::new(settings, side, kind)) else { continue };
        if !problems.contains(&problem) {
            problems.push(problem);
        }
    }
    problems
}

/// # Errors
/// The client's properties are invalid, or name files that cannot be read.
pub fn admin(settings: &Settings, side: Side, role: &str) -> Result<Cluster, Failure> {
    let config = ClientConfig::new(settings, side, ClientKind::Admin);
    let (security, properties) = config.secured(role)?;
    let options = properties::admin(&properties).map_err(|fault| config.failure(&fault))?;
    Ok(Cluster::with_security(options.cluster, security))
}

/// # Errors
/// As [`admin`].
pub fn consumer(settings: &Settings, side: Side, role: &str) -> Result<Consumer, Failure> {
    let config = ClientConfig::new(settings, side, ClientKind::Consumer);
    let (security, properties) = config.secured(role)?;
    let options = properties::consumer(&properties).map_err(|fault| config.failure(&fault))?;
    Ok(Consumer::new(Cluster::with_security(options.cluster, security), options.consumer))
}

/// A consumer of an internal topic, which needs all of its records whatever `auto.offset.reset` is.
///
/// # Errors
/// As [`admin`].
pub fn internal_consumer(settings: &Settings, side: Side, role: &str) -> Result<Consumer, Failure> {
    let configured = consumer(settings, side, role)?;
    let mut options = configured.options().clone();
    options.offset_reset = OffsetReset::To(OffsetSpec::Earliest);
    Ok(Consumer::new(configured.cluster().clone(), options))
}

/// # Errors
/// As [`admin`].
pub fn producer(settings: &Settings, side: Side, role: &str) -> Result<Producer, Failure> {
    let config = ClientConfig::new(settings, side, ClientKind::Producer);
    let (security, properties) = config.secured(role)?;
    let options = properties::producer(&properties).map_err(|fault| config.failure(&fault))?;
    Ok(Producer::start(Cluster::with_security(options.cluster, security), options.producer))
}
