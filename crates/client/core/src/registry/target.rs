//! How the keys or values of one topic are written.

use std::fmt;

use klamm_schema::{Format, Schema, SchemaFault};

use super::fault::{Cause, RegistryFault};
use super::framing::prefix;

/// A registered schema with its id.
pub struct Target {
    schema: Schema,
    /// The application's Avro schema, if the settings have selected another one. Data is written with it, and then converted.
    own: Option<Schema>,
    /// The magic byte and the id.
    pub prefix: [u8; 5],
    /// The message indexes, which follow the prefix in Protobuf.
    pub message_indexes: Vec<u8>,
    /// Subject, version and id, as far as they are known.
    origin: String,
}

impl Target {
    pub(super) fn new(
        schema: Schema,
        message: Option<&str>,
        id: i32,
        origin: String,
    ) -> Result<Target, RegistryFault> {
        let (schema, message_indexes) =
            select_message(schema, message).map_err(|fault| fault.context(&origin))?;
        Ok(Target { schema, own: None, prefix: prefix(id), message_indexes, origin })
    }

    /// Without the rules of Avro, a compatible version that drops a field or widens a type would refuse the application's data.
    pub(super) fn converting_from(self, own: Option<Schema>) -> Target {
        let differs =
            |own: &Schema| own.format() == Format::Avro && own.canonical() != self.schema.canonical();
        Target {
            own: own.filter(|own| differs(own) && self.schema.incompatibilities(own).is_empty()),
            ..self
        }
    }

    /// The schema that the id in the prefix stands for.
    pub fn schema(&self) -> &Schema {
        &self.schema
    }

    /// Appends what `encode` appends for the schema that it is given.
    pub fn append(
        &self,
        bytes: &mut Vec<u8>,
        encode: impl FnOnce(&Schema, &mut Vec<u8>) -> Result<(), SchemaFault>,
    ) -> Result<(), SchemaFault> {
        match &self.own {
            #[cfg(feature = "avro")]
            Some(own) => {
                let mut written = Vec::new();
                encode(own, &mut written)?;
                own.resolve_avro(&self.schema, &written).map(|converted| bytes.extend(converted))
            }
            _ => encode(&self.schema, bytes),
        }
    }

    /// Appends the data of a JSON text; in Protobuf with the message indexes.
    pub fn append_json(&self, bytes: &mut Vec<u8>, json: &str) -> Result<(), SchemaFault> {
        self.append(bytes, |schema, bytes| schema.encode(json).map(|payload| bytes.extend(payload)))
    }

    /// The fault of data that does not match the schema.
    pub fn mismatch(&self, cause: impl fmt::Display) -> RegistryFault {
        RegistryFault::new(Cause::Data, format_args!("the data does not match {}: {cause}", self.origin))
    }
}

/// A Protobuf schema that encodes the message with this name, and the indexes of the message. Other schemas stay as they are.
pub fn select_message(schema: Schema, name: Option<&str>) -> Result<(Schema, Vec<u8>), RegistryFault> {
    match name {
        #[cfg(feature = "protobuf")]
        Some(name) if let Some(protobuf) = schema.protobuf() => {
            let selected = schema.with_message(name).and_then(|it| Ok((it, protobuf.message_indexes(name)?)));
            selected.map_err(|fault| RegistryFault::new(Cause::Schema, fault))
        }
        _ => Ok((schema, Vec::new())),
    }
}
