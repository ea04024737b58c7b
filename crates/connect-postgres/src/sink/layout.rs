//! How records of one shape are written to their table.

use std::sync::Arc;

use klamm_connect_api::{Logical, Schema, Type, Value};

use super::catalog::Columns;
use super::config::{Action, Config};
use super::fields::{Selected, Source};
use super::format::{Format, Meaning, Target};
use super::shape::{Shape, Shapes};
use super::sql::{Column, statement};
use crate::connection::quote_identifier;

/// A field with its column.
pub struct Slot {
    pub name: Arc<str>,
    pub source: Source,
    pub format: Format,
    /// What is written instead of null.
    pub default: Value,
    /// Whether values with different texts also differ in the column, unlike 1.0 and 1.00 as `numeric`.
    has_one_spelling: bool,
}

pub struct Layout {
    pub shapes: Shapes,
    /// As SQL.
    pub table: String,
    pub action: Action,
    /// Those of the key come first.
    pub slots: Vec<Slot>,
    pub key_count: usize,
    pub sql: String,
}

impl Layout {
    /// `None` if such records change nothing. The table has the columns of all fields.
    pub fn new(
        shapes: Shapes,
        table: &str,
        columns: &Columns,
        fields: &[Selected],
        config: &Config,
    ) -> Option<Layout> {
        let is_unchanged =
            |it: &Selected| !it.is_key && shapes.unchanged.iter().any(|at| it.source == Source::Value(*at));
        let written = fields.iter().filter(|field| !is_unchanged(field));
        let lacks_required = columns.required().any(|name| fields.iter().all(|field| *field.name != *name));
        let (slots, columns): (Vec<_>, Vec<_>) = written.map(|field| slot(field, columns, config)).unzip();
        let action = match (&shapes.value, config.action) {
            (Shape::Null, _) => Action::Delete,
            (_, Action::Upsert) if lacks_required || slots.len() < fields.len() => Action::Merge,
            (_, action) => action,
        };
        let key_count = fields.iter().filter(|field| field.is_key).count();
        let has_effect = slots.len() > if action == Action::Update { key_count } else { 0 };
        let sql = statement(action, table, &columns, key_count);
        has_effect.then(|| Layout { shapes, table: table.to_owned(), action, slots, key_count, sql })
    }

    /// Whether keys of both layouts mean the same row exactly if their texts are equal.
    pub fn has_keys_of(&self, other: &Layout) -> bool {
        let (own, others) = (&self.slots[..self.key_count], &other.slots[..other.key_count]);
        self.table == other.table
            && own.iter().chain(others).all(|slot| slot.has_one_spelling)
            && own.iter().map(|slot| &slot.name).eq(others.iter().map(|slot| &slot.name))
    }
}

fn slot(field: &Selected, columns: &Columns, config: &Config) -> (Slot, Column) {
    let (schema, column_type) = (field.schema.as_ref(), columns.type_of(&field.name).unwrap_or("text"));
    let format = Format::new(schema, column_type);
    let default =
        schema.and_then(|it| it.default.clone()).filter(|_| config.uses_defaults).unwrap_or_default();
    // As with JDBC, 5.00 may be written to an integer column.
    let is_rounded = format.target == Target::Integer && schema.is_some_and(|it| has_fraction(it, format));
    let cast = format!("{}::{column_type}", if is_rounded && !format.is_array { "::numeric" } else { "" });
    let column = Column { name: quote_identifier(&field.name), cast };
    let is_text = schema.is_some_and(|it| matches!(it.kind, Type::String));
    let has_one_spelling = matches!(column_type, "text" | "character varying")
        || (format.target == Target::Integer && !is_rounded && !is_text);
    (Slot { name: field.name.clone(), source: field.source, format, default, has_one_spelling }, column)
}

fn has_fraction(schema: &Schema, format: Format) -> bool {
    matches!(schema.kind, Type::Float32 | Type::Float64)
        || schema.logical() == Some(Logical::Decimal)
        || format.meaning == Meaning::VariableDecimal
}
