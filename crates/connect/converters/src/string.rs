//! Kafka's `StringConverter`.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Bytes, ConvertFault, Converter, Failure, Role, Schema, SchemaAndValue, Setting, Settings, Type, Value,
};

use crate::binary::CONVERTER_TYPE;
use crate::charset::Charset;

const CHARSETS: &str = "Klamm supports only UTF-8, UTF-16, UTF-16BE, UTF-16LE, US-ASCII, ISO-8859-1";

const ENCODING: Setting = Setting::string("converter.encoding")
    .default("UTF-8")
    .rule(Rule::Custom(|name| Charset::named(name).is_none().then(|| CHARSETS.to_owned())))
    .doc("The character set of the bytes in Kafka.");

pub(crate) const SETTINGS: &[Setting] = &[
    ENCODING,
    CONVERTER_TYPE,
    Setting::string("key.serializer.encoding").unsupported(),
    Setting::string("key.deserializer.encoding").unsupported(),
    Setting::string("value.serializer.encoding").unsupported(),
    Setting::string("value.deserializer.encoding").unsupported(),
];

struct StringConverter {
    charset: Charset,
    schema: Schema,
}

pub(crate) fn make(settings: &Settings, _: Role) -> Result<Box<dyn Converter>, Failure> {
    let charset = Charset::named(settings.text(&ENCODING)).ok_or_else(|| Failure::fatal(CHARSETS))?;
    Ok(Box::new(StringConverter { charset, schema: Schema::optional(Type::String) }))
}

impl Converter for StringConverter {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        match &data.value {
            Value::Null => return Ok(false),
            Value::String(text) => self.charset.encode(text, out),
            other => self.charset.encode(&other.to_string(), out),
        }
        Ok(true)
    }

    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let value = match bytes {
            Some(bytes) => Value::from(&*self.charset.decode(bytes)),
            None => Value::Null,
        };
        Ok(SchemaAndValue::new(&self.schema, value))
    }
}
