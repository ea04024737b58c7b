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
    /// SQL's NULL. An old row also has it for each column outside the replica identity.
    Null,
    /// A value that is stored outside its row (TOAST), and that an update has not changed.
    Unchanged,
    Text(&'a str),
}

impl<'a> Cell<'a> {
    /// Replaces an unchanged value by the one at `index` in the old row, if that has it.
    pub fn or_from(self, old: Option<&[Cell<'a>]>, index: usize) -> Cell<'a> {
        match (self, old.and_then(|old| old.get(index))) {
            (Cell::Unchanged, Some(known @ Cell::Text(_))) => *known,
            _ => self,
        }
    }

    pub fn text(self) -> Option<&'a str> {
        if let Cell::Text(text) = self { Some(text) } else { None }
    }
}

/// Limits the warnings of a problem that may recur in each row.
#[derive(Clone, Default)]
struct Occurrences(std::cell::Cell<u64>);

impl Occurrences {
    /// Counts an occurrence. Returns the number so far if a warning is due, which is at 1, 10, 100 and so on.
    fn count(&self) -> Option<u64> {
        let count = self.0.get() + 1;
        self.0.set(count);
        let is_power_of_ten = count == 10_u64.pow(count.ilog10());
        is_power_of_ten.then_some(count)
    }
}

#[derive(Clone)]
pub struct Column {
    /// Its position in rows.
    pub index: usize,
    pub field: Field,
    pub codec: Codec,
    /// The name in messages: `schema.table.column`.
    path: String,
    /// The value for [`Cell::Null`]. A NOT NULL column has its default or zero here, because its schema
    /// allows no null.
    missing: Value,
    /// The value for [`Cell::Unchanged`]; `None` if the type cannot hold the placeholder.
    pub placeholder: Option<Value>,
    /// Whether a value that the schema cannot represent stops the task.
    is_strict: bool,
    /// Counts the values that were replaced; `None` if they are not logged.
    replacements: Option<Occurrences>,
}

impl Column {
    /// Returns `None`, and logs a warning, if the column is left out because of its type.
    pub fn new(
        relation: &Relation,
        index: usize,
        description: &Description,
        options: &Options,
    ) -> Option<Column> {
        let column = &relation.columns[index];
        let path = format!("{}.{}.{}", relation.schema, relation.name, column.name);
        let type_info = description.types.iter().find(|info| info.oid == column.type_oid);
        let type_name = type_info.map_or("?", |info| &info.name);
        let Some((form, mut schema)) =
            form_of(&description.types, column.type_oid, column.modifier, &options.modes)
        else {
            warn!(
                "The column {path} is left out, because its type {type_name} is unknown; see include.unknown.datatypes"
            );
            return None;
        };
        // The catalog lacks a column that has been dropped or renamed since the change.
        let in_catalog = description.column(&column.name);
        let is_required = in_catalog.map_or(column.is_identity, |known| known.is_required);
        if !is_required {
            schema.is_optional = true;
        }
        // Reading the default needs a codec, so the schema is built first without the default, and then with
        // it.
        let mut codec = Codec { form, schema: schema.clone().build() };
        let expression = in_catalog.and_then(|known| known.default.as_deref());
        let default = expression.and_then(|expression| default_of(&codec, type_name, expression));
        codec.schema = schema.with_default(default.clone().unwrap_or_default()).build();
        Some(Column {
            index,
            field: Field::new(options.field_names.of_field(&column.name), codec.schema.clone()),
            path,
            missing: if is_required { default.unwrap_or_else(|| zero_of(&codec)) } else { Value::Null },
            placeholder: placeholder_of(&codec, &options.modes.placeholder),
            is_strict: options.settings.is(&CONVERTING_FAILURES, "fail"),
            replacements: options.settings.is(&CONVERTING_FAILURES, "warn").then(Occurrences::default),
            codec,
        })
    }

    /// The value in `row`. An unchanged one is taken from `old`, if that has it.
    pub fn value(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Result<Value, Failure> {
        match row[self.index].or_from(old, self.index) {
            Cell::Text(text) => match self.codec.read(text) {
                Some(value) => Ok(value),
                None => self.replace_unrepresentable(),
            },
            Cell::Null => Ok(self.missing.clone()),
            Cell::Unchanged => match &self.placeholder {
                Some(placeholder) => Ok(placeholder.clone()),
                None => self.replace_unavailable(),
            },
        }
    }

    fn may_be_null(&self) -> bool {
        self.codec.schema.is_optional || self.codec.schema.default.is_some()
    }

    /// Replaces an unchanged value whose type has no placeholder. Even a NOT NULL column gets a substitute: a
    /// failure would recur at each restart, because the log lacks the value.
    #[cold]
    fn replace_unavailable(&self) -> Result<Value, Failure> {
        let problem = "has an unchanged large value that is not in the log and was not read from the table; \
                       REPLICA IDENTITY FULL prevents that";
        let substitute = if self.may_be_null() { Value::Null } else { self.missing.clone() };
        self.replace(problem, substitute)
    }

    #[cold]
    fn replace_unrepresentable(&self) -> Result<Value, Failure> {
        let problem = "has a value that its schema cannot represent, such as NaN without \
                       decimal.handling.mode=string, or an array of several dimensions";
        self.replace(problem, Value::Null)
    }

    fn replace(&self, problem: &str, substitute: Value) -> Result<Value, Failure> {
        let path = &self.path;
        let violates_schema = substitute.is_null() && !self.may_be_null();
        if self.is_strict || violates_schema {
            return Err(Failure::fatal(format!(
                "The column {path} {problem}. To skip the column, add it to column.exclude.list"
            )));
        }
        if let Some(replacements) = &self.replacements
            && let Some(count) = replacements.count()
        {
            let result = if substitute.is_null() { "null" } else { "empty or zero" };
            warn!("The column {path} {problem}. The value becomes {result} ({count} so far)");
        }
        Ok(substitute)
    }
}
