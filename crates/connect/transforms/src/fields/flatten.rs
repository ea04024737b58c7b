//! `Flatten`: moves the fields of nested structs or maps to the top, with joined names.

use std::collections::HashMap;
use std::sync::Arc;

use klamm_connect_api::{
    Failure, Field, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Struct, Type,
    Value,
};

use crate::common::{Change, Made, Part, maps, structs};

const DELIMITER: Setting =
    Setting::string("delimiter").default(".").doc("The text between the names of nested fields.");
pub const SETTINGS: &[Setting] = &[DELIMITER, structs::USES_DEFAULTS];
const PURPOSE: &str = "flattening";

struct Flatten {
    names: Names,
    uses_defaults: bool,
    schemas: SchemaCache<Schema>,
}

/// Joins the names of nested fields.
struct Names {
    delimiter: String,
    /// The position of each name in the map that is being built.
    positions: HashMap<Arc<str>, usize>,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let names = Names { delimiter: settings.text(&DELIMITER).to_owned(), positions: HashMap::new() };
    let uses_defaults = settings.flag(&structs::USES_DEFAULTS);
    Ok(part.changed_by(Box::new(Flatten { names, uses_defaults, schemas: SchemaCache::default() })))
}

impl Change for Flatten {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        if data.value.is_null() {
            return Ok(());
        }
        let Some(old) = &data.schema else {
            let mut flat = Vec::new();
            self.names.positions.clear();
            self.names.add_entries(maps::take(&mut data.value, PURPOSE)?, "", &mut flat)?;
            data.value = Value::Map(flat);
            return Ok(());
        };
        let nested = structs::take(&mut data.value, old, PURPOSE)?;
        let schema = self.schemas.get_or_derive(old, || {
            let mut flat = Vec::new();
            self.names.add_fields(old, "", old.is_optional, old.default.as_ref(), &mut flat)?;
            Ok(structs::like(old, structs::type_of(flat)?).build())
        })?;
        let mut values = Vec::with_capacity(schema.fields().len());
        add_values(nested, schema.fields(), self.uses_defaults, &mut values)?;
        *data = structs::data(schema, values);
        Ok(())
    }
}

impl Names {
    fn joined(&self, prefix: &str, name: Arc<str>) -> Arc<str> {
        if prefix.is_empty() { name } else { [prefix, &*self.delimiter, &*name].concat().into() }
    }

    /// Appends the entries of a map without a schema to `flat`, including those of nested maps.
    ///
    /// Of two entries with the same joined name, the first gives the position and the last the value.
    fn add_entries(
        &mut self,
        entries: Vec<(Value, Value)>,
        prefix: &str,
        flat: &mut Vec<(Value, Value)>,
    ) -> Result<(), Failure> {
        for (key, value) in entries {
            let name = self.joined(prefix, maps::name_of(key)?);
            let is_big_integer = matches!(&value, Value::Decimal(number) if number.is_big_integer());
            match value {
                Value::Map(nested) => self.add_entries(nested, &name, flat)?,
                Value::Struct(_)
                | Value::Decimal(_)
                | Value::Date(_)
                | Value::Time(_)
                | Value::Timestamp(_)
                    if !is_big_integer =>
                {
                    return Err(unsupported(value.type_name(), "without", &name));
                }
                _ => {
                    let position = *self.positions.entry(Arc::clone(&name)).or_insert(flat.len());
                    if position < flat.len() {
                        flat[position].1 = value;
                    } else {
                        flat.push((Value::String(name), value));
                    }
                }
            }
        }
        Ok(())
    }

    /// Appends the fields of a struct's schema to `flat`, including those of nested structs.
    ///
    /// A field is optional if a struct around it is. A field without a default of its own gets the value that
    /// it has in the default of its struct.
    fn add_fields(
        &self,
        schema: &Schema,
        prefix: &str,
        is_struct_optional: bool,
        struct_default: Option<&Value>,
        flat: &mut Vec<Field>,
    ) -> Result<(), Failure> {
        for field in schema.fields() {
            let name = self.joined(prefix, Arc::clone(&field.name));
            let is_optional = is_struct_optional || field.schema.is_optional;
            let default = match &field.schema.default {
                Some(default) => Some(default),
                None => struct_default.and_then(|fields| fields.get(&field.name)),
            };
            let default = default.filter(|value| !value.is_null());
            match field.schema.kind {
                Type::Struct(_) => self.add_fields(&field.schema, &name, is_optional, default, flat)?,
                Type::Map(..) => return Err(unsupported("MAP", "with", &name)),
                _ => {
                    let builder =
                        SchemaBuilder { is_optional, default: default.cloned(), ..field.schema.to_builder() };
                    flat.push(Field::new(name, builder));
                }
            }
        }
        Ok(())
    }
}

/// Appends the values of a struct to `values`, in the order of `flat`, which has the fields of the result.
fn add_values(
    nested: Struct,
    flat: &[Field],
    uses_defaults: bool,
    values: &mut Vec<Value>,
) -> Result<(), Failure> {
    let schema = nested.schema().clone();
    for (field, mut value) in schema.fields().iter().zip(nested.into_values()) {
        match (&field.schema.kind, &value) {
            (Type::Struct(_), Value::Null) => {
                // All fields within a struct that is null are null.
                values.resize(values.len() + leaf_count(&field.schema), Value::Null);
            }
            (Type::Struct(_), _) => {
                let inner = structs::take(&mut value, &field.schema, PURPOSE)?;
                add_values(inner, flat, uses_defaults, values)?;
            }
            _ => {
                structs::fill(field, &mut value, uses_defaults);
                structs::check(&flat[values.len()], &value)?;
                values.push(value);
            }
        }
    }
    Ok(())
}

/// Number of fields that a schema has after flattening.
fn leaf_count(schema: &Schema) -> usize {
    match &schema.kind {
        Type::Struct(fields) => fields.iter().map(|field| leaf_count(&field.schema)).sum(),
        _ => 1,
    }
}

fn unsupported(kind: &str, with_or_without: &str, field: &str) -> Failure {
    Failure::bad_record(format!(
        "Flatten transformation does not support {kind} for record {with_or_without} schemas (for field {field})."
    ))
}
