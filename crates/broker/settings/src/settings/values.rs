//! All values of a broker, parsed. Kafka: `AbstractConfig`.

use std::collections::BTreeMap;

use klamm_config::definition::Default;
use klamm_config::value::Value;
use klamm_config::{ConfigFault, Properties};

use crate::fault::SettingsFault;
use crate::table;

/// Properties without a default.
const REQUIRED: [&str; 3] = ["process.roles", "node.id", "controller.listener.names"];

/// Every broker property with its value in effect.
///
/// The typed accessors assert that the table has a property of that name and type: they are called with
/// literals only.
#[derive(Clone, PartialEq)]
pub(crate) struct Values {
    parsed: BTreeMap<&'static str, Value>,
    /// The texts that were set, unknown names among them.
    originals: Properties,
}

/// Omits the values, which may be passwords.
impl std::fmt::Debug for Values {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.originals.keys()).finish()
    }
}

impl Values {
    /// Parses `originals`; the first rejected value is the fault. `defaults` replace those of the table.
    pub fn resolve(originals: Properties, defaults: &Properties) -> Result<Values, SettingsFault> {
        let (values, faults) = Values::read(originals, defaults);
        faults.into_iter().next().map_or(Ok(values), Err)
    }

    /// Like [`Values::resolve`], but uses the default in place of each rejected value, and returns all faults.
    pub fn read(originals: Properties, defaults: &Properties) -> (Values, Vec<SettingsFault>) {
        let mut faults = Vec::new();
        for name in REQUIRED {
            assert_eq!(table::broker()[name].default, Default::Required, "{name} has a default");
            if !originals.contains_key(name) {
                faults.push(ConfigFault::Missing { name }.into());
            }
        }
        let mut parsed = BTreeMap::new();
        for (name, definition) in table::broker().iter().chain(table::broker_dynamic_only()) {
            let text = originals.get(*name).or_else(|| defaults.get(*name));
            let value = text.map_or(Ok(Value::default_of(definition)), |text| Value::parse(definition, text));
            let value = value.unwrap_or_else(|fault| {
                faults.push(fault.into());
                Value::default_of(definition)
            });
            parsed.insert(*name, value);
        }
        (Values { parsed, originals }, faults)
    }

    /// Whether all properties without a default have valid values.
    pub fn has_required(&self) -> bool {
        REQUIRED.into_iter().all(|name| !self.is_null(name))
    }

    /// The texts that were set. Kafka: `AbstractConfig.originals`.
    pub fn originals(&self) -> &Properties {
        &self.originals
    }

    /// Whether `name` is set at any level, also if it is set to its default.
    pub fn is_set(&self, name: &str) -> bool {
        self.originals.contains_key(name)
    }

    pub fn get(&self, name: &str) -> &Value {
        self.parsed.get(name).unwrap_or_else(|| panic!("the table has no broker property {name}"))
    }

    pub fn is_null(&self, name: &str) -> bool {
        *self.get(name) == Value::Null
    }

    pub fn boolean(&self, name: &str) -> bool {
        match self.get(name) {
            Value::Boolean(value) => *value,
            other => panic!("{name} is no boolean but {other:?}"),
        }
    }

    pub fn long(&self, name: &str) -> i64 {
        self.optional_long(name).unwrap_or_else(|| panic!("{name} is null"))
    }

    pub fn optional_long(&self, name: &str) -> Option<i64> {
        match self.get(name) {
            Value::Number(value) => Some(*value),
            Value::Null => None,
            other => panic!("{name} is no number but {other:?}"),
        }
    }

    pub fn int(&self, name: &str) -> i32 {
        let value = self.long(name);
        i32::try_from(value).unwrap_or_else(|_| panic!("{name} is no int: {value}"))
    }

    pub fn double(&self, name: &str) -> f64 {
        match self.get(name) {
            Value::Double(value) => *value,
            other => panic!("{name} is no double but {other:?}"),
        }
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        match self.get(name) {
            Value::Text(text) => Some(text),
            Value::Null => None,
            other => panic!("{name} is no string but {other:?}"),
        }
    }

    /// The value of a list; empty if it is null.
    pub fn list(&self, name: &str) -> &[String] {
        match self.get(name) {
            Value::List(elements) => elements,
            Value::Null => &[],
            other => panic!("{name} is no list but {other:?}"),
        }
    }
}
