//! Maps without a schema. Java's transforms copy them into a `HashMap`, whose order shows in the output.

use std::sync::Arc;

use klamm_connect_api::data::hash_code;
use klamm_connect_api::{Failure, Value};

/// Number of buckets of a `HashMap` for which no capacity was given.
const DEFAULT_BUCKETS: usize = 16;

/// Takes the entries out of a value, and leaves null. `purpose` names the transform in the failure's message.
///
/// # Errors
/// A bad record, if the value is not a map.
pub fn take(value: &mut Value, purpose: &str) -> Result<Vec<(Value, Value)>, Failure> {
    match std::mem::take(value) {
        Value::Map(entries) => Ok(entries),
        other => Err(no_map(&other, purpose)),
    }
}

/// The failure for a value without a schema that is not a map.
pub fn no_map(found: &Value, purpose: &str) -> Failure {
    let found = found.type_name();
    Failure::bad_record(format!(
        "Only Map objects supported in absence of schema for [{purpose}], found: {found}"
    ))
}

/// Returns the key of an entry as the name of a field.
///
/// # Errors
/// A bad record, if the key is not a string.
pub fn name_of(key: Value) -> Result<Arc<str>, Failure> {
    match key {
        Value::String(name) => Ok(name),
        other => Err(Failure::bad_record(format!("a key of the map is {}, not a string", other.type_name()))),
    }
}

/// Imitates Java's `HashMap`, so that [`HashedMap::into_value`] has the entries in Java's order.
pub struct HashedMap {
    /// The entries in the order in which they were added.
    entries: Vec<(Value, Value)>,
    /// The size of Java's table, on which the order depends. It is a power of two.
    buckets: usize,
}

impl HashedMap {
    /// Java: `new HashMap<>(capacity)`.
    pub fn with_capacity(capacity: usize) -> HashedMap {
        HashedMap { entries: Vec::with_capacity(capacity), buckets: capacity.next_power_of_two() }
    }

    /// Java: `new HashMap<>()`, and then `put` for each of these entries, whose names differ.
    pub fn of(entries: impl IntoIterator<Item = (Arc<str>, Value)>) -> HashedMap {
        let mut map = HashedMap::with_capacity(DEFAULT_BUCKETS);
        for (name, value) in entries {
            map.add(name, value);
        }
        map
    }

    /// Java 25: `new HashMap<>(map)`.
    pub fn copy_of(entries: Vec<(Value, Value)>) -> HashedMap {
        let buckets = if entries.is_empty() {
            DEFAULT_BUCKETS
        } else {
            (entries.len() * 4).div_ceil(3).next_power_of_two()
        };
        HashedMap { entries, buckets }
    }

    /// Returns the value of an entry. A missing entry is first added with the value null.
    pub fn entry(&mut self, name: &Arc<str>) -> &mut Value {
        let found = self.entries.iter().position(|(key, _)| key.as_str() == Some(&**name));
        let index = match found {
            Some(index) => index,
            None => {
                self.add(Arc::clone(name), Value::Null);
                self.entries.len() - 1
            }
        };
        &mut self.entries[index].1
    }

    /// Adds an entry that the map does not have.
    pub fn add(&mut self, name: Arc<str>, value: Value) {
        self.entries.push((Value::String(name), value));
        // Java doubles the table when it is more than three quarters full.
        if self.entries.len() * 4 > self.buckets * 3 {
            self.buckets *= 2;
        }
    }

    pub fn remove_all(&mut self, names: &[Arc<str>]) {
        self.entries.retain(|(key, _)| !matches!(key, Value::String(name) if names.contains(name)));
    }

    /// Returns the entries in the order of their buckets. The sort is stable, so the entries of one bucket
    /// stay in the order in which they were added.
    pub fn into_value(mut self) -> Value {
        self.entries.sort_by_cached_key(|(key, _)| {
            // Java's `HashMap.hash` mixes the upper half into the lower one, whose lowest bits are the
            // bucket.
            let hash = hash_code(key).cast_unsigned();
            let mixed = hash ^ (hash >> 16);
            mixed as usize & (self.buckets - 1)
        });
        Value::Map(self.entries)
    }
}
