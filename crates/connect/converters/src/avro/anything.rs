//! Values without a schema. Each is a record with an optional field for each type, of which at most one is
//! set.

use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Bytes, Failure, Value};

use super::binary::{Input, put_bytes, put_count, put_items, put_long};
use crate::charset::utf8;

/// Maximum number of arrays and maps around a value that is read.
const DEPTH_MAX: usize = 100;

/// The fields in their order. The last two contain such records again.
const FIELDS: [&str; 9] = ["boolean", "bytes", "double", "float", "int", "long", "string", "array", "map"];

// Each field is a union of null and its type. These are the positions of the two branches, and their number.
const NULL_BRANCH: usize = 0;
const VALUE_BRANCH: usize = 1;
const BRANCHES: usize = 2;

/// Returns the text of the Avro schema `Anything`.
pub(super) fn schema_text() -> String {
    const ENTRY: &str = r#"{"type":"record","name":"MapEntry","fields":[{"name":"key","type":"Anything"},{"name":"value","type":"Anything"}]}"#;
    let fields = FIELDS.map(|name| {
        let kind = match name {
            "array" => r#"{"type":"array","items":"Anything"}"#.to_owned(),
            "map" => format!(r#"{{"type":"array","items":{ENTRY}}}"#),
            _ => format!("\"{name}\""),
        };
        format!(r#"{{"name":"{name}","type":["null",{kind}],"default":null}}"#)
    });
    let fields = fields.join(",");
    format!(
        r#"{{"type":"record","name":"Anything","namespace":"io.confluent.connect.avro","fields":[{fields}]}}"#
    )
}

pub(super) fn write(out: &mut Vec<u8>, value: &Value) -> Result<(), Failure> {
    let field_with_value = field_of(value)?;
    for field in FIELDS {
        if field == field_with_value {
            put_count(out, VALUE_BRANCH);
            write_field(out, value)?;
        } else {
            put_count(out, NULL_BRANCH);
        }
    }
    Ok(())
}

/// Returns the name of the field that holds the value. It is empty for null, for which no field is set.
fn field_of(value: &Value) -> Result<&'static str, Failure> {
    Ok(match value {
        Value::Null => "",
        Value::Boolean(_) => "boolean",
        Value::Float64(_) => "double",
        Value::Float32(_) => "float",
        Value::Int8(_) | Value::Int16(_) | Value::Int32(_) => "int",
        Value::Int64(_) => "long",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Map(_) => "map",
        _ => {
            return Err(Failure::bad_record(format!(
                "a value of the type {} needs a schema",
                value.type_name()
            )));
        }
    })
}

fn write_field(out: &mut Vec<u8>, value: &Value) -> Result<(), Failure> {
    match value {
        Value::Array(values) => put_items(out, values.len(), &mut |out, index| write(out, &values[index])),
        Value::Map(entries) => put_items(out, entries.len(), &mut |out, index| {
            let (key, value) = &entries[index];
            write(out, key)?;
            write(out, value)
        }),
        _ => {
            write_primitive(out, value);
            Ok(())
        }
    }
}

/// Appends nothing for a value that has parts or a logical type.
pub(super) fn write_primitive(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Boolean(flag) => out.push((*flag).into()),
        Value::Float32(number) => out.extend(number.to_le_bytes()),
        Value::Float64(number) => out.extend(number.to_le_bytes()),
        Value::String(text) => put_bytes(out, text.as_bytes()),
        Value::Bytes(bytes) => put_bytes(out, bytes),
        _ => {
            if let Some(number) = value.as_i64() {
                put_long(out, number);
            }
        }
    }
}

/// Reads a record, and returns the value of the first field that is set, or null if none is.
pub(super) fn read(input: &mut Input<'_>, depth: usize) -> Result<Value, Failure> {
    if depth > DEPTH_MAX {
        return Err(Failure::bad_record(format!("the value is nested more than {DEPTH_MAX} levels deep")));
    }
    let mut first = None;
    for field in FIELDS {
        if input.position(BRANCHES)? == VALUE_BRANCH {
            // Later fields are read too, so that the input continues after the record.
            let value = read_field(input, field, depth + 1)?;
            if first.is_none() {
                first = Some(value);
            }
        }
    }
    Ok(first.unwrap_or_default())
}

fn read_field(input: &mut Input<'_>, field: &str, depth: usize) -> Result<Value, Failure> {
    Ok(match field {
        "boolean" => Value::Boolean(input.array()? == [1]),
        "bytes" => Value::Bytes(Bytes::copy_from_slice(input.bytes()?)),
        "double" => Value::Float64(f64::from_le_bytes(input.array()?)),
        "float" => Value::Float32(f32::from_le_bytes(input.array()?)),
        "int" => Value::Int32(input.int()?),
        "long" => Value::Int64(input.long()?),
        "string" => Value::from(&*utf8(input.bytes()?)),
        "array" => {
            let mut values = Vec::new();
            input.items(&mut |input| {
                values.push(read(input, depth)?);
                Ok(())
            })?;
            Value::Array(values)
        }
        // Only the field `map` remains.
        _ => {
            let mut entries = Vec::new();
            input.items(&mut |input| {
                entries.push((read(input, depth)?, read(input, depth)?));
                Ok(())
            })?;
            Value::Map(in_hash_order(entries))
        }
    })
}
