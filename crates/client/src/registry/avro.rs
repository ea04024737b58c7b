//! Avro, for the types of serde.

use std::borrow::Cow;

use klamm_client_core::registry::Format;
use serde_core::Serialize;
use serde_core::de::DeserializeOwned;

use super::parts::{SharedReader, SharedWriter, implement};
use super::schema::Schema;
use crate::config::Config;
use crate::error::{BoxError, Result};
use crate::serialize::Origin;

/// Writes keys or values in Avro, after the id of their schema. Needs the feature `avro`. Clones share their cache.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::{AvroSerializer, Schema};
/// use klamm_client::{KafkaProducer, Standard};
///
/// #[derive(serde::Serialize)]
/// struct Order {
///     count: i32,
/// }
///
/// let schema = Schema::avro(r#"{"type": "record", "name": "Order", "fields": [{"name": "count", "type": "int"}]}"#);
/// let producer = KafkaProducer::<str, Order>::with_serializers(&config, Standard, AvroSerializer::new(&config, schema)?)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct AvroSerializer(SharedWriter);

/// Reads keys or values in Avro, with the schema whose id they contain. Needs the feature `avro`. Clones share their cache.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::AvroDeserializer;
/// use klamm_client::{KafkaConsumer, Standard};
///
/// #[derive(serde::Deserialize)]
/// struct Order {
///     count: i32,
/// }
///
/// let consumer = KafkaConsumer::<String, Order>::with_deserializers(&config, Standard, AvroDeserializer::new(&config)?)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct AvroDeserializer(SharedReader);

impl AvroSerializer {
    /// A serializer that registers the schema, or looks it up, with the first record for each topic.
    ///
    /// # Errors
    /// A setting or the schema is invalid. A schema with references is checked with the first record.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::registry::{AvroSerializer, Schema};
    ///
    /// let serializer = AvroSerializer::new(&config.set("auto.register.schemas", false), Schema::avro(r#""double""#))?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config, schema: Schema) -> Result<AvroSerializer> {
        SharedWriter::new(config, Format::Avro, schema, None).map(AvroSerializer)
    }

    fn write<T: Serialize + ?Sized>(
        &self,
        topic: &str,
        is_key: bool,
        data: &T,
    ) -> Result<Cow<'static, [u8]>, BoxError> {
        let check_finite = || crate::finite::check(data).map_err(|cause| cause.to_string());
        self.0.write(topic, is_key, |target, bytes| {
            target.append(bytes, |schema, bytes| schema.serialize_avro_checked(data, bytes, &check_finite))
        })
    }
}

impl AvroDeserializer {
    /// A deserializer that gives serde the fields of the writer's schema.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn new(config: &Config) -> Result<AvroDeserializer> {
        SharedReader::new(config, Format::Avro, None).map(AvroDeserializer)
    }

    /// A deserializer that first converts data to this schema by Avro's rules: with its defaults, aliases and wider types.
    ///
    /// # Errors
    /// A setting or the schema is invalid. A schema with references is checked with the first record.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// use klamm_client::registry::{AvroDeserializer, Schema};
    ///
    /// let also_of_floats = AvroDeserializer::with_reader_schema(&config, Schema::avro(r#""double""#))?;
    /// # Ok(()) }
    /// ```
    pub fn with_reader_schema(config: &Config, schema: Schema) -> Result<AvroDeserializer> {
        SharedReader::new(config, Format::Avro, Some(schema)).map(AvroDeserializer)
    }

    fn read<T: DeserializeOwned>(&self, origin: Option<&Origin<'_>>, bytes: &[u8]) -> Result<T, BoxError> {
        self.0.read(origin, bytes, |written, own, payload| written.deserialize_avro(own, payload))
    }
}

implement!(AvroSerializer, [Serialize + ?Sized], AvroDeserializer, [DeserializeOwned]);
