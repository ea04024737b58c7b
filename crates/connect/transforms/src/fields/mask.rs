//! `MaskField`: replaces the values of fields with an empty or a given value of their type.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Decimal, Failure, SchemaAndValue, Setting, Settings, Struct, Value};
use klamm_java::hash_order_from;

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part, lists};

const FIELDS: Setting =
    Setting::list("fields").required().rule(lists::SOME_NAMES).doc("The fields that are masked.");
const REPLACEMENT: Setting = Setting::string("replacement")
    .rule(Rule::NotEmpty)
    .doc("The new value of masked strings and numbers. Without it, they are empty or zero.");
pub const SETTINGS: &[Setting] = &[FIELDS, REPLACEMENT, USES_DEFAULTS];
const PURPOSE: &str = "mask fields";

struct MaskField {
    /// In the order of a `HashSet`, in which missing fields are added to a map.
    names: Vec<Arc<str>>,
    /// Empty without a replacement.
    text: Arc<str>,
    /// `None` if the replacement is no number.
    number: Option<Number>,
    uses_defaults: bool,
}

struct Number {
    exact: Decimal,
    integer: i64,
    float: f64,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let mut names = lists::distinct(settings.text(&FIELDS));
    let capacity = (names.len() * 4 / 3 + 1).max(16);
    hash_order_from(&mut names, capacity);
    let number = Decimal::parse(settings.optional(&REPLACEMENT).unwrap_or("0")).map(|exact| Number {
        integer: exact.wrapping_i64(),
        float: exact.to_f64(),
        exact,
    });
    let text = settings.text(&REPLACEMENT).into();
    let uses_defaults = settings.flag(&USES_DEFAULTS);
    Ok(part.changed_by(Box::new(MaskField { names, text, number, uses_defaults })))
}

impl MaskField {
    fn mask(&self, name: &str, value: &mut Value) -> Result<(), Failure> {
        let has_replacement = !self.text.is_empty();
        *value = match (&*value, &self.number, has_replacement) {
            (Value::Null, ..) => Value::Null,
            (Value::String(_), ..) => Value::String(Arc::clone(&self.text)),
            (Value::Int8(_), Some(number), _) => Value::Int8(number.integer as i8),
            (Value::Int16(_), Some(number), _) => Value::Int16(number.integer as i16),
            (Value::Int32(_), Some(number), _) => Value::Int32(number.integer as i32),
            (Value::Int64(_), Some(number), _) => Value::Int64(number.integer),
            (Value::Float32(_), Some(number), _) => Value::Float32(number.float as f32),
            (Value::Float64(_), Some(number), _) => Value::Float64(number.float),
            (Value::Decimal(_), Some(number), _) => Value::Decimal(number.exact.clone()),
            (Value::Boolean(_), _, false) => Value::Boolean(false),
            (Value::Date(_), _, false) => Value::Date(0),
            (Value::Time(_), _, false) => Value::Time(0),
            (Value::Timestamp(_), _, false) => Value::Timestamp(0),
            (Value::Array(_), _, false) => Value::Array(Vec::new()),
            (Value::Map(_), _, false) => Value::Map(Vec::new()),
            (other, ..) => {
                let kind = other.type_name();
                let how = if has_replacement { " with this replacement" } else { "" };
                return Err(Failure::bad_record(format!("cannot mask the field {name} of type {kind}{how}")));
            }
        };
        Ok(())
    }
}

impl Change for MaskField {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        let Some(schema) = &data.schema else {
            let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
            self.names.iter().try_for_each(|name| self.mask(name, map.entry(name)))?;
            data.value = map.into_value();
            return Ok(());
        };
        let mut values =
            structs::copied(structs::take(&mut data.value, schema, PURPOSE)?, self.uses_defaults)?;
        for name in &self.names {
            schema.index_of(name).map_or(Ok(()), |at| self.mask(name, &mut values[at]))?;
        }
        data.value = Struct::new(schema.clone(), values).into();
        Ok(())
    }
}
