//! `TimestampConverter`: converts between texts, numbers since 1970, and Connect's dates and times.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Struct, Type,
    Value,
};
use klamm_java::time::{DAY_MS, DatePattern};

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part};
use crate::date_pattern;

const FIELD: Setting = Setting::string("field")
    .default("")
    .doc("The field that is converted. If it is empty, the whole key or value is.");
const TARGET: Setting = Setting::string("target.type")
    .required()
    .rule(Rule::OneOf(&["string", "unix", "Date", "Time", "Timestamp"]))
    .doc("The form of the result.");
const FORMAT: Setting = Setting::string("format")
    .default("")
    .rule(date_pattern::RULE)
    .doc("The pattern of times that are read or written as text, in the syntax of Java's SimpleDateFormat.");
const PRECISION: Setting = Setting::string("unix.precision")
    .default("milliseconds")
    .rule(Rule::OneOf(&["nanoseconds", "microseconds", "milliseconds", "seconds"]))
    .doc("The unit of times that are read or written as numbers.");
pub const SETTINGS: &[Setting] = &[FIELD, TARGET, FORMAT, PRECISION, USES_DEFAULTS];
const PURPOSE: &str = "converting timestamp formats";

struct TimestampConverter {
    conversion: Conversion,
    plans: SchemaCache<Plan>,
}

/// How the structs of one schema are converted.
struct Plan {
    /// The schema of the result.
    schema: Schema,
    /// The position of the converted field, or `None` if the struct lacks it.
    position: Option<usize>,
}

struct Conversion {
    /// The name of the converted field. If it is empty, the whole key or value is converted.
    field: Arc<str>,
    /// The schema of the result, for an input that is required and for one that is optional.
    required_target: Schema,
    optional_target: Schema,
    pattern: Option<DatePattern>,
    precision: Precision,
    /// The time at which the transform was created. It decides the century of years with two digits.
    started_at_ms: i64,
    uses_defaults: bool,
}

/// The unit of times that are numbers (`unix.precision`).
#[derive(Clone, Copy)]
enum Precision {
    Seconds,
    Milliseconds,
    Microseconds,
    Nanoseconds,
}

impl Precision {
    fn number_to_millis(self, number: i64) -> i64 {
        match self {
            Precision::Seconds => number.saturating_mul(1000),
            Precision::Milliseconds => number,
            Precision::Microseconds => number / 1000,
            Precision::Nanoseconds => number / 1_000_000,
        }
    }

    fn millis_to_number(self, millis: i64) -> i64 {
        match self {
            Precision::Seconds => millis / 1000,
            Precision::Milliseconds => millis,
            Precision::Microseconds => millis.saturating_mul(1000),
            Precision::Nanoseconds => millis.saturating_mul(1_000_000),
        }
    }
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let pattern = match settings.text(&FORMAT) {
        "" => None,
        text => Some(date_pattern::parse(text)?),
    };
    let target = match settings.text(&TARGET) {
        "string" if pattern.is_none() => {
            return Err(Failure::fatal("target.type=string needs the setting format"));
        }
        "string" => SchemaBuilder::new(Type::String),
        "unix" => SchemaBuilder::new(Type::Int64),
        "Date" => SchemaBuilder::logical(Logical::Date),
        "Time" => SchemaBuilder::logical(Logical::Time),
        _ => SchemaBuilder::logical(Logical::Timestamp),
    };
    let conversion = Conversion {
        field: settings.text(&FIELD).into(),
        required_target: target.clone().build(),
        optional_target: target.optional().build(),
        pattern,
        precision: match settings.text(&PRECISION) {
            "seconds" => Precision::Seconds,
            "microseconds" => Precision::Microseconds,
            "nanoseconds" => Precision::Nanoseconds,
            _ => Precision::Milliseconds,
        },
        started_at_ms: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis() as i64,
        uses_defaults: settings.flag(&USES_DEFAULTS),
    };
    Ok(part.changed_by(Box::new(TimestampConverter { conversion, plans: SchemaCache::default() })))
}

impl Change for TimestampConverter {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        let conversion = &self.conversion;
        match &data.schema {
            None if conversion.field.is_empty() || data.value.is_null() => {
                conversion.convert(&mut data.value)?
            }
            None => {
                let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
                conversion.convert(map.entry(&conversion.field))?;
                data.value = map.into_value();
            }
            Some(old) if conversion.field.is_empty() => {
                check_schema(old)?;
                conversion.convert(&mut data.value)?;
                data.schema = Some(conversion.target_for(old));
            }
            Some(old) => {
                let plan = self.plans.get_or_derive(old, || conversion.plan(old))?;
                let value = conversion.convert_struct(&mut data.value, old, &plan.schema, plan.position)?;
                *data = SchemaAndValue::new(&plan.schema, value);
            }
        }
        Ok(())
    }
}

impl Conversion {
    fn target_for(&self, old: &Schema) -> Schema {
        if old.is_optional { self.optional_target.clone() } else { self.required_target.clone() }
    }

    fn plan(&self, old: &Schema) -> Result<Plan, Failure> {
        let mut fields = structs::fields_of(old, PURPOSE)?.to_vec();
        let position = old.index_of(&self.field);
        if let Some(position) = position {
            fields[position].schema = self.target_for(&fields[position].schema);
        }
        let new = SchemaBuilder { is_optional: old.is_optional, ..structs::like(old, Type::Struct(fields)) };
        // The default of the struct is converted like any other value.
        let mut old_default = old.default.clone().unwrap_or_default();
        let default = self.convert_struct(&mut old_default, old, &new.clone().build(), position)?;
        Ok(Plan { schema: new.with_default(default).build(), position })
    }

    /// Takes the struct out of `value`, and returns it with the schema `new` and the converted field.
    fn convert_struct(
        &self,
        value: &mut Value,
        old: &Schema,
        new: &Schema,
        position: Option<usize>,
    ) -> Result<Value, Failure> {
        if value.is_null() {
            return Ok(Value::Null);
        }
        let source = structs::take(value, old, PURPOSE)?;
        let mut values = structs::copied(source, self.uses_defaults)?;
        if let Some(position) = position {
            check_schema(&old.fields()[position].schema)?;
            self.convert(&mut values[position])?;
        }
        Ok(Struct::new(new.clone(), values).into())
    }

    /// Converts one time in place: first to milliseconds since 1970, and from those to the target.
    fn convert(&self, value: &mut Value) -> Result<(), Failure> {
        let millis = match &*value {
            Value::Null => return Ok(()),
            Value::Int64(number) => self.precision.number_to_millis(*number),
            Value::String(text) => self.parse(text)?,
            other => other.as_millis().ok_or_else(|| no_time(other.type_name()))?,
        };
        let target = &self.required_target;
        *value = match (target.logical(), &self.pattern) {
            (Some(Logical::Date), _) => {
                let Ok(days) = i32::try_from(millis.div_euclid(DAY_MS)) else {
                    return Err(Failure::bad_record(
                        "the time is beyond the range of Date; check unix.precision",
                    ));
                };
                Value::Date(days)
            }
            (Some(Logical::Time), _) => Value::Time(millis.rem_euclid(DAY_MS) as i32),
            (Some(_), _) => Value::Timestamp(millis),
            (None, Some(pattern)) if target.kind == Type::String => pattern.format(millis).into(),
            (None, _) => Value::Int64(self.precision.millis_to_number(millis)),
        };
        Ok(())
    }

    fn parse(&self, text: &str) -> Result<i64, Failure> {
        let Some(pattern) = &self.pattern else {
            return Err(Failure::bad_record("a time as text needs the setting format"));
        };
        pattern.parse(text, self.started_at_ms).ok_or_else(|| {
            Failure::bad_record(format!(
                "Could not parse timestamp: the value does not match pattern ({})",
                pattern.text()
            ))
        })
    }
}

/// Refuses a schema whose values cannot be times.
fn check_schema(schema: &Schema) -> Result<(), Failure> {
    let is_temporal = matches!(schema.logical(), Some(Logical::Date | Logical::Time | Logical::Timestamp));
    let is_text_or_number = matches!(schema.kind, Type::String | Type::Int64);
    if is_temporal || is_text_or_number { Ok(()) } else { Err(no_time(schema.type_name())) }
}

fn no_time(kind: &str) -> Failure {
    Failure::bad_record(format!(
        "a timestamp must be a string, an INT64, a Date, a Time or a Timestamp, not {kind}"
    ))
}
