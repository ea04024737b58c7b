//! A serde serializer for values whose Rust types correspond exactly to their Avro types.

use std::fmt;
use std::ops::Range;

use serde_core::ser::{self, Serialize, Serializer};

use super::RUST_PREFIX;
use crate::avro::binary::{Input, budget_for, put_bytes, put_count, put_long};
use crate::avro::from_json::{Encoder, Source};
use crate::avro::types::{Id, Kind, Record, Type, Types};

/// The type of the keys of maps.
static KEY: Type = Type { kind: Kind::String, naming: None, properties: Vec::new() };

/// The value does not have the exact type. It has no details, because the caller then tries a conversion that names the cause.
#[derive(Debug, thiserror::Error)]
#[error("the value does not have the type of the schema")]
pub(super) struct Mismatch;

type Writing = Result<(), Mismatch>;

/// Appends one value of the type `this`.
pub(super) struct Writer<'a> {
    pub types: &'a Types,
    pub this: &'a Type,
    pub out: &'a mut Vec<u8>,
}

impl<'a> Writer<'a> {
    /// Checks the type. In a union, writes the position of the first branch that fits and continues with that branch.
    fn select(self, fits: &dyn Fn(&Type) -> bool) -> Result<Self, Mismatch> {
        let Kind::Union(branches) = &self.this.kind else {
            return if fits(self.this) { Ok(self) } else { Err(Mismatch) };
        };
        let position = branches.iter().position(|&branch| fits(&self.types[branch]));
        self.enter(position.ok_or(Mismatch)?)
    }

    fn branch(&self, position: usize) -> Option<&'a Type> {
        let Kind::Union(branches) = &self.this.kind else { return None };
        branches.get(position).map(|&branch| &self.types[branch])
    }

    /// Writes the position of a union's branch and continues with that branch.
    fn enter(self, position: usize) -> Result<Self, Mismatch> {
        let this = self.branch(position).ok_or(Mismatch)?;
        put_count(self.out, position);
        Ok(Writer { this, ..self })
    }

    /// The output for a value of a type without parts.
    fn primitive(self, kind: &Kind) -> Result<&'a mut Vec<u8>, Mismatch> {
        Ok(self.select(&|this| std::mem::discriminant(&this.kind) == std::mem::discriminant(kind))?.out)
    }

    /// Writes an integer that is too wide for a long into the fixed type that is named after it.
    fn wide(self, name: &str, bytes: &[u8]) -> Writing {
        let fits = |this: &Type| {
            matches!(this.kind, Kind::Fixed(size) if size == bytes.len())
                && this.label().strip_prefix(RUST_PREFIX) == Some(name)
        };
        self.select(&fits).map(|writer| writer.out.extend_from_slice(bytes))
    }

    /// The position of null in a union of null and one other type.
    fn null_position(&self) -> Result<usize, Mismatch> {
        let is_null =
            |position: &usize| self.branch(*position).is_some_and(|it| matches!(it.kind, Kind::Null));
        let has_two = matches!(&self.this.kind, Kind::Union(branches) if branches.len() == 2);
        (0..2).find(is_null).filter(|_| has_two).ok_or(Mismatch)
    }

    fn named_record(self, name: &str, field_count: usize) -> Result<Self, Mismatch> {
        self.select(&|this| this.is_named(name) && this.is_record_of(field_count))
    }

    fn parts(self) -> Parts<'a> {
        let field_count = if let Kind::Record(record) = &self.this.kind { record.fields.len() } else { 0 };
        let start = self.out.len();
        let fields = vec![None; field_count];
        Parts { whole: self, start, count: 0, fields, next_field: 0, is_transparent: false, branches: &[] }
    }
}

impl<'a> Serializer for Writer<'a> {
    type Ok = ();
    type Error = Mismatch;
    type SerializeSeq = Parts<'a>;
    type SerializeTuple = Parts<'a>;
    type SerializeTupleStruct = Parts<'a>;
    type SerializeTupleVariant = Parts<'a>;
    type SerializeMap = Parts<'a>;
    type SerializeStruct = Parts<'a>;
    type SerializeStructVariant = Parts<'a>;

    fn serialize_bool(self, value: bool) -> Writing {
        self.primitive(&Kind::Boolean).map(|out| out.push(value.into()))
    }

    fn serialize_i8(self, value: i8) -> Writing {
        self.serialize_i32(value.into())
    }

    fn serialize_i16(self, value: i16) -> Writing {
        self.serialize_i32(value.into())
    }

    fn serialize_i32(self, value: i32) -> Writing {
        self.primitive(&Kind::Int).map(|out| put_long(out, value.into()))
    }

    fn serialize_i64(self, value: i64) -> Writing {
        self.primitive(&Kind::Long).map(|out| put_long(out, value))
    }

    fn serialize_i128(self, value: i128) -> Writing {
        self.wide("i128", &value.to_le_bytes())
    }

    fn serialize_u8(self, value: u8) -> Writing {
        self.serialize_i32(value.into())
    }

    fn serialize_u16(self, value: u16) -> Writing {
        self.serialize_i32(value.into())
    }

    fn serialize_u32(self, value: u32) -> Writing {
        self.serialize_i64(value.into())
    }

    fn serialize_u64(self, value: u64) -> Writing {
        self.wide("u64", &value.to_le_bytes())
    }

    fn serialize_u128(self, value: u128) -> Writing {
        self.wide("u128", &value.to_le_bytes())
    }

    fn serialize_f32(self, value: f32) -> Writing {
        self.primitive(&Kind::Float).map(|out| out.extend_from_slice(&value.to_le_bytes()))
    }

    fn serialize_f64(self, value: f64) -> Writing {
        self.primitive(&Kind::Double).map(|out| out.extend_from_slice(&value.to_le_bytes()))
    }

    fn serialize_char(self, value: char) -> Writing {
        self.serialize_str(value.encode_utf8(&mut [0; 4]))
    }

    fn serialize_str(self, value: &str) -> Writing {
        self.primitive(&Kind::String).map(|out| put_bytes(out, value.as_bytes()))
    }

    fn serialize_bytes(self, value: &[u8]) -> Writing {
        let writer = self.select(&|this| match this.kind {
            Kind::Fixed(size) => size == value.len(),
            Kind::Bytes => !(value.is_empty() && this.is_decimal_bytes()),
            _ => false,
        })?;
        match writer.this.kind {
            Kind::Bytes => put_bytes(writer.out, value),
            _ => writer.out.extend_from_slice(value),
        }
        Ok(())
    }

    fn serialize_none(self) -> Writing {
        self.null_position().map(|position| put_count(self.out, position))
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Writing {
        let position = 1 - self.null_position()?;
        value.serialize(self.enter(position)?)
    }

    fn serialize_unit(self) -> Writing {
        self.primitive(&Kind::Null).map(drop)
    }

    fn serialize_unit_struct(self, name: &'static str) -> Writing {
        self.named_record(name, 0).map(drop)
    }

    fn serialize_unit_variant(self, name: &'static str, index: u32, variant: &'static str) -> Writing {
        let is_empty =
            |this: &Type| matches!(this.kind, Kind::Null) || this.is_named(variant) && this.is_record_of(0);
        if self.branch(index as usize).is_some_and(is_empty) {
            return self.enter(index as usize).map(drop);
        }
        let is_union = matches!(self.this.kind, Kind::Union(_));
        let writer = self.select(&|this| !is_union || this.is_named(name))?;
        let Kind::Enum(symbols) = &writer.this.kind else { return Err(Mismatch) };
        symbols.positions.get(variant).map(|position| put_count(writer.out, *position)).ok_or(Mismatch)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Writing {
        let writer = self.named_record(name, 1)?;
        value.serialize(Writer { this: writer.this.only_field(writer.types).ok_or(Mismatch)?, ..writer })
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        index: u32,
        variant: &'static str,
        value: &T,
    ) -> Writing {
        let writer = self.enter(index as usize)?;
        let wrapped = writer.this.wrapped_variant(writer.types).filter(|_| writer.this.is_named(variant));
        value.serialize(Writer { this: wrapped.unwrap_or(writer.this), ..writer })
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<Parts<'a>, Mismatch> {
        self.select(&|this| matches!(this.kind, Kind::Array(_))).map(Writer::parts)
    }

    fn serialize_tuple(self, length: usize) -> Result<Parts<'a>, Mismatch> {
        if length == 1 {
            return Ok(Parts { is_transparent: true, ..self.parts() });
        }
        let fits = |this: &Type| this.is_record_of(length) || length == 0 && matches!(this.kind, Kind::Null);
        self.select(&fits).map(Writer::parts)
    }

    fn serialize_tuple_struct(self, name: &'static str, length: usize) -> Result<Parts<'a>, Mismatch> {
        self.named_record(name, length).map(Writer::parts)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        index: u32,
        variant: &'static str,
        length: usize,
    ) -> Result<Parts<'a>, Mismatch> {
        self.enter(index as usize)?.named_record(variant, length).map(Writer::parts)
    }

    /// serde writes a struct with flattened fields as a map, so a record fits too.
    fn serialize_map(self, length: Option<usize>) -> Result<Parts<'a>, Mismatch> {
        let is_union = matches!(self.this.kind, Kind::Union(_));
        let fits = |this: &Type| match &this.kind {
            Kind::Record(record) => !is_union || length == Some(record.fields.len()),
            kind => matches!(kind, Kind::Map(_)),
        };
        let branches = if let Kind::Union(branches) = &self.this.kind { &branches[..] } else { &[] };
        Ok(Parts { branches, ..self.select(&fits)?.parts() })
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Parts<'a>, Mismatch> {
        let is_union = matches!(self.this.kind, Kind::Union(_));
        let fits = |this: &Type| matches!(this.kind, Kind::Record(_)) && (!is_union || this.is_named(name));
        self.select(&fits).map(Writer::parts)
    }

    fn serialize_struct_variant(
        self,
        name: &'static str,
        index: u32,
        variant: &'static str,
        length: usize,
    ) -> Result<Parts<'a>, Mismatch> {
        self.serialize_tuple_variant(name, index, variant, length)
    }
}

/// Appends the items of an array, the entries of a map or the fields of a record.
pub(super) struct Parts<'a> {
    whole: Writer<'a>,
    /// Position of the first part in the output.
    start: usize,
    /// Number of parts that are written.
    count: usize,
    /// For each field of a record, its bytes in the output. Fields may arrive in any order.
    fields: Vec<Option<Range<usize>>>,
    next_field: usize,
    /// A tuple of one element is written as that element.
    is_transparent: bool,
    /// For a map in a union, the branches of that union.
    branches: &'a [Id],
}

impl<'a> Parts<'a> {
    fn part<T: Serialize + ?Sized>(&mut self, value: &T) -> Writing {
        let this = self.next_type()?;
        let begin = self.whole.out.len();
        value.serialize(Writer { types: self.whole.types, this, out: self.whole.out })?;
        self.finish_part(begin)
    }

    fn next_type(&self) -> Result<&'a Type, Mismatch> {
        let Writer { types, this, .. } = self.whole;
        match &this.kind {
            _ if self.is_transparent => Ok(this),
            Kind::Array(part) | Kind::Map(part) => Ok(&types[*part]),
            Kind::Record(record) => Ok(&types[record.fields.get(self.next_field).ok_or(Mismatch)?.type_id]),
            _ => Err(Mismatch),
        }
    }

    fn finish_part(&mut self, begin: usize) -> Writing {
        let field = self.fields.get_mut(self.next_field);
        let earlier = field.and_then(|range| range.replace(begin..self.whole.out.len()));
        self.count += 1;
        self.next_field += 1;
        if earlier.is_some() { Err(Mismatch) } else { Ok(()) }
    }

    fn select_field(&mut self, name: &str) -> Writing {
        let Kind::Record(record) = &self.whole.this.kind else { return Err(Mismatch) };
        if record.fields.get(self.next_field).is_none_or(|field| field.name != name) {
            let by_alias =
                || record.fields.iter().position(|field| field.aliases.iter().any(|it| it == name));
            self.next_field = record.positions.get(name).copied().or_else(by_alias).ok_or(Mismatch)?;
        }
        Ok(())
    }

    /// In a record, the key that was written from `begin` on only selects the field.
    fn finish_key(&mut self, begin: usize) -> Writing {
        if matches!(self.whole.this.kind, Kind::Map(_)) {
            return if self.names_branch(begin) { Err(Mismatch) } else { Ok(()) };
        }
        let key = self.whole.out.split_off(begin);
        self.select_field(&String::from_utf8_lossy(Input(&key).bytes().map_err(|_| Mismatch)?))
    }

    /// Whether the key from `begin` on names a branch, which only the slower conversion understands.
    fn names_branch(&self, begin: usize) -> bool {
        if self.branches.is_empty() {
            return false;
        }
        let key = Input(&self.whole.out[begin..]).bytes().unwrap_or_default();
        self.whole.types.named_branch(self.branches, &String::from_utf8_lossy(key)).is_some()
    }

    fn finish(mut self) -> Writing {
        match &self.whole.this.kind {
            _ if self.is_transparent => {}
            Kind::Record(record) => return self.finish_record(record),
            Kind::Array(_) | Kind::Map(_) if self.count == 0 => self.whole.out.push(0),
            Kind::Array(_) | Kind::Map(_) => {
                let end = self.whole.out.len();
                let out = &mut *self.whole.out;
                put_count(out, self.count);
                let count_bytes = out.len() - end;
                out[self.start..].rotate_right(count_bytes);
                out.push(0);
            }
            _ => {}
        }
        Ok(())
    }

    /// Puts the fields in the order of the schema, and adds the defaults of missing ones.
    fn finish_record(&mut self, record: &Record) -> Writing {
        let types = self.whole.types;
        let out = &mut *self.whole.out;
        let next_end =
            |end, range: &Option<Range<usize>>| Some(range.as_ref().filter(|it| it.start == end)?.end);
        if self.fields.iter().try_fold(self.start, next_end).is_some() {
            return Ok(());
        }
        let end = out.len();
        let budget = &mut budget_for(0);
        for (field, range) in record.fields.iter().zip(&self.fields) {
            match range {
                Some(range) => out.extend_from_within(range.clone()),
                None => Encoder { types, budget, out, source: Source::Default }
                    .default_of(field)
                    .map_err(|_| Mismatch)?,
            }
        }
        out.drain(self.start..end);
        Ok(())
    }
}

/// Implements one of serde's traits for parts, whose method may have the name of a field as an argument.
macro_rules! implement_parts {
    ($trait:ident, $method:ident $(, $name:ident)?) => {
        impl ser::$trait for Parts<'_> {
            type Ok = ();
            type Error = Mismatch;

            fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Writing {
                $(self.select_field($name)?;)?
                self.part(value)
            }

            fn end(self) -> Writing {
                self.finish()
            }
        }
    };
}

implement_parts!(SerializeSeq, serialize_element);
implement_parts!(SerializeTuple, serialize_element);
implement_parts!(SerializeTupleStruct, serialize_field);
implement_parts!(SerializeTupleVariant, serialize_field);
implement_parts!(SerializeStruct, serialize_field, name);
implement_parts!(SerializeStructVariant, serialize_field, name);

impl ser::SerializeMap for Parts<'_> {
    type Ok = ();
    type Error = Mismatch;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Writing {
        let begin = self.whole.out.len();
        key.serialize(Writer { types: self.whole.types, this: &KEY, out: self.whole.out })?;
        self.finish_key(begin)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Writing {
        self.part(value)
    }

    fn end(self) -> Writing {
        self.finish()
    }
}

impl ser::Error for Mismatch {
    fn custom<T: fmt::Display>(_: T) -> Mismatch {
        Mismatch
    }
}
