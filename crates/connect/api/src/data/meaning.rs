//! The times and decimals that Debezium and Avro mark by the name of a schema. Their values are plain numbers, texts
//! and structs, so a sink with typed columns must look at the name.

use super::{Decimal, Schema, Type, Value};

/// Debezium's numbers for infinite timestamps are at least this far from zero, in every unit.
const DEBEZIUM_INFINITY: u64 = 9_223_372_036_825_200_000;

/// What a number counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeUnit {
    Millis,
    Micros,
    Nanos,
}

/// What the values of a named schema stand for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// Days since 1970.
    Date,
    /// The time since midnight.
    Time(TimeUnit),
    /// The time since 1970, in UTC or on a local clock.
    Timestamp { unit: TimeUnit, is_utc: bool },
    /// A text in ISO 8601 with an offset, or `infinity` with or without a minus sign.
    ZonedTimestamp,
    /// A text in JSON.
    Json,
    /// A struct that [`Meaning::decimal`] reads.
    VariableScaleDecimal,
}

impl Meaning {
    /// `None` for other schemas, also for those with a [`Logical`](super::Logical) type.
    pub fn of(schema: &Schema) -> Option<Meaning> {
        let name = schema.name.as_deref()?;
        if let Some(name) = name.strip_prefix("io.debezium.") {
            return of_debezium(name, &schema.kind);
        }
        // The converter's `klamm.time.names` gives these names.
        of_avro(name.strip_prefix("avro.").filter(|_| schema.kind == Type::Int64)?)
    }

    /// Whether the number of a timestamp stands for infinity, with the number's sign.
    pub fn is_infinite(timestamp: i64) -> bool {
        timestamp.unsigned_abs() >= DEBEZIUM_INFINITY
    }

    /// The number in a value of [`Meaning::VariableScaleDecimal`].
    pub fn decimal(value: &Value) -> Option<Decimal> {
        match (value.get("value")?, value.get("scale")?) {
            (Value::Bytes(unscaled), Value::Int32(scale)) => Decimal::from_bytes(unscaled, *scale),
            _ => None,
        }
    }
}

fn of_debezium(name: &str, kind: &Type) -> Option<Meaning> {
    let timestamp = |unit| Meaning::Timestamp { unit, is_utc: false };
    Some(match (name, kind) {
        ("time.Date", Type::Int32) => Meaning::Date,
        ("time.Time", Type::Int32) => Meaning::Time(TimeUnit::Millis),
        ("time.MicroTime", Type::Int64) => Meaning::Time(TimeUnit::Micros),
        ("time.NanoTime", Type::Int64) => Meaning::Time(TimeUnit::Nanos),
        ("time.Timestamp", Type::Int64) => timestamp(TimeUnit::Millis),
        ("time.MicroTimestamp", Type::Int64) => timestamp(TimeUnit::Micros),
        ("time.NanoTimestamp", Type::Int64) => timestamp(TimeUnit::Nanos),
        ("time.ZonedTimestamp", Type::String) => Meaning::ZonedTimestamp,
        ("data.Json", Type::String) => Meaning::Json,
        ("data.VariableScaleDecimal", Type::Struct(_)) => Meaning::VariableScaleDecimal,
        _ => return None,
    })
}

fn of_avro(name: &str) -> Option<Meaning> {
    let (kind, unit) = name.rsplit_once('-')?;
    let unit = match unit {
        "millis" => TimeUnit::Millis,
        "micros" => TimeUnit::Micros,
        "nanos" => TimeUnit::Nanos,
        _ => return None,
    };
    match kind {
        "timestamp" | "local-timestamp" => Some(Meaning::Timestamp { unit, is_utc: kind == "timestamp" }),
        "time" if unit == TimeUnit::Micros => Some(Meaning::Time(unit)),
        _ => None,
    }
}
