//! The forms of a topic's keys and values, and the converters that read them.

use klamm_config::Properties;

use super::super::planned::add;
use crate::Result;

/// What is known of a topic. A fault says why the form of a part is not.
#[derive(Clone, Debug)]
pub struct TopicContent {
    /// `None` if the records have no keys.
    pub key: Result<Option<RecordPart>>,
    pub value: Result<RecordPart>,
    /// Whether the values are Debezium's envelopes. `None` without a value or a schema to look at.
    pub has_change_events: Option<bool>,
    /// The URLs of the Schema Registry, without logins.
    pub registry: String,
}

/// The form of the keys or of the values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordPart {
    pub serialization: Serialization,
    /// Whether it has fields with names.
    pub has_fields: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Serialization {
    Avro,
    Protobuf,
    JsonSchema,
    /// JSON with the members `schema` and `payload`.
    JsonWithSchema,
    Json,
    Text,
    Bytes,
}

impl Serialization {
    /// The name in messages.
    pub fn name(self) -> &'static str {
        match self {
            Serialization::Avro => "Avro",
            Serialization::Protobuf => "Protobuf",
            Serialization::JsonSchema => "JSON Schema",
            Serialization::JsonWithSchema => "JSON with Connect's schema",
            Serialization::Json => "JSON",
            Serialization::Text => "text",
            Serialization::Bytes => "bytes",
        }
    }

    /// Adds the converter under the name `setting`, with its own settings.
    pub(super) fn add_converter(self, setting: &str, registry: &str, config: &mut Properties) {
        const JSON: &str = "org.apache.kafka.connect.json.JsonConverter";
        let of_registry = Some(("schema.registry.url", registry));
        let (class, own) = match self {
            Serialization::Avro => ("io.confluent.connect.avro.AvroConverter", of_registry),
            Serialization::Protobuf => ("io.confluent.connect.protobuf.ProtobufConverter", of_registry),
            Serialization::JsonSchema => ("io.confluent.connect.json.JsonSchemaConverter", of_registry),
            Serialization::JsonWithSchema => (JSON, Some(("schemas.enable", "true"))),
            Serialization::Json => (JSON, Some(("schemas.enable", "false"))),
            Serialization::Text => ("org.apache.kafka.connect.storage.StringConverter", None),
            Serialization::Bytes => ("org.apache.kafka.connect.converters.ByteArrayConverter", None),
        };
        add(config, &[(setting, class)]);
        config.extend(own.map(|(name, value)| (format!("{setting}.{name}"), value.to_owned())));
    }
}
