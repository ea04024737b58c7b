//! The value of a change event, which contains the row before and after the change.

use klamm_connect_api::{Schema, SchemaAndValue};

/// The end of the names of envelopes' schemas.
pub const SUFFIX: &str = ".Envelope";
pub const BEFORE: &str = "before";
pub const AFTER: &str = "after";
pub const OPERATION: &str = "op";

/// `None` if the value is no envelope, such as that of a heartbeat.
pub fn schema_of(data: &SchemaAndValue) -> Option<Schema> {
    data.schema
        .as_ref()
        .filter(|schema| schema.name.as_ref().is_some_and(|name| name.ends_with(SUFFIX)))
        .cloned()
}
