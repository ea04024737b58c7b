//! Converts the binary encoding to Avro's JSON encoding, as Java's `JsonEncoder` prints it, or with readable
//! logical types.

use std::fmt::{Display, Write};

use super::binary::{DataFault, Input, VALUE_STEPS, budget_for};
use super::numbers::floating;
use super::typed::logical::uuid_text;
use super::types::{Id, Kind, Record, Type, Types};
use crate::budget::Budget;
use crate::document::Quoted;
use crate::readable::{VARIABLE_DECIMAL, shown_decimal, time_text};

type Decoding = Result<(), DataFault>;

/// Bytes after the value are ignored, as in Java.
pub(super) fn to_json(
    types: &Types,
    root: Id,
    payload: &[u8],
    is_readable: bool,
) -> Result<String, DataFault> {
    let budget = budget_for(payload.len());
    let mut decoder = Decoder { types, input: Input(payload), budget, is_readable, out: String::new() };
    decoder.value(root)?;
    Ok(decoder.out)
}

pub(super) fn latin1(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

/// The JSON of the next value, if it has a logical type that can be shown.
fn readable(of: &Type, input: &mut Input<'_>) -> Option<String> {
    let property = |name: &str| of.properties.iter().find(|(key, _)| key == name).map(|(_, value)| value);
    let name = property("logicalType").or_else(|| property("connect.name"))?.as_str()?;
    let mut bytes = || if let Kind::Fixed(size) = of.kind { input.take(size) } else { input.bytes() }.ok();
    match (&of.kind, name) {
        (Kind::Bytes | Kind::Fixed(_), "decimal") => {
            shown_decimal(bytes()?, property("scale").map_or(Some(0), |scale| scale.as_i64())?)
        }
        (Kind::Bytes, "big-decimal") => {
            let mut inner = Input(bytes()?);
            shown_decimal(inner.bytes().ok()?, inner.long().ok()?)
        }
        _ if of.is_binary_uuid() => Some(Quoted(&uuid_text(bytes()?).ok()?).to_string()),
        (Kind::Record(record), VARIABLE_DECIMAL)
            if record.fields.iter().map(|it| &*it.name).eq(["scale", "value"]) =>
        {
            let scale = input.int().ok()?;
            shown_decimal(input.bytes().ok()?, scale.into())
        }
        (Kind::Int | Kind::Long, _) => Some(Quoted(&time_text(name, input.long().ok()?)?).to_string()),
        _ => None,
    }
}

struct Decoder<'a> {
    types: &'a Types,
    input: Input<'a>,
    budget: Budget,
    is_readable: bool,
    out: String,
}

impl Decoder<'_> {
    fn value(&mut self, id: Id) -> Decoding {
        self.budget.spend(VALUE_STEPS)?;
        let mut input = Input(self.input.0);
        if self.is_readable
            && let Some(json) = readable(&self.types[id], &mut input)
        {
            self.input = input;
            self.out.push_str(&json);
            return Ok(self.budget.spend(json.len())?);
        }
        self.budget.enter()?;
        match &self.types[id].kind {
            Kind::Null => self.put("null"),
            Kind::Boolean => self.input.boolean().map(|value| self.put(value))?,
            Kind::Int => self.input.int().map(|number| self.put(number))?,
            Kind::Long => self.input.long().map(|number| self.put(number))?,
            Kind::Float => self.input.array().map(|bytes| self.put(floating(f32::from_le_bytes(bytes))))?,
            Kind::Double => self.input.array().map(|bytes| self.put(floating(f64::from_le_bytes(bytes))))?,
            Kind::Bytes => self.input.bytes().map(|bytes| self.put(Quoted(&latin1(bytes))))?,
            Kind::Fixed(size) => self.input.take(*size).map(|bytes| self.put(Quoted(&latin1(bytes))))?,
            Kind::String => self.string()?,
            Kind::Enum(of) => self.symbol(&of.symbols)?,
            Kind::Array(items) => self.blocks(*items, false)?,
            Kind::Map(values) => self.blocks(*values, true)?,
            Kind::Union(branches) => self.union(branches)?,
            Kind::Record(record) => self.record(record)?,
        }
        self.budget.leave();
        Ok(())
    }

    fn put(&mut self, text: impl Display) {
        // Writing to a string cannot fail.
        let _ = write!(self.out, "{text}");
    }

    fn string(&mut self) -> Decoding {
        self.input.bytes().map(|bytes| self.put(Quoted(&String::from_utf8_lossy(bytes))))
    }

    /// Text from the schema, which takes no bytes of the input.
    fn name(&mut self, name: &str) -> Decoding {
        self.budget.spend(name.len())?;
        self.put(Quoted(name));
        Ok(())
    }

    fn symbol(&mut self, symbols: &[String]) -> Decoding {
        let position = self.input.position(symbols.len(), "symbol of the enum")?;
        self.name(&symbols[position])
    }

    fn blocks(&mut self, element: Id, has_keys: bool) -> Decoding {
        self.out.push(if has_keys { '{' } else { '[' });
        let mut position = 0;
        while let count @ 1.. = self.input.block()? {
            for _ in 0..count {
                self.out.extend((position > 0).then_some(','));
                if has_keys {
                    self.string()?;
                    self.out.push(':');
                }
                self.value(element).map_err(|fault| fault.within(position))?;
                position += 1;
            }
        }
        self.out.push(if has_keys { '}' } else { ']' });
        Ok(())
    }

    fn union(&mut self, branches: &[Id]) -> Decoding {
        let branch = branches[self.input.position(branches.len(), "type of the union")?];
        if matches!(self.types[branch].kind, Kind::Null) {
            return self.value(branch);
        }
        self.out.push('{');
        self.name(self.types[branch].label())?;
        self.out.push(':');
        self.value(branch)?;
        self.out.push('}');
        Ok(())
    }

    fn record(&mut self, record: &Record) -> Decoding {
        self.out.push('{');
        for (position, field) in record.fields.iter().enumerate() {
            self.out.extend((position > 0).then_some(','));
            self.name(&field.name)?;
            self.out.push(':');
            self.value(field.type_id).map_err(|fault| fault.within(&field.name))?;
        }
        self.out.push('}');
        Ok(())
    }
}
