//! Default values as JSON in Avro's schemas, in both directions.

use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Failure, Field, Schema, Struct, Type, Value};
use klamm_schema::Document;

use super::layout::Size;
use super::names::{is_map_key, is_union, scrubbed};
use crate::logical::{count_values, is_scalar_of, mismatch, restored, stored};

/// Writes a default.
#[derive(Clone, Copy)]
pub(super) struct DefaultWriter {
    pub scrubs_names: bool,
}

impl DefaultWriter {
    pub fn json(self, schema: &Schema, value: &Value) -> Result<Document, Failure> {
        match (&schema.kind, value) {
            (_, Value::Null) => Ok(Document::Null),
            _ if schema.logical().is_some() => Ok(json_of_primitive(&stored(schema, value)?)),
            (Type::Array(element), Value::Array(values)) => self.array(element, values),
            (Type::Map(keys, values), Value::Map(entries)) if is_map_key(keys) => {
                self.object(values, entries)
            }
            (Type::Map(keys, values), Value::Map(entries)) => self.pairs(keys, values, entries),
            (Type::Struct(_), Value::Struct(fields)) => self.fields(schema, fields),
            (kind, _) if is_scalar_of(kind, value) => Ok(json_of_primitive(value)),
            _ => Err(mismatch(schema, value)),
        }
    }

    fn array(self, element: &Schema, values: &[Value]) -> Result<Document, Failure> {
        let mut items = Vec::new();
        for value in values {
            items.push(self.json(element, value)?);
        }
        Ok(Document::Array(items))
    }

    /// Writes a map whose keys are required strings.
    fn object(self, values: &Schema, entries: &[(Value, Value)]) -> Result<Document, Failure> {
        let mut members = Vec::new();
        for (key, value) in entries {
            members.push((key.to_string(), self.json(values, value)?));
        }
        Ok(Document::Object(members))
    }

    /// Writes any other map, as an array of `[key, value]`.
    fn pairs(self, keys: &Schema, values: &Schema, entries: &[(Value, Value)]) -> Result<Document, Failure> {
        let mut pairs = Vec::new();
        for (key, value) in entries {
            pairs.push(Document::Array(vec![self.json(keys, key)?, self.json(values, value)?]));
        }
        Ok(Document::Array(pairs))
    }

    fn fields(self, schema: &Schema, fields: &Struct) -> Result<Document, Failure> {
        let mut members = Vec::new();
        for (field, value) in fields.iter() {
            let value = match &field.schema.default {
                Some(default) if value.is_null() => default,
                _ => value,
            };
            let json = self.json(&field.schema, value)?;
            // The default of a union is that of its first branch.
            if is_union(schema) {
                return Ok(json);
            }
            let name = if self.scrubs_names { scrubbed(&field.name) } else { field.name.to_string() };
            members.push((name, json));
        }
        Ok(Document::Object(members))
    }
}

fn json_of_primitive(value: &Value) -> Document {
    match value {
        Value::Boolean(flag) => Document::Bool(*flag),
        // Avro writes each byte as the character with that code.
        Value::Bytes(bytes) => Document::String(bytes.iter().copied().map(char::from).collect()),
        Value::Float32(number) if number.is_finite() => Document::Number(value.to_string()),
        Value::Float64(number) if number.is_finite() => Document::Number(value.to_string()),
        _ => match value.as_i64() {
            Some(integer) => Document::from(integer),
            None => Document::String(value.to_string()),
        },
    }
}

/// Reads a default. Returns `None` if the JSON is not a value of the schema, or the value exceeds `size`.
///
/// A missing field gets its own default, so a short text can stand for any number of values.
pub(super) fn default_value(schema: &Schema, json: &Document, size: &mut Size) -> Option<Value> {
    let text_bytes = json.as_str().map_or(0, str::len);
    size.add(1 + text_bytes / Size::BYTES_PER_UNIT).ok()?;
    let stored = match (&schema.kind, json) {
        (_, Document::Null) if schema.is_optional => return Some(Value::Null),
        (_, Document::Null) => return None,
        (Type::Array(element), Document::Array(items)) => {
            Value::Array(items.iter().map(|item| default_value(element, item, size)).collect::<Option<_>>()?)
        }
        (Type::Map(keys, values), _) => Value::Map(in_hash_order(entries(keys, values, json, size)?)),
        (Type::Struct(_), _) => Value::Struct(Struct::new(schema.clone(), fields(schema, json, size)?)),
        (kind, _) => primitive(kind, json)?,
    };
    restored(schema, stored).ok()
}

/// Reads the entries of a map. If its keys are not required strings, each entry is an array `[key, value]`,
/// or an object with these two members.
fn entries(keys: &Schema, values: &Schema, json: &Document, size: &mut Size) -> Option<Vec<(Value, Value)>> {
    let mut entries = Vec::new();
    if is_map_key(keys) {
        for (name, value) in json.members()? {
            let key = Document::from(name.as_str());
            entries.push((default_value(keys, &key, size)?, default_value(values, value, size)?));
        }
        return Some(entries);
    }
    for pair in json.items()? {
        let (key, value) = match pair.items() {
            Some([key, value]) => (key, value),
            _ => (pair.get("key")?, pair.get("value")?),
        };
        entries.push((default_value(keys, key, size)?, default_value(values, value, size)?));
    }
    Some(entries)
}

/// Reads the values of a struct.
fn fields(schema: &Schema, json: &Document, size: &mut Size) -> Option<Vec<Value>> {
    if is_union(schema) {
        // The default of a union is a value of its first branch.
        size.add(schema.fields().len()).ok()?;
        let first_branch = schema.fields().first()?;
        let mut values = vec![default_value(&first_branch.schema, json, size)?];
        values.resize(schema.fields().len(), Value::Null);
        return Some(values);
    }
    schema.fields().iter().map(|field| field_value(field, json, size)).collect()
}

/// Reads a field from the `object` of its struct. A missing field gets its default, or null if it is
/// optional.
fn field_value(field: &Field, object: &Document, size: &mut Size) -> Option<Value> {
    if let Some(member) = object.get(&field.name) {
        return default_value(&field.schema, member, size);
    }
    let default = match &field.schema.default {
        Some(default) => default,
        None if field.schema.is_optional => &Value::Null,
        None => return None,
    };
    size.add(count_values(default)).ok()?;
    Some(default.clone())
}

fn primitive(kind: &Type, json: &Document) -> Option<Value> {
    let to_byte = |character: char| u8::try_from(character).unwrap_or(b'?');
    Some(match (kind, json) {
        (Type::Boolean, Document::Bool(flag)) => Value::Boolean(*flag),
        (Type::Int8, _) => Value::Int8(json.as_i64()? as i8),
        (Type::Int16, _) => Value::Int16(json.as_i64()? as i16),
        (Type::Int32, _) => Value::Int32(json.as_i64()?.try_into().ok()?),
        (Type::Int64, _) => Value::Int64(json.as_i64()?),
        (Type::Float32, Document::Number(text) | Document::String(text)) => {
            Value::Float32(text.parse::<f64>().ok()? as f32)
        }
        (Type::Float64, Document::Number(text) | Document::String(text)) => {
            Value::Float64(text.parse().ok()?)
        }
        (Type::String, Document::String(text)) => text.as_str().into(),
        (Type::Bytes, Document::String(text)) => Value::Bytes(text.chars().map(to_byte).collect()),
        _ => return None,
    })
}
