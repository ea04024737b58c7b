//! Bytes from what a user has typed.

use klamm_client_core::registry::{Registry, Schema};
use klamm_operations::{Fault, FaultKind, LocalBoxFuture, Result};
use klamm_schema::Document;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::content::binary::{from_base64, from_hex};

/// How a text becomes bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Encoding {
    /// UTF-8.
    #[default]
    Text,
    /// UTF-8 text that must be valid JSON.
    Json,
    Hex,
    Base64,
    /// Four bytes, big-endian.
    Int32,
    /// Eight bytes, big-endian.
    Int64,
}

impl Encoding {
    pub const ALL: [Encoding; 6] =
        [Encoding::Text, Encoding::Json, Encoding::Hex, Encoding::Base64, Encoding::Int32, Encoding::Int64];

    pub fn name(self) -> &'static str {
        ["text", "json", "hex", "base64", "int32", "int64"][self as usize]
    }

    /// # Errors
    /// The text does not have this form.
    pub fn encode(self, text: &str) -> Result<Vec<u8>> {
        let no_integer = |_| Fault::invalid(format!("the text is not an {}", self.name()));
        match self {
            Encoding::Text => Ok(text.into()),
            Encoding::Json => Document::parse(text).map(|_| text.into()).map_err(Fault::invalid),
            Encoding::Hex => from_hex(text),
            Encoding::Base64 => from_base64(text),
            Encoding::Int32 => Ok(text.trim().parse::<i32>().map_err(no_integer)?.to_be_bytes().into()),
            Encoding::Int64 => Ok(text.trim().parse::<i64>().map_err(no_integer)?.to_be_bytes().into()),
        }
    }
}

/// How the text of a key or value becomes bytes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "RecordInput")]
pub struct Input {
    pub text: String,
    pub encoding: Encoding,
    /// A subject whose latest schema encodes the text, which must be JSON. It is used instead of `encoding`.
    pub subject: Option<String>,
    /// The full name of the Protobuf message, if it is not the first in the schema.
    pub message: Option<String>,
}

/// A record that is not sent yet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Draft {
    pub partition: Option<i32>,
    pub timestamp: Option<i64>,
    pub key: Option<Vec<u8>>,
    pub value: Option<Vec<u8>>,
    pub headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

pub enum Encoder {
    Plain(Encoding),
    Schema { subject: String, id: i32, schema: Schema },
}

impl Encoder {
    /// Creates an encoder for all texts that are encoded like `input`.
    ///
    /// # Errors
    /// The schema cannot be loaded.
    pub fn new<'a>(input: &'a Input, registry: Option<&'a Registry>) -> LocalBoxFuture<'a, Result<Encoder>> {
        Box::pin(async move {
            let Some(subject) = input.subject.clone() else { return Ok(Encoder::Plain(input.encoding)) };
            let registry = registry.ok_or_else(|| {
                Fault::new(
                    FaultKind::Unsupported,
                    format!("there is no Schema Registry for subject {subject}"),
                )
            })?;
            let latest = registry.version(&subject, None).await?;
            let mut schema = registry.parse(&latest.schema).await?;
            if let Some(message) = &input.message {
                schema = schema.with_message(message).map_err(Fault::invalid)?;
            }
            Ok(Encoder::Schema { subject, id: latest.id, schema })
        })
    }

    /// # Errors
    /// The text does not fit the encoding or the schema.
    pub fn encode(&self, text: &str) -> Result<Vec<u8>> {
        match self {
            Encoder::Plain(encoding) => encoding.encode(text),
            Encoder::Schema { subject, id, schema } => match schema.encode(text) {
                Ok(payload) => Ok([&[0][..], &id.to_be_bytes(), &payload].concat()),
                Err(cause) => Err(Fault::invalid(format!("it does not match subject {subject}: {cause}"))),
            },
        }
    }

    /// Like [`Encoder::encode`], for the contents of a file. As text, they need not be UTF-8.
    ///
    /// # Errors
    /// As [`Encoder::encode`].
    pub fn encode_bytes(&self, bytes: Vec<u8>) -> Result<Vec<u8>> {
        if matches!(self, Encoder::Plain(Encoding::Text)) {
            return Ok(bytes);
        }
        let text = str::from_utf8(&bytes).map_err(|_| Fault::invalid("the text is not UTF-8"))?;
        self.encode(text.trim_start_matches('\u{feff}'))
    }
}
