//! The clients of both clusters, from a connector's settings (Kafka: `MirrorConnectorConfig`).
//!
//! The consumer of the source cluster takes the address, TLS and SASL from `source.cluster.*`, then `consumer.*`, then
//! `source.consumer.*`; the last value counts. The other clients are configured in the same way.

use klamm_base::SortedMap;
use klamm_client_core::consumer::{OffsetReset, OffsetSpec};
use klamm_client_core::properties::{self, PropertiesFault};
use klamm_client_core::{Cluster, Consumer, Producer, Security};
use klamm_connect_api::{Failure, Problem, Properties, Settings};

use crate::policy::Policy;
use crate::settings::{ADMIN_TIMEOUT, SOURCE_ALIAS, SYNCS_LOCATION, TARGET_ALIAS, TASK_INDEX};

/// One of the two clusters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Source,
    Target,
}

impl Side {
    /// The cluster that has the offset syncs.
    pub fn of_syncs(settings: &Settings) -> Side {
        if settings.is(&SYNCS_LOCATION, "source") { Side::Source } else { Side::Target }
    }

    pub fn name(self) -> &'static str {
        match self {
            Side::Source => "source",
            Side::Target => "target",
        }
    }

    /// The name of the topic of offset syncs, if it is in this cluster.
    pub fn syncs_topic(self, policy: &Policy) -> String {
        policy.syncs_topic(if self == Side::Source { &policy.target } else { &policy.source })
    }
}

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
pub fn is_of_cluster(name: &str) -> bool {
    name == "bootstrap.servers" || is_of_security(name)
}

/// Whether the property is about TLS or SASL.
pub fn is_of_security(name: &str) -> bool {
    name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.")
}

/// The properties of one client. They may contain secrets.
pub struct ClientConfig<'a> {
    settings: &'a Settings,
    side: Side,
    kind: ClientKind,
    /// The name of the connector's setting and its value, by the name of the client's property.
    given: SortedMap<&'a str, (&'a str, &'a str)>,
}

impl<'a> ClientConfig<'a> {
    pub fn new(settings: &'a Settings, side: Side, kind: ClientKind) -> ClientConfig<'a> {
        let cluster = side.name();
        let client = kind.name();
        let prefixes = [format!("{cluster}.cluster."), format!("{client}."), format!("{cluster}.{client}.")];
        let mut given = SortedMap::new();
        for (level, prefix) in prefixes.iter().enumerate() {
            for (setting, value) in settings.properties() {
                if let Some(name) = setting.strip_prefix(prefix.as_str())
                    && (level > 0 || is_of_cluster(name))
                {
                    given.insert(name, (setting.as_str(), value.as_str()));
                }
            }
        }
        ClientConfig { settings, side, kind, given }
    }

    /// The value that the user has given.
    pub fn get(&self, name: &str) -> Option<&'a str> {
        self.given.get(name).map(|(_, value)| value.trim())
    }

    /// The properties as Java's client gets them. `role` is the last part of `client.id`.
    pub fn properties(&self, role: &str) -> Properties {
        let mut properties = Properties::new();
        properties
            .extend(self.given.iter().map(|(name, (_, value))| ((*name).to_owned(), (*value).to_owned())));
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
        if let Some((_, (setting, _))) =
            self.given.iter().find(|(name, (_, value))| needs_java(name, value.trim()))
        {
            let message =
                format!("{setting} is not supported, because Klamm loads no Java classes; remove it");
            return Some(Problem { name: (*setting).to_owned(), message });
        }
        if self.get("bootstrap.servers").is_none() {
            let name = format!("{}.cluster.bootstrap.servers", self.side.name());
            let message = format!("Missing required configuration \"{name}\" which has no default value.");
            return Some(Problem { name, message });
        }
        let mut plain = self.properties("");
        plain.retain(|name, _| !is_of_security(name));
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

    fn secured(&self, role: &str) -> Result<(Security, Properties), Problem> {
        if let Some(problem) = self.check() {
            return Err(problem);
        }
        let mut properties = self.properties(role);
        let security =
            Security::take(&mut properties).map_err(|fault| self.problem(&fault, "security.protocol"))?;
        // One poll is one transaction by default, and has a fixed cost in the worker.
        let defaults = [("max.poll.records", "2000"), ("allow.auto.create.topics", "false")];
        for (name, value) in defaults.into_iter().filter(|_| self.kind == ClientKind::Consumer) {
            properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        }
        let timeout_ms = self.settings.number(&ADMIN_TIMEOUT).clamp(0, i32::MAX.into());
        properties.entry("default.api.timeout.ms".to_owned()).or_insert_with(|| timeout_ms.to_string());
        Ok((security, properties))
    }

    /// Assigns a fault to the setting whose property it mentions, or else to that of `usual`.
    fn problem(&self, fault: &PropertiesFault, usual: &str) -> Problem {
        let text = fault.to_string();
        let mentioned = self.given.keys().filter(|name| text.contains(**name)).max_by_key(|name| name.len());
        let name = match self.given.get(mentioned.copied().unwrap_or(usual)) {
            Some((setting, _)) => (*setting).to_owned(),
            None => format!("{}.cluster.{usual}", self.side.name()),
        };
        Problem { message: format!("{name}: {text}"), name }
    }

    fn failure(&self, fault: &PropertiesFault) -> Failure {
        self.problem(fault, "bootstrap.servers").into()
    }
}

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
    let mut problems = Vec::new();
    for &(side, kind) in clients {
        let problem = find(&ClientConfig::new(settings, side, kind));
        problems.extend(problem.filter(|problem| !problems.contains(problem)));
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
