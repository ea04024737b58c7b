//! A column as a field: its schema, and its value in a row (Debezium: `TableSchemaBuilder`).

use klamm_connect_api::{Failure, Field, Value};
use tracing::warn;

use super::description::{Description, Relation};
use crate::settings::Options;
use crate::settings::supported::CONVERTING_FAILURES;
use crate::types::{Codec, default_of, form_of, placeholder_of, zero_of};

/// A value of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell<'a> {
    /// In an old row, also a column outside the replica identity.
    Null,
    /// A value that is stored outside its row (TOAST), and that an update has not changed.
    Unchanged,
    Text(&'a str),
}

#[derive(Clone)]
pub struct Column {
    /// Its position in rows.
    pub index: usize,
    pub field: Field,
    pub codec: Codec,
    /// `schema.table.column`.
    path: String,
    /// Replaces [`Cell::Null`].
    missing: Value,
    /// Replaces [`Cell::Unchanged`].
    unchanged: Option<Value>,
    /// Whether a value that the schema cannot represent stops the task.
    is_strict: bool,
    /// Whether the next such value is logged. Only the first one is.
    warns: std::cell::Cell<bool>,
}

impl Column {
    /// `None`, with a warning, if the column is left out because of its type.
    pub fn new(
        relation: &Relation,
        index: usize,
        description: &Description,
        options: &Options,
    ) -> Option<Column> {
        let column = &relation.columns[index];
        let path = format!("{}.{}.{}", relation.schema, relation.name, column.name);
        let type_name =
            description.types.iter().find(|it| it.oid == column.type_oid).map_or("?", |it| &it.name);
        let Some((form, mut schema)) =
            form_of(&description.types, column.type_oid, column.modifier, &options.modes)
        else {
            warn!(
                "The column {path} is left out, because its type {type_name} is unknown; see include.unknown.datatypes"
            );
            return None;
        };
        let known = description.column(&column.name);
        let is_required = known.map_or(column.is_identity, |known| known.is_required);
        schema.is_optional |= !is_required;
        let mut codec = Codec { form, schema: schema.clone().build() };
        let default = known.and_then(|known| default_of(&codec, type_name, known.default.as_deref()?));
        codec.schema = schema.with_default(default.clone().unwrap_or_default()).build();
        Some(Column {
            index,
            field: Field::new(options.field_names.of_field(&column.name), codec.schema.clone()),
            path,
            missing: if is_required { default.unwrap_or_else(|| zero_of(&codec)) } else { Value::Null },
            unchanged: placeholder_of(&codec, &options.modes.placeholder),
            is_strict: options.settings.is(&CONVERTING_FAILURES, "fail"),
            warns: options.settings.is(&CONVERTING_FAILURES, "warn").into(),
            codec,
        })
    }

    /// The value in `row`. An unchanged one is taken from `old`, if that has it.
    pub fn value(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Result<Value, Failure> {
        let value = match (row[self.index], old.map(|old| old[self.index])) {
            (Cell::Text(text), _) | (Cell::Unchanged, Some(Cell::Text(text))) => self.codec.read(text),
            (Cell::Null, _) => return Ok(self.missing.clone()),
            (Cell::Unchanged, _) => return self.unchanged.clone().map_or_else(|| self.unavailable(), Ok),
        };
        value.map_or_else(|| self.unrepresentable(), Ok)
    }

    /// An unchanged value whose type has no placeholder. A failure would recur at each restart, because the log lacks the value.
    #[cold]
    fn unavailable(&self) -> Result<Value, Failure> {
        let schema = &self.codec.schema;
        if self.is_strict || schema.is_optional || schema.default.is_some() || self.missing.is_null() {
            return self.unrepresentable();
        }
        if self.warns.replace(false) {
            warn!(
                "Unchanged large values of the column {} become empty or zero; set REPLICA IDENTITY FULL",
                self.path
            );
        }
        Ok(self.missing.clone())
    }

    #[cold]
    fn unrepresentable(&self) -> Result<Value, Failure> {
        let problem = format!(
            "The schema of the column {} cannot represent a value, such as NaN without decimal.handling.mode=string, \
             an array of several dimensions, or an unchanged large value without REPLICA IDENTITY FULL",
            self.path
        );
        let schema = &self.codec.schema;
        if self.is_strict || (!schema.is_optional && schema.default.is_none()) {
            return Err(Failure::fatal(format!(
                "{problem}. To skip the column, add it to column.exclude.list"
            )));
        }
        if self.warns.replace(false) {
            warn!("{problem}. This value and all further ones become null");
        }
        Ok(Value::Null)
    }
}
