//! Large values that an update has not changed. Debezium writes a placeholder for them, so they are taken
//! from the stored document. A partial update could not have the offset as its version.

use klamm_base::base64;
use klamm_connect_api::{Bytes, Schema, SchemaAndValue, Struct, Type, Value};
use klamm_security::md5::md5;

/// The forms of the placeholder in all types, with and without a schema.
pub struct Placeholders(Vec<Value>);

impl Placeholders {
    /// With an empty text, no value is a placeholder.
    pub fn new(text: &str) -> Placeholders {
        if text.is_empty() {
            return Placeholders(Vec::new());
        }
        let scalars: [Value; 5] = [
            text.into(),
            Bytes::copy_from_slice(text.as_bytes()).into(),
            base64::encode(text.as_bytes()).into(),
            // Both forms of hstore.
            format!(r#"{{"{text}":"{text}"}}"#).into(),
            Value::Map(vec![(text.into(), text.into())]),
        ];
        let mut forms = scalars.to_vec();
        forms.extend(scalars.map(|scalar| Value::Array(vec![scalar])));
        forms.push(Value::Array(vec![name_uuid(text).into()]));
        forms.push(Value::Array(text.bytes().map(|byte| Value::Int32(byte.cast_signed().into())).collect()));
        forms.push(Value::Array(text.bytes().map(|byte| Value::Int64(byte.cast_signed().into())).collect()));
        Placeholders(forms)
    }

    fn contains(&self, value: &Value) -> bool {
        matches!(value, Value::String(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_))
            && self.0.contains(value)
    }

    /// The names of the fields of a row that have the placeholder.
    pub fn fields_of(&self, row: &Value) -> Vec<String> {
        match row {
            Value::Struct(fields) => {
                let unchanged = fields.iter().filter(|(_, value)| self.contains(value));
                unchanged.map(|(field, _)| field.name.to_string()).collect()
            }
            Value::Map(entries) => {
                let unchanged = entries.iter().filter(|entry| self.contains(&entry.1));
                unchanged.map(|entry| entry.0.to_string()).collect()
            }
            _ => Vec::new(),
        }
    }
}

/// Removes fields from a row.
pub fn without_fields(mut row: SchemaAndValue, names: &[String]) -> SchemaAndValue {
    if names.is_empty() {
        return row;
    }
    let is_kept = |name: &str| names.iter().all(|removed| removed != name);
    if let Value::Map(entries) = &mut row.value {
        entries.retain(|entry| entry.0.as_str().is_none_or(is_kept));
    }
    let Value::Struct(all) = &row.value else { return row };
    let kept = all.iter().filter(|(field, _)| is_kept(&field.name));
    let (fields, values) = kept.map(|(field, value)| (field.clone(), value.clone())).unzip();
    let schema = Schema::required(Type::Struct(fields));
    SchemaAndValue::new(&schema, Struct::new(schema.clone(), values))
}

/// The UUID of version 3, as Java's `UUID.nameUUIDFromBytes`.
fn name_uuid(text: &str) -> String {
    const VERSION_AND_VARIANT_MASK: u128 = (0xf << 76) | (0b11 << 62);
    const VERSION_AND_VARIANT: u128 = (3 << 76) | (0b10 << 62);
    let bits = (md5(text.as_bytes()) & !VERSION_AND_VARIANT_MASK) | VERSION_AND_VARIANT;
    let hex = format!("{bits:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
}
