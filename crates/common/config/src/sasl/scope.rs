//! Looks up a setting of SASL under the prefixes of a listener and a mechanism. Kafka: `ChannelBuilders`.

use super::secret::Secret;
use crate::definition::{Definition, Kind};
use crate::fault::ConfigFault;
use crate::properties::Properties;
use crate::table;
use crate::value::Value;

/// The setting with a JAAS entry.
pub const JAAS: &str = "sasl.jaas.config";
pub(super) const MAX_REAUTH: &str = "connections.max.reauth.ms";

/// A setting that names a Java class.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JavaClass {
    /// Name of the setting, with its prefix.
    pub setting: String,
    pub class: String,
}

/// The row of a setting of SASL, whose name may have the prefix of a listener.
pub fn definition_of(name: &str) -> Option<&'static Definition> {
    let row = |name: &str| {
        let is_of_sasl = name.starts_with("sasl.") || name == MAX_REAUTH;
        table::security().get(name).copied().filter(|_| is_of_sasl)
    };
    match name.strip_prefix("listener.name.") {
        Some(rest) => rest.match_indices('.').find_map(|(at, _)| row(&rest[at + 1..])),
        None => row(name),
    }
}

/// The settings as one listener, one of its mechanisms, or a client sees them.
pub(super) struct Scope<'a> {
    texts: &'a Properties,
    /// Name of the listener in lower case; `None` for a client.
    pub listener: Option<String>,
    /// The most specific one first.
    prefixes: Vec<String>,
}

impl<'a> Scope<'a> {
    pub fn of_client(texts: &'a Properties) -> Scope<'a> {
        Scope { texts, listener: None, prefixes: vec![String::new()] }
    }

    pub fn of_listener(texts: &'a Properties, listener: &str) -> Scope<'a> {
        let listener = listener.to_lowercase();
        let prefixes = vec![format!("listener.name.{listener}."), String::new()];
        Scope { texts, listener: Some(listener), prefixes }
    }

    pub fn of_mechanism(texts: &'a Properties, listener: &str, mechanism: &str) -> Scope<'a> {
        let mut scope = Scope::of_listener(texts, listener);
        scope.prefixes.insert(0, format!("{}{}.", scope.prefixes[0], mechanism.to_lowercase()));
        scope
    }

    /// The name with the most specific prefix.
    pub fn full_name(&self, name: &str) -> String {
        format!("{}{name}", self.prefixes[0])
    }

    /// The text under the most specific prefix only.
    pub fn own_secret(&self, name: &str) -> Option<Secret> {
        self.texts.get(&self.full_name(name)).map(|text| Secret::new(text.trim()))
    }

    /// The name under which a setting is set, and its text. An empty text counts as not set.
    pub fn find(&self, name: &str) -> Option<(&'a str, &'a str)> {
        self.find_any(name).filter(|(_, text)| !text.is_empty())
    }

    fn find_any(&self, name: &str) -> Option<(&'a str, &'a str)> {
        let mut names = self.prefixes.iter().map(|prefix| format!("{prefix}{name}"));
        let (name, text) = names.find_map(|name| self.texts.get_key_value(&name))?;
        Some((name.as_str(), text.trim()))
    }

    pub fn class(&self, name: &str) -> Option<JavaClass> {
        self.find(name).map(|(setting, class)| JavaClass { setting: setting.into(), class: class.into() })
    }

    fn value(&self, name: &str) -> Result<Value, ConfigFault> {
        let row = table::security()[name];
        let found = if row.kind == Kind::List { self.find_any(name) } else { self.find(name) };
        found.map_or(Ok(Value::default_of(row)), |(_, text)| Value::parse(row, text))
    }

    pub fn text(&self, name: &str) -> Result<Option<String>, ConfigFault> {
        Ok(self.value(name)?.to_text())
    }

    pub fn optional_long(&self, name: &str) -> Result<Option<i64>, ConfigFault> {
        Ok(if let Value::Number(number) = self.value(name)? { Some(number) } else { None })
    }

    pub fn long(&self, name: &str) -> Result<i64, ConfigFault> {
        Ok(self.optional_long(name)?.unwrap_or_default())
    }

    pub fn double(&self, name: &str) -> Result<f64, ConfigFault> {
        Ok(if let Value::Double(number) = self.value(name)? { number } else { 0.0 })
    }

    pub fn boolean(&self, name: &str) -> Result<bool, ConfigFault> {
        Ok(self.value(name)? == Value::Boolean(true))
    }

    pub fn list(&self, name: &str) -> Result<Vec<String>, ConfigFault> {
        Ok(if let Value::List(elements) = self.value(name)? { elements } else { Vec::new() })
    }
}
