//! The values that Debezium writes for a large value that an update has not changed. The source for PostgreSQL
//! writes them, and the sinks must recognise them.

use bytes::Bytes;
use klamm_base::base64;
use md5::{Digest, Md5};

use crate::data::Value;

/// The version of UUIDs that are derived from a name with MD5.
const NAME_UUID_VERSION: u128 = 3;

/// All forms of the placeholder: one for each type that has it, and those that JSON without a schema turns
/// them into.
pub struct Placeholders(Vec<Value>);

impl Placeholders {
    /// With an empty text, no value counts as a placeholder.
    pub fn new(text: &str) -> Placeholders {
        if text.is_empty() {
            return Placeholders(Vec::new());
        }
        let scalars: [Value; 5] = [
            text.into(),
            Bytes::copy_from_slice(text.as_bytes()).into(),
            // Bytes in JSON without a schema.
            base64::encode(text.as_bytes()).into(),
            // Both forms of hstore.
            format!(r#"{{"{text}":"{text}"}}"#).into(),
            Value::Map(vec![(text.into(), text.into())]),
        ];
        let mut all = scalars.to_vec();
        // An array has the placeholder as its only element, and an array of UUIDs has one that is derived
        // from it.
        all.extend(scalars.map(|scalar| Value::Array(vec![scalar])));
        all.push(Value::Array(vec![name_uuid(text.as_bytes()).into()]));
        // An array of integers has one element for each byte.
        all.push(Value::Array(text.bytes().map(|byte| Value::Int32(byte.cast_signed().into())).collect()));
        all.push(Value::Array(text.bytes().map(|byte| Value::Int64(byte.cast_signed().into())).collect()));
        Placeholders(all)
    }

    pub fn contains(&self, value: &Value) -> bool {
        matches!(value, Value::String(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_))
            && self.0.contains(value)
    }
}

/// The UUID of a name, as Java's `UUID.nameUUIDFromBytes` makes it.
pub fn name_uuid(name: &[u8]) -> String {
    uuid_text(u128::from_be_bytes(Md5::digest(name).into()), NAME_UUID_VERSION)
}

/// The text of a UUID of this version, with the other bits from `bits`.
pub fn uuid_text(bits: u128, version: u128) -> String {
    const VERSION_SHIFT: u32 = 76;
    const VARIANT_SHIFT: u32 = 62;
    const RESERVED_BITS: u128 = (0xf << VERSION_SHIFT) | (0b11 << VARIANT_SHIFT);
    const RFC_VARIANT: u128 = 0b10 << VARIANT_SHIFT;
    let uuid = (bits & !RESERVED_BITS) | (version << VERSION_SHIFT) | RFC_VARIANT;
    let digits = format!("{uuid:032x}");
    [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_placeholder_is_known_in_each_type() {
        let placeholders = Placeholders::new("__debezium_unavailable_value");
        assert!(placeholders.contains(&Value::Array(vec!["b68a35a7-17ad-35b3-af2a-ae46edb4545a".into()])));
        assert!(placeholders.contains(&Bytes::from("__debezium_unavailable_value").into()));
        assert!(!placeholders.contains(&"__debezium_unavailable_value ".into()));
        assert!(Placeholders::new("ab").contains(&Value::Array(vec![97.into(), 98.into()])));
        assert!(!Placeholders::new("").contains(&"".into()));
    }
}
