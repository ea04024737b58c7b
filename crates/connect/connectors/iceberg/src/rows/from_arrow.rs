//! The columns of a file as rows of the table's current schema.
//!
//! Fields are matched by their ids at every level. The library's reader does that only for the top level, so it cannot read
//! a file from before a struct got another field.

use std::collections::HashMap;

use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef, BinaryArray, BooleanArray, FixedSizeBinaryArray};
use arrow_buffer::{ArrowNativeType, NullBuffer, OffsetBuffer, ScalarBuffer};
use arrow_schema::{DataType, Field, Fields, TimeUnit};
use iceberg::spec::{NestedField, NestedFieldRef, PrimitiveType, Type};
use parquet::arrow::PARQUET_FIELD_ID_META_KEY;

use super::cell::{self, Cell};
use super::shape::{Aliases, parts_of};

/// What the specification prescribes for files that lack ids or columns.
#[derive(Default)]
pub struct Fallbacks {
    pub aliases: Aliases,
    /// The cells of the columns by whose identity the file is partitioned.
    pub constants: HashMap<i32, Vec<u8>>,
}

impl Fallbacks {
    /// Whether a column of a file is this field of the table.
    pub fn matches(&self, stored: &Field, field: &NestedField) -> bool {
        match stored.metadata().get(PARQUET_FIELD_ID_META_KEY) {
            Some(id) => id.parse() == Ok(field.id),
            None => match self.aliases.get(&field.id) {
                Some(names) => names.contains(stored.name()),
                None => *stored.name() == field.name,
            },
        }
    }
}

enum Values {
    Constant(Vec<u8>),
    Booleans(BooleanArray),
    Ints(ScalarBuffer<i32>),
    Longs(ScalarBuffer<i64>),
    Floats(ScalarBuffer<f32>),
    Doubles(ScalarBuffer<f64>),
    Decimals(ScalarBuffer<i128>),
    Bytes(BinaryArray),
    Fixed(FixedSizeBinaryArray),
    Struct(Vec<Source>),
    /// The elements of lists, or the keys and values of maps.
    Repeated(OffsetBuffer<i32>, Vec<Source>),
}

/// The values of one field in a batch of a file.
pub struct Source {
    nulls: Option<NullBuffer>,
    values: Values,
}

impl Source {
    /// The source of whole rows, or of a struct.
    ///
    /// # Errors
    /// Names a column whose type in the file cannot be promoted to that in the table.
    pub fn of_fields(
        stored: &Fields,
        arrays: &[ArrayRef],
        fields: &[NestedFieldRef],
        fallbacks: &Fallbacks,
    ) -> Result<Source, String> {
        let mut parts = Vec::new();
        for field in fields {
            parts.push(match stored.iter().position(|stored| fallbacks.matches(stored, field)) {
                Some(position) => Source::new(&arrays[position], field, fallbacks)?,
                None => {
                    let default = || field.initial_default.as_ref().and_then(cell::of_literal);
                    let mut cells =
                        fallbacks.constants.get(&field.id).cloned().or_else(default).unwrap_or_default();
                    if cells.is_empty() {
                        Cell::Null.write(&mut cells);
                    }
                    Source { nulls: None, values: Values::Constant(cells) }
                }
            });
        }
        Ok(Source { nulls: None, values: Values::Struct(parts) })
    }

    fn new(array: &ArrayRef, field: &NestedField, fallbacks: &Fallbacks) -> Result<Source, String> {
        let parts = parts_of(&field.field_type);
        let part = |array: &ArrayRef, position: usize| Source::new(array, &parts[position], fallbacks);
        let values = match (&*field.field_type, array.data_type()) {
            (Type::Struct(_), DataType::Struct(stored)) => {
                Some(Source::of_fields(stored, array.as_struct().columns(), &parts, fallbacks)?.values)
            }
            (Type::List(_), DataType::List(_)) => {
                let list = array.as_list::<i32>();
                Some(Values::Repeated(list.offsets().clone(), vec![part(list.values(), 0)?]))
            }
            (Type::Map(_), DataType::Map(..)) => {
                let map = array.as_map();
                Some(Values::Repeated(
                    map.offsets().clone(),
                    vec![part(map.keys(), 0)?, part(map.values(), 1)?],
                ))
            }
            (Type::Primitive(kind), _) => primitive(array, kind),
            _ => None,
        };
        let stored = array.data_type();
        let mismatch =
            || format!("its column {} has the type {stored} instead of {}", field.name, field.field_type);
        Ok(Source { nulls: array.nulls().cloned(), values: values.ok_or_else(mismatch)? })
    }

    /// Appends the cells of the value at `index`.
    pub fn write(&self, index: usize, out: &mut Vec<u8>) {
        if self.nulls.as_ref().is_some_and(|nulls| nulls.is_null(index)) {
            return Cell::Null.write(out);
        }
        match &self.values {
            Values::Constant(cells) => out.extend_from_slice(cells),
            Values::Booleans(flags) => Cell::Integer(flags.value(index).into()).write(out),
            Values::Ints(numbers) => Cell::Integer(numbers[index].into()).write(out),
            Values::Longs(numbers) => Cell::Integer(numbers[index]).write(out),
            Values::Floats(numbers) => Cell::Float(numbers[index].into()).write(out),
            Values::Doubles(numbers) => Cell::Float(numbers[index]).write(out),
            Values::Decimals(numbers) => Cell::Decimal(numbers[index]).write(out),
            Values::Bytes(array) => Cell::Bytes(array.value(index)).write(out),
            Values::Fixed(array) => Cell::Bytes(array.value(index)).write(out),
            Values::Struct(parts) => {
                Cell::Group(parts.len()).write(out);
                parts.iter().for_each(|part| part.write(index, out));
            }
            Values::Repeated(offsets, parts) => {
                let range = offsets[index] as usize..offsets[index + 1] as usize;
                Cell::Group(range.len() * parts.len()).write(out);
                range.for_each(|index| parts.iter().for_each(|part| part.write(index, out)));
            }
        }
    }
}

fn numbers<T: ArrowNativeType>(array: &ArrayRef) -> ScalarBuffer<T> {
    let data = array.to_data();
    ScalarBuffer::new(data.buffers()[0].clone(), data.offset(), data.len())
}

fn primitive(array: &ArrayRef, kind: &PrimitiveType) -> Option<Values> {
    use PrimitiveType as Column;
    Some(match (array.data_type(), kind) {
        (DataType::Boolean, Column::Boolean) => Values::Booleans(array.as_boolean().clone()),
        (DataType::Int32, Column::Int | Column::Long) | (DataType::Date32, Column::Date) => {
            Values::Ints(numbers(array))
        }
        (DataType::Int8, Column::Int | Column::Long) => {
            Values::Ints(numbers::<i8>(array).iter().map(|it| i32::from(*it)).collect())
        }
        (DataType::Int16, Column::Int | Column::Long) => {
            Values::Ints(numbers::<i16>(array).iter().map(|it| i32::from(*it)).collect())
        }
        (DataType::Int64, Column::Long)
        | (DataType::Time64(TimeUnit::Microsecond), Column::Time)
        | (DataType::Timestamp(TimeUnit::Microsecond, _), Column::Timestamp | Column::Timestamptz)
        | (DataType::Timestamp(TimeUnit::Nanosecond, _), Column::TimestampNs | Column::TimestamptzNs) => {
            Values::Longs(numbers(array))
        }
        (DataType::Float32, Column::Float | Column::Double) => Values::Floats(numbers(array)),
        (DataType::Float64, Column::Double) => Values::Doubles(numbers(array)),
        (DataType::Decimal128(_, stored), Column::Decimal { scale, .. })
            if i64::from(*stored) == i64::from(*scale) =>
        {
            Values::Decimals(numbers(array))
        }
        (DataType::Utf8, Column::String | Column::Binary) => {
            Values::Bytes(array.as_string::<i32>().clone().into())
        }
        (DataType::Binary, Column::String | Column::Binary) => {
            Values::Bytes(array.as_binary::<i32>().clone())
        }
        (DataType::FixedSizeBinary(16), Column::Uuid) => Values::Fixed(array.as_fixed_size_binary().clone()),
        (DataType::FixedSizeBinary(stored), Column::Fixed(len)) if u64::try_from(*stored) == Ok(*len) => {
            Values::Fixed(array.as_fixed_size_binary().clone())
        }
        _ => return None,
    })
}
