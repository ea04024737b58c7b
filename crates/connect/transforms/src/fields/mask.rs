//! `MaskField`: replaces the values of fields with an empty or a given value of their type.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Decimal, Failure, Schema, SchemaAndValue, Setting, Settings, Struct, Value};
use klamm_java::hash_order_from;

use crate::common::maps::{self, HashedMap};
use crate::common::nested::{self, FieldChange, Names};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part, SYNTAX_VERSION, lists};

const FIELDS: Setting =
    Setting::list("fields").required().rule(lists::SOME_NAMES).doc("The fields that are masked.");
const REPLACEMENT: Setting = Setting::string("replacement")
    .rule(Rule::NotEmpty)
    .doc("The new value of masked strings and numbers. Without it, they are empty or zero.");
pub const SETTINGS: &[Setting] = &[FIELDS, REPLACEMENT, USES_DEFAULTS, SYNTAX_VERSION];
const PURPOSE: &str = "mask fields";

struct MaskField {
    /// The masked fields. They are in the order of Java's `HashSet`, because the fields that a map lacks are
    /// added to it in that order.
    names: Vec<Arc<str>>,
    /// The new value of strings. It is empty without the setting `replacement`.
    text: Arc<str>,
    /// The new value of numbers. It is zero without a replacement, and `None` if that is not a number.
    number: Option<Number>,
    uses_defaults: bool,
}

/// The replacement in the forms for decimals, integers and floating-point numbers.
struct Number {
    exact: Decimal,
    integer: i64,
    float: f64,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    nested::make(settings, part, &[(FIELDS, Names::List)], of_one_level)
}

fn of_one_level(settings: &Settings) -> Result<Box<dyn FieldChange>, Failure> {
    let mut names = lists::distinct(settings.text(&FIELDS));
    // This is the capacity of Java's `new HashSet<>(names)`.
    let capacity = (names.len() * 4 / 3 + 1).max(16);
    hash_order_from(&mut names, capacity);
    let number_text = settings.optional(&REPLACEMENT).unwrap_or("0");
    let number = Decimal::parse(number_text).map(|exact| Number {
        integer: exact.wrapping_i64(),
        float: exact.to_f64(),
        exact,
    });
    let text = settings.text(&REPLACEMENT).into();
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    Ok(Box::new(MaskField { names, text, number, uses_defaults }))
}

impl MaskField {
    fn mask(&self, name: &str, value: &mut Value) -> Result<(), Failure> {
        let has_replacement = !self.text.is_empty();
        *value = match (&*value, &self.number) {
            (Value::Null, _) => Value::Null,
            (Value::String(_), _) => Value::String(Arc::clone(&self.text)),
            (Value::Int8(_), Some(number)) => Value::Int8(number.integer as i8),
            (Value::Int16(_), Some(number)) => Value::Int16(number.integer as i16),
            (Value::Int32(_), Some(number)) => Value::Int32(number.integer as i32),
            (Value::Int64(_), Some(number)) => Value::Int64(number.integer),
            (Value::Float32(_), Some(number)) => Value::Float32(number.float as f32),
            (Value::Float64(_), Some(number)) => Value::Float64(number.float),
            (Value::Decimal(_), Some(number)) => Value::Decimal(number.exact.clone()),
            // The remaining types can be emptied, but cannot take a replacement.
            (Value::Boolean(_), _) if !has_replacement => Value::Boolean(false),
            (Value::Date(_), _) if !has_replacement => Value::Date(0),
            (Value::Time(_), _) if !has_replacement => Value::Time(0),
            (Value::Timestamp(_), _) if !has_replacement => Value::Timestamp(0),
            (Value::Array(_), _) if !has_replacement => Value::Array(Vec::new()),
            (Value::Map(_), _) if !has_replacement => Value::Map(Vec::new()),
            (other, _) => {
                let kind = other.type_name();
                let how = if has_replacement { " with this replacement" } else { "" };
                return Err(Failure::bad_record(format!("cannot mask the field {name} of type {kind}{how}")));
            }
        };
        Ok(())
    }
}

impl FieldChange for MaskField {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        Ok(old.clone())
    }
}

impl Change for MaskField {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        // Java refuses a tombstone, and a user who tolerates that loses the delete.
        if data.value.is_null() {
            return Ok(());
        }
        let Some(schema) = &data.schema else {
            let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
            for name in &self.names {
                self.mask(name, map.entry(name))?;
            }
            data.value = map.into_value();
            return Ok(());
        };
        let source = structs::take(&mut data.value, schema, PURPOSE)?;
        let mut values = structs::copied(source, self.uses_defaults)?;
        for name in &self.names {
            if let Some(position) = schema.index_of(name) {
                self.mask(name, &mut values[position])?;
            }
        }
        data.value = Struct::new(schema.clone(), values).into();
        Ok(())
    }
}
