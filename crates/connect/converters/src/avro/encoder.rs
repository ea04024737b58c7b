//! Connect's values in Avro's binary encoding (Confluent: `AvroData.fromConnectData`).

use klamm_connect_api::data::in_hash_order;
use klamm_connect_api::{Failure, Schema, Struct, Value};
use klamm_schema::Format;

use super::anything::{self, write_primitive};
use super::binary::{put_bytes, put_count, put_items};
use super::layout::{Form, Layout, Symbols};
use super::options::Options;
use super::to_avro::to_avro;
use crate::logical::{in_field, is_decimal, is_scalar_of, mismatch, stored};

type Written = Result<(), Failure>;

/// Writes the values of one schema.
pub struct Encoder {
    avro: klamm_schema::Schema,
    /// `None` for values without a schema.
    layout: Option<Layout>,
    keeps_null: bool,
}

impl Encoder {
    /// `schema` is `None` for values without one.
    ///
    /// # Errors
    /// A bad record if Avro cannot express the schema, for example because of a name.
    pub fn new(schema: Option<&Schema>, options: &Options) -> Result<Encoder, Failure> {
        let (json, layout) = schema.map(|schema| to_avro(schema, *options)).transpose()?.unzip();
        let text = json.map_or_else(anything::schema_text, |json| json.to_string());
        let refused =
            |fault, remedy| Failure::bad_record(format!("the schema is not valid in Avro: {fault}{remedy}"));
        let avro =
            klamm_schema::Schema::parse(Format::Avro, &text, &[]).map_err(|fault| refused(fault, ""))?;
        avro.check_without_defaults()
            .map_err(|fault| refused(fault, "; rename it, or set scrub.invalid.names=true"))?;
        Ok(Encoder { avro, layout, keeps_null: options.keeps_null })
    }

    /// The Avro schema, as Java prints it.
    pub fn schema_text(&self) -> &str {
        self.avro.canonical()
    }

    pub(super) fn avro_schema(&self) -> &klamm_schema::Schema {
        &self.avro
    }

    /// Appends the binary form of a value, without a schema id.
    ///
    /// # Errors
    /// A bad record if the value does not fit the schema. A part of it may have been appended.
    pub fn encode(&self, out: &mut Vec<u8>, value: &Value) -> Result<(), Failure> {
        match &self.layout {
            Some(layout) => self.value(out, layout, value),
            None => anything::write(out, value),
        }
    }

    /// Appends what follows the schema id in a record. There, the bytes of a schema that is only `bytes` have no length.
    pub(super) fn encode_payload(&self, out: &mut Vec<u8>, value: &Value) -> Written {
        let start = out.len();
        self.encode(out, value)?;
        if self.layout.as_ref().is_some_and(Layout::is_only_bytes) {
            let length_bytes = out[start..].iter().take_while(|byte| **byte >= 0x80).count() + 1;
            out.drain(start..start + length_bytes);
        }
        Ok(())
    }

    fn value(&self, out: &mut Vec<u8>, layout: &Layout, value: &Value) -> Written {
        let schema = &layout.schema;
        match (&layout.form, value) {
            (Form::Optional { null, .. } | Form::Union { null: Some(null), .. }, Value::Null) => {
                put_count(out, *null)
            }
            (_, Value::Null) => return Err(Failure::bad_record("Found null value for non-optional schema")),
            (Form::Optional { null, other }, _) => {
                put_count(out, 1 - null);
                self.value(out, other, value)?;
            }
            (Form::Primitive, _) if schema.logical().is_some() => {
                write_primitive(out, &stored(schema, value)?)
            }
            (Form::Primitive, _) if is_scalar_of(&schema.kind, value) => write_primitive(out, value),
            (Form::Fixed(size), _) => fixed(out, schema, *size, value)?,
            (Form::Enum(symbols), Value::String(text)) => symbol(out, symbols, text)?,
            _ => self.composite(out, layout, value)?,
        }
        Ok(())
    }

    fn composite(&self, out: &mut Vec<u8>, layout: &Layout, value: &Value) -> Written {
        match (&layout.form, value) {
            (Form::Array(element), Value::Array(values)) => {
                put_items(out, values.len(), &mut |out, index| self.value(out, element, &values[index]))
            }
            (Form::Map(values), Value::Map(entries)) => self.map(out, values, entries),
            (Form::Entries { fields, .. }, Value::Map(entries)) => {
                put_items(out, entries.len(), &mut |out, index| {
                    self.value(out, &fields[0], &entries[index].0)?;
                    self.value(out, &fields[1], &entries[index].1)
                })
            }
            (Form::Record(_) | Form::Union { .. }, Value::Struct(fields))
                if !has_schema(fields, &layout.schema) =>
            {
                Err(Failure::bad_record("Mismatching struct schema"))
            }
            (Form::Record(layouts), Value::Struct(fields)) => {
                fields.iter().zip(layouts).try_for_each(|((field, value), layout)| {
                    self.value(out, layout, self.or_default(layout, value))
                        .map_err(|failure| in_field(failure, field))
                })
            }
            (Form::Union { null, others }, Value::Struct(fields)) => {
                let Some((index, value)) = self.branch(others, fields) else {
                    return self.value(out, layout, &Value::Null);
                };
                put_count(out, index + usize::from(null.is_some()));
                self.value(out, &others[index], value)
            }
            _ => Err(mismatch(&layout.schema, value)),
        }
    }

    /// The first branch with a value, or else the first with a default. Java prefers an earlier default, and loses the value.
    fn branch<'a>(&self, layouts: &'a [Layout], union: &'a Struct) -> Option<(usize, &'a Value)> {
        let values = union.values().iter().enumerate();
        let defaults = layouts.iter().map(|layout| self.or_default(layout, &Value::Null)).enumerate();
        values.chain(defaults).find(|(_, value)| !value.is_null())
    }

    /// Java copies the entries into a `HashMap` first.
    fn map(&self, out: &mut Vec<u8>, layout: &Layout, entries: &[(Value, Value)]) -> Written {
        let order = in_hash_order(
            entries.iter().zip(0..).map(|((key, _), index)| (key.clone(), Value::Int64(index))).collect(),
        );
        put_items(out, order.len(), &mut |out, place| {
            let (key, index) = &order[place];
            put_bytes(
                out,
                key.as_str()
                    .ok_or_else(|| Failure::bad_record("the key of a map is not a string"))?
                    .as_bytes(),
            );
            self.value(out, layout, &entries[index.as_i64().unwrap_or_default() as usize].1)
        })
    }

    fn or_default<'a>(&self, layout: &'a Layout, value: &'a Value) -> &'a Value {
        layout.schema.default.as_ref().filter(|_| value.is_null() && !self.keeps_null).unwrap_or(value)
    }
}

/// A struct that is a default has a schema without that default, so only the fields count then.
fn has_schema(fields: &Struct, schema: &Schema) -> bool {
    fields.schema() == schema || (schema.default.is_some() && fields.schema().kind == schema.kind)
}

fn symbol(out: &mut Vec<u8>, symbols: &Symbols, text: &str) -> Written {
    let position = symbols
        .positions
        .get(text)
        .ok_or_else(|| Failure::bad_record("the string is not a symbol of the enum"))?;
    put_count(out, *position);
    Ok(())
}

/// A decimal is extended by its sign.
fn fixed(out: &mut Vec<u8>, schema: &Schema, size: usize, value: &Value) -> Written {
    let unscaled = is_decimal(schema).then(|| stored(schema, value)).transpose()?;
    let Value::Bytes(bytes) = unscaled.as_ref().unwrap_or(value) else { return Err(mismatch(schema, value)) };
    if bytes.len() > size || (bytes.len() < size && unscaled.is_none()) {
        return Err(Failure::bad_record(format!("{} bytes used instead of {size}", bytes.len())));
    }
    let sign = if bytes.first().is_some_and(|first| *first >= 0x80) { 0xff } else { 0 };
    out.resize(out.len() + size - bytes.len(), sign);
    out.extend_from_slice(bytes);
    Ok(())
}
