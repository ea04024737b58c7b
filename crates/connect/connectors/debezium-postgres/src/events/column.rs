//! The value of a column in a row, and the warnings where it differs from that in the table.

use std::rc::Rc;

use klamm_connect_api::{Failure, Field, Value};
use klamm_connect_debezium::events::Place;
use klamm_connect_debezium::settings::Mask;
use tracing::warn;

use super::description::{Description, Relation};
use super::field::FieldType;
use crate::settings::Options;
use crate::settings::hazards::{self, Hazard, Hazards};
use crate::settings::operation::REREAD_ON_KEY_CHANGE;
use crate::settings::supported::CONVERTING_FAILURES;
use crate::types::{Codec, Declared, placeholder_of, zero_of};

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
    placeholder: Option<Value>,
    /// Whether a post processor asks for unchanged values instead of the placeholder.
    is_reselected: bool,
    mask: Option<Mask>,
    hazards: Rc<Hazards>,
    /// Whether a value that the schema cannot represent stops the task.
    is_strict: bool,
    /// Counts the values that were replaced; `None` if they are not logged.
    replacements: Option<Occurrences>,
}

impl Column {
    /// Returns `None`, with a warning, if the column is left out because of its type.
    pub fn new(
        relation: &Relation,
        index: usize,
        place: Place,
        description: &Description,
        options: &Options,
    ) -> Result<Option<Column>, Failure> {
        let source = &relation.columns[index];
        let table = format!("{}.{}", relation.schema, relation.name);
        let path = relation.path(index);
        let field_type = FieldType::new(&table, source, place, description, options)?;
        options.hazards.set(hazards::LEFT_OUT, &path, field_type.is_none());
        let Some(FieldType { codec, mask, declared, is_required }) = field_type else { return Ok(None) };
        let missing = if is_required {
            codec.schema.default.clone().unwrap_or_else(|| zero_of(&codec))
        } else {
            Value::Null
        };
        let column = Column {
            index,
            field: Field::new(options.field_names.of_field(&source.name), codec.schema.clone()),
            path,
            missing,
            placeholder: placeholder_of(&codec, &options.modes.placeholder),
            is_reselected: options.reselection.reselects(&table, &source.name)?,
            mask,
            hazards: options.hazards.clone(),
            is_strict: options.settings.is(&CONVERTING_FAILURES, "fail"),
            replacements: options.settings.is(&CONVERTING_FAILURES, "warn").then(Occurrences::default),
            codec,
        };
        if place == Place::Row {
            column.report_hazards(relation, &declared, options);
        }
        Ok(Some(column))
    }

    fn report_hazards(&self, relation: &Relation, declared: &Declared, options: &Options) {
        let set = |hazard, applies| self.hazards.set(hazard, &self.path, applies);
        let is_nullable_with_default = self.codec.schema.is_optional && self.codec.schema.default.is_some();
        set(hazards::NULL_BECOMES_DEFAULT, is_nullable_with_default && !options.output.keeps_nulls);
        set(hazards::INEXACT, self.codec.is_inexact(&declared.name));
        let is_always_logged = !relation.has_identity_index() || relation.columns[self.index].is_identity;
        let may_be_missing = declared.may_be_large && !is_always_logged && !self.is_reselected;
        // With that setting, the user says that all consumers understand placeholders.
        let settings = &options.settings;
        let expects_placeholders =
            settings.is_set(&REREAD_ON_KEY_CHANGE) && settings.flag(&REREAD_ON_KEY_CHANGE);
        set(hazards::PLACEHOLDER, may_be_missing && self.placeholder.is_some() && !expects_placeholders);
        set(hazards::REREAD, may_be_missing && self.placeholder.is_none());
    }

    /// Whether an unchanged large value is to be read from the table.
    pub fn is_reread(&self) -> bool {
        self.placeholder.is_none() || self.is_reselected
    }

    pub fn is_required_but_null(&self, row: &[Cell<'_>]) -> bool {
        matches!(row.get(self.index), Some(Cell::Null)) && !self.codec.schema.is_optional
    }

    /// Makes the field optional. It loses its default too, which converters would write instead of null.
    pub fn allow_null(&mut self) {
        self.codec.schema = self.codec.schema.to_builder().optional().with_default(Value::Null).build();
        self.field.schema = self.codec.schema.clone();
        self.missing = Value::Null;
        self.hazards.set(hazards::LATE_CONSTRAINT, &self.path, true);
    }

    /// The value in `row`. An unchanged one is taken from `old`, if that has it.
    pub fn value(&self, row: &[Cell<'_>], old: Option<&[Cell<'_>]>) -> Result<Value, Failure> {
        let value = match row[self.index].or_from(old, self.index) {
            Cell::Text(text) => self.read(text)?,
            Cell::Null => self.missing.clone(),
            Cell::Unchanged => return self.unchanged(),
        };
        match &self.mask {
            Some(mask) => Ok(mask.apply(value)),
            None => Ok(value),
        }
    }

    fn read(&self, text: &str) -> Result<Value, Failure> {
        if self.codec.approximates(text) {
            self.hazards.set(hazards::REPLACED, &self.path, true);
        }
        match self.codec.read(text) {
            Some(value) => Ok(value),
            None => self.replace(hazards::REPLACED, Value::Null),
        }
    }

    fn unchanged(&self) -> Result<Value, Failure> {
        match (&self.mask, &self.placeholder) {
            // The placeholder is neither hashed nor shortened, so that consumers still recognize it.
            (Some(Mask::Fixed(value)), _) | (_, Some(value)) => Ok(value.clone()),
            _ => self.replace_unavailable(),
        }
    }

    fn may_be_null(&self) -> bool {
        self.codec.schema.is_optional || self.codec.schema.default.is_some()
    }

    /// Replaces an unchanged value whose type has no placeholder. Even a NOT NULL column gets a substitute: a
    /// failure would recur at each restart, because the log lacks the value.
    #[cold]
    fn replace_unavailable(&self) -> Result<Value, Failure> {
        let substitute = if self.may_be_null() { Value::Null } else { self.missing.clone() };
        self.replace(hazards::LOST, substitute)
    }

    #[cold]
    fn replace(&self, hazard: Hazard, substitute: Value) -> Result<Value, Failure> {
        let path = &self.path;
        let cause = hazard.cause;
        let violates_schema = substitute.is_null() && !self.may_be_null();
        if self.is_strict || violates_schema {
            return Err(Failure::fatal(format!("{cause}: {path}. {}", hazard.remedy)));
        }
        self.hazards.set(hazard, path, true);
        if let Some(replacements) = &self.replacements
            && let Some(count) = replacements.count()
        {
            let result = if substitute.is_null() { "null" } else { "empty or zero" };
            warn!("{cause}: {path}. The value becomes {result} ({count} so far)");
        }
        Ok(substitute)
    }
}
