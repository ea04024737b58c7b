//! The value of a record as the bytes that an object has for it.

use klamm_connect_api::{Failure, Problem, Schema, SchemaAndValue, SchemaCache, Settings, Value};
use klamm_connect_converters::{avro, json};

use crate::settings::{AVRO, DECIMALS, FORMAT, HAS_METADATA, IS_ENHANCED, JSON, SCRUBS_NAMES, SEPARATOR};

pub enum Format {
    /// One line for each record.
    Json(json::Options),
    /// The bytes of each value as they are, followed by this separator.
    Bytes(String),
    Avro(Encoders),
}

/// An Avro encoder for each schema that has occurred, and one for values without a schema.
pub struct Encoders {
    options: avro::Options,
    by_schema: SchemaCache<avro::Encoder>,
    schemaless: Option<avro::Encoder>,
}

impl Format {
    /// # Errors
    /// The separator has an invalid escape.
    pub fn new(settings: &Settings) -> Result<Format, Problem> {
        if settings.is(&FORMAT, JSON) {
            let is_numeric = settings.is(&DECIMALS, "NUMERIC");
            let decimal_format =
                if is_numeric { json::DecimalFormat::Numeric } else { json::DecimalFormat::Base64 };
            return Ok(Format::Json(json::Options { decimal_format, replaces_null_with_default: false }));
        }
        if settings.is(&FORMAT, AVRO) {
            let options = avro::Options {
                has_connect_metadata: settings.flag(&HAS_METADATA),
                is_enhanced: settings.flag(&IS_ENHANCED),
                scrubs_names: settings.flag(&SCRUBS_NAMES),
                keeps_null: true,
                ..avro::Options::default()
            };
            return Ok(Format::Avro(Encoders {
                options,
                by_schema: SchemaCache::default(),
                schemaless: None,
            }));
        }
        // The property is read directly, without trimming, because a separator is often a space or a line
        // end.
        let separator =
            settings.properties().get(SEPARATOR.name).map_or(settings.text(&SEPARATOR), String::as_str);
        let reason =
            "after a backslash, Klamm supports n, r, t, b, f, a quote, a backslash, and u with four digits";
        unescaped(separator).map(Format::Bytes).ok_or_else(|| Problem::invalid(&SEPARATOR, separator, reason))
    }

    /// Replaces `out` with the bytes of a value.
    ///
    /// # Errors
    /// A bad record, if the format cannot hold it.
    pub fn encode(&mut self, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<(), Failure> {
        out.clear();
        match (self, &data.value) {
            (Format::Json(options), _) => {
                json::write_value(out, data, options)?;
                out.push(b'\n');
            }
            (Format::Avro(encoders), value) => encoders.get(data.schema.as_ref())?.encode(out, value)?,
            (Format::Bytes(separator), Value::Bytes(bytes)) => {
                out.extend_from_slice(bytes);
                out.extend_from_slice(separator.as_bytes());
            }
            (Format::Bytes(_), other) => {
                let found = other.type_name();
                return Err(Failure::bad_record(format!(
                    "ByteArrayFormat needs bytes, not {found}; use ByteArrayConverter"
                )));
            }
        }
        Ok(())
    }

    /// The schema as an object's head has it; empty if the format has no head.
    ///
    /// # Errors
    /// As [`Format::encode`].
    pub fn schema_text(&mut self, schema: Option<&Schema>) -> Result<&str, Failure> {
        match self {
            Format::Avro(encoders) => Ok(encoders.get(schema)?.schema_text()),
            _ => Ok(""),
        }
    }
}

impl Encoders {
    fn get(&mut self, schema: Option<&Schema>) -> Result<&avro::Encoder, Failure> {
        let new = || avro::Encoder::new(schema, &self.options);
        Ok(match (schema, &mut self.schemaless) {
            (Some(schema), _) => self.by_schema.get_or_derive(schema, new)?,
            (None, Some(encoder)) => encoder,
            (None, missing) => missing.insert(new()?),
        })
    }
}

/// Replaces the escapes of Java's strings. Returns `None` if one is invalid or not supported.
fn unescaped(mut text: &str) -> Option<String> {
    let mut plain = String::new();
    while let Some((before, escape)) = text.split_once('\\') {
        let (character, len) = read_escape(escape)?;
        plain.push_str(before);
        plain.push(character);
        text = &escape[len..];
    }
    plain.push_str(text);
    Some(plain)
}

/// Reads the escape after a backslash. Returns its character, and its length without the backslash.
fn read_escape(escape: &str) -> Option<(char, usize)> {
    let character = match escape.chars().next()? {
        'u' => {
            let code = u32::from_str_radix(escape.get(1..5)?, 16).ok()?;
            return Some((char::from_u32(code)?, 5));
        }
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'b' => '\x08',
        'f' => '\x0c',
        same @ ('"' | '\'' | '\\') => same,
        _ => return None,
    };
    Some((character, 1))
}
