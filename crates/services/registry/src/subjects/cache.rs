//! Parsed schemas that were used recently.

use std::collections::HashMap;
use std::mem;

use klamm_schema::Schema;

use super::guid::Guid;

/// Maximum size of the texts from which the schemas of one generation were parsed.
const GENERATION_BYTES_MAX: usize = 2 << 20;
/// Minimum size with which a schema is counted. It also limits the number of schemas.
const SCHEMA_BYTES_MIN: usize = 2 << 10;

/// A cache with two generations: when the young one is full, it replaces the old one.
#[derive(Debug, Default)]
pub struct Cache {
    young: HashMap<Guid, Schema>,
    young_bytes: usize,
    old: HashMap<Guid, Schema>,
}

impl Cache {
    pub fn get(&mut self, key: Guid, bytes: usize) -> Option<Schema> {
        if let Some(schema) = self.old.remove(&key) {
            self.insert(key, bytes, schema);
        }
        self.young.get(&key).cloned()
    }

    pub fn insert(&mut self, key: Guid, bytes: usize, schema: Schema) {
        let bytes = bytes.max(SCHEMA_BYTES_MIN);
        if bytes > GENERATION_BYTES_MAX {
            return;
        }
        if self.young_bytes + bytes > GENERATION_BYTES_MAX {
            self.old = mem::take(&mut self.young);
            self.young_bytes = 0;
        }
        self.young_bytes += bytes;
        self.young.insert(key, schema);
    }
}

#[cfg(test)]
mod tests {
    use klamm_schema::Format;

    use super::*;

    #[test]
    fn only_schemas_in_use_stay() {
        let schema = Schema::parse(Format::Avro, "\"int\"", &[]).expect("valid");
        let mut cache = Cache::default();
        for key in 0..10_000 {
            cache.insert(Guid(key), 5, schema.clone());
            assert!(cache.get(Guid(0), 5).is_some());
        }
        assert!(cache.get(Guid(1), 5).is_none());
        assert!(cache.young.len() + cache.old.len() <= 2 * GENERATION_BYTES_MAX / SCHEMA_BYTES_MIN);
    }
}
