//! `TimestampConverter`: converts between texts, numbers since 1970, and Connect's dates and times.

use std::sync::Arc;

use klamm_base::calendar::DAY_MS;
use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Struct, Type,
    Value,
};

use super::time_format::TimeFormat;
use crate::common::maps::{self, HashedMap};
use crate::common::nested::{self, FieldChange, Names};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part, SYNTAX_VERSION};
use crate::date_pattern;
use crate::times::{self, Unit};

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
    .doc("The unit of times that are read or written as numbers. Unless it is set, Debezium's types are read in their own.");
pub const SETTINGS: &[Setting] = &[FIELD, TARGET, FORMAT, PRECISION, USES_DEFAULTS, SYNTAX_VERSION];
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
    pattern: Option<TimeFormat>,
    /// The setting `unix.precision`, if the user has given it.
    precision: Option<Unit>,
    uses_defaults: bool,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    nested::make(settings, part, &[(FIELD, Names::Single)], of_one_level)
}

fn of_one_level(settings: &Settings) -> Result<Box<dyn FieldChange>, Failure> {
    let pattern = match settings.text(&FORMAT) {
        "" => None,
        text => Some(TimeFormat::new(text, klamm_time::now_ms())?),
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
            "seconds" => Some(Unit::Seconds),
            "microseconds" => Some(Unit::Microseconds),
            "nanoseconds" => Some(Unit::Nanoseconds),
            _ => settings.is_set(&PRECISION).then_some(Unit::Milliseconds),
        },
        uses_defaults: settings.flag(&USES_DEFAULTS),
    };
    Ok(Box::new(TimestampConverter { conversion, plans: SchemaCache::default() }))
}

impl FieldChange for TimestampConverter {
    fn schema_after(&self, old: &Schema) -> Result<Schema, Failure> {
        Ok(self.conversion.plan(old)?.schema)
    }
}

impl Change for TimestampConverter {
    fn change(&mut self, data: &mut SchemaAndValue) -> Result<(), Failure> {
        let conversion = &self.conversion;
        match &data.schema {
            None if conversion.field.is_empty() || data.value.is_null() => {
                conversion.convert(&mut data.value, None)?
            }
            None => {
                let mut map = HashedMap::copy_of(maps::take(&mut data.value, PURPOSE)?);
                conversion.convert(map.entry(&conversion.field), None)?;
                data.value = map.into_value();
            }
            Some(old) if conversion.field.is_empty() => {
                conversion.convert(&mut data.value, Some(old))?;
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

    fn is_target_unix(&self) -> bool {
        self.required_target.kind == Type::Int64 && self.required_target.logical().is_none()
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
            self.convert(&mut values[position], Some(&old.fields()[position].schema))?;
        }
        Ok(Struct::new(new.clone(), values).into())
    }

    /// Converts one time in place: first to milliseconds since 1970, and from those to the target.
    fn convert(&self, value: &mut Value, schema: Option<&Schema>) -> Result<(), Failure> {
        let own_unit = schema.and_then(Unit::of_debezium);
        if let Some(schema) = schema
            && own_unit.is_none()
        {
            check_schema(schema)?;
        }
        let millis = match (&*value, own_unit) {
            (Value::Null, _) => return Ok(()),
            (Value::Int32(number), Some(unit)) => {
                unit.number_to_millis((*number).into()).ok_or_else(too_large)?
            }
            // As in Java, the number keeps its unit, which the consumers of existing topics rely on.
            (Value::Int64(_), _) if self.precision.is_none() && self.is_target_unix() => return Ok(()),
            (Value::Int64(number), _) => {
                let unit = self.precision.or(own_unit).unwrap_or(Unit::Milliseconds);
                unit.number_to_millis(*number).ok_or_else(too_large)?
            }
            (Value::String(text), _) => self.parse(text)?,
            (other, _) => other.as_millis().ok_or_else(|| no_time(other.type_name()))?,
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
            (None, _) => {
                let unit = self.precision.unwrap_or(Unit::Milliseconds);
                Value::Int64(unit.millis_to_number(millis).ok_or_else(too_large)?)
            }
        };
        Ok(())
    }

    fn parse(&self, text: &str) -> Result<i64, Failure> {
        match &self.pattern {
            Some(pattern) => pattern.parse(text),
            None => times::parse_iso(text).ok_or_else(|| {
                Failure::bad_record("a time that is not in ISO 8601 needs the setting format")
            }),
        }
    }
}

fn too_large() -> Failure {
    Failure::bad_record("the time is out of range for 64 bits; check unix.precision")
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
