//! Detects the format of a key or value, and converts it to text.

use std::borrow::Cow;
use std::rc::Rc;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::registry::{self, Framed, SchemaId, header_name};
use klamm_operations::LocalBoxFuture;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::binary::{as_text, to_base64, to_hex};
use super::columns::Columns;
pub use super::part::Part;
use super::schemas::Schemas;
use super::{internal, protobuf};

/// How a key or value is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FormatChoice {
    /// Decodes with a schema of the registry, or else shows text, or else hex. Decimals and times of Avro and Kafka Connect
    /// are made readable, and the records of internal topics are JSON.
    #[default]
    Auto,
    /// Like `auto`, with everything in the form that can be produced again.
    Stored,
    /// Bytes that are not UTF-8 are replaced.
    Text,
    Hex,
    Base64,
    /// Signed and big-endian, as Java's serializers write it.
    Integer,
    /// A message without its schema, with numbers as the names of fields.
    Protobuf,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Formats {
    pub key: FormatChoice,
    pub value: FormatChoice,
}

/// The format in which a key or value is shown. If it has a schema, its text is JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ContentFormat")]
pub enum Format {
    Text,
    Json,
    Avro,
    Protobuf,
    JsonSchema,
    Integer,
    Hex,
    Base64,
}

/// A key or value that is not null.
pub struct Decoded<'a> {
    pub bytes: &'a [u8],
    /// The format. It is [`Format::Json`] only if the text is not the bytes: only views tell JSON from other text.
    pub format: Format,
    /// Empty for hex and base64, which are made when they are needed.
    text: Cow<'a, str>,
    pub schema_id: Option<SchemaId>,
    /// Why a schema or the chosen format was not applied.
    pub note: Option<String>,
}

impl<'a> Decoded<'a> {
    fn new(bytes: &'a [u8], format: Format, text: impl Into<Cow<'a, str>>) -> Decoded<'a> {
        Decoded { bytes, format, text: text.into(), schema_id: None, note: None }
    }

    pub fn without_schema(bytes: &'a [u8], choice: FormatChoice) -> Decoded<'a> {
        let hex = Decoded::new(bytes, Format::Hex, "");
        match choice {
            FormatChoice::Auto | FormatChoice::Stored => {
                as_text(bytes).map_or(hex, |text| Decoded::new(bytes, Format::Text, text))
            }
            FormatChoice::Text => Decoded::new(bytes, Format::Text, String::from_utf8_lossy(bytes)),
            FormatChoice::Hex => hex,
            FormatChoice::Base64 => Decoded::new(bytes, Format::Base64, ""),
            FormatChoice::Protobuf => match protobuf::to_json(bytes) {
                Some(json) => Decoded::new(bytes, Format::Protobuf, json),
                None => Decoded { note: Some("the bytes are not a Protobuf message".into()), ..hex },
            },
            FormatChoice::Integer => match integer(bytes) {
                Some(number) => Decoded::new(bytes, Format::Integer, number.to_string()),
                None => Decoded { note: Some("an integer has 1, 2, 4 or 8 bytes".into()), ..hex },
            },
        }
    }

    pub fn is_binary(&self) -> bool {
        matches!(self.format, Format::Hex | Format::Base64)
    }

    pub fn text(&self) -> Cow<'_, str> {
        self.excerpt(usize::MAX).0
    }

    /// The text of at most `length` bytes, and whether there are more.
    pub fn excerpt(&self, length: usize) -> (Cow<'_, str>, bool) {
        let start = &self.bytes[..self.bytes.len().min(length)];
        match self.format {
            Format::Hex => (to_hex(start).into(), self.bytes.len() > length),
            Format::Base64 => (to_base64(start).into(), self.bytes.len() > length),
            _ => (self.text[..self.text.floor_char_boundary(length)].into(), self.text.len() > length),
        }
    }
}

fn integer(bytes: &[u8]) -> Option<i64> {
    let (first, rest) = bytes.split_first().filter(|_| matches!(bytes.len(), 1 | 2 | 4 | 8))?;
    Some(rest.iter().fold(first.cast_signed().into(), |number: i64, byte| (number << 8) | i64::from(*byte)))
}

#[derive(Clone, Default)]
pub struct Decoder {
    pub schemas: Schemas,
    pub formats: Formats,
    pub columns: Rc<Columns>,
}

impl Decoder {
    /// Decodes the key or value of a record; `None` if it is null.
    pub fn decode<'a>(
        &'a self,
        record: &'a ConsumedRecord,
        part: Part,
    ) -> LocalBoxFuture<'a, Option<Decoded<'a>>> {
        Box::pin(self.decoded(record, part))
    }

    /// Like [`Decoder::decode`], without an allocation for the future.
    pub(crate) async fn decoded<'a>(&self, record: &'a ConsumedRecord, part: Part) -> Option<Decoded<'a>> {
        self.decoded_as(record, part, self.choice(part)).await
    }

    pub(crate) fn choice(&self, part: Part) -> FormatChoice {
        if part == Part::Key { self.formats.key } else { self.formats.value }
    }

    pub(crate) async fn decoded_as<'a>(
        &self,
        record: &'a ConsumedRecord,
        part: Part,
        choice: FormatChoice,
    ) -> Option<Decoded<'a>> {
        let bytes = part.of(record)?;
        let is_auto = choice == FormatChoice::Auto;
        if is_auto && let Some(json) = internal::to_json(record, part).or_else(|| of_connect(bytes)) {
            return Some(Decoded::new(bytes, Format::Json, json));
        }
        let plain = || Decoded::without_schema(bytes, choice);
        let Some(framed) = frame(record, part).filter(|_| is_auto || choice == FormatChoice::Stored) else {
            return Some(plain());
        };
        let json = self.schemas.get(framed.id).await.and_then(|schema| {
            let json = if is_auto {
                schema.decode_readable(&framed.payload)
            } else {
                schema.decode(&framed.payload)
            };
            let json = json.map_err(|cause| framed.mismatch(cause).to_string())?;
            Ok(Decoded::new(bytes, format_of(schema.format()), json))
        });
        Some(match json {
            Ok(json) => Decoded { schema_id: Some(framed.id), ..json },
            Err(cause) => Decoded { note: Some(format!("no schema was applied: {cause}")), ..plain() },
        })
    }
}

fn of_connect(bytes: &[u8]) -> Option<String> {
    let text = bytes.starts_with(br#"{"schema":{"#).then(|| str::from_utf8(bytes).ok())??;
    klamm_schema::readable_connect_json(text)
}

/// The id and payload, if the bytes or a header may have the registry's wire format.
fn frame(record: &ConsumedRecord, part: Part) -> Option<Framed<'_>> {
    let bytes = part.of(record)?;
    let name = header_name(part == Part::Key);
    let header = record.headers.iter().rfind(|(key, _)| key == name).and_then(|(_, value)| value.as_deref());
    // Most records fail this test, which is cheaper than the message of a fault.
    if header.is_none() && !matches!(bytes.first(), Some(0 | 1)) {
        return None;
    }
    Framed::read(bytes, header).ok().filter(|framed| !matches!(framed.id, SchemaId::Number(..=0)))
}

fn format_of(format: registry::Format) -> Format {
    match format {
        registry::Format::Avro => Format::Avro,
        registry::Format::Json => Format::JsonSchema,
        registry::Format::Protobuf => Format::Protobuf,
    }
}
