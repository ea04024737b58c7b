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
        let all = |parts: &mut dyn Iterator<Item = Result<Document, Failure>>| {
            parts.collect::<Result<_, _>>().map(Document::Array)
        };
        match (&schema.kind, value) {
            (_, Value::Null) => Ok(Document::Null),
            _ if schema.logical().is_some() => Ok(json_of_primitive(&stored(schema, value)?)),
            (Type::Array(element), Value::Array(values)) => {
                all(&mut values.iter().map(|it| self.json(element, it)))
            }
            (Type::Map(keys, values), Value::Map(entries)) if is_map_key(keys) => {
                let members =
                    entries.iter().map(|(key, value)| Ok((key.to_string(), self.json(values, value)?)));
                members.collect::<Result<_, _>>().map(Document::Object)
            }
            (Type::Map(keys, values), Value::Map(entries)) => all(&mut entries.iter().map(|(key, value)| {
                Ok(Document::Array(vec![self.json(keys, key)?, self.json(values, value)?]))
            })),
            (Type::Struct(_), Value::Struct(fields)) => self.fields(schema, fields),
            (kind, _) if is_scalar_of(kind, value) => Ok(json_of_primitive(value)),
            _ => Err(mismatch(schema, value)),
        }
    }

    /// The default of a union is that of its first branch.
    fn fields(self, schema: &Schema, fields: &Struct) -> Result<Document, Failure> {
        let mut members = Vec::new();
        for (field, value) in fields.iter() {
            let json = self.json(
                &field.schema,
                field.schema.default.as_ref().filter(|_| value.is_null()).unwrap_or(value),
            )?;
            if is_union(schema) {
                return Ok(json);
            }
            members
                .push((if self.scrubs_names { scrubbed(&field.name) } else { field.name.to_string() }, json));
        }
        Ok(Document::Object(members))
    }
}

fn json_of_primitive(value: &Value) -> Document {
    match value {
        Value::Boolean(flag) => Document::Bool(*flag),
        Value::Bytes(bytes) => Document::String(bytes.iter().copied().map(char::from).collect()),

        Value::Float32(number) if number.is_finite() => Document::Number(value.to_string()),
        Value::Float64(number) if number.is_finite() => Document::Number(value.to_string()),
        _ => value.as_i64().map_or_else(|| Document::String(value.to_string()), Document::from),
    }
}

/// `None` if the JSON is not a value of the schema, or the value exceeds `size`.
///
/// A missing field gets its own default, so a short text can stand for any number of values.
pub(super) fn default_value(schema: &Schema, json: &Document, size: &mut Size) -> Option<Value> {
    size.add(1 + json.as_str().map_or(0, str::len) / 100).ok()?;
    let stored = match (&schema.kind, json) {
        (_, Document::Null) => return schema.is_optional.then_some(Value::Null),
        (Type::Array(element), Document::Array(items)) => {
            Value::Array(items.iter().map(|item| default_value(element, item, size)).collect::<Option<_>>()?)
        }
        (Type::Map(keys, values), _) => Value::Map(in_hash_order(entries(keys, values, json, size)?)),
        (Type::Struct(_), _) => Value::Struct(Struct::new(schema.clone(), fields(schema, json, size)?)),
        (kind, _) => primitive(kind, json)?,
    };
    restored(schema, stored).ok()
}

fn entries(keys: &Schema, values: &Schema, json: &Document, size: &mut Size) -> Option<Vec<(Value, Value)>> {
    let mut entry = |key: &Document, value: &Document| {
        Some((default_value(keys, key, size)?, default_value(values, value, size)?))
    };
    if is_map_key(keys) {
        return json.members()?.iter().map(|(key, value)| entry(&key.as_str().into(), value)).collect();
    }
    let pair = |pair: &Document| match pair.items() {
        Some([key, value]) => entry(key, value),
        _ => entry(pair.get("key")?, pair.get("value")?),
    };
    json.items()?.iter().map(pair).collect()
}

fn fields(schema: &Schema, json: &Document, size: &mut Size) -> Option<Vec<Value>> {
    if is_union(schema) {
        size.add(schema.fields().len()).ok()?;
        let mut values = vec![default_value(&schema.fields().first()?.schema, json, size)?];
        values.resize(schema.fields().len(), Value::Null);
        return Some(values);
    }
    let value = |field: &Field| match json.get(&field.name) {
        Some(member) => default_value(&field.schema, member, size),
        None => {
            let default =
                field.schema.default.as_ref().or(field.schema.is_optional.then_some(&Value::Null))?;
            size.add(count_values(default)).ok().map(|()| default.clone())
        }
    };
    schema.fields().iter().map(value).collect()
}

fn primitive(kind: &Type, json: &Document) -> Option<Value> {
    let narrow = |character: char| u8::try_from(character).unwrap_or(b'?');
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
        (Type::Bytes, Document::String(text)) => Value::Bytes(text.chars().map(narrow).collect()),
        _ => return None,
    })
}
