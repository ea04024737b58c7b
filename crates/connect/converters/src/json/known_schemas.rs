//! The schemas of consumed records by their text, so that each is parsed once and all its records share it.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::Arc;

use klamm_connect_api::{Failure, Schema, Value};

use super::node::Node;
use super::options::Options;
use super::schema_read::read_schema;
use super::tokens::Kind;

/// How `JsonConverter` begins a record.
pub(super) const ENVELOPE_START: &[u8] = b"{\"schema\":";
/// Maximum number of texts with which the beginning of a record is compared.
const RECENT_MAX: usize = 16;
/// Maximum size of all texts, and of the values that their defaults stand for.
const BYTES_MAX: usize = 16 << 20;

pub(super) struct KnownSchemas {
    by_text: HashMap<Arc<[u8]>, Schema>,
    /// The schemas of the last records with their texts. The most recently used one is first.
    recent: Vec<(Arc<[u8]>, Schema)>,
    /// The size of all schemas in `by_text`, as [`BYTES_MAX`] counts it.
    bytes: usize,
    /// Maximum number of schemas. A full cache is cleared.
    capacity: usize,
}

impl KnownSchemas {
    pub fn new(capacity: usize) -> KnownSchemas {
        KnownSchemas { by_text: HashMap::new(), recent: Vec::new(), bytes: 0, capacity }
    }

    /// If the record begins with a recent schema, returns the range of that schema's text, and makes it the
    /// most recent one. The scanner can then skip the range, which is often most of the record.
    pub fn recognize(&mut self, record: &[u8]) -> Option<Range<usize>> {
        let rest = record.strip_prefix(ENVELOPE_START)?;
        let position = self.recent.iter().position(|(text, _)| rest.starts_with(text))?;
        // This moves the schema to the front, and keeps the order of the others.
        self.recent[..=position].rotate_right(1);
        let (text, _) = &self.recent[0];
        let start = ENVELOPE_START.len();
        Some(start..start + text.len())
    }

    /// Returns the schema that the member `schema` of an envelope describes, or `None` if that is null.
    ///
    /// If the scanner has skipped the member, it is the schema that [`KnownSchemas::recognize`] has found.
    pub fn get(&mut self, node: Node<'_>, options: Options) -> Result<Option<Schema>, Failure> {
        if node.kind() == Kind::Skipped {
            return Ok(self.recent.first().map(|(_, schema)| schema.clone()));
        }
        let (text, schema) = match self.by_text.get_key_value(node.source()) {
            Some((text, schema)) => (text.clone(), schema.clone()),
            None => {
                let (schema, implied_values) = read_schema(node, options)?;
                let Some(schema) = schema else { return Ok(None) };
                let text = self.add(node.source(), &schema, implied_values);
                (text, schema)
            }
        };
        self.recent.retain(|(other, _)| !Arc::ptr_eq(other, &text));
        self.recent.truncate(RECENT_MAX - 1);
        self.recent.insert(0, (text, schema.clone()));
        Ok(Some(schema))
    }

    /// Adds a schema to `by_text`, and returns the shared copy of its text.
    fn add(&mut self, text: &[u8], schema: &Schema, implied_values: usize) -> Arc<[u8]> {
        let bytes = text.len() + implied_values * size_of::<Value>();
        if self.by_text.len() >= self.capacity || self.bytes + bytes > BYTES_MAX {
            *self = KnownSchemas::new(self.capacity);
        }
        let text = Arc::<[u8]>::from(text);
        self.bytes += bytes;
        self.by_text.insert(text.clone(), schema.clone());
        text
    }
}
