//! The value of a change event, which contains the row before and after the change.

use klamm_connect_api::{Schema, SchemaAndValue};

/// The end of the names of envelopes' schemas.
pub const SUFFIX: &str = ".Envelope";
pub const BEFORE: &str = "before";
pub const AFTER: &str = "after";
pub const OPERATION: &str = "op";

/// Returns the schema of an envelope, or `None` if the value is something else, such as a heartbeat.
pub fn schema_of(data: &SchemaAndValue) -> Option<Schema> {
    let schema = data.schema.as_ref()?;
    let name = schema.name.as_ref()?;
    if name.ends_with(SUFFIX) { Some(schema.clone()) } else { None }
}
