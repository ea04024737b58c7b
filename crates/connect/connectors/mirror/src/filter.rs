//! Selects names by lists of regular expressions (Kafka: `DefaultTopicFilter`, `DefaultGroupFilter`).

use klamm_connect_api::{Failure, Pattern, Setting, Settings};

/// The expressions of one setting. An empty list matches nothing.
pub struct Patterns(Option<Pattern>);

impl Patterns {
    /// # Errors
    /// An expression is invalid.
    pub fn new(settings: &Settings, setting: &Setting) -> Result<Patterns, Failure> {
        // Kafka 3's name replaces the default. If both names are set, both lists apply, so that neither is ignored.
        let mut list = under_older_name(settings, setting);
        if list.is_empty() || settings.is_set(setting) {
            list.extend(settings.list(setting));
        }
        if list.is_empty() {
            return Ok(Patterns(None));
        }
        let pattern = Pattern::new(&list.join("|")).map_err(|failure| failure.context(setting.name))?;
        Ok(Patterns(Some(pattern)))
    }

    /// # Errors
    /// An expression needs too much backtracking.
    pub fn matches(&self, name: &str) -> Result<bool, Failure> {
        match &self.0 {
            Some(pattern) => pattern.matches(name),
            None => Ok(false),
        }
    }
}

/// The entries of `NAME.blacklist` for the setting `NAME.exclude`.
fn under_older_name<'a>(settings: &'a Settings, setting: &Setting) -> Vec<&'a str> {
    let Some(stem) = setting.name.strip_suffix(".exclude") else { return Vec::new() };
    let Some(list) = settings.properties().get(&format!("{stem}.blacklist")) else { return Vec::new() };
    list.split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect()
}

/// The names that one setting includes and another does not exclude.
pub struct Filter {
    included: Patterns,
    excluded: Patterns,
}

impl Filter {
    /// # Errors
    /// An expression is invalid.
    pub fn new(settings: &Settings, included: &Setting, excluded: &Setting) -> Result<Filter, Failure> {
        Ok(Filter {
            included: Patterns::new(settings, included)?,
            excluded: Patterns::new(settings, excluded)?,
        })
    }

    /// # Errors
    /// An expression needs too much backtracking.
    pub fn selects(&self, name: &str) -> Result<bool, Failure> {
        Ok(self.included.matches(name)? && !self.excluded.matches(name)?)
    }
}
