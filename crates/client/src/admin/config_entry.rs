//! The value of a setting, and where it comes from.

use klamm_client_core::admin::configs::DescribeConfigsResourceResult;

/// A setting of a resource.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let settings = admin.describe_configs(&klamm_client::admin::ConfigResource::Broker(1)).await?;
/// let changeable = settings.values().filter(|entry| !entry.is_read_only).count();
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfigEntry {
    /// `None` if it has no value, or is sensitive.
    pub value: Option<String>,
    /// Where the value is set.
    pub source: ConfigSource,
    /// Whether it can only be changed in the broker's file.
    pub is_read_only: bool,
    /// Whether it may be a secret, whose value brokers do not send.
    pub is_sensitive: bool,
    /// The settings that can determine the value. The first one does.
    pub synonyms: Vec<ConfigSynonym>,
}

/// One of the settings that can determine a value, such as a broker's `log.retention.ms` for a topic's `retention.ms`.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// let settings = admin.describe_configs(&klamm_client::admin::ConfigResource::topic("orders")).await?;
/// for synonym in &settings["segment.bytes"].synonyms {
///     println!("{:?}: {}={:?}", synonym.source, synonym.name, synonym.value);
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfigSynonym {
    /// The name of the setting.
    pub name: String,
    /// `None` if it has no value, or is sensitive.
    pub value: Option<String>,
    /// Where the value is set.
    pub source: ConfigSource,
}

/// Where a value is set.
///
/// ```
/// # async fn example(admin: &klamm_client::Admin) -> klamm_client::Result<()> {
/// use klamm_client::admin::{ConfigResource, ConfigSource};
///
/// let mut own = admin.describe_configs(&ConfigResource::topic("orders")).await?;
/// own.retain(|_, entry| entry.source == ConfigSource::Topic);
/// # Ok(()) }
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ConfigSource {
    /// The value is set for the topic.
    Topic,
    /// An admin client has set the value for this broker.
    Broker,
    /// An admin client has set the value for all brokers.
    AllBrokers,
    /// The value is in the file with which the broker has started.
    Static,
    /// Nowhere: it is the built-in default.
    Default,
    /// The value is set for the broker's logger.
    BrokerLogger,
    /// The value is set for the subscription to metrics.
    ClientMetrics,
    /// The value is set for the group.
    Group,
    /// A source that this client does not know.
    Unknown,
}

impl ConfigSource {
    fn of(code: i8) -> ConfigSource {
        match code {
            1 => ConfigSource::Topic,
            2 => ConfigSource::Broker,
            3 => ConfigSource::AllBrokers,
            4 => ConfigSource::Static,
            5 => ConfigSource::Default,
            6 => ConfigSource::BrokerLogger,
            7 => ConfigSource::ClientMetrics,
            8 => ConfigSource::Group,
            _ => ConfigSource::Unknown,
        }
    }
}

impl ConfigEntry {
    pub(super) fn named(entry: DescribeConfigsResourceResult) -> (String, ConfigEntry) {
        let synonyms = entry.synonyms.into_iter().map(|synonym| ConfigSynonym {
            name: synonym.name,
            value: synonym.value,
            source: ConfigSource::of(synonym.source),
        });
        let described = ConfigEntry {
            value: entry.value,
            source: ConfigSource::of(entry.config_source),
            is_read_only: entry.read_only,
            is_sensitive: entry.is_sensitive,
            synonyms: synonyms.collect(),
        };
        (entry.name, described)
    }
}
