//! `SimpleHeaderConverter`, which calls the printer to write a header and the parser to read one.

use klamm_connect_api::{Bytes, ConvertFault, Converter, Failure, Role, SchemaAndValue, Settings, Value};

use super::guess::Schemas;
use super::parse::parse;
use super::print::print;

struct SimpleHeaderConverter {
    schemas: Schemas,
}

pub(crate) fn make(_: &Settings, _: Role) -> Result<Box<dyn Converter>, Failure> {
    Ok(Box::new(SimpleHeaderConverter { schemas: Schemas::new() }))
}

/// Returns the value that a constant in a setting stands for (Kafka: `Values.parseString`), or `None` if the
/// text is nested more than 100 levels deep. `1.0` becomes 1, as in the headers that consumers already read.
pub fn parse_literal(text: &str) -> Option<SchemaAndValue> {
    parse(text, &Schemas::new())
}

/// Returns the guessed value only if it is written as `text` again, so that nothing of a header is lost.
fn guess_or_text(guess: SchemaAndValue, text: &str, schemas: &Schemas) -> SchemaAndValue {
    let keeps_text = match &guess.value {
        Value::Null => false,
        Value::String(string) => **string == *text,
        value => {
            let mut written = Vec::with_capacity(text.len());
            print(&mut written, value);
            written == text.as_bytes()
        }
    };
    if keeps_text { guess } else { schemas.scalar(text.into()) }
}

impl Converter for SimpleHeaderConverter {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        if data.value.is_null() {
            return Ok(false);
        }
        print(out, &data.value);
        Ok(true)
    }

    /// What is not UTF-8 stays bytes. So does a text that is nested too deeply, as in Java.
    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::NULL) };
        if let Ok(text) = str::from_utf8(bytes)
            && let Some(guess) = parse(text, &self.schemas)
        {
            return Ok(guess_or_text(guess, text, &self.schemas));
        }
        Ok(self.schemas.scalar(Value::Bytes(bytes.clone())))
    }
}
