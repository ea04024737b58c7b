//! The converters for bytes, booleans and numbers. Numbers are big-endian.

use klamm_connect_api::{
    Bytes, ConvertFault, Converter, Failure, Role, Schema, SchemaAndValue, Setting, Settings, Type, Value,
};

use crate::logical::{is_scalar_of, mismatch};

pub(crate) const CONVERTER_TYPE: Setting = Setting::string("converter.type")
    .no_effect("the worker decides which part of a record a converter is for");

pub(crate) const SETTINGS: &[Setting] = &[CONVERTER_TYPE];

/// The bits of Java's `Double.NaN`.
const CANONICAL_NAN: u64 = 0x7ff8_0000_0000_0000;

type Make = fn(&Settings, Role) -> Result<Box<dyn Converter>, Failure>;

pub(crate) const CLASSES: [(&str, Make); 7] = [
    ("org.apache.kafka.connect.converters.ByteArrayConverter", |_, _| binary(Type::Bytes)),
    ("org.apache.kafka.connect.converters.BooleanConverter", |_, _| binary(Type::Boolean)),
    ("org.apache.kafka.connect.converters.ShortConverter", |_, _| binary(Type::Int16)),
    ("org.apache.kafka.connect.converters.IntegerConverter", |_, _| binary(Type::Int32)),
    ("org.apache.kafka.connect.converters.LongConverter", |_, _| binary(Type::Int64)),
    ("org.apache.kafka.connect.converters.FloatConverter", |_, _| binary(Type::Float32)),
    ("org.apache.kafka.connect.converters.DoubleConverter", |_, _| binary(Type::Float64)),
];

/// The converter for one of the types in [`CLASSES`].
struct BinaryConverter {
    /// The schema of all values that are read. It is optional, because a key or a value can be missing.
    schema: Schema,
}

fn binary(kind: Type) -> Result<Box<dyn Converter>, Failure> {
    Ok(Box::new(BinaryConverter { schema: Schema::optional(kind) }))
}

impl Converter for BinaryConverter {
    fn encode(&mut self, _: &str, data: &SchemaAndValue, out: &mut Vec<u8>) -> Result<bool, ConvertFault> {
        let kind = &self.schema.kind;
        // Java's converters for numbers ignore the schema.
        let checks_schema = matches!(kind, Type::Bytes | Type::Boolean);
        if checks_schema
            && let Some(schema) = &data.schema
            && schema.kind != *kind
        {
            let message = format!(
                "the schema has the type {}, and the converter writes {}",
                schema.kind.name(),
                kind.name()
            );
            return Err(Failure::bad_record(message).into());
        }
        match &data.value {
            Value::Null => return Ok(false),
            value if !is_scalar_of(kind, value) => return Err(mismatch(&self.schema, value).into()),
            value => write(out, value),
        }
        Ok(true)
    }

    fn decode(&mut self, _: &str, bytes: Option<&Bytes>) -> Result<SchemaAndValue, ConvertFault> {
        let kind = &self.schema.kind;
        let Some(bytes) = bytes else { return Ok(SchemaAndValue::new(&self.schema, Value::Null)) };
        let Some(value) = read(kind, bytes) else {
            let message = format!("these {} bytes are not a value of the type {}", bytes.len(), kind.name());
            return Err(Failure::bad_record(message).into());
        };
        Ok(SchemaAndValue::new(&self.schema, value))
    }
}

fn write(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Bytes(bytes) => out.extend_from_slice(bytes),
        Value::Boolean(flag) => out.push((*flag).into()),
        Value::Int16(number) => out.extend(number.to_be_bytes()),
        Value::Int32(number) => out.extend(number.to_be_bytes()),
        Value::Int64(number) => out.extend(number.to_be_bytes()),
        Value::Float32(number) => out.extend(number.to_be_bytes()),
        // Kafka writes every NaN of this size with the same bits.
        Value::Float64(number) if number.is_nan() => out.extend(CANONICAL_NAN.to_be_bytes()),
        Value::Float64(number) => out.extend(number.to_be_bytes()),
        _ => {}
    }
}

/// Returns `None` if the length does not fit the type, or if a boolean is neither 0 nor 1.
fn read(kind: &Type, bytes: &Bytes) -> Option<Value> {
    Some(match (kind, &bytes[..]) {
        (Type::Bytes, _) => Value::Bytes(bytes.clone()),
        (Type::Boolean, [flag @ (0 | 1)]) => Value::Boolean(*flag == 1),
        (Type::Int16, bytes) => i16::from_be_bytes(bytes.try_into().ok()?).into(),
        (Type::Int32, bytes) => i32::from_be_bytes(bytes.try_into().ok()?).into(),
        (Type::Int64, bytes) => i64::from_be_bytes(bytes.try_into().ok()?).into(),
        (Type::Float32, bytes) => f32::from_be_bytes(bytes.try_into().ok()?).into(),
        (Type::Float64, bytes) => f64::from_be_bytes(bytes.try_into().ok()?).into(),
        _ => return None,
    })
}
