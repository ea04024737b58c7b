//! Values as the text of a header (Kafka: `Values.convertToString`).

use std::fmt::Display;
use std::io::Write;

use klamm_base::base64;
use klamm_base::calendar::{DAY_MS, date_of_days};
use klamm_connect_api::Value;

/// Appends the text of a value. Strings and bytes have quotation marks only within other values.
pub(super) fn print(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::String(text) => out.extend_from_slice(text.as_bytes()),
        Value::Bytes(bytes) => out.extend_from_slice(base64::encode(bytes).as_bytes()),
        _ => embedded(out, value),
    }
}

/// Appends a value in the form that it has within an array, a map or a struct.
fn embedded(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::String(text) => quoted(out, text),
        Value::Bytes(bytes) => quoted(out, &base64::encode(bytes)),
        Value::Array(values) => list(out, b"[]", values.len(), &|out, index| embedded(out, &values[index])),
        Value::Map(entries) => list(out, b"{}", entries.len(), &|out, index| {
            let (key, value) = &entries[index];
            embedded(out, key);
            out.push(b':');
            embedded(out, value);
        }),
        Value::Struct(fields) => list(out, b"{}", fields.values().len(), &|out, index| {
            let field = &fields.schema().fields()[index];
            let value = &fields.values()[index];
            quoted(out, &field.name);
            out.push(b':');
            match &field.schema.default {
                Some(default) if value.is_null() => embedded(out, default),
                _ => embedded(out, value),
            }
        }),
        _ => match value.as_millis() {
            Some(millis) => temporal(out, millis),
            None => write_display(out, value),
        },
    }
}

fn write_display(out: &mut Vec<u8>, value: &dyn Display) {
    // Writing to a vector cannot fail.
    let _ = write!(out, "{value}");
}

/// Appends `count` elements between the two `brackets`, separated by commas.
fn list(out: &mut Vec<u8>, brackets: &[u8; 2], count: usize, write_element: &dyn Fn(&mut Vec<u8>, usize)) {
    out.push(brackets[0]);
    for index in 0..count {
        if index > 0 {
            out.push(b',');
        }
        write_element(out, index);
    }
    out.push(brackets[1]);
}

fn quoted(out: &mut Vec<u8>, text: &str) {
    out.push(b'"');
    for byte in text.bytes() {
        if matches!(byte, b'"' | b'\\') {
            out.push(b'\\');
        }
        out.push(byte);
    }
    out.push(b'"');
}

/// Appends a date, a time or a timestamp. The instant decides the form, and not the type of the value: before
/// 2 January 1970 only the time is written, and at midnight only the date.
fn temporal(out: &mut Vec<u8>, millis: i64) {
    let time = millis.rem_euclid(DAY_MS);
    if millis >= DAY_MS {
        let (year, month, day) = date_of_days(millis / DAY_MS);
        write_display(out, &format_args!("{year}-{month:02}-{day:02}"));
        if time == 0 {
            return;
        }
        out.push(b'T');
    }
    let hour = time / 3_600_000;
    let minute = time / 60_000 % 60;
    let second = time / 1000 % 60;
    write_display(out, &format_args!("{hour:02}:{minute:02}:{second:02}.{:03}Z", time % 1000));
}
