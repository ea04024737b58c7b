//! `SimpleHeaderConverter`, which calls the printer to write a header and the parser to read one.

use klamm_connect_api::{Bytes, ConvertFault, Converter, Failure, Role, SchemaAndValue, Settings, Value};

use super::guess::Schemas;
use super::parse::parse;
use super::print::print;
use crate::charset::utf8;

struct SimpleHeaderConverter {
    schemas: Schemas,
}

pub(crate) fn make(_: &Settings, _: Role) -> Result<Box<dyn Converter>, Failure> {
    Ok(Box::new(SimpleHeaderConverter { schemas: Schemas::new() }))
}

/// Returns the value that a header with this text has (Kafka: `Values.parseString`), or `None` if the text is
/// nested more than 100 levels deep.
pub fn parse_literal(text: &str) -> Option<SchemaAndValue> {
    parse(text, &Schemas::new())
}

impl Converter for SimpleHeaderConverter {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        if data.value.is_null() {
            return Ok(false);
        }
        print(out, &data.value);
        Ok(true)
    }

    /// A text that is nested too deeply stays bytes, as it does in Java when the stack overflows.
    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        let parsed = parse(&utf8(bytes), &self.schemas);
        Ok(parsed.unwrap_or_else(|| self.schemas.scalar(Value::Bytes(bytes.clone()))))
    }
}
