//! Reads the properties that Kafka passes to a plug-in: those below a prefix. They are not in the table, so descriptions
//! hide their values.

use klamm_config::Properties;
use klamm_config::definition::{Default, Refusal};

use crate::fault::RemoteFault;
use crate::table;

/// The setting with the prefix of the store's options.
pub(super) const STORE_PREFIX: &str = "remote.log.storage.manager.impl.prefix";
/// The setting with the prefix of the metadata manager's options.
pub(super) const METADATA_PREFIX: &str = "remote.log.metadata.manager.impl.prefix";

/// The value of a setting of the table in a file, or its default; `None` if it is null or empty.
pub(super) fn setting<'a>(file: &'a Properties, name: &str) -> Option<&'a str> {
    let default = if let Default::Text(text) = table::broker()[name].default { Some(text) } else { None };
    file.get(name).map(|text| text.trim()).filter(|text| !text.is_empty()).or(default)
}

/// The options of one plug-in. An invalid value adds a fault and counts as unset, so that one start names all of them.
pub(super) struct Options<'a> {
    pub file: &'a Properties,
    prefix: &'a str,
    /// Full names of the properties that have been read.
    pub used: Vec<String>,
    pub faults: Vec<RemoteFault>,
}

impl<'a> Options<'a> {
    /// `prefix_setting` is [`STORE_PREFIX`] or [`METADATA_PREFIX`].
    pub fn new(file: &'a Properties, prefix_setting: &str) -> Options<'a> {
        let prefix = setting(file, prefix_setting).unwrap_or_default();
        Options { file, prefix, used: Vec::new(), faults: Vec::new() }
    }

    pub fn full_name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    pub fn is_set(&self, name: &str) -> bool {
        self.file.contains_key(&self.full_name(name))
    }

    /// The names that have not been read, without the prefix. A short prefix may also match settings of the broker.
    pub fn unused(&self) -> Vec<&'a str> {
        let is_unused =
            |name: &&String| !self.used.contains(name) && !table::broker().contains_key(name.as_str());
        self.file.keys().filter(is_unused).filter_map(|name| name.strip_prefix(self.prefix)).collect()
    }

    /// The text, which may be empty.
    pub fn any_text(&mut self, name: &str) -> Option<&'a str> {
        let name = self.full_name(name);
        let text = self.file.get(&name)?;
        self.used.push(name);
        Some(text.trim())
    }

    pub fn text(&mut self, name: &str) -> Option<&'a str> {
        let text = self.any_text(name)?;
        self.valid(name, Some(text).filter(|text| !text.is_empty()), "non-empty")
    }

    pub fn one_of(&mut self, name: &str, allowed: &[&str]) -> Option<&'a str> {
        let text = Some(self.any_text(name)?).filter(|text| allowed.contains(text));
        self.valid(name, text, &format!("one of {}", allowed.join(", ")))
    }

    pub fn boolean(&mut self, name: &str) -> Option<bool> {
        let value = self.any_text(name)?.to_ascii_lowercase().parse().ok();
        self.valid(name, value, "true or false")
    }

    pub fn number(&mut self, name: &str, min: i64, max: i64) -> Option<i64> {
        let value = self.any_text(name)?.parse().ok().filter(|value| (min..=max).contains(value));
        self.valid(name, value, &format!("a number from {min} to {max}"))
    }

    /// Returns `value`, and adds a fault if there is none.
    pub fn valid<T>(&mut self, name: &str, value: Option<T>, expected: &str) -> Option<T> {
        if value.is_none() {
            self.faults
                .push(RemoteFault::Invalid { name: self.full_name(name), expected: expected.to_owned() });
        }
        value
    }

    /// Adds a fault unless the option is set.
    pub fn require(&mut self, name: &str) {
        if !self.is_set(name) {
            self.faults.push(RemoteFault::Missing { name: self.full_name(name) });
        }
    }

    pub fn refuse(&mut self, name: &str, reason: &'static str, advice: &'static str) {
        let name = self.full_name(name);
        self.used.push(name.clone());
        self.faults.push(RemoteFault::Refused { name, refusal: Refusal { reason, advice } });
    }

    /// Adds a contradiction between an option and the property with the full name `other`.
    pub fn contradict(&mut self, name: &str, other: &str) {
        self.faults.push(RemoteFault::Contradiction { name: self.full_name(name), other: other.to_owned() });
    }

    /// Adds a contradiction if more than one of these options is set.
    pub fn check_at_most_one(&mut self, names: &[&str]) {
        if let [first, second, ..] = Vec::from_iter(names.iter().filter(|name| self.is_set(name)))[..] {
            self.contradict(second, &self.full_name(first));
        }
    }

    /// Adds a fault for each pair whose first option is set without the second.
    pub fn check_needs(&mut self, pairs: &[(&str, &str)]) {
        for (name, other) in pairs {
            if self.is_set(name) && !self.is_set(other) {
                self.need(name, other);
            }
        }
    }

    /// Adds the fault that the option `name` lacks the option `other`.
    pub fn need(&mut self, name: &str, other: &str) {
        self.faults.push(RemoteFault::Needs { name: self.full_name(name), other: self.full_name(other) });
    }
}
