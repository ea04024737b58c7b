//! Selects names by lists of regular expressions (Kafka: `DefaultTopicFilter`, `DefaultGroupFilter`).

use klamm_connect_api::{Failure, Pattern, Setting, Settings};

/// The expressions of one setting. An empty list matches nothing.
pub struct Patterns(Option<Pattern>);

impl Patterns {
    /// # Errors
    /// An expression is invalid.
    pub fn new(settings: &Settings, setting: &Setting) -> Result<Patterns, Failure> {
        let list = settings.list(setting);
        let pattern = (!list.is_empty()).then(|| Pattern::new(&list.join("|"))).transpose();
        pattern.map(Patterns).map_err(|failure| failure.context(setting.name))
    }

    /// # Errors
    /// An expression needs too much backtracking.
    pub fn matches(&self, name: &str) -> Result<bool, Failure> {
        self.0.as_ref().map_or(Ok(false), |pattern| pattern.matches(name))
    }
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
