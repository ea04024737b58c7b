//! Properties in which a name with a prefix overrides the same name without it.

use klamm_java::java_trim as trim;

use crate::fault::SecurityFault;
use crate::properties::Properties;

#[derive(Clone, Copy)]
pub struct Source<'a> {
    pub properties: &'a Properties,
    /// Empty, or e.g. `listener.name.external.`.
    pub prefix: &'a str,
}

impl<'a> Source<'a> {
    /// The value of `name` with the prefix.
    pub fn own(self, name: &str) -> Option<&'a str> {
        self.properties.get(&format!("{}{name}", self.prefix)).map(|text| trim(text))
    }

    pub fn text(self, name: &str) -> Option<&'a str> {
        self.own(name).or_else(|| self.properties.get(name).map(|text| trim(text)))
    }

    /// Like [`Source::text`], but an empty value counts as none: it is how a listener removes an inherited one.
    pub fn filled(self, name: &str) -> Option<&'a str> {
        self.text(name).filter(|text| !text.is_empty())
    }

    pub fn list(self, name: &str) -> Option<Vec<&'a str>> {
        self.text(name).map(|text| text.split(',').map(trim).filter(|entry| !entry.is_empty()).collect())
    }

    /// False if it is not set.
    pub fn boolean(self, name: &str) -> Result<bool, SecurityFault> {
        match self.text(name) {
            None => Ok(false),
            Some(text) if text.eq_ignore_ascii_case("false") => Ok(false),
            Some(text) if text.eq_ignore_ascii_case("true") => Ok(true),
            Some(text) => Err(invalid(name, text, "Expected value to be either true or false")),
        }
    }
}

/// Kafka's message for an invalid value. Not for secrets.
pub(super) fn invalid(name: &str, value: &str, expected: &str) -> SecurityFault {
    SecurityFault::new(format!("Invalid value {value} for configuration {name}: {expected}"))
}
