//! Reads the messages that stand for decimals, dates and times.

use klamm_base::calendar::{DAY_SECONDS, date_of_days, days_of_date};
use klamm_connect_api::{
    Bytes, Decimal, Failure, Field, Logical, Schema, SchemaBuilder, Struct, Type, Value,
};
use prost_reflect::DynamicMessage;

use super::names::{PRECISION, Params};
use super::settings::Options;
use crate::logical::rescaled;

const SECOND_NANOS: i64 = 1_000_000_000;
const MILLI_NANOS: i64 = 1_000_000;

type Read = Result<Value, Failure>;

/// Where Connect's logical types cannot hold the values, Debezium's are used, which sinks know too.
pub(super) fn schema(logical: Logical, params: &Params, options: Options) -> SchemaBuilder {
    let named = |kind, name| SchemaBuilder::new(kind).named(name).with_version(1);
    let scale = params.get("scale").and_then(|scale| scale.parse().ok());
    match (logical, scale) {
        (Logical::Decimal, Some(scale)) => match params.get("precision") {
            Some(precision) => SchemaBuilder::decimal(scale).with_parameter(PRECISION, precision),
            None => SchemaBuilder::decimal(scale),
        },
        (Logical::Decimal, None) => {
            let scale = Field::new("scale", Schema::required(Type::Int32));
            let unscaled = Field::new("value", Schema::required(Type::Bytes));
            named(Type::Struct(vec![scale, unscaled]), "io.debezium.data.VariableScaleDecimal")
        }
        (Logical::Time, _) if options.keeps_nanoseconds => named(Type::Int64, "io.debezium.time.NanoTime"),
        (Logical::Timestamp, _) if options.keeps_nanoseconds => {
            named(Type::String, "io.debezium.time.ZonedTimestamp")
        }
        _ => SchemaBuilder::logical(logical),
    }
}

pub(super) fn read(logical: Logical, schema: &Schema, message: &DynamicMessage, options: Options) -> Read {
    let integer = |number| {
        let value = message.get_field_by_number(number);
        let integer = value.and_then(|value| value.as_i64().or(value.as_i32().map(i64::from)));
        integer.ok_or_else(|| Failure::bad_record("the schema declares a known type with other fields"))
    };
    match logical {
        Logical::Decimal => decimal(schema, message, integer(3)?),
        Logical::Date => date(integer(1)?, integer(2)?, integer(3)?),
        Logical::Time => time([integer(1)?, integer(2)?, integer(3)?, integer(4)?], options),
        Logical::Timestamp => timestamp(integer(1)?, integer(2)?, options),
    }
}

fn decimal(schema: &Schema, message: &DynamicMessage, scale: i64) -> Read {
    let scale = i32::try_from(scale).map_err(|_| invalid("decimal"))?;
    let unscaled = message.get_field_by_number(1).and_then(|value| value.as_bytes().cloned());
    let mut unscaled = unscaled.ok_or_else(|| invalid("decimal"))?;
    if unscaled.is_empty() {
        unscaled = Bytes::from_static(&[0]);
    }
    if schema.logical().is_none() {
        return Ok(Struct::new(schema.clone(), vec![scale.into(), unscaled.into()]).into());
    }
    rescaled(schema, &Decimal::from_bytes(&unscaled, scale).ok_or_else(|| invalid("decimal"))?)
}

/// Google's type also allows dates without a year or a day, which Connect lacks.
fn date(year: i64, month: i64, day: i64) -> Read {
    let has_year = year != 0 && i32::try_from(year).is_ok();
    if !has_year || !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return Err(invalid("complete date"));
    }
    let days = days_of_date(year, month, day);
    let exists = date_of_days(days) == (year, month, day);
    i32::try_from(days).ok().filter(|_| exists).map(Value::Date).ok_or_else(|| invalid("date"))
}

fn time(parts: [i64; 4], options: Options) -> Read {
    let is_usual = parts.iter().zip([24, 60, 60, SECOND_NANOS]).all(|(part, end)| (0..end).contains(part));
    if !is_usual && parts != [24, 0, 0, 0] {
        return Err(invalid("time of day"));
    }
    let [hours, minutes, seconds, nanos] = parts;
    let nanos = (hours * 3600 + minutes * 60 + seconds) * SECOND_NANOS + nanos;
    if options.keeps_nanoseconds {
        return Ok(Value::Int64(nanos));
    }
    Ok(Value::Time(to_millis(nanos, options)? as i32))
}

fn timestamp(seconds: i64, nanos: i64, options: Options) -> Read {
    if !(0..SECOND_NANOS).contains(&nanos) {
        return Err(invalid("timestamp"));
    }
    if options.keeps_nanoseconds {
        return timestamp_text(seconds, nanos);
    }
    let millis = i128::from(seconds) * 1000 + i128::from(to_millis(nanos, options)?);
    i64::try_from(millis).map(Value::Timestamp).map_err(|_| invalid("timestamp"))
}

fn timestamp_text(seconds: i64, nanos: i64) -> Read {
    let (year, month, day) = date_of_days(seconds.div_euclid(DAY_SECONDS));
    if !(1..=9999).contains(&year) {
        return Err(invalid("timestamp in the years 1 to 9999"));
    }
    let of_day = seconds.rem_euclid(DAY_SECONDS);
    let time = format!("{:02}:{:02}:{:02}", of_day / 3600, of_day / 60 % 60, of_day % 60);
    Ok(format!("{year:04}-{month:02}-{day:02}T{time}.{nanos:09}Z").into())
}

/// The failure is fatal, because as bad records nearly all records of a producer could be skipped.
fn to_millis(nanos: i64, options: Options) -> Result<i64, Failure> {
    if nanos % MILLI_NANOS == 0 || options.truncates_nanoseconds {
        return Ok(nanos / MILLI_NANOS);
    }
    Err(Failure::fatal("the time is finer than Connect's milliseconds").remedy(
        "set the converter's klamm.nanoseconds=keep to read timestamps as text in ISO 8601 and times as \
         nanoseconds, or klamm.nanoseconds=truncate to drop the further digits as Confluent's converter does",
    ))
}

fn invalid(what: &str) -> Failure {
    Failure::bad_record(format!("the value is not a valid {what}"))
}
