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

const NAME_REMEDY: &str = "; set scrub.invalid.names=true, or in Debezium's source \
    schema.name.adjustment.mode=avro and field.name.adjustment.mode=avro";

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
        let (text, layout) = match schema {
            Some(schema) => {
                let (json, layout) = to_avro(schema, *options)?;
                (json.to_string(), Some(layout))
            }
            None => (anything::schema_text(), None),
        };
        let refused =
            |fault, remedy| Failure::bad_record(format!("the schema is not valid in Avro: {fault}{remedy}"));
        let avro =
            klamm_schema::Schema::parse(Format::Avro, &text, &[]).map_err(|fault| refused(fault, ""))?;
        avro.check_without_defaults().map_err(|fault| refused(fault, NAME_REMEDY))?;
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

    /// Appends what follows the schema id in a record. There, the bytes of a schema that is only `bytes` have
    /// no length.
    pub(super) fn encode_payload(&self, out: &mut Vec<u8>, value: &Value) -> Written {
        let start = out.len();
        self.encode(out, value)?;
        if self.layout.as_ref().is_some_and(Layout::is_only_bytes) {
            // The length is a varint, in which all bytes but the last have their highest bit set.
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
                // The union has two branches, and this is the one that is not null.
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

    /// Appends an array, a map, a record or a union.
    fn composite(&self, out: &mut Vec<u8>, layout: &Layout, value: &Value) -> Written {
        match (&layout.form, value) {
            (Form::Array(element), Value::Array(values)) => {
                put_items(out, values.len(), &mut |out, index| self.value(out, element, &values[index]))
            }
            (Form::Map(values), Value::Map(entries)) => self.map(out, values, entries),
            (Form::Entries { fields, .. }, Value::Map(entries)) => {
                put_items(out, entries.len(), &mut |out, index| {
                    // `to_avro` always puts the key first.
                    let (key, value) = &entries[index];
                    self.value(out, &fields[0], key)?;
                    self.value(out, &fields[1], value)
                })
            }
            (Form::Record(_) | Form::Union { .. }, Value::Struct(fields))
                if !has_schema(fields, &layout.schema) =>
            {
                Err(Failure::bad_record("Mismatching struct schema"))
            }
            (Form::Record(layouts), Value::Struct(fields)) => self.record(out, layouts, fields),
            (Form::Union { null, others }, Value::Struct(fields)) => {
                let Some((index, value)) = self.branch(others, fields) else {
                    return self.value(out, layout, &Value::Null);
                };
                // `to_avro` always puts null before the other branches.
                let position = if null.is_some() { index + 1 } else { index };
                put_count(out, position);
                self.value(out, &others[index], value)
            }
            _ => Err(mismatch(&layout.schema, value)),
        }
    }

    fn record(&self, out: &mut Vec<u8>, layouts: &[Layout], fields: &Struct) -> Written {
        for ((field, value), layout) in fields.iter().zip(layouts) {
            let value = self.or_default(layout, value);
            self.value(out, layout, value).map_err(|failure| in_field(failure, field))?;
        }
        Ok(())
    }

    /// Selects the branch of a union: the first with a value, or else the first with a default. Returns its
    /// index in `layouts`, and what is written for it.
    ///
    /// Java prefers the default of an earlier branch, and so loses the value.
    fn branch<'a>(&self, layouts: &'a [Layout], union: &'a Struct) -> Option<(usize, &'a Value)> {
        let values = union.values().iter().enumerate();
        let defaults = layouts.iter().map(|layout| self.or_default(layout, &Value::Null)).enumerate();
        values.chain(defaults).find(|(_, value)| !value.is_null())
    }

    /// Appends a map in the order of a `HashMap`, because Java copies the entries into one first.
    fn map(&self, out: &mut Vec<u8>, layout: &Layout, entries: &[(Value, Value)]) -> Written {
        // Each key is ordered together with the index of its entry, so that the values need not be cloned.
        let indexed_keys =
            entries.iter().enumerate().map(|(index, (key, _))| (key.clone(), Value::Int64(index as i64)));
        let ordered = in_hash_order(indexed_keys.collect());
        put_items(out, ordered.len(), &mut |out, position| {
            let (key, index) = &ordered[position];
            let key = key.as_str().ok_or_else(|| Failure::bad_record("the key of a map is not a string"))?;
            let (_, value) = &entries[index.as_i64().unwrap_or_default() as usize];
            put_bytes(out, key.as_bytes());
            self.value(out, layout, value)
        })
    }

    /// Replaces null with the default of the schema, unless `ignore.default.for.nullables` is true.
    fn or_default<'a>(&self, layout: &'a Layout, value: &'a Value) -> &'a Value {
        match &layout.schema.default {
            Some(default) if value.is_null() && !self.keeps_null => default,
            _ => value,
        }
    }
}

/// Whether the struct has this schema. A struct that is a default has a schema without that default, so if
/// there is a default, only the fields are compared.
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

/// Appends a value of a fixed type. Bytes must have exactly `size`. A decimal may be shorter, and is extended
/// by its sign.
fn fixed(out: &mut Vec<u8>, schema: &Schema, size: usize, value: &Value) -> Written {
    let unscaled = if is_decimal(schema) { Some(stored(schema, value)?) } else { None };
    let Value::Bytes(bytes) = unscaled.as_ref().unwrap_or(value) else { return Err(mismatch(schema, value)) };
    let fits = if unscaled.is_some() { bytes.len() <= size } else { bytes.len() == size };
    if !fits {
        return Err(Failure::bad_record(format!("{} bytes used instead of {size}", bytes.len())));
    }
    let sign = if bytes.first().is_some_and(|first| *first >= 0x80) { 0xff } else { 0 };
    out.resize(out.len() + size - bytes.len(), sign);
    out.extend_from_slice(bytes);
    Ok(())
}
