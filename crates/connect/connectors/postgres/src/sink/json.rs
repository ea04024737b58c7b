//! Structs, maps and arrays as JSON. Bytes are in base64, and dates and times are Connect's numbers.

use std::fmt::{Result, Write};

use klamm_base::base64;
use klamm_connect_api::Value;

pub fn write_json(out: &mut String, value: &Value) -> Result {
    match value {
        Value::Null => out.write_str("null"),
        Value::String(text) => write_string(out, text),
        Value::Bytes(bytes) => write_string(out, &base64::encode(bytes)),
        Value::Float32(number) if !number.is_finite() => write_string(out, &value.to_string()),
        Value::Float64(number) if !number.is_finite() => write_string(out, &value.to_string()),
        Value::Date(number) | Value::Time(number) => write!(out, "{number}"),
        Value::Timestamp(number) => write!(out, "{number}"),
        Value::Array(elements) => write_all(out, ['[', ']'], &mut elements.iter().map(|it| (None, it))),
        Value::Struct(fields) => {
            write_all(out, ['{', '}'], &mut fields.iter().map(|(it, value)| (Some(&*it.name), value)))
        }
        Value::Map(entries) => {
            let names: Vec<String> = entries.iter().map(|(key, _)| key.to_string()).collect();
            write_all(
                out,
                ['{', '}'],
                &mut names.iter().zip(entries).map(|(name, entry)| (Some(&**name), &entry.1)),
            )
        }
        _ => write!(out, "{value}"),
    }
}

fn write_all(
    out: &mut String,
    [open, close]: [char; 2],
    members: &mut dyn Iterator<Item = (Option<&str>, &Value)>,
) -> Result {
    out.push(open);
    for (at, (name, value)) in members.enumerate() {
        out.push_str(if at == 0 { "" } else { "," });
        if let Some(name) = name {
            write_string(out, name)?;
            out.push(':');
        }
        write_json(out, value)?;
    }
    out.write_char(close)
}

fn write_string(out: &mut String, text: &str) -> Result {
    out.push('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => out.extend(['\\', character]),
            ..' ' => write!(out, "\\u{:04x}", u32::from(character))?,
            _ => out.push(character),
        }
    }
    out.write_char('"')
}
