//! JSON with a JSON Schema, for the types of serde.

use std::borrow::Cow;

use klamm_client_core::registry::Format;
use serde_core::Serialize;
use serde_core::de::DeserializeOwned;

use super::parts::{SharedReader, SharedWriter, implement};
use super::schema::Schema;
use crate::config::Config;
use crate::error::{BoxError, Result};
use crate::serialize::{Origin, check_json};

/// Writes keys or values as JSON, after the id of their schema, and refuses those that the schema does not allow. Needs the
/// feature `json-schema`. Clones share their cache.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::{JsonSchemaSerializer, Schema};
/// use klamm_client::{KafkaProducer, Standard};
///
/// let prices = JsonSchemaSerializer::new(&config, Schema::json(r#"{"type": "number", "minimum": 0}"#))?;
/// let producer = KafkaProducer::<str, f64>::with_serializers(&config, Standard, prices)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct JsonSchemaSerializer(SharedWriter);

/// Reads keys or values that are JSON after the id of a JSON Schema. It does not validate them again. Needs the feature
/// `json-schema`. Clones share their cache.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::JsonSchemaDeserializer;
/// use klamm_client::{KafkaConsumer, Standard};
///
/// let consumer = KafkaConsumer::<String, f64>::with_deserializers(&config, Standard, JsonSchemaDeserializer::new(&config)?)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct JsonSchemaDeserializer(SharedReader);

impl JsonSchemaSerializer {
    /// A serializer that registers the schema, or looks it up, with the first record for each topic.
    ///
    /// # Errors
    /// A setting or the schema is invalid. A schema with references is checked with the first record.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::registry::{JsonSchemaSerializer, Schema};
    ///
    /// let serializer = JsonSchemaSerializer::new(&config, Schema::json(r#"{"type": "string"}"#))?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config, schema: Schema) -> Result<JsonSchemaSerializer> {
        SharedWriter::new(config, Format::Json, schema, None).map(JsonSchemaSerializer)
    }

    fn write<T: Serialize + ?Sized>(
        &self,
        topic: &str,
        is_key: bool,
        data: &T,
    ) -> Result<Cow<'static, [u8]>, BoxError> {
        self.0.write(topic, is_key, |target, bytes| -> Result<(), BoxError> {
            Ok(target.append_json(bytes, &serde_json::to_string(data)?)?)
        })
    }
}

impl JsonSchemaDeserializer {
    /// A deserializer that looks up each id once.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn new(config: &Config) -> Result<JsonSchemaDeserializer> {
        SharedReader::new(config, Format::Json, None).map(JsonSchemaDeserializer)
    }

    fn read<T: DeserializeOwned>(&self, origin: Option<&Origin<'_>>, bytes: &[u8]) -> Result<T, BoxError> {
        self.0.read(origin, bytes, |_, _, payload| serde_json::from_slice(payload))
    }
}

implement!(
    JsonSchemaSerializer,
    [Serialize + ?Sized],
    JsonSchemaDeserializer,
    [DeserializeOwned],
    check_json
);
