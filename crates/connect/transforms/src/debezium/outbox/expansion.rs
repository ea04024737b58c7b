//! Makes a struct or an array, with its schema, of a payload in JSON (`table.expand.json.payload`).

use std::cell::Cell;
use std::mem::take;
use std::sync::Arc;

use klamm_connect_api::data::Cache;
use klamm_connect_api::{Failure, Field, Schema, SchemaBuilder, Settings, Struct, Type, Value, Warnings};
use klamm_connect_converters::json::read_in_order;

use super::settings::{EMPTY_ARRAYS, NAMING, NULLS, PAYLOAD};
use super::shape::Shape;
use crate::common::structs;
use crate::debezium::names::{with_code_units, with_underscores};

pub struct Expansion {
    /// The name of the outermost struct, which is that of the column.
    name: String,
    rules: Rules,
    schemas: Cache<Arc<Shape>, Schema>,
    /// Number of payloads that could not be expanded.
    failures: u64,
}

struct Rules {
    omits_nulls: bool,
    omits_empty_arrays: bool,
    /// Whether the next omitted member causes a warning. It does not if the user has chosen both settings.
    warns: Cell<bool>,
    warnings: Warnings,
    adjust_name: fn(&str) -> String,
}

impl Expansion {
    pub fn new(settings: &Settings) -> Expansion {
        // Unlike the name of a schema, that of a field has no dots.
        let adjust_name: fn(&str) -> String = match settings.text(&NAMING).to_ascii_lowercase().as_str() {
            "avro" => |name: &str| with_underscores(name).replace('.', "_"),
            "avro_unicode" => |name: &str| with_code_units(name).replace('.', "_u002e"),
            _ => |name: &str| name.to_owned(),
        };
        let rules = Rules {
            omits_nulls: settings.is(&NULLS, "ignore"),
            omits_empty_arrays: settings.is(&EMPTY_ARRAYS, "ignore"),
            warns: Cell::new(!settings.is_set(&NULLS) || !settings.is_set(&EMPTY_ARRAYS)),
            warnings: Warnings::default(),
            adjust_name,
        };
        Expansion { name: settings.text(&PAYLOAD).to_owned(), rules, schemas: Cache::default(), failures: 0 }
    }

    pub fn set_warnings(&mut self, warnings: &Warnings) {
        self.rules.warnings = warnings.clone();
    }

    /// Returns `None` if the payload must stay as it is.
    pub fn expand(&mut self, payload: &Value) -> Option<(Schema, Value)> {
        if payload.is_null() {
            return None;
        }
        let result = self.try_expand(payload);
        if let Err(failure) = &result {
            self.failures += 1;
            // The warnings become rarer, so that they cannot fill the log.
            if self.failures.is_power_of_two() {
                tracing::warn!(
                    "EventRouter writes a payload unexpanded ({} so far): {failure}",
                    self.failures
                );
                let warning = "EventRouter writes payloads unexpanded; the log has the cause";
                self.rules.warnings.set("outbox payloads", warning);
            }
        }
        result.ok()
    }

    fn try_expand(&mut self, payload: &Value) -> Result<(Schema, Value), Failure> {
        let Some(text) = payload.as_str().filter(|text| text.starts_with(['{', '['])) else {
            return Err(Failure::bad_record("it does not begin as an object or an array in JSON"));
        };
        let value = read_in_order(text)?;
        let shape = Arc::new(Shape::of(&value, 0)?);
        let schema = &*self.schemas.get_or_derive(&shape, || self.rules.schema(&shape, &self.name))?;
        Ok((schema.clone(), self.rules.typed(value, &shape, schema)))
    }
}

impl Rules {
    /// Whether a member with this shape has no field.
    fn omits(&self, shape: &Shape) -> bool {
        match shape {
            Shape::Null => self.omits_nulls,
            Shape::EmptyArray => self.omits_empty_arrays,
            _ => false,
        }
    }

    /// A struct is named after its `path`.
    fn schema(&self, shape: &Shape, path: &str) -> Result<Schema, Failure> {
        Ok(Schema::optional(match shape {
            Shape::Null => Type::Bytes,
            Shape::Boolean => Type::Boolean,
            Shape::Int32 => Type::Int32,
            Shape::Int64 => Type::Int64,
            Shape::Float => Type::Float64,
            Shape::Text => Type::String,
            Shape::EmptyArray => Type::Array(Schema::optional(Type::String)),
            Shape::Array(element) => Type::Array(self.schema(element, path)?),
            Shape::Object(members) => return self.struct_schema(members, path),
        }))
    }

    fn struct_schema(&self, members: &[(Arc<str>, Shape)], path: &str) -> Result<Schema, Failure> {
        let mut fields = Vec::new();
        for (name, shape) in members {
            if !self.omits(shape) {
                let name = (self.adjust_name)(name);
                let schema = self.schema(shape, &format!("{path}.{name}"))?;
                fields.push(Field::new(name, schema));
            } else if self.warns.take() {
                let warning = format!(
                    "EventRouter leaves out nulls or empty arrays; {}=optional_bytes and {}=optional_string keep them",
                    NULLS.name, EMPTY_ARRAYS.name
                );
                self.warnings.set("outbox members", warning);
            }
        }
        Ok(SchemaBuilder::new(structs::type_of(fields)?).optional().named(path).build())
    }

    /// Gives a value the types of `schema`, which was derived from `shape`.
    fn typed(&self, value: Value, shape: &Shape, schema: &Schema) -> Value {
        match (value, shape, &schema.kind) {
            (Value::Int64(number), Shape::Int32, _) => Value::Int32(number as i32),
            (Value::Int64(number), Shape::Float, _) => Value::Float64(number as f64),
            (Value::Array(elements), Shape::Array(shape), Type::Array(schema)) => {
                Value::Array(elements.into_iter().map(|element| self.typed(element, shape, schema)).collect())
            }
            (Value::Map(mut entries), Shape::Object(members), Type::Struct(fields)) => {
                let kept = members.iter().enumerate().filter(|(_, (_, shape))| !self.omits(shape));
                let mut values = Vec::with_capacity(fields.len());
                for ((position, (name, shape)), field) in kept.zip(fields) {
                    let member = take_member(&mut entries, name, position);
                    values.push(self.typed(member, shape, &field.schema));
                }
                Struct::new(schema.clone(), values).into()
            }
            (other, ..) => other,
        }
    }
}

/// Returns null for a missing member. Only within an array can a member be elsewhere than at `expected`.
fn take_member(entries: &mut [(Value, Value)], name: &str, expected: usize) -> Value {
    let has_name = |index: &usize| entries.get(*index).is_some_and(|(key, _)| key.as_str() == Some(name));
    let found = std::iter::once(expected).chain(0..entries.len()).find(has_name);
    found.map_or(Value::Null, |index| take(&mut entries[index].1))
}
