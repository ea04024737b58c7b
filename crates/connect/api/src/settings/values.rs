//! The values of a plug-in's settings, after validation.

use std::time::Duration;

use klamm_java::java_trim;

use super::Properties;
use super::check::{Problem, check, entries};
use super::setting::Setting;

/// Valid properties, with resolved placeholders. They may contain secrets, so the type has no `Debug`.
///
/// Values have no spaces around them. A setting that is not given has its default.
#[derive(Clone)]
pub struct Settings(Properties);

impl Settings {
    /// # Errors
    /// The settings that are missing, invalid or not supported.
    pub fn new(table: &[Setting], properties: Properties) -> Result<Settings, Vec<Problem>> {
        let problems = check(table, &properties);
        if problems.is_empty() { Ok(Settings(properties)) } else { Err(problems) }
    }

    /// Like [`Settings::new`], from names and values.
    ///
    /// # Errors
    /// As [`Settings::new`].
    pub fn of(table: &[Setting], pairs: &[(&str, &str)]) -> Result<Settings, Vec<Problem>> {
        let mut properties = Properties::new();
        properties.extend(pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        Settings::new(table, properties)
    }

    /// All properties as they were given, also those that the table lacks.
    pub fn properties(&self) -> &Properties {
        &self.0
    }

    /// Whether the user has given a value.
    pub fn is_set(&self, setting: &Setting) -> bool {
        self.0.contains_key(setting.name)
    }

    /// `None` if the setting has neither a value nor a default.
    pub fn optional(&self, setting: &Setting) -> Option<&str> {
        self.0.get(setting.name).map(|value| java_trim(value)).or(setting.default)
    }

    /// Empty if the setting has neither a value nor a default.
    pub fn text(&self, setting: &Setting) -> &str {
        self.optional(setting).unwrap_or_default()
    }

    /// Whether the value is `choice`, in upper or lower case.
    pub fn is(&self, setting: &Setting, choice: &str) -> bool {
        self.text(setting).eq_ignore_ascii_case(choice)
    }

    pub fn flag(&self, setting: &Setting) -> bool {
        self.is(setting, "true")
    }

    /// # Panics
    /// If the setting is not an integer of the table that is required or has a default.
    pub fn number(&self, setting: &Setting) -> i64 {
        self.optional_number(setting).unwrap_or_else(|| panic!("{} has no number", setting.name))
    }

    /// `None` if the setting has neither a value nor a default.
    pub fn optional_number(&self, setting: &Setting) -> Option<i64> {
        self.optional(setting)?.parse().ok()
    }

    /// A number of milliseconds; zero if it is negative.
    ///
    /// # Panics
    /// As [`Settings::number`].
    pub fn millis(&self, setting: &Setting) -> Duration {
        Duration::from_millis(self.number(setting).max(0).unsigned_abs())
    }

    /// The entries of a list, without empty ones.
    pub fn list(&self, setting: &Setting) -> Vec<&str> {
        entries(self.text(setting)).collect()
    }

    /// The properties whose names begin with `prefix`, which is removed from the names.
    pub fn with_prefix(&self, prefix: &str) -> Properties {
        let mut found = Properties::new();
        for (name, value) in &self.0 {
            if let Some(rest) = name.strip_prefix(prefix) {
                found.insert(rest.to_owned(), value.clone());
            }
        }
        found
    }
}
