//! Values as the texts that PostgreSQL's types read.

use std::collections::BTreeMap;
use std::fmt::Write;

use klamm_base::base64;
use klamm_connect_api::Value;

use super::format::{Format, Target};
use crate::sink::values::figures::{extended_wkb, write_figure, write_postgis, write_sparse_vector};
use crate::sink::values::fit::{ROUNDED, Unfit};
use crate::sink::values::json::write_json;
use crate::sink::values::meaning::Meaning;
use crate::sink::values::plain::{
    decode, variable_decimal, write_bits, write_hex, write_plain, write_temporal,
};
use crate::sink::values::time::write_iso;

/// Appends a value as an element of an array of texts.
pub fn write_element(out: &mut String, value: &Value, format: Format) -> Result<(), Unfit> {
    if value.is_null() {
        out.push_str("NULL");
        return Ok(());
    }
    out.push('"');
    // Most values need no escapes, so the value is written in place, and only written again if it does.
    let start = out.len();
    write_value(out, value, format)?;
    if let Some(limit) = format.limit
        && !limit.keeps(value, &out[start..], format.is_array)
    {
        return Err(ROUNDED);
    }
    if needs_escapes(&out.as_bytes()[start..]) {
        let text = out.split_off(start);
        push_escaped(out, &text);
    }
    out.push('"');
    Ok(())
}

fn needs_escapes(text: &[u8]) -> bool {
    // Unlike `any`, this has no early exit, so the compiler checks many bytes at a time.
    text.iter().fold(false, |found, byte| found | matches!(byte, b'"' | b'\\'))
}

/// Appends a text with a backslash before each quote and backslash.
fn push_escaped(out: &mut String, text: &str) {
    let mut start = 0;
    for (index, byte) in text.bytes().enumerate() {
        if matches!(byte, b'"' | b'\\') {
            out.push_str(&text[start..index]);
            out.push('\\');
            start = index;
        }
    }
    out.push_str(&text[start..]);
}

/// Appends a value other than null.
pub fn write_value(out: &mut String, value: &Value, format: Format) -> Result<(), Unfit> {
    match (value, format.target, format.meaning) {
        (Value::Array(elements), ..) if format.is_array => return write_array(out, elements, format),
        (Value::String(text), Target::Bytes, Meaning::Text) => write_hex(out, text.as_bytes()),
        // No encoding has a backslash, so this is PostgreSQL's own text of bytes.
        (Value::String(text), Target::Bytes, _) if text.contains("\\x") => out.push_str(text),
        // Without a schema, bytes arrive as the base64 text that JSON has for them.
        (Value::String(text), Target::Bytes, Meaning::Unknown) => {
            let bytes = base64::decode(text).ok_or(Unfit("the text is not base64"))?;
            write_hex(out, &bytes);
        }
        (Value::String(text), Target::Temporal, Meaning::IsoMoment) => write_iso(out, text),
        (Value::String(text), target, Meaning::Binary(encoding)) => {
            write_binary(out, &decode(text, encoding)?, target)?;
        }
        (Value::Bytes(bytes), target, Meaning::Binary(_)) => write_binary(out, bytes, target)?,
        (Value::String(text), Target::Hstore, Meaning::Json) => write_hstore(out, &json_entries(text)?)?,
        (Value::String(text), Target::Numeric, _) => out.push_str(match &**text {
            "POSITIVE_INFINITY" => "Infinity",
            "NEGATIVE_INFINITY" => "-Infinity",
            number => number,
        }),
        (Value::String(text), ..) => out.push_str(text),
        (Value::Map(entries), Target::Hstore, _) => write_hstore(out, entries)?,
        (Value::Struct(_), _, Meaning::VariableDecimal) => {
            let decimal = variable_decimal(value).ok_or(Unfit("the value is not a VariableScaleDecimal"))?;
            write!(out, "{decimal}")?;
        }
        (Value::Struct(_), Target::Point, Meaning::Point) => {
            let (Some(x), Some(y)) = (value.get("x"), value.get("y")) else {
                return Err(Unfit("the point lacks x or y"));
            };
            write!(out, "({x},{y})")?;
        }
        (Value::Struct(_), Target::Box | Target::Figure, Meaning::Figure) => {
            write_figure(out, value).ok_or(Unfit("the value is not one of PostgreSQL's geometric types"))?;
        }
        (Value::Struct(_), Target::Postgis, Meaning::Figure | Meaning::Point) => {
            write_postgis(out, value).ok_or(Unfit("the geometry has no wkb"))?;
        }
        (Value::Struct(_), Target::Bytes, Meaning::Figure | Meaning::Point) => {
            write_hex(out, &extended_wkb(value).ok_or(Unfit("the geometry has no wkb"))?);
        }
        (Value::Int64(number), Target::Numeric, Meaning::Unsigned) => {
            write!(out, "{}", number.cast_unsigned())?
        }
        (Value::Struct(_), Target::SparseVector, Meaning::SparseVector) => {
            write_sparse_vector(out, value).ok_or(Unfit("the value is not a SparseDoubleVector"))?;
        }
        (Value::Array(_) | Value::Map(_) | Value::Struct(_), ..) | (_, Target::Json, _) => {
            write_json(out, value)?
        }
        // Connect's own dates and times carry their unit, and are left to `write_plain`.
        (_, Target::Temporal, meaning) if value.as_millis().is_none() => write_temporal(out, value, meaning)?,
        (Value::Bytes(bytes), Target::Bit, Meaning::Bits(length)) => write_bits(out, bytes, length)?,
        (Value::Bytes(bytes), Target::VaryingBit, Meaning::Bits(_)) => write_bits(out, bytes, 0)?,
        (Value::Boolean(is_set), Target::Bit | Target::VaryingBit, _) => {
            write_bits(out, &[u8::from(*is_set)], 1)?
        }
        _ => write_plain(out, value)?,
    }
    Ok(())
}

fn write_array(out: &mut String, elements: &[Value], format: Format) -> Result<(), Unfit> {
    let delimiter = match format.target {
        Target::Box => ';',
        Target::Postgis => ':',
        _ => ',',
    };
    out.push('{');
    for (index, element) in elements.iter().enumerate() {
        if index > 0 {
            out.push(delimiter);
        }
        match element {
            Value::Array(inner) if format.target != Target::Vector => write_array(out, inner, format)?,
            _ => write_element(out, element, Format { is_array: false, ..format })?,
        }
    }
    out.push('}');
    Ok(())
}

/// `hstore` quotes its keys and values like the elements of an array.
fn write_hstore(out: &mut String, entries: &[(Value, Value)]) -> Result<(), Unfit> {
    let format = Format { meaning: Meaning::Plain, target: Target::Other, is_array: false, limit: None };
    for (index, (key, value)) in entries.iter().enumerate() {
        if key.is_null() {
            return Err(Unfit("a key of the map is null"));
        }
        if index > 0 {
            out.push(',');
        }
        write_element(out, key, format)?;
        out.push_str("=>");
        write_element(out, value, format)?;
    }
    Ok(())
}

/// The entries of an `hstore` that Debezium has written as a JSON object.
fn json_entries(text: &str) -> Result<Vec<(Value, Value)>, Unfit> {
    let entries: BTreeMap<String, Option<String>> =
        serde_json::from_str(text).map_err(|_| Unfit("the text is not a JSON object of strings"))?;
    Ok(entries.into_iter().map(|(key, value)| (key.into(), value.into())).collect())
}

fn write_binary(out: &mut String, bytes: &[u8], target: Target) -> Result<(), Unfit> {
    if target == Target::Bytes {
        write_hex(out, bytes);
        return Ok(());
    }
    let text =
        str::from_utf8(bytes).map_err(|_| Unfit("the bytes are not UTF-8; change the column to bytea"))?;
    out.push_str(text);
    Ok(())
}
