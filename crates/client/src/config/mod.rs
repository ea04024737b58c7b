//! The settings of a client, and the application's code that it runs.

mod librdkafka;

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::Arc;

use klamm_client_core::group::assignor::Strategy;
use klamm_client_core::properties::{self, Effect, Properties, PropertiesNote};
use klamm_client_core::{Security, connection};

use crate::error::{Error, Result};
use crate::extensions::assignor::{self, Assignor};
use crate::extensions::connector::{self, Connector};
use crate::extensions::interceptor::Interceptor;
use crate::extensions::partitioner::{self, Partitioner};

/// Settings with the names and defaults of Kafka's Java client. One `Config` can serve producers, consumers and admin
/// clients: each takes the settings that apply to it. The [guide](crate::guide#settings) lists differences.
///
/// Settings are checked when a client is created.
///
/// ```
/// let config = klamm_client::Config::new("broker-1:9093,broker-2:9093")
///     .set("security.protocol", "SASL_SSL")
///     .set("sasl.mechanism", "SCRAM-SHA-256")
///     .set("sasl.username", "billing")
///     .set("sasl.password", std::env::var("KAFKA_PASSWORD").unwrap_or_default())
///     .set("linger.ms", 20);
/// ```
#[derive(Clone, Default)]
#[must_use]
pub struct Config {
    properties: Properties,
    /// Names from a file, which other programs may share.
    from_file: BTreeSet<String>,
    connector: Option<Arc<dyn connection::Connector>>,
    partitioner: Option<Arc<dyn Partitioner>>,
    pub(crate) assignors: Vec<Arc<dyn Strategy>>,
    pub(crate) interceptors: Vec<Arc<dyn Interceptor>>,
}

/// A checked [`Config`].
#[expect(missing_debug_implementations, reason = "values may be secrets")]
pub struct Settings {
    /// The properties that the engine reads.
    pub properties: Properties,
    pub security: Security,
    pub connector: Option<Arc<dyn connection::Connector>>,
    pub partitioner: Option<Arc<dyn Partitioner>>,
    pub pushes_metrics: bool,
}

impl Config {
    /// The default settings, with `bootstrap.servers`: addresses of some brokers as `host:port`, separated by commas.
    ///
    /// ```
    /// let config = klamm_client::Config::new("localhost:9092");
    /// ```
    pub fn new(bootstrap_servers: impl Into<String>) -> Config {
        Config::default().set("bootstrap.servers", bootstrap_servers.into())
    }

    /// Reads a properties file, as Kafka's tools do with `--command-config`. Since other programs may use the same file, its
    /// unknown settings and those without effect are only logged.
    ///
    /// # Errors
    /// The file cannot be read or parsed.
    ///
    /// ```
    /// # fn example() -> klamm_client::Result<()> {
    /// let config = klamm_client::Config::from_file("client.properties")?.set("group.id", "billing");
    /// # Ok(()) }
    /// ```
    pub fn from_file(path: impl AsRef<Path>) -> Result<Config> {
        let unusable = |cause| {
            Error::caused(
                crate::ErrorKind::Config,
                format_args!("cannot read {}", path.as_ref().display()),
                cause,
            )
        };
        let bytes = std::fs::read(&path).map_err(|error| unusable(error.into()))?;
        let read = properties::parse_properties(&bytes).map_err(|error| unusable(error.into()))?;
        let config =
            read.into_iter().fold(Config::default(), |config, (name, value)| config.set(name, value));
        Ok(Config { from_file: config.properties.keys().cloned().collect(), ..config })
    }

    /// Sets or replaces a setting. A client refuses names that are unknown or have no effect.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// let config = config.set("compression.type", "zstd").set("batch.size", 65_536);
    /// # Ok(()) }
    /// ```
    pub fn set(mut self, name: impl AsRef<str>, value: impl ToString) -> Config {
        let name = librdkafka::kafka_name(name.as_ref());
        self.from_file.remove(name);
        self.properties.insert(name.to_owned(), value.to_string());
        self
    }

    /// The value of a setting, if it was set.
    ///
    /// ```
    /// let config = klamm_client::Config::new("localhost:9092");
    /// assert_eq!(config.get("bootstrap.servers"), Some("localhost:9092"));
    /// ```
    pub fn get(&self, name: &str) -> Option<&str> {
        self.properties.get(librdkafka::kafka_name(name)).map(String::as_str)
    }

    /// Opens all connections with this connector.
    ///
    /// ```
    /// fn through(config: klamm_client::Config, proxy: impl klamm_client::Connector) -> klamm_client::Config {
    ///     config.connector(proxy)
    /// }
    /// ```
    pub fn connector(self, connector: impl Connector) -> Config {
        Config { connector: Some(Arc::new(connector::Adapter(connector))), ..self }
    }

    /// Chooses the partitions of records with this function, in place of the settings `partitioner` and `partitioner.class`.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::Placement;
    ///
    /// let config = config.partitioner(|record: &Placement<'_>| Some(i32::from(*record.key?.first()?) % record.partitions));
    /// # Ok(()) }
    /// ```
    pub fn partitioner(self, partitioner: impl Partitioner) -> Config {
        Config { partitioner: Some(Arc::new(partitioner)), ..self }
    }

    /// Adds an assignor for groups with the classic protocol. Earlier ones are preferred. Those of
    /// `partition.assignment.strategy` come last, and only if it is set.
    ///
    /// ```
    /// fn migrating(config: klamm_client::Config, new: impl klamm_client::Assignor) -> klamm_client::Config {
    ///     // The group changes to the new assignor once all members have it.
    ///     config.assignor(new).set("partition.assignment.strategy", "range")
    /// }
    /// ```
    pub fn assignor(mut self, assignor: impl Assignor) -> Config {
        self.assignors.push(Arc::new(assignor::Adapter(assignor)));
        self
    }

    /// Adds an interceptor.
    ///
    /// ```
    /// fn audited(config: klamm_client::Config, audit: impl klamm_client::Interceptor) -> klamm_client::Config {
    ///     config.interceptor(audit)
    /// }
    /// ```
    pub fn interceptor(mut self, interceptor: impl Interceptor) -> Config {
        self.interceptors.push(Arc::new(interceptor));
        self
    }

    /// Checks the names, and reads the files of TLS and SASL.
    pub(crate) fn settings(&self) -> Result<Settings> {
        let mut properties = self.properties.clone();
        let named =
            properties.remove("partitioner").map(|name| partitioner::named(name.trim())).transpose()?;
        if self.partitioner.is_some() || named.is_some() {
            properties.remove("partitioner.class");
        }
        librdkafka::translate(&mut properties)?;
        // The Java client refuses a trailing comma, and librdkafka does not.
        if let Some(servers) = properties.get_mut("bootstrap.servers") {
            *servers =
                servers.split(',').filter(|server| !server.trim().is_empty()).collect::<Vec<_>>().join(",");
        }
        for name in properties.keys() {
            self.check_name(name)?;
        }
        let pushes_metrics = properties
            .get("enable.metrics.push")
            .is_none_or(|value| !value.trim().eq_ignore_ascii_case("false"));
        let security = Security::take(&mut properties).map_err(Error::config)?;
        let connector = self.connector.clone();
        let partitioner = self.partitioner.clone().or(named);
        Ok(Settings { properties, security, connector, partitioner, pushes_metrics })
    }

    /// The properties for a client of the Schema Registry, which checks only names that are meant for it.
    #[cfg(feature = "registry")]
    pub(crate) fn of_registry(&self) -> Result<&Properties> {
        let is_meant = |name: &&String| {
            ["schema.registry.", "basic.auth.", "bearer.auth."].iter().any(|it| name.starts_with(it))
        };
        self.properties.keys().filter(is_meant).try_for_each(|name| self.check_name(name))?;
        if self.properties.get("schema.registry.url").is_some_and(|url| url.trim().starts_with("mock://")) {
            return Err(Error::config(
                "schema.registry.url: there is no registry in memory for mock://; in a test, use that of `klamm dev`, or \
                 another serializer such as Json",
            ));
        }
        Ok(&self.properties)
    }

    fn check_name(&self, name: &str) -> Result<()> {
        match Config::problem_of(name) {
            Some(problem) if !self.from_file.contains(name) => return Err(Error::config(problem)),
            Some(problem) => tracing::warn!("{problem}"),
            None => {}
        }
        Ok(())
    }
}

/// For `klamm-streams`, which creates the engine's clients itself. Not part of the stable API.
#[doc(hidden)]
impl Config {
    /// Each name with its value, and whether it is from a file.
    pub fn entries(&self) -> impl Iterator<Item = (&str, &str, bool)> {
        self.properties.iter().map(|(name, value)| (&**name, &**value, self.from_file.contains(name)))
    }

    /// Why no client applies this setting.
    pub fn problem_of(name: &str) -> Option<String> {
        #[cfg(feature = "registry")]
        if klamm_client_core::registry::is_setting(name) {
            return None;
        }
        let problem = match properties::effect(librdkafka::kafka_name(name)) {
            Effect::Applied => return None,
            Effect::Unknown if librdkafka::TRANSLATED.contains(&name) => return None,
            Effect::None => "has no effect in this client",
            Effect::Unknown => "is not a setting of Kafka's clients",
        };
        let hint = librdkafka::replacement(name).map(|hint| format!("; {hint}")).unwrap_or_default();
        Some(format!("{name} {problem}{hint}"))
    }

    /// Whether it has a partitioner, an assignor or an interceptor.
    pub fn has_extensions(&self) -> bool {
        self.partitioner.is_some() || !self.assignors.is_empty() || !self.interceptors.is_empty()
    }

    /// Checks other settings, of which later ones replace earlier ones, and adds the connector.
    pub fn engine_settings(&self, entries: &[(&str, &str)]) -> Result<Settings> {
        let empty = Config { connector: self.connector.clone(), ..Config::default() };
        entries.iter().fold(empty, |config, (name, value)| config.set(name, value)).settings()
    }
}

/// Logs how the engine has adjusted settings. Unused ones are those of other kinds of clients.
pub fn log(notes: &[PropertiesNote]) {
    for note in notes.iter().filter(|note| !matches!(note, PropertiesNote::Unused { .. })) {
        tracing::warn!("{note}");
    }
}

/// Shows only the names, because values may be secrets.
impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Config").field("names", &self.properties.keys()).finish_non_exhaustive()
    }
}
