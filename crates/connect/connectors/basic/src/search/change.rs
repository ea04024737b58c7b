//! What a record asks for. A change event of Debezium is replaced by its row.

use klamm_connect_api::{Record, SchemaAndValue, Value};

use super::options::{IdSource, OnNull, Options};

pub const NO_SCHEMA: &str = "change events without schemas are indexed as the source has written them: by default, \
    decimals in base64, and dates and times as numbers. For readable values, fill a new index from a new topic with \
    Avro or schemas.enable=true, and set klamm.document.types=readable. To keep these forms, set it to original";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Change {
    /// The value is a document.
    Write,
    Delete,
    Truncate,
    /// A tombstone that deletes nothing.
    Tombstone,
}

/// Returns what the record asks for, and removes the envelope of an event that is applied.
pub fn open(record: &mut Record, ids: IdSource, options: &Options) -> Change {
    let key = &record.key.value;
    let can_replace = options.can_replace(ids);
    let is_applied = options.applies_events(key, ids);
    if record.value.value.is_null() {
        let deletes = options.on_null == OnNull::Delete || (is_applied && options.has_default_on_null);
        return if deletes && can_replace && !key.is_null() { Change::Delete } else { Change::Tombstone };
    }
    // The event of a TRUNCATE has no key that could tell how its topic is treated.
    let may_truncate = can_replace && key.is_null() && options.changes.applies_events != Some(false);
    if !is_applied && !may_truncate {
        return Change::Write;
    }
    match operation(&record.value.value) {
        Some("t") => Change::Truncate,
        Some("d") if is_applied => Change::Delete,
        Some("c" | "r" | "u") if is_applied => {
            record.value = row(std::mem::take(&mut record.value.value)).unwrap_or_default();
            Change::Write
        }
        _ => Change::Write,
    }
}

pub fn is_schemaless_event(data: &SchemaAndValue) -> bool {
    data.schema.is_none() && operation(&data.value).is_some()
}

/// An envelope is recognized by its fields, because it may have no schema.
fn operation(value: &Value) -> Option<&str> {
    let operation = value.get("op")?.as_str()?;
    value.get("after")?;
    value.get("source")?.get("connector")?;
    Some(operation)
}

fn row(envelope: Value) -> Option<SchemaAndValue> {
    match envelope {
        Value::Struct(fields) => {
            let index = fields.schema().index_of("after")?;
            let schema = fields.schema().fields()[index].schema.clone();
            Some(SchemaAndValue { schema: Some(schema), value: fields.into_values().swap_remove(index) })
        }
        Value::Map(entries) => {
            let (_, after) = entries.into_iter().find(|entry| entry.0.as_str() == Some("after"))?;
            Some(SchemaAndValue::schemaless(after))
        }
        _ => None,
    }
}
