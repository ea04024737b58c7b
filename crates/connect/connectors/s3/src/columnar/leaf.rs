//! The type of one column.

use klamm_connect_api::data::{self, Meaning};
use klamm_connect_api::{Failure, Logical, Schema, Type};
use parquet::basic::{LogicalType, TimeUnit, Type as Physical};
use parquet::schema::types::PrimitiveTypeBuilder;

/// Maximum number of digits of a decimal in most query engines.
const ENGINE_DIGITS: i32 = 38;
/// Maximum number of digits of a decimal in Arrow, which cannot open a file with more.
const ARROW_DIGITS: i32 = 76;
/// The precision that Confluent's Avro schemas give a decimal without one.
const AVRO_DIGITS: i32 = 64;

#[derive(Clone, Copy, PartialEq)]
pub enum Leaf {
    Boolean,
    Int32,
    Int64,
    Float,
    Double,
    Text,
    Bytes,
    Json,
    Date,
    Time {
        unit: TimeUnit,
        is_utc: bool,
    },
    Timestamp {
        unit: TimeUnit,
        is_utc: bool,
    },
    Decimal {
        precision: i32,
        scale: i32,
    },
    /// A decimal that has no fixed scale, or too many digits for the readers.
    DecimalText,
    /// True for a struct without fields, because Parquet has no empty groups.
    Presence,
}

impl Leaf {
    /// Returns `None` for a type that has parts.
    pub fn of(schema: &Schema, is_logical: bool) -> Result<Option<Leaf>, Failure> {
        if is_logical && let Some(meaning) = Meaning::of(schema) {
            return Ok(Some(of_meaning(meaning)));
        }
        Ok(Some(match (schema.logical(), &schema.kind) {
            (Some(Logical::Decimal), _) => decimal(schema, is_logical)?,
            (Some(Logical::Date), _) => Leaf::Date,
            (Some(Logical::Time), _) => Leaf::Time { unit: TimeUnit::MILLIS, is_utc: true },
            (Some(Logical::Timestamp), _) => Leaf::Timestamp { unit: TimeUnit::MILLIS, is_utc: true },
            (None, Type::Boolean) => Leaf::Boolean,
            (None, Type::Int8 | Type::Int16 | Type::Int32) => Leaf::Int32,
            (None, Type::Int64) => Leaf::Int64,
            (None, Type::Float32) => Leaf::Float,
            (None, Type::Float64) => Leaf::Double,
            (None, Type::String) => Leaf::Text,
            (None, Type::Bytes) => Leaf::Bytes,
            (None, Type::Struct(fields)) if fields.is_empty() => Leaf::Presence,
            (None, Type::Struct(_) | Type::Array(_) | Type::Map(..)) => return Ok(None),
        }))
    }

    pub fn builder(self, name: &str) -> PrimitiveTypeBuilder<'_> {
        let builder = PrimitiveTypeBuilder::new(name, self.physical()).with_logical_type(self.annotation());
        let Leaf::Decimal { precision, scale } = self else { return builder };
        builder.with_precision(precision).with_scale(scale).with_length(decimal_bytes(precision) as i32)
    }

    fn physical(self) -> Physical {
        match self {
            Leaf::Boolean | Leaf::Presence => Physical::BOOLEAN,
            Leaf::Int32 | Leaf::Date | Leaf::Time { unit: TimeUnit::MILLIS, .. } => Physical::INT32,
            Leaf::Int64 | Leaf::Time { .. } | Leaf::Timestamp { .. } => Physical::INT64,
            Leaf::Float => Physical::FLOAT,
            Leaf::Double => Physical::DOUBLE,
            Leaf::Text | Leaf::Bytes | Leaf::Json | Leaf::DecimalText => Physical::BYTE_ARRAY,
            Leaf::Decimal { .. } => Physical::FIXED_LEN_BYTE_ARRAY,
        }
    }

    fn annotation(self) -> Option<LogicalType> {
        Some(match self {
            Leaf::Text | Leaf::DecimalText => LogicalType::String,
            Leaf::Json => LogicalType::Json,
            Leaf::Date => LogicalType::Date,
            Leaf::Time { unit, is_utc } => LogicalType::Time { is_adjusted_to_u_t_c: is_utc, unit },
            Leaf::Timestamp { unit, is_utc } => LogicalType::Timestamp { is_adjusted_to_u_t_c: is_utc, unit },
            Leaf::Decimal { precision, scale } => LogicalType::Decimal { scale, precision },
            _ => return None,
        })
    }
}

/// Number of bytes for a sign and this many digits.
pub fn decimal_bytes(precision: i32) -> usize {
    let bits = f64::from(precision) * std::f64::consts::LOG2_10 + 1.0;
    (bits / 8.0).ceil() as usize
}

fn of_meaning(meaning: Meaning) -> Leaf {
    let convert = |unit| match unit {
        data::TimeUnit::Millis => TimeUnit::MILLIS,
        data::TimeUnit::Micros => TimeUnit::MICROS,
        data::TimeUnit::Nanos => TimeUnit::NANOS,
    };
    match meaning {
        Meaning::Date => Leaf::Date,
        Meaning::Time(unit) => Leaf::Time { unit: convert(unit), is_utc: false },
        Meaning::Timestamp { unit, is_utc } => Leaf::Timestamp { unit: convert(unit), is_utc },
        Meaning::ZonedTimestamp => Leaf::Timestamp { unit: TimeUnit::MICROS, is_utc: true },
        Meaning::Json => Leaf::Json,
        Meaning::VariableScaleDecimal => Leaf::DecimalText,
    }
}

fn decimal(schema: &Schema, is_logical: bool) -> Result<Leaf, Failure> {
    let number = |name| schema.parameter(name).and_then(|text| text.parse::<i32>().ok());
    let Some(scale) = number("scale") else {
        return Err(Failure::bad_record("the schema of a Decimal needs an integer as its parameter scale"));
    };
    let digits = match number("connect.decimal.precision").filter(|digits| *digits > 0) {
        // Parquet has no negative scales, so the zeros at the end count as digits.
        Some(digits) => digits.saturating_sub(scale.min(0)),
        None if is_logical => ENGINE_DIGITS,
        None => AVRO_DIGITS,
    };
    let precision = digits.max(scale);
    let digits_max = if is_logical { ENGINE_DIGITS } else { ARROW_DIGITS };
    if precision > digits_max {
        return Ok(Leaf::DecimalText);
    }
    Ok(Leaf::Decimal { precision, scale: scale.max(0) })
}
