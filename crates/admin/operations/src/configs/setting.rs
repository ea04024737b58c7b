//! One setting as people see it.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Setting {
    pub name: String,
    /// Null if the setting has no value, or is sensitive.
    pub value: Option<ConfigValue>,
    pub origin: ConfigOrigin,
    /// The name under which the value is set, if it is another one, such as `log.retention.hours`.
    pub inherited_from: Option<String>,
    /// The value is set on this resource, and can be reset.
    pub changed: bool,
    /// The value after a reset. Null if there is none, or if it is not known.
    pub default: Option<ConfigValue>,
    pub description: Option<String>,
    #[serde(rename = "type")]
    pub kind: Option<ConfigType>,
    pub unit: Option<ConfigUnit>,
    /// The valid values, or elements of a list, if there are only a few.
    pub choices: Vec<&'static str>,
    /// Only the broker's file can set it.
    pub read_only: bool,
    pub sensitive: bool,
}

impl Setting {
    pub fn text(&self) -> Option<&str> {
        self.value.as_ref().map(|value| value.text.as_str())
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ConfigValue {
    pub text: String,
    /// A duration or size in a larger unit, such as `7 days`, or `no limit`.
    pub readable: Option<String>,
}

impl fmt::Display for ConfigValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)?;
        self.readable.iter().try_for_each(|readable| write!(f, " ({readable})"))
    }
}

/// Where a value is set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConfigOrigin {
    Topic,
    Group,
    Logger,
    /// The value was set for one broker while it was running.
    Broker,
    /// The value was set for all brokers while they were running.
    Cluster,
    /// The value is in the broker's file, variables or arguments.
    File,
    Default,
}

impl ConfigOrigin {
    /// Kafka: `DescribeConfigsResponse.ConfigSource`.
    pub(crate) fn of(source: i8) -> ConfigOrigin {
        match source {
            1 => ConfigOrigin::Topic,
            2 => ConfigOrigin::Broker,
            3 => ConfigOrigin::Cluster,
            4 => ConfigOrigin::File,
            6 => ConfigOrigin::Logger,
            8 => ConfigOrigin::Group,
            _ => ConfigOrigin::Default,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConfigType {
    Boolean,
    String,
    Int,
    Short,
    Long,
    Double,
    List,
    Class,
    Password,
}

impl ConfigType {
    /// Kafka: `DescribeConfigsResponse.ConfigType`.
    pub(super) fn of(code: i8) -> Option<ConfigType> {
        use ConfigType::*;
        let index = usize::try_from(code).ok()?.checked_sub(1)?;
        [Boolean, String, Int, Short, Long, Double, List, Class, Password].get(index).copied()
    }
}

/// A new value may have another unit: `7d`, `512MiB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ConfigUnit {
    Milliseconds,
    Bytes,
    BytesPerSecond,
}
