//! The bytes of a row. They exist only in memory.
//!
//! A row is one [`Cell::Group`], followed by the cells of its columns. Unlike Arrow's builders, these bytes have an exact
//! size, can be cut off when a record turns out not to fit, and cost nothing for a partition without rows. Equal values have
//! equal bytes, so the cells of the id columns are also the key of a row.

use iceberg::spec::{Literal, NestedFieldRef, PrimitiveLiteral, Type};

/// One value. Those of one column are ordered as Iceberg orders them, except for UUIDs.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd)]
pub enum Cell<'a> {
    Null,
    /// A number, a boolean, a date or a time, as Iceberg stores it.
    Integer(i64),
    Float(f64),
    /// The unscaled number.
    Decimal(i128),
    /// A text, a UUID or other bytes.
    Bytes(&'a [u8]),
    /// This number of values follows: the fields of a struct, the elements of a list, or the keys and values of a map in turn.
    Group(usize),
    /// The placeholder for the value that the old row has.
    Unchanged,
}

impl<'a> Cell<'a> {
    /// Inlined, because most callers know the variant, and a copy of a known size needs no call.
    #[inline(always)]
    pub fn write(self, out: &mut Vec<u8>) {
        match self {
            Cell::Null => out.push(0),
            Cell::Integer(number) => put(out, 1, number.to_le_bytes()),
            Cell::Float(number) => put(out, 2, number.to_le_bytes()),
            Cell::Decimal(number) => put(out, 3, number.to_le_bytes()),
            Cell::Bytes(bytes) => {
                put(out, 4, (bytes.len() as u32).to_le_bytes());
                out.extend_from_slice(bytes);
            }
            Cell::Group(count) => put(out, 5, (count as u32).to_le_bytes()),
            Cell::Unchanged => out.push(6),
        }
    }

    /// Takes the first cell from bytes that [`Cell::write`] has made. Inlined, because it runs for every value.
    #[inline(always)]
    pub fn read(input: &mut &'a [u8]) -> Cell<'a> {
        match take(input) {
            [0] => Cell::Null,
            [1] => Cell::Integer(i64::from_le_bytes(take(input))),
            [2] => Cell::Float(f64::from_le_bytes(take(input))),
            [3] => Cell::Decimal(i128::from_le_bytes(take(input))),
            [4] => {
                let len = u32::from_le_bytes(take(input)) as usize;
                let (bytes, rest) = input.split_at(len);
                *input = rest;
                Cell::Bytes(bytes)
            }
            [5] => Cell::Group(u32::from_le_bytes(take(input)) as usize),
            _ => Cell::Unchanged,
        }
    }

    /// The first cell of these bytes.
    pub fn first(mut cells: &'a [u8]) -> Cell<'a> {
        Cell::read(&mut cells)
    }
}

#[inline]
fn put<const N: usize>(out: &mut Vec<u8>, tag: u8, bytes: [u8; N]) {
    out.push(tag);
    out.extend_from_slice(&bytes);
}

#[inline]
fn take<const N: usize>(input: &mut &[u8]) -> [u8; N] {
    let (bytes, rest) = input.split_first_chunk().expect("a row has only whole cells");
    *input = rest;
    *bytes
}

/// Takes the first value with all its parts.
pub fn take_value<'a>(input: &mut &'a [u8]) -> &'a [u8] {
    let start = *input;
    let mut remaining = 1;
    while remaining > 0 {
        remaining -= 1;
        if let Cell::Group(count) = Cell::read(input) {
            remaining += count;
        }
    }
    &start[..start.len() - input.len()]
}

/// The values of a row's columns.
pub fn values(mut row: &[u8]) -> impl Iterator<Item = &[u8]> {
    let count = if let Cell::Group(count) = Cell::read(&mut row) { count } else { 0 };
    (0..count).map(move |_| take_value(&mut row))
}

/// The first cell of the field at these positions of nested structs. It is null if one of the structs is.
pub fn at<'a>(mut row: &'a [u8], path: &[usize]) -> Cell<'a> {
    for position in path {
        match Cell::read(&mut row) {
            Cell::Group(_) => (0..*position).for_each(|_| _ = take_value(&mut row)),
            other => return other,
        }
    }
    Cell::read(&mut row)
}

/// Replaces `key` by the cells of a row at these paths.
pub fn select(row: &[u8], paths: &[Vec<usize>], key: &mut Vec<u8>) {
    key.clear();
    for path in paths {
        at(row, path).write(key);
    }
}

/// The path to a field for [`at`]; `None` if there is no such field outside lists and maps.
pub fn path_of(fields: &[NestedFieldRef], id: i32) -> Option<Vec<usize>> {
    fields.iter().enumerate().find_map(|(position, field)| match &*field.field_type {
        _ if field.id == id => Some(vec![position]),
        Type::Struct(inner) => Some([vec![position], path_of(inner.fields(), id)?].concat()),
        _ => None,
    })
}

/// The cells of a value from Iceberg's metadata; `None` for the default of a struct, a list or a map.
pub fn of_literal(literal: &Literal) -> Option<Vec<u8>> {
    let Literal::Primitive(primitive) = literal else { return None };
    let uuid;
    let cell = match primitive {
        PrimitiveLiteral::Boolean(flag) => Cell::Integer((*flag).into()),
        PrimitiveLiteral::Int(number) => Cell::Integer((*number).into()),
        PrimitiveLiteral::Long(number) => Cell::Integer(*number),
        PrimitiveLiteral::Float(number) => Cell::Float(number.0.into()),
        PrimitiveLiteral::Double(number) => Cell::Float(number.0),
        PrimitiveLiteral::String(text) => Cell::Bytes(text.as_bytes()),
        PrimitiveLiteral::Binary(bytes) => Cell::Bytes(bytes),
        PrimitiveLiteral::Int128(number) => Cell::Decimal(*number),
        PrimitiveLiteral::UInt128(number) => {
            uuid = number.to_be_bytes();
            Cell::Bytes(&uuid)
        }
        PrimitiveLiteral::AboveMax | PrimitiveLiteral::BelowMin => return None,
    };
    let mut out = Vec::new();
    cell.write(&mut out);
    Some(out)
}
