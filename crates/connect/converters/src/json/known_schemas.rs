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
    /// The last one that was used is first.
    recent: Vec<(Arc<[u8]>, Schema)>,
    bytes: usize,
    /// Maximum number of schemas. A cache that is full begins again.
    capacity: usize,
}

impl KnownSchemas {
    pub fn new(capacity: usize) -> KnownSchemas {
        KnownSchemas { by_text: HashMap::new(), recent: Vec::new(), bytes: 0, capacity }
    }

    /// The place of the schema in a record that begins with a recent one. It is often most of the record, and need not be scanned.
    pub fn recognize(&mut self, record: &[u8]) -> Option<Range<usize>> {
        let rest = record.strip_prefix(ENVELOPE_START)?;
        let place = self.recent.iter().position(|(text, _)| rest.starts_with(text))?;
        self.recent[..=place].rotate_right(1);
        Some(ENVELOPE_START.len()..ENVELOPE_START.len() + self.recent[0].0.len())
    }

    /// The schema of an envelope. If it was skipped, it is the one that [`KnownSchemas::recognize`] has found.
    pub fn get(&mut self, node: Node<'_>, options: Options) -> Result<Option<Schema>, Failure> {
        if node.kind() == Kind::Skipped {
            return Ok(self.recent.first().map(|(_, schema)| schema.clone()));
        }
        let (text, schema) = match self.by_text.get_key_value(node.source()) {
            Some((text, schema)) => (text.clone(), schema.clone()),
            None => match read_schema(node, options)? {
                (Some(schema), implied) => (self.add(node.source(), &schema, implied), schema),
                (None, _) => return Ok(None),
            },
        };
        self.recent.retain(|(other, _)| !Arc::ptr_eq(other, &text));
        self.recent.truncate(RECENT_MAX - 1);
        self.recent.insert(0, (text, schema.clone()));
        Ok(Some(schema))
    }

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
