//! The key of a row, from the row itself or from the key of a record.

use iceberg::spec::Type;
use klamm_base::text::Quoted;
use klamm_connect_api::{Failure, Schema, Value};

use super::cell::{self, Cell};
use super::scalar;
use super::shape::{Given, Node, Shape};

/// The columns that identify a row.
pub struct Key {
    pub ids: Vec<i32>,
    pub paths: Vec<Vec<usize>>,
}

impl Key {
    /// # Errors
    /// A fatal failure if a name is not that of a column which can identify rows.
    pub fn new(shape: &Shape, names: &[String], ignores_case: bool) -> Result<Key, Failure> {
        let mut key = Key { ids: Vec::new(), paths: Vec::new() };
        for name in names {
            let can_identify = |kind: &Type| kind.is_primitive() && !kind.is_floating_type();
            let found =
                shape.find(name, ignores_case).filter(|(_, node)| can_identify(&node.field.field_type));
            let Some((path, node)) = found else {
                return Err(Failure::fatal(format!(
                    "the id column {} is missing, or is a float, a struct, a list or a map; check \
                     iceberg.tables.default-id-columns",
                    Quoted(name)
                )));
            };
            key.ids.push(node.field.id);
            key.paths.push(path);
        }
        Ok(key)
    }

    /// # Errors
    /// A bad record if an id column has no value.
    pub fn of_row(&self, shape: &Shape, row: &[u8]) -> Result<Vec<u8>, Failure> {
        let mut key = Vec::new();
        for (id, path) in self.ids.iter().zip(&self.paths) {
            let cell = cell::at(row, path);
            if matches!(cell, Cell::Null | Cell::Unchanged) {
                let column = Quoted(shape.schema.name_by_field_id(*id).unwrap_or_default());
                return Err(Failure::bad_record(format!("the id column {column} has no value")));
            }
            cell.write(&mut key);
        }
        Ok(key)
    }

    /// The key in a value with the fields of the id columns, or in a plain value for a single one; `None` if a field is
    /// missing or does not fit.
    pub fn of_value(
        &self,
        shape: &Shape,
        value: &Value,
        schema: Option<&Schema>,
        ignores_case: bool,
    ) -> Option<Vec<u8>> {
        let is_plain = !matches!(value, Value::Struct(_) | Value::Map(_));
        let mut key = Vec::new();
        for path in &self.paths {
            let mut node = &shape.root;
            let mut given = (value, schema);
            for position in path {
                if !is_plain || self.paths.len() > 1 {
                    given = field_of(node, *position, given.0, ignores_case)?;
                }
                node = &node.parts[*position];
            }
            let kind = node.field.field_type.as_primitive_type().filter(|_| !given.0.is_null())?;
            scalar::encode(kind, given.0, given.1, &mut key)?;
        }
        Some(key)
    }
}

/// The field of a value that belongs to the column at `position`.
fn field_of<'v>(node: &Node, position: usize, value: &'v Value, ignores_case: bool) -> Option<Given<'v>> {
    let is_wanted = |name: &str| node.look_up(name, ignores_case) == Some(position);
    match value {
        Value::Struct(fields) => {
            let (field, value) = fields.iter().find(|(field, _)| is_wanted(&field.name))?;
            Some((value, Some(&field.schema)))
        }
        Value::Map(entries) => {
            let (_, value) = entries.iter().find(|(name, _)| name.as_str().is_some_and(is_wanted))?;
            Some((value, None))
        }
        _ => None,
    }
}
