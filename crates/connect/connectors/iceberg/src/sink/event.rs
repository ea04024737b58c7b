//! What a record asks a table to do.

use klamm_base::Uuid;
use klamm_connect_api::change::{self, OLD_KEY, Operation};
use klamm_connect_api::{Bytes, Failure, Field, Origin, SinkRecord, Value};

use crate::options::Options;

const NO_TYPES: &str = "change events without schemas have decimals in base64, and times as numbers without their \
                        unit; capture the table with Avro or with schemas.enable=true";
const NO_CDC_FIELD: &str =
    "some records lack the field of iceberg.tables.cdc-field, so they cannot delete rows";

/// Whether a record is one of the tombstones that follow Debezium's deletes, and add nothing to them. Only a key with a
/// schema shows that.
pub fn follows_delete(sink: &SinkRecord) -> bool {
    let key_name = sink.record.key.schema.as_ref().and_then(|schema| schema.name.as_deref());
    sink.record.value.value.is_null() && key_name.is_some_and(|name| name.ends_with(".Key"))
}

/// What the worker knows about the topic of a record.
#[derive(Clone, Copy)]
pub struct Topic {
    pub id: Option<Uuid>,
    /// Records of different partitions have no order.
    pub has_several_partitions: bool,
}

/// A copy that does not keep the whole response of the broker in memory, as the slices of the original do.
pub fn detached(origin: &Origin) -> Origin {
    let copy = |bytes: &Bytes| Bytes::copy_from_slice(bytes);
    Origin {
        key: origin.key.as_ref().map(copy),
        value: origin.value.as_ref().map(copy),
        headers: origin.headers.iter().map(|(name, value)| (copy(name), value.as_ref().map(copy))).collect(),
        ..origin.clone()
    }
}

#[derive(Clone)]
pub struct Event {
    /// `Write`, `Delete`, `Tombstone` or `Truncate`. Without upserts, it is always `Write`.
    pub operation: Operation,
    /// The record with the row as its value.
    pub sink: SinkRecord,
    pub topic: Topic,
    /// For an update of Debezium: the old row, which is null unless the database sends it.
    pub before: Option<Value>,
    /// What the user must be warned of.
    pub doubt: Option<&'static str>,
}

/// A failure, and the record at which its topic stops. The records before that one are still committed.
pub struct Stop {
    pub failure: Failure,
    pub origin: Option<Box<Origin>>,
}

impl Stop {
    pub fn at(origin: &Origin, failure: Failure) -> Stop {
        Stop { failure, origin: Some(Box::new(origin.clone())) }
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop { failure, origin: None }
    }
}

/// The field at a path of names, unless it is null.
pub fn field<'a>(value: &'a Value, path: &[String], uses_defaults: bool) -> Option<&'a Value> {
    let step = |value: &'a Value, name: &String| {
        if uses_defaults { value.get(name) } else { value.get_without_default(name) }
    };
    path.iter().try_fold(value, step).filter(|value| !value.is_null())
}

impl Event {
    /// # Errors
    /// A bad record if `cdc-field` has an unknown value.
    pub fn new(sink: SinkRecord, topic: Topic, options: &Options) -> Result<Event, (Box<Origin>, Failure)> {
        let mut event = Event { operation: Operation::Write, sink, topic, before: None, doubt: None };
        if !options.upserts {
            return Ok(event);
        }
        let is_update = event.row().get("op").and_then(Value::as_str) == Some("u");
        let before = event.row().get("before").filter(|_| is_update).cloned();
        let (operation, source) = change::open(&mut event.sink);
        event.operation = if operation == Operation::Read { Operation::Write } else { operation };
        if !source.is_null() {
            event.before = before;
            event.doubt = matches!(source, Value::Map(_)).then_some(NO_TYPES);
        } else if operation == Operation::Write && !options.cdc_field.is_empty() {
            let Some(code) = field(event.row(), &options.cdc_field, true) else {
                return Ok(Event { doubt: Some(NO_CDC_FIELD), ..event });
            };
            match code.to_string().to_ascii_lowercase().as_str() {
                "d" | "delete" | "true" => event.operation = Operation::Delete,
                "i" | "insert" | "c" | "create" | "r" | "read" | "u" | "update" | "false" => {}
                _ => {
                    let message = "its iceberg.tables.cdc-field is none of I, C, R, U, D, true and false";
                    return Err((Box::new(event.sink.origin), Failure::bad_record(message)));
                }
            }
        }
        Ok(event)
    }

    pub fn row(&self) -> &Value {
        &self.sink.record.value.value
    }

    /// The names of the fields of the record's key.
    pub fn key_fields(&self) -> impl Iterator<Item = &str> {
        let (fields, entries): (&[Field], &[(Value, Value)]) = match &self.sink.record.key.value {
            Value::Struct(fields) => (fields.schema().fields(), &[]),
            Value::Map(entries) => (&[], entries),
            _ => (&[], &[]),
        };
        fields.iter().map(|field| &*field.name).chain(entries.iter().filter_map(|(name, _)| name.as_str()))
    }

    /// The key that the row had before this event, if it has changed.
    pub fn old_key(&self) -> Option<Value> {
        let header = self.sink.record.headers.iter().find(|header| &*header.key == OLD_KEY)?;
        // This is how the default converter of headers writes a struct.
        let text =
            header.value.value.as_str().and_then(|text| text.strip_prefix("Struct{")?.strip_suffix('}'));
        let Some(mut rest) = text else { return Some(header.value.value.clone()) };
        let mut entries = Vec::new();
        let names: Vec<&str> = self.key_fields().collect();
        for (position, name) in names.into_iter().enumerate().rev() {
            let value = match position {
                0 => rest.strip_prefix(&format!("{name}=")),
                _ => rest.rsplit_once(&format!(",{name}=")).map(|(before, value)| {
                    rest = before;
                    value
                }),
            };
            entries.push((name.into(), value.into()));
        }
        Some(Value::Map(entries))
    }

    /// A copy that lets the response of the broker go. A key of `ByteArrayConverter` is a slice of that too.
    pub fn detached(&self) -> Event {
        let mut copy = self.clone();
        copy.sink.origin = detached(&self.sink.origin);
        if let Value::Bytes(bytes) = &mut copy.sink.record.key.value {
            *bytes = Bytes::copy_from_slice(bytes);
        }
        copy
    }

    /// The approximate memory that it takes.
    pub fn bytes(&self) -> usize {
        let SinkRecord { record, origin } = &self.sink;
        let original =
            [&origin.key, &origin.value].into_iter().flatten().map(|bytes| bytes.len()).sum::<usize>();
        2 * size_of::<Event>()
            + original
            + bytes_of(&record.key.value)
            + bytes_of(&record.value.value)
            + self.before.as_ref().map_or(0, bytes_of)
    }
}

fn bytes_of(value: &Value) -> usize {
    const ALLOCATION: usize = 32;
    let parts = match value {
        Value::String(text) => ALLOCATION + text.len(),
        Value::Bytes(bytes) => bytes.len(),
        Value::Array(elements) => elements.iter().map(bytes_of).sum(),
        Value::Struct(fields) => fields.values().iter().map(bytes_of).sum(),
        Value::Map(entries) => entries.iter().map(|(key, value)| bytes_of(key) + bytes_of(value)).sum(),
        _ => 0,
    };
    size_of::<Value>() + parts
}
