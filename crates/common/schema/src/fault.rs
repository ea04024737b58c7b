//! What is wrong with a schema, with data, or with a pair of schemas.

/// Why a schema is invalid, or why data does not match its schema. The text names the line or the field.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SchemaFault(pub String);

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
