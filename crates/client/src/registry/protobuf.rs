//! Protobuf, for the messages of prost.

use std::borrow::Cow;

use klamm_client_core::registry::Format;
use prost::Message;

use super::parts::{SharedReader, SharedWriter, implement};
use super::schema::Schema;
use crate::config::Config;
use crate::error::{BoxError, Result};
use crate::serialize::Origin;

/// Writes keys or values in Protobuf, after the id of their schema and the place of the message in it. Needs the feature
/// `protobuf`. Clones share their cache.
///
/// ```
/// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::{ProtobufSerializer, Schema};
/// use klamm_client::{KafkaProducer, Standard};
///
/// // Usually prost-build generates it from the same file.
/// #[derive(prost::Message)]
/// struct Order {
///     #[prost(int32, tag = "1")]
///     count: i32,
/// }
///
/// let schema = Schema::protobuf(r#"syntax = "proto3"; package shop; message Order { int32 count = 1; }"#);
/// let orders = ProtobufSerializer::new(&config, schema, "shop.Order")?;
/// let producer = KafkaProducer::<str, Order>::with_serializers(&config, Standard, orders)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct ProtobufSerializer(SharedWriter);

/// Reads keys or values in Protobuf. Needs the feature `protobuf`. Clones share their cache.
///
/// ```
/// # fn example<Order: prost::Message + Default + 'static>(config: klamm_client::Config) -> klamm_client::Result<()> {
/// use klamm_client::registry::ProtobufDeserializer;
/// use klamm_client::{KafkaConsumer, Standard};
///
/// let consumer = KafkaConsumer::<String, Order>::with_deserializers(&config, Standard, ProtobufDeserializer::new(&config)?)?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct ProtobufDeserializer {
    reader: SharedReader,
    /// The only message that is accepted.
    message: Option<String>,
}

impl ProtobufSerializer {
    /// A serializer for the message with this full name. It registers the schema, or looks it up, with the first record for each
    /// topic. Each import needs a [reference](Schema::reference), except Google's well-known types.
    ///
    /// # Errors
    /// A setting or the schema is invalid, or the schema lacks the message. A schema with references is checked with the first
    /// record.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config, schema: klamm_client::registry::Schema) -> klamm_client::Result<()> {
    /// let of_nested = klamm_client::registry::ProtobufSerializer::new(&config, schema, "shop.Order.Line")?;
    /// # Ok(()) }
    /// ```
    pub fn new(config: &Config, schema: Schema, message: impl Into<String>) -> Result<ProtobufSerializer> {
        SharedWriter::new(config, Format::Protobuf, schema, Some(message.into())).map(ProtobufSerializer)
    }

    fn write<T: Message>(&self, topic: &str, is_key: bool, data: &T) -> Result<Cow<'static, [u8]>, BoxError> {
        self.0.write(topic, is_key, |target, bytes| {
            bytes.extend_from_slice(&target.message_indexes);
            data.encode(bytes)
        })
    }
}

impl ProtobufDeserializer {
    /// A deserializer that reads every message as the consumer's type, whatever its name.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn new(config: &Config) -> Result<ProtobufDeserializer> {
        Ok(ProtobufDeserializer { reader: SharedReader::new(config, Format::Protobuf, None)?, message: None })
    }

    /// A deserializer that refuses messages with another full name. Their fields would be misread without an error.
    ///
    /// # Errors
    /// A setting is invalid.
    ///
    /// ```
    /// # fn example(config: klamm_client::Config) -> klamm_client::Result<()> {
    /// let deserializer = klamm_client::registry::ProtobufDeserializer::for_message(&config, "shop.Order")?;
    /// # Ok(()) }
    /// ```
    pub fn for_message(config: &Config, message: impl Into<String>) -> Result<ProtobufDeserializer> {
        Ok(ProtobufDeserializer { message: Some(message.into()), ..ProtobufDeserializer::new(config)? })
    }

    fn read<T: Message + Default>(&self, origin: Option<&Origin<'_>>, bytes: &[u8]) -> Result<T, BoxError> {
        self.reader.read(origin, bytes, |written, _, payload| -> Result<T, BoxError> {
            let (message, data) =
                written.protobuf().ok_or("the schema is not Protobuf")?.split_payload(payload)?;
            match &self.message {
                Some(name) if name != message.full_name() => {
                    Err(format!("the message is {}, not {name}", message.full_name()).into())
                }
                _ => Ok(T::decode(data)?),
            }
        })
    }
}

implement!(ProtobufSerializer, [Message], ProtobufDeserializer, [Message + Default]);
