//! The converter around the parser and the printer.

use klamm_connect_api::{Bytes, ConvertFault, Converter, Failure, Role, SchemaAndValue, Settings, Value};

use super::guess::Schemas;
use super::parse::parse;
use super::print::print;
use crate::charset::utf8;

struct SimpleHeaderConverter(Schemas);

pub(crate) fn make(_: &Settings, _: Role) -> Result<Box<dyn Converter>, Failure> {
    Ok(Box::new(SimpleHeaderConverter(Schemas::new())))
}

/// The value that a header with this text has (Kafka: `Values.parseString`); `None` if it has more than 100 levels.
pub fn parse_literal(text: &str) -> Option<SchemaAndValue> {
    parse(text, &Schemas::new())
}

impl Converter for SimpleHeaderConverter {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        if !data.value.is_null() {
            print(out, &data.value);
        }
        Ok(!data.value.is_null())
    }

    /// A text that is nested too deeply stays bytes, as it does in Java when the stack overflows.
    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        Ok(parse(&utf8(bytes), &self.0).unwrap_or_else(|| self.0.scalar(Value::Bytes(bytes.clone()))))
    }
}
