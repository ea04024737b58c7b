//! Keys and values with a schema as JSON, for `kafka-avro-console-consumer` and the two others.

use bytes::Bytes;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::registry::{
    Cause, Format, Framed, RegistryFault, SchemaReader, complete, header_name,
};
use klamm_config::Properties;
use klamm_tool_base::cluster::registry::{self, exception};
use klamm_tool_base::exception::Exception;

use super::deserializer::Deserializer;
use super::formatter::below;

/// The text at the top of `--help`.
pub fn purpose(format: Format) -> String {
    format!(
        "This tool reads records with a schema in {} from Kafka topics and prints them as JSON.
Further settings for --formatter-property or --property:
  print.schema.ids=false, schema.id.separator=\\t
  key.deserializer=CLASS                      for keys without a schema
{}",
        registry::title(format),
        registry::HELP
    )
}

/// Replaces keys and values by their text, which the default formatter then prints.
pub struct SchemaDecoder {
    /// `None` if they are not printed.
    keys: Option<Decoding>,
    values: Option<Decoding>,
    /// Separator for schema ids; `None` unless `print.schema.ids` is set.
    id_separator: Option<String>,
    null_literal: String,
}

enum Decoding {
    Schema(SchemaReader),
    Plain(Deserializer),
}

impl SchemaDecoder {
    /// Removes the deserializers of keys and values from the properties.
    ///
    /// # Errors
    /// A setting is invalid.
    pub fn take(format: Format, given: &mut Properties) -> Result<SchemaDecoder, Exception> {
        let properties = registry::with_default_url(given.clone());
        given.retain(|name, _| name != "key.deserializer" && name != "value.deserializer");
        let flag = |name: &str, default| {
            properties.get(name).map_or(default, |it| it.trim().eq_ignore_ascii_case("true"))
        };
        let text =
            |name: &str, default: &str| properties.get(name).map_or(default, String::as_str).to_owned();
        let keys = || match properties.get("key.deserializer") {
            Some(class) => Decoding::of_class(class.trim(), &properties),
            None => Decoding::of_schema(format, &properties),
        };
        Ok(SchemaDecoder {
            keys: flag("print.key", false).then(keys).transpose()?,
            values: flag("print.value", true)
                .then(|| Decoding::of_schema(format, &properties))
                .transpose()?,
            id_separator: flag("print.schema.ids", false).then(|| text("schema.id.separator", "\t")),
            null_literal: text("null.literal", "null"),
        })
    }

    /// # Errors
    /// The record or the registry is at fault; the message names the offset.
    pub async fn decode(&self, record: &ConsumedRecord) -> Result<ConsumedRecord, RegistryFault> {
        let failed = |part: &'static str| {
            move |fault: RegistryFault| {
                fault.context(format_args!(
                    "Cannot read the {part} at offset {} of {}",
                    record.offset, record.partition
                ))
            }
        };
        let key = self.text(record, true).await.map_err(failed("key"))?;
        let value = self.text(record, false).await.map_err(failed("value"))?;
        Ok(ConsumedRecord { key, value, ..record.clone() })
    }

    async fn text(&self, record: &ConsumedRecord, is_key: bool) -> Result<Option<Bytes>, RegistryFault> {
        let (decoding, bytes) =
            if is_key { (&self.keys, &record.key) } else { (&self.values, &record.value) };
        let (text, id) = match (decoding, bytes) {
            (Some(Decoding::Schema(reader)), Some(bytes)) => {
                let header = record.headers.iter().rfind(|(name, _)| name == header_name(is_key).as_bytes());
                let framed = Framed::read(bytes, header.and_then(|(_, value)| value.as_deref()))?;
                let schema = complete(|| reader.written(framed.id)).await?;
                (schema.decode(&framed.payload).map_err(|fault| framed.mismatch(fault))?, Some(framed.id))
            }
            (Some(Decoding::Schema(_)), None) => (self.null_literal.clone(), None),
            (Some(Decoding::Plain(deserializer)), Some(bytes)) => {
                return plain(*deserializer, bytes).map(Some);
            }
            _ => return Ok(None),
        };
        let Some(separator) = &self.id_separator else { return Ok(Some(text.into())) };
        let id = id.map_or_else(|| self.null_literal.clone(), |id| id.to_string());
        Ok(Some(format!("{text}{separator}{id}").into()))
    }
}

impl Decoding {
    fn of_schema(format: Format, properties: &Properties) -> Result<Decoding, Exception> {
        SchemaReader::new(properties, format, None).map(Decoding::Schema).map_err(|fault| exception(&fault))
    }

    fn of_class(class: &str, properties: &Properties) -> Result<Decoding, Exception> {
        match class.strip_prefix("io.confluent.kafka.serializers.") {
            Some("KafkaAvroDeserializer") => Decoding::of_schema(Format::Avro, properties),
            Some("json.KafkaJsonSchemaDeserializer") => Decoding::of_schema(Format::Json, properties),
            Some("protobuf.KafkaProtobufDeserializer") => Decoding::of_schema(Format::Protobuf, properties),
            _ => Deserializer::new(class, &below(properties, "key.deserializer"), true)
                .map(Decoding::Plain)
                .map_err(|cause| {
                    Exception::new(
                        klamm_tool_base::exception::CONFIG,
                        format!("Error initializing key.deserializer: {cause}"),
                    )
                }),
        }
    }
}

fn plain(deserializer: Deserializer, bytes: &[u8]) -> Result<Bytes, RegistryFault> {
    let mut text = Vec::new();
    deserializer
        .print(bytes, &mut text)
        .map_err(|exception| RegistryFault::new(Cause::Data, exception.message()))?;
    Ok(text.into())
}
