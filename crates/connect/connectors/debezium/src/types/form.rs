//! How the values of a type are represented.

use super::geometry::Shape;
use super::modes::{BinaryMode, DecimalMode};
use super::temporal::Unit;

/// Selects the function that reads a value.
#[derive(Clone, Debug)]
pub enum Form {
    Boolean,
    Int16,
    Int32,
    Int64,
    Float32,
    Float64,
    Text,
    /// With the labels.
    Enum(Vec<String>),
    Bits,
    Binary(BinaryMode),
    /// The bytes of the text form.
    Unknown(BinaryMode),
    /// With the scale, if the column has one.
    Numeric(DecimalMode, Option<i32>),
    Money(DecimalMode, i32),
    Date(Unit),
    Time(Unit),
    Timestamp(Unit),
    ZonedTime,
    /// With the number of digits after the point.
    ZonedTimestamp(usize),
    IntervalMicros,
    IntervalText,
    HstoreJson,
    HstoreMap,
    Shape(Shape),
    /// pgvector's `vector` and `halfvec`, with the form of the elements.
    Vector(Box<Form>),
    SparseVector,
    Array(Box<Form>),
}
