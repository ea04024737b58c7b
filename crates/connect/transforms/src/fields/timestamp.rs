//! `TimestampConverter`: converts between texts, numbers since 1970, and Connect's dates and times.

use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Logical, Schema, SchemaAndValue, SchemaBuilder, SchemaCache, Setting, Settings, Struct, Type,
    Value,
};

use crate::common::maps::{self, HashedMap};
use crate::common::structs::{self, USES_DEFAULTS};
use crate::common::{Change, Made, Part};
use crate::date_pattern;
use klamm_java::time::{DAY_MS, DatePattern};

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
    /// The new schema of a struct, and the position of the field in it.
    plans: SchemaCache<(Schema, Option<usize>)>,
}

struct Conversion {
    field: Arc<str>,
    /// The required and the optional schema of the result.
    targets: [Schema; 2],
    pattern: Option<DatePattern>,
    /// A number times the first of these, divided by the second, is in milliseconds.
    unit: (i64, i64),
    /// Decides the century of years with two digits.
    started_at_ms: i64,
    uses_defaults: bool,
}

pub fn make(settings: &Settings, part: Part) -> Made {
    let pattern =
        Some(settings.text(&FORMAT)).filter(|text| !text.is_empty()).map(date_pattern::parse).transpose()?;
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
        targets: [target.clone().build(), target.optional().build()],
        pattern,
        unit: match settings.text(&PRECISION) {
            "seconds" => (1000, 1),
            "microseconds" => (1, 1000),
            "nanoseconds" => (1, 1_000_000),
            _ => (1, 1),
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
                let (schema, at) = self.plans.get_or_derive(old, || conversion.plan(old))?;
                let value = conversion.convert_struct(&mut data.value, old, schema, *at)?;
                *data = SchemaAndValue::new(schema, value);
            }
        }
        Ok(())
    }
}

impl Conversion {
    fn target_for(&self, old: &Schema) -> Schema {
        self.targets[usize::from(old.is_optional)].clone()
    }

    fn plan(&self, old: &Schema) -> Result<(Schema, Option<usize>), Failure> {
        let mut fields = structs::fields_of(old, PURPOSE)?.to_vec();
        let at = old.index_of(&self.field);
        if let Some(at) = at {
            fields[at].schema = self.target_for(&fields[at].schema);
        }
        let new = SchemaBuilder { is_optional: old.is_optional, ..structs::like(old, Type::Struct(fields)) };
        let default =
            self.convert_struct(&mut old.default.clone().unwrap_or_default(), old, &new.clone().build(), at)?;
        Ok((new.with_default(default).build(), at))
    }

    fn convert_struct(
        &self,
        value: &mut Value,
        old: &Schema,
        new: &Schema,
        at: Option<usize>,
    ) -> Result<Value, Failure> {
        if value.is_null() {
            return Ok(Value::Null);
        }
        let mut values = structs::copied(structs::take(value, old, PURPOSE)?, self.uses_defaults)?;
        if let Some(at) = at {
            check_schema(&old.fields()[at].schema)?;
            self.convert(&mut values[at])?;
        }
        Ok(Struct::new(new.clone(), values).into())
    }

    fn convert(&self, value: &mut Value) -> Result<(), Failure> {
        let (factor, divisor) = self.unit;
        let millis = match &*value {
            Value::Null => return Ok(()),
            Value::Int64(number) => number.saturating_mul(factor) / divisor,
            Value::String(text) => self.parse(text)?,
            other => other.as_millis().ok_or_else(|| no_time(other.type_name()))?,
        };
        let target = &self.targets[0];
        *value = match (target.logical(), &self.pattern) {
            (Some(Logical::Date), _) => {
                let days = i32::try_from(millis.div_euclid(DAY_MS));
                Value::Date(days.map_err(|_| {
                    Failure::bad_record("the time is beyond the range of Date; check unix.precision")
                })?)
            }
            (Some(Logical::Time), _) => Value::Time(millis.rem_euclid(DAY_MS) as i32),
            (Some(_), _) => Value::Timestamp(millis),
            (None, Some(pattern)) if target.kind == Type::String => pattern.format(millis).into(),
            (None, _) => Value::Int64(millis.saturating_mul(divisor) / factor),
        };
        Ok(())
    }

    fn parse(&self, text: &str) -> Result<i64, Failure> {
        let pattern = self
            .pattern
            .as_ref()
            .ok_or_else(|| Failure::bad_record("a time as text needs the setting format"))?;
        pattern.parse(text, self.started_at_ms).ok_or_else(|| {
            Failure::bad_record(format!(
                "Could not parse timestamp: the value does not match pattern ({})",
                pattern.text()
            ))
        })
    }
}

fn check_schema(schema: &Schema) -> Result<(), Failure> {
    match (schema.logical(), &schema.kind) {
        (Some(Logical::Date | Logical::Time | Logical::Timestamp), _) | (_, Type::String | Type::Int64) => {
            Ok(())
        }
        _ => Err(no_time(schema.type_name())),
    }
}

fn no_time(kind: &str) -> Failure {
    Failure::bad_record(format!(
        "a timestamp must be a string, an INT64, a Date, a Time or a Timestamp, not {kind}"
    ))
}
