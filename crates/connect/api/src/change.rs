//! Debezium's change events as a sink sees them, with or without a schema.

use crate::data::{SchemaAndValue, Value};
use crate::record::SinkRecord;

/// The header with the earlier key, on the insert of a row whose key has changed.
pub const OLD_KEY: &str = "__debezium.oldkey";
/// The header with the later key, on the delete of such a row.
pub const NEW_KEY: &str = "__debezium.newkey";
/// How the names of the schemas of Debezium's other records end.
const NOTICES: [&str; 4] = [".Heartbeat", ".TransactionMetadataValue", ".SchemaChangeValue", ".MessageValue"];

/// What a record asks a sink to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A row of a snapshot.
    Read,
    /// An insert, an update, or a record that is only a row.
    Write,
    Delete,
    Tombstone,
    Truncate,
    /// A heartbeat or another record that belongs to no table.
    Notice,
}

impl Operation {
    /// The operation of a record, which stays as it is.
    pub fn of(sink: &SinkRecord) -> Operation {
        let value = &sink.record.value.value;
        of_envelope(value).unwrap_or_else(|| of_other(value, &sink.origin.partition.topic))
    }
}

/// Replaces a whole change event by its row, which is `after`, or the `before` of a delete.
///
/// Returns the operation and the event's `source`. That is null for any other record, which stays as it is.
pub fn open(sink: &mut SinkRecord) -> (Operation, Value) {
    let value = &mut sink.record.value.value;
    let Some(operation) = of_envelope(value) else {
        return (of_other(value, &sink.origin.partition.topic), Value::Null);
    };
    let source = value.take_field("source");
    let row = value.take_field(if operation == Operation::Delete { "before" } else { "after" });
    // A struct has its schema in itself.
    sink.record.value = SchemaAndValue::schemaless(row);
    (operation, source)
}

/// An envelope is known by its fields, because converters and transforms can lose the name of its schema.
fn of_envelope(value: &Value) -> Option<Operation> {
    let code = value.get("op")?.as_str()?;
    if !matches!(value.get("source")?, Value::Struct(_) | Value::Map(_)) {
        return None;
    }
    match code {
        "m" => value.get("message").map(|_| Operation::Notice),
        "r" => value.get("after").map(|_| Operation::Read),
        "c" | "u" => value.get("after").map(|_| Operation::Write),
        "d" => value.get("before").map(|_| Operation::Delete),
        "t" => value.get("after").map(|_| Operation::Truncate),
        _ => None,
    }
}

fn of_other(value: &Value, topic: &str) -> Operation {
    match value {
        Value::Null => Operation::Tombstone,
        _ if is_notice(value, topic) => Operation::Notice,
        _ => Operation::Write,
    }
}

fn is_notice(value: &Value, topic: &str) -> bool {
    if let Value::Struct(fields) = value
        && let Some(name) = &fields.schema().name
        && name.starts_with("io.debezium.")
    {
        return NOTICES.iter().any(|end| name.ends_with(*end));
    }
    let has_all = |names: &[&str]| names.iter().all(|name| value.get(name).is_some());
    let has_source_block = || matches!(value.get("source"), Some(Value::Map(_) | Value::Struct(_)));
    let is_schema_change = has_all(&["ddl", "databaseName"]) && has_source_block();
    let is_transaction =
        topic.ends_with(".transaction") && has_all(&["status", "event_count", "data_collections"]);
    is_schema_change || is_transaction || topic.starts_with("__debezium-heartbeat.")
}
