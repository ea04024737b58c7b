//! What a record asks a table to do.

use klamm_base::Uuid;
use klamm_connect_api::change::{self, OLD_KEY, Operation};
use klamm_connect_api::{Bytes, Failure, Field, Origin, SinkRecord, Value};

use crate::options::Options;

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
    /// Whether it was an event of Debezium without a schema.
    pub has_lost_types: bool,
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
    pub fn new(mut sink: SinkRecord, topic: Topic, options: &Options) -> Event {
        if !options.upserts {
            return Event { operation: Operation::Write, sink, topic, has_lost_types: false };
        }
        let (mut operation, source) = change::open(&mut sink);
        let code = field(&sink.record.value.value, &options.cdc_field, true).and_then(Value::as_str);
        if code.is_some_and(|code| code.eq_ignore_ascii_case("d") || code.eq_ignore_ascii_case("delete")) {
            operation = Operation::Delete;
        } else if operation == Operation::Read {
            operation = Operation::Write;
        }
        Event { operation, sink, topic, has_lost_types: matches!(source, Value::Map(_)) }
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

    /// Lets the response of the broker go, for an event that is kept. A key of `ByteArrayConverter` is a slice of it too.
    pub fn detach(&mut self) {
        self.sink.origin = detached(&self.sink.origin);
        if let Value::Bytes(bytes) = &mut self.sink.record.key.value {
            *bytes = Bytes::copy_from_slice(bytes);
        }
    }

    /// The approximate memory that it takes.
    pub fn bytes(&self) -> usize {
        let SinkRecord { record, origin } = &self.sink;
        let original =
            [&origin.key, &origin.value].into_iter().flatten().map(|bytes| bytes.len()).sum::<usize>();
        2 * size_of::<Event>() + original + bytes_of(&record.key.value) + bytes_of(&record.value.value)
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
