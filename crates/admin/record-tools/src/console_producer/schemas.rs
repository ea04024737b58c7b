//! Keys and values in JSON as data of a schema, for `kafka-avro-console-producer` and the two others.

use klamm_client_core::registry::{
    Cause, Format, Reference, Registry, RegistryFault, SchemaText, SchemaWriter, complete,
};
use klamm_config::Properties;
use klamm_records::Header;
use klamm_tool_base::cluster::registry::{self, exception};
use klamm_tool_base::exception::Exception;
use serde_json::Value;

use super::lines::lines;
use super::reader::{LineMessageReader, ReadRecord};

type Result<T, E = RegistryFault> = std::result::Result<T, E>;

/// The text at the top of `--help`.
pub fn purpose(format: Format) -> String {
    let message = match format {
        Format::Protobuf => {
            "  value.schema.full.name=NAME                 the message; by default the first one\n"
        }
        _ => "",
    };
    format!(
        r#"This tool reads lines of JSON from standard input and publishes them to Kafka with a schema in {}.
Further settings for --reader-property or --property; with parse.key=true, the same begin with key. too:
  value.schema=TEXT, value.schema.file=FILE or value.schema.id=ID
  value.refs=[{{"name":..,"subject":..,"version":..}}]
{message}  value.subject.name.strategy=TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy
  key.serializer=CLASS                        for keys without a schema
  auto.register.schemas=true, use.latest.version=false, use.schema.id=ID, normalize.schemas=false
{}"#,
        registry::title(format),
        registry::HELP
    )
}

/// A record whose key and value are serialized.
pub struct Encoded<'a> {
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    headers: Vec<Header<'a>>,
}

impl Encoded<'_> {
    pub fn as_record(&self) -> ReadRecord<'_> {
        ReadRecord { key: self.key.as_deref(), value: self.value.as_deref(), headers: self.headers.clone() }
    }
}

pub struct SchemaEncoder {
    topic: String,
    keys: Serializer,
    values: Serializer,
}

enum Serializer {
    Schema(SchemaWriter),
    Text,
    /// A big-endian integer of this number of bytes.
    Integer(usize),
}

impl SchemaEncoder {
    /// Makes requests only for `key.schema.id` and `value.schema.id`.
    ///
    /// # Errors
    /// A setting or a schema is missing or invalid.
    pub async fn new(
        format: Format,
        properties: Properties,
        topic: &str,
        has_keys: bool,
    ) -> Result<SchemaEncoder, Exception> {
        let properties = registry::with_default_url(properties);
        let keys = match properties.get("key.serializer") {
            Some(class) => Serializer::of_class(class.trim()),
            None if has_keys => Serializer::of_schema(format, &properties, "key").await,
            None => Ok(Serializer::Text),
        };
        let keys = keys.map_err(|fault| exception(&fault))?;
        let values =
            Serializer::of_schema(format, &properties, "value").await.map_err(|fault| exception(&fault))?;
        Ok(SchemaEncoder { topic: topic.to_owned(), keys, values })
    }

    /// Adds the records of a piece of lines to `encoded`. Blank lines are skipped.
    ///
    /// # Errors
    /// That of the first invalid line; `encoded` has the records before it.
    pub async fn read<'a>(
        &self,
        reader: &mut LineMessageReader,
        piece: &'a [u8],
        encoded: &mut Vec<Encoded<'a>>,
    ) -> Result<(), Exception> {
        for mut line in lines(piece) {
            if reader.line_number() == 0 {
                line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
            }
            if line.trim_ascii().is_empty() {
                reader.skip();
                continue;
            }
            let ReadRecord { key, value, headers } = reader.read(line)?;
            let key = self.encode(key, true, reader.line_number()).await?;
            encoded.push(Encoded {
                key,
                value: self.encode(value, false, reader.line_number()).await?,
                headers,
            });
        }
        Ok(())
    }

    async fn encode(
        &self,
        text: Option<&[u8]>,
        is_key: bool,
        line: u32,
    ) -> Result<Option<Vec<u8>>, Exception> {
        let Some(text) = text else { return Ok(None) };
        let (serializer, part) = if is_key { (&self.keys, "key") } else { (&self.values, "value") };
        let bytes = serializer.serialize(&self.topic, is_key, &String::from_utf8_lossy(text)).await;
        let failed = |fault: RegistryFault| {
            fault.context(format_args!("Cannot send the {part} on line number {line}"))
        };
        bytes.map(Some).map_err(|fault| exception(&failed(fault)))
    }
}

impl Serializer {
    fn of_class(class: &str) -> Result<Serializer> {
        match class.strip_prefix("org.apache.kafka.common.serialization.") {
            Some("StringSerializer" | "ByteArraySerializer") => Ok(Serializer::Text),
            Some("ShortSerializer") => Ok(Serializer::Integer(2)),
            Some("IntegerSerializer") => Ok(Serializer::Integer(4)),
            Some("LongSerializer") => Ok(Serializer::Integer(8)),
            _ => Err(invalid(format!(
                "key.serializer={class} is not supported; use StringSerializer, ShortSerializer, IntegerSerializer or \
                 LongSerializer of the package org.apache.kafka.common.serialization"
            ))),
        }
    }

    async fn of_schema(format: Format, properties: &Properties, part: &str) -> Result<Serializer> {
        let schema = schema(format, properties, part).await?;
        let message =
            properties.get(&format!("{part}.schema.full.name")).filter(|_| format == Format::Protobuf);
        let writer =
            SchemaWriter::new(properties, format, schema, message.map(|name| name.trim().to_owned()));
        let in_setting = |fault: RegistryFault| match fault.cause {
            Cause::Schema => fault.context(format_args!("{part}.schema")),
            _ => fault,
        };
        let missing = format!(
            "Must provide the {part} schema in either {part}.schema, {part}.schema.id, or {part}.schema.file"
        );
        let writer = Some(writer.map_err(in_setting)?).filter(SchemaWriter::has_schema);
        writer.map(Serializer::Schema).ok_or_else(|| invalid(missing))
    }

    async fn serialize(&self, topic: &str, is_key: bool, text: &str) -> Result<Vec<u8>> {
        match self {
            Serializer::Schema(writer) => {
                let target = complete(|| writer.target(topic, is_key)).await?;
                let mut bytes = target.prefix.to_vec();
                target.append_json(&mut bytes, text).map_err(|fault| target.mismatch(fault))?;
                Ok(bytes)
            }
            Serializer::Text => Ok(text.into()),
            Serializer::Integer(size) => {
                let bits = size * 8;
                let number = text.trim().parse::<i64>().ok();
                let number = number.filter(|number| matches!(number >> (bits - 1), 0 | -1));
                let refused = || {
                    RegistryFault::new(Cause::Data, format_args!("'{text}' is not an integer of {bits} bits"))
                };
                Ok(number.ok_or_else(refused)?.to_be_bytes()[8 - size..].to_vec())
            }
        }
    }
}

/// The schema that the properties give for keys or values.
async fn schema(format: Format, properties: &Properties, part: &str) -> Result<Option<SchemaText>> {
    let given = |name: &str| properties.get(&format!("{part}.{name}"));
    if given("rule.set").is_some() {
        return Err(invalid(format!(
            "{part}.rule.set is not supported, because rules would not be executed"
        )));
    }
    let text = match (given("schema.id"), given("schema"), given("schema.file")) {
        (Some(id), _, _) => {
            let id: i32 =
                id.trim().parse().map_err(|_| invalid(format!("{part}.schema.id={id} is not a number")))?;
            return Registry::new(properties)?.schema(id).await.map(Some);
        }
        (_, Some(text), _) => text.clone(),
        (_, _, Some(path)) => std::fs::read_to_string(path.trim())
            .map_err(|error| invalid(format!("Error reading schema from {path}: {error}")))?,
        _ => return Ok(None),
    };
    let mut schema = SchemaText::new(format, &text);
    schema.references = Reference::list(&json(properties, part, "refs")?).ok_or_else(|| {
        invalid(format!("{part}.refs must be an array of objects with name, subject and version"))
    })?;
    let metadata = Some(json(properties, part, "metadata")?).filter(|json| !json.is_null());
    schema.annotations.extend(metadata.map(|json| ("metadata".to_owned(), json)));
    Ok(Some(schema))
}

/// Null if the property is missing or empty.
fn json(properties: &Properties, part: &str, name: &str) -> Result<Value> {
    let text = properties.get(&format!("{part}.{name}")).filter(|text| !text.trim().is_empty());
    let parsed = text.map_or(Ok(Value::Null), |text| serde_json::from_str(text));
    parsed.map_err(|error| invalid(format!("{part}.{name} is not JSON: {error}")))
}

fn invalid(text: String) -> RegistryFault {
    RegistryFault::new(Cause::Settings, text)
}
