//! Maps without a schema. Java's transforms copy them into a `HashMap`, whose order shows in the output.

use std::sync::Arc;

use klamm_connect_api::data::hash_code;
use klamm_connect_api::{Failure, Value};

/// Takes the entries out of a value.
///
/// # Errors
/// A bad record, if it is no map.
pub fn take(value: &mut Value, purpose: &str) -> Result<Vec<(Value, Value)>, Failure> {
    match std::mem::take(value) {
        Value::Map(entries) => Ok(entries),
        other => Err(no_map(&other, purpose)),
    }
}

pub fn no_map(found: &Value, purpose: &str) -> Failure {
    let found = found.type_name();
    Failure::bad_record(format!(
        "Only Map objects supported in absence of schema for [{purpose}], found: {found}"
    ))
}

/// # Errors
/// A bad record, if the key is no string.
pub fn name_of(key: Value) -> Result<Arc<str>, Failure> {
    match key {
        Value::String(name) => Ok(name),
        other => Err(Failure::bad_record(format!("a key of the map is {}, not a string", other.type_name()))),
    }
}

/// The entries of a `HashMap` in the order of their arrival, and the size of its table.
pub struct HashedMap {
    entries: Vec<(Value, Value)>,
    buckets: usize,
}

impl HashedMap {
    /// Java: `new HashMap<>(capacity)`.
    pub fn with_capacity(capacity: usize) -> HashedMap {
        HashedMap { entries: Vec::with_capacity(capacity), buckets: capacity.next_power_of_two() }
    }

    /// Java 17: `new HashMap<>(map)`.
    pub fn copy_of(entries: Vec<(Value, Value)>) -> HashedMap {
        let buckets = if entries.is_empty() { 16 } else { (entries.len() * 4 / 3 + 1).next_power_of_two() };
        HashedMap { entries, buckets }
    }

    /// The value of an entry, which is added as null if it is missing.
    pub fn entry(&mut self, name: &Arc<str>) -> &mut Value {
        let found = self.entries.iter().position(|(key, _)| key.as_str() == Some(&**name));
        let at = found.unwrap_or(self.entries.len());
        if found.is_none() {
            self.add(Arc::clone(name), Value::Null);
        }
        &mut self.entries[at].1
    }

    /// Adds an entry that the map does not have.
    pub fn add(&mut self, name: Arc<str>, value: Value) {
        self.entries.push((Value::String(name), value));
        if self.entries.len() * 4 > self.buckets * 3 {
            self.buckets *= 2;
        }
    }

    pub fn remove_all(&mut self, names: &[Arc<str>]) {
        self.entries.retain(|(key, _)| !matches!(key, Value::String(name) if names.contains(name)));
    }

    pub fn into_value(mut self) -> Value {
        self.entries.sort_by_cached_key(|(key, _)| {
            let hash = hash_code(key).cast_unsigned();
            (hash ^ (hash >> 16)) as usize & (self.buckets - 1)
        });
        Value::Map(self.entries)
    }
}
