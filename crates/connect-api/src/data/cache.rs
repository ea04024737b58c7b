//! What a plug-in derives from a schema, computed once.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use super::Schema;
use crate::failure::Failure;

/// Maximum number of schemas. A cache that has them begins again.
const SCHEMAS_MAX: usize = 10_000;

/// A value for each schema that was seen.
pub struct SchemaCache<T>(HashMap<Schema, T>);

impl<T> Default for SchemaCache<T> {
    fn default() -> SchemaCache<T> {
        SchemaCache(HashMap::new())
    }
}

impl<T> SchemaCache<T> {
    /// The value for `schema`; `derive` computes it if the cache lacks it.
    ///
    /// # Errors
    /// That of `derive`, which is not kept.
    pub fn get_or_derive(
        &mut self,
        schema: &Schema,
        derive: impl FnOnce() -> Result<T, Failure>,
    ) -> Result<&mut T, Failure> {
        if self.0.len() >= SCHEMAS_MAX {
            self.0.clear();
        }
        Ok(match self.0.entry(schema.clone()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(derive()?),
        })
    }
}
