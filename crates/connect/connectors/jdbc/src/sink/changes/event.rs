//! The parts of a change event, with or without a schema.

use std::sync::LazyLock;

use klamm_connect_api::change::{self, Operation};
use klamm_connect_api::refill::RefillMark;
use klamm_connect_api::{Field, Schema, SchemaAndValue, SinkRecord, Struct, Type, Value};

use super::options::KeyReplacement;
use super::position::Position;
use crate::database::Dialect;
use crate::sink::fields::KAFKA_NAMES;

/// The schema of the key with `primary.key.mode=kafka`.
static COORDINATES: LazyLock<Schema> = LazyLock::new(|| {
    let fields = KAFKA_NAMES.into_iter().zip([Type::String, Type::Int32, Type::Int64]);
    Schema::required(Type::Struct(
        fields.map(|(name, kind)| Field::new(name, Schema::required(kind))).collect(),
    ))
});

pub struct Event {
    pub operation: Operation,
    /// Null unless the record is a whole change event.
    pub source: Value,
    pub position: Option<Position>,
    /// It is only set for a sink that follows refills.
    pub mark: Option<RefillMark>,
    /// The record with the row as its value: `after`, or the `before` of a delete.
    pub sink: SinkRecord,
}

impl Event {
    pub fn new(mut sink: SinkRecord) -> Event {
        let (operation, source) = change::open(&mut sink);
        Event { operation, position: Position::of(&source), source, mark: None, sink }
    }

    /// The kind of the source's database, if it is a known one.
    pub fn database(&self) -> Option<Dialect> {
        match self.source.get("connector")?.as_str()? {
            "postgresql" => Some(Dialect::Postgres),
            "mysql" | "mariadb" => Some(Dialect::Mysql),
            _ => None,
        }
    }

    pub fn has_header(&self, key: &str) -> bool {
        self.sink.record.headers.iter().any(|header| *header.key == *key)
    }

    pub fn replace_key(&mut self, replacement: KeyReplacement) {
        let SinkRecord { record, origin } = &mut self.sink;
        let key = match replacement {
            KeyReplacement::Coordinates => {
                let values = vec![
                    record.topic.clone().into(),
                    origin.partition.partition.into(),
                    origin.offset.into(),
                ];
                Struct::new(Schema::clone(&COORDINATES), values)
            }
            KeyReplacement::Headers => {
                let mut fields = Vec::new();
                let mut values = Vec::new();
                // The source's own headers differ between the events of a row.
                let is_own = |key: &str| key.starts_with("__debezium.") || key.starts_with("__klamm.");
                for header in record.headers.iter().filter(|header| !is_own(&header.key)) {
                    let schema =
                        header.value.schema.clone().unwrap_or_else(|| Schema::required(Type::String));
                    fields.push(Field::new(header.key.clone(), schema));
                    values.push(header.value.value.clone());
                }
                Struct::new(Schema::required(Type::Struct(fields)), values)
            }
        };
        record.key = SchemaAndValue::schemaless(key);
    }
}
