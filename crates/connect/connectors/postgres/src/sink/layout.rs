//! How records of one shape are written to their table.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;

use klamm_connect_api::{Logical, Schema, Type, Value};

use super::catalog::Columns;
use super::config::{Action, Config};
use super::fields::{Selected, Source};
use super::format::{Format, Meaning, Target, is_local};
use super::shape::{Shape, Shapes};
use super::sql::{Column, statement};
use super::zone::Zone;
use crate::connection::quote_identifier;

/// A field with its column.
pub struct Slot {
    pub name: Arc<str>,
    pub source: Source,
    pub format: Format,
    /// What is written instead of null.
    pub default: Value,
    /// `None` if values are written in UTC.
    pub zone: Option<Rc<Zone>>,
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
    /// The columns that have a placeholder, until a warning has named them.
    unavailable: Cell<Vec<Arc<str>>>,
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
        let unavailable =
            Cell::new(fields.iter().filter(|it| is_unchanged(it)).map(|it| it.name.clone()).collect());
        has_effect.then(|| Layout {
            shapes,
            table: table.to_owned(),
            action,
            slots,
            key_count,
            sql,
            unavailable,
        })
    }

    /// The warning for a statement that has reported this number of rows, if it is the first to have added rows without
    /// the values of placeholders. A merge reports only the rows that it has added.
    pub fn warning(&self, count: u64) -> Option<String> {
        let adds_rows = count > 0 && matches!(self.action, Action::Insert | Action::Merge);
        let columns = Some(adds_rows.then(|| self.unavailable.take())?).filter(|it| !it.is_empty())?;
        Some(format!(
            "New rows of {} lack the values of {columns:?}, because their records have Debezium's placeholder there, as \
             after a change of the key; set REPLICA IDENTITY FULL for the source's table",
            self.table
        ))
    }

    /// Whether keys of both layouts mean the same row exactly if their texts are equal.
    pub fn has_keys_of(&self, other: &Layout) -> bool {
        let own = &self.slots[..self.key_count];
        let others = &other.slots[..other.key_count];
        self.table == other.table
            && own.iter().chain(others).all(|slot| slot.has_one_spelling)
            && own.iter().map(|slot| &slot.name).eq(others.iter().map(|slot| &slot.name))
    }
}

fn slot(field: &Selected, columns: &Columns, config: &Config) -> (Slot, Column) {
    let schema = field.schema.as_ref();
    let column_type = columns.type_of(&field.name).unwrap_or("text");
    let format = Format::new(schema, column_type);
    let default =
        schema.and_then(|it| it.default.clone()).filter(|_| config.uses_defaults).unwrap_or_default();
    let first_cast = schema.and_then(|it| first_cast(it, format, column_type));
    let column = Column {
        name: quote_identifier(&field.name),
        cast: format!("{}::{column_type}", first_cast.unwrap_or_default()),
        is_generated: columns.is_generated(&field.name),
    };
    let is_text = schema.is_some_and(|it| matches!(it.kind, Type::String));
    let has_one_spelling = matches!(column_type, "text" | "character varying")
        || (format.target == Target::Integer && first_cast.is_none() && !is_text);
    let zone = config.zone.clone().filter(|_| is_local(column_type));
    (Slot { name: field.name.clone(), source: field.source, format, default, zone, has_one_spelling }, column)
}

/// As with JDBC, PostgreSQL converts a fraction from the field's type to the column's: 5.00 fits an integer column.
fn first_cast(schema: &Schema, format: Format, column_type: &str) -> Option<&'static str> {
    let is_integer = format.target == Target::Integer && !format.is_array;
    let takes_floats = is_integer
        || matches!(column_type, "real" | "double precision" | "numeric" | "text" | "character varying");
    let is_decimal = schema.logical() == Some(Logical::Decimal) || format.meaning == Meaning::VariableDecimal;
    match schema.kind {
        Type::Float32 => takes_floats.then_some("::real"),
        Type::Float64 => takes_floats.then_some("::double precision"),
        _ => (is_integer && is_decimal).then_some("::numeric"),
    }
}

#[cfg(test)]
mod tests {
    use klamm_connect_api::Settings;

    use super::super::fields::select;
    use super::super::settings::TABLE;
    use super::*;
    use crate::tests::records::change;

    #[test]
    fn a_placeholder_is_not_written_and_a_new_row_without_its_value_is_reported() {
        let pairs = [
            ("connection.url", ""),
            ("insert.mode", "upsert"),
            ("pk.mode", "record_key"),
            ("pk.fields", "id"),
        ];
        let config = Config::new(&Settings::of(TABLE, &pairs).unwrap()).unwrap();
        let shapes = Shapes::of(&change(1, Some("__debezium_unavailable_value")), &config);
        let fields = select(&shapes, &config).unwrap();
        let layout = Layout::new(shapes, "t", &Columns::default(), &fields, &config).unwrap();
        assert!(!layout.sql.contains("\"v\""), "{}", layout.sql);
        assert_eq!([0, 1, 1].map(|count| layout.warning(count).is_some()), [false, true, false]);
    }
}
