//! The effect of a change of settings.

use schemars::JsonSchema;
use serde::Serialize;

use super::resource::ConfigKind;
use super::setting::{ConfigValue, Setting};
use super::values;

#[derive(Debug, Serialize, JsonSchema)]
pub struct ChangedSettings {
    pub settings: Vec<ChangedSetting>,
    pub warnings: Vec<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ChangedSetting {
    pub name: String,
    /// Null if there is no value, or if it is sensitive or not known.
    pub before: Option<ConfigValue>,
    pub after: Option<ConfigValue>,
    pub sensitive: bool,
}

impl ChangedSetting {
    /// Describes the change of a setting. Without a value, the setting is reset.
    pub(super) fn new(
        kind: ConfigKind,
        key: &str,
        before: Option<&Setting>,
        value: Option<String>,
    ) -> ChangedSetting {
        let sensitive = kind.is_secret(key);
        let after = value.map(|text| values::value(kind, key, text)).or_else(|| before?.default.clone());
        ChangedSetting {
            name: key.to_owned(),
            before: before.and_then(|setting| setting.value.clone()),
            after: after.filter(|_| !sensitive),
            sensitive,
        }
    }
}
