//! What is wrong with a schema, with data, or with a pair of schemas.

use std::fmt;

/// Why a schema is invalid, or why data does not match its schema. The text names the line or the field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaFault(pub String);

impl fmt::Display for SchemaFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for SchemaFault {}

/// A reason why one schema cannot read the data of another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incompatibility {
    /// For example `READER_FIELD_MISSING_DEFAULT_VALUE`.
    pub kind: &'static str,
    /// The place in the schema, for example `/fields/2` or `#/properties/speed`.
    pub path: String,
    /// A sentence that names the field and speaks of "the reader's schema" and "the writer's schema".
    pub description: String,
}

/// At most `characters` of a text that a user wrote, so that messages stay short.
pub(crate) fn shortened(text: &str, characters: usize) -> String {
    match text.char_indices().nth(characters) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.into(),
    }
}
