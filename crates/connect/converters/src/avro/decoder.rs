//! Connect's values from Avro's binary encoding (Confluent: `AvroData.toConnectData`).

use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Bytes, Failure, Schema, SchemaAndValue, Struct, Type, Value};
use klamm_schema::Document;

use super::anything;
use super::binary::Input;
use super::from_avro::from_avro;
use super::layout::{Form, Layout};
use super::options::Options;
use crate::charset::utf8;
use crate::logical::{decimal, in_field, is_decimal, restored};

type Read = Result<Value, Failure>;

/// Reads the values of one Avro schema. It has no layout for values without a schema in Connect.
pub(super) struct Decoder(Option<Layout>);

impl Decoder {
    /// `version` is that in the registry. It becomes the version of Connect's schema, unless that has its own.
    pub fn new(
        avro: &klamm_schema::Schema,
        version: Option<i32>,
        options: Options,
    ) -> Result<Decoder, Failure> {
        let text = avro.resolved().ok_or_else(|| Failure::bad_record("the schema is nested too deeply"))?;
        if text == anything::schema_text() {
            return Ok(Decoder(None));
        }
        let json = Document::parse(&text).map_err(Failure::bad_record)?;
        from_avro(&json, version, options).map(Some).map(Decoder)
    }

    /// Reads what follows the schema id in a record. As in Java, bytes after the value are ignored, and null has no schema.
    pub fn decode(&self, payload: &[u8]) -> Result<SchemaAndValue, Failure> {
        let input = &mut Input::new(payload);
        let value = match &self.0 {
            None => anything::read(input, 0)?,
            Some(layout) if layout.is_only_bytes() => bytes(&layout.schema, payload)?,
            Some(layout) => read(input, layout)?,
        };
        Ok(SchemaAndValue {
            schema: self.0.as_ref().filter(|_| !value.is_null()).map(|it| it.schema.clone()),
            value,
        })
    }
}

fn read(input: &mut Input<'_>, layout: &Layout) -> Read {
    let schema = &layout.schema;
    input.count_values(1)?;
    match &layout.form {
        Form::Primitive => primitive(input, schema),
        Form::Fixed(size) => bytes(schema, input.take(*size)?),
        Form::Enum(symbols) => Ok(Value::String(symbols.list[input.position(symbols.list.len())?].clone())),
        Form::Optional { null, .. } if input.position(2)? == *null => Ok(Value::Null),
        Form::Optional { other, .. } => read(input, other),
        Form::Single(branch) => input.position(1).and_then(|_| read(input, branch)),
        Form::Union { null, others } => union(input, schema, *null, others),
        Form::Record(layouts) => record(input, schema, layouts),
        Form::Array(element) => {
            let mut values = Vec::new();
            input.items(&mut |input| read(input, element).map(|value| values.push(value)))?;
            Ok(Value::Array(values))
        }
        Form::Map(values) => {
            map(input, &|input| Ok((Value::from(&*utf8(input.bytes()?)), read(input, values)?)))
        }
        Form::Entries { fields, is_key_first } => map(input, &|input| {
            let first = read(input, &fields[0])?;
            let second = read(input, &fields[1])?;
            Ok(if *is_key_first { (first, second) } else { (second, first) })
        }),
    }
}

fn primitive(input: &mut Input<'_>, schema: &Schema) -> Read {
    let value = match schema.kind {
        Type::Boolean => Value::Boolean(input.array()? == [1]),
        Type::Int8 => Value::Int8(input.int()? as i8),
        Type::Int16 => Value::Int16(input.int()? as i16),
        Type::Int32 => Value::Int32(input.int()?),
        Type::Int64 => Value::Int64(input.long()?),
        Type::Float32 => Value::Float32(f32::from_le_bytes(input.array()?)),
        Type::Float64 => Value::Float64(f64::from_le_bytes(input.array()?)),
        Type::String => Value::from(&*utf8(input.bytes()?)),
        _ => return bytes(schema, input.bytes()?),
    };
    restored(schema, value)
}

fn bytes(schema: &Schema, bytes: &[u8]) -> Read {
    if is_decimal(schema) {
        decimal(schema, bytes)
    } else {
        restored(schema, Value::Bytes(Bytes::copy_from_slice(bytes)))
    }
}

fn record(input: &mut Input<'_>, schema: &Schema, layouts: &[Layout]) -> Read {
    let mut values = Vec::with_capacity(layouts.len());
    for (field, layout) in schema.fields().iter().zip(layouts) {
        values.push(read(input, layout).map_err(|failure| in_field(failure, field))?);
    }
    Ok(Value::Struct(Struct::new(schema.clone(), values)))
}

fn union(input: &mut Input<'_>, schema: &Schema, null: Option<usize>, others: &[Layout]) -> Read {
    let branch = input.position(others.len() + usize::from(null.is_some()))?;
    if Some(branch) == null {
        return Ok(Value::Null);
    }
    // Each unused branch is a null in the struct.
    input.count_values(others.len() - 1)?;
    let index = branch - usize::from(null.is_some_and(|null| null < branch));
    let mut values = vec![Value::Null; others.len()];
    values[index] = read(input, &others[index])?;
    Ok(Value::Struct(Struct::new(schema.clone(), values)))
}

type ReadEntry<'a> = &'a dyn Fn(&mut Input<'_>) -> Result<(Value, Value), Failure>;

fn map(input: &mut Input<'_>, read_entry: ReadEntry<'_>) -> Read {
    let mut entries = Vec::new();
    input.items(&mut |input| read_entry(input).map(|entry| entries.push(entry)))?;
    Ok(Value::Map(in_hash_order(entries)))
}
