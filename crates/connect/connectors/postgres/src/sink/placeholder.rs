//! The values that Debezium writes for a TOAST value that an update has not changed.

use klamm_base::base64;
use klamm_connect_api::{Bytes, Value};
use klamm_security::md5::md5;

/// All forms of the placeholder: one for each type that has it, and those that JSON without a schema turns
/// them into.
pub struct Placeholders(Vec<Value>);

impl Placeholders {
    /// With an empty text, no value counts as a placeholder.
    pub fn new(text: &str) -> Placeholders {
        if text.is_empty() {
            return Placeholders(Vec::new());
        }
        // A text, bytes, and bytes in JSON without a schema.
        let scalars: [Value; 3] = [
            text.into(),
            Bytes::copy_from_slice(text.as_bytes()).into(),
            base64::encode(text.as_bytes()).into(),
        ];
        let mut all = scalars.to_vec();
        // An array has the placeholder as its only element, and an array of UUIDs has one that is derived
        // from it.
        for scalar in scalars {
            all.push(Value::Array(vec![scalar]));
        }
        all.push(Value::Array(vec![Value::from(name_uuid(text))]));
        // An array of integers has one element for each byte.
        all.push(Value::Array(text.bytes().map(|byte| Value::Int32(byte.cast_signed().into())).collect()));
        all.push(Value::Array(text.bytes().map(|byte| Value::Int64(byte.cast_signed().into())).collect()));
        // Both forms of hstore.
        all.push(Value::Map(vec![(text.into(), text.into())]));
        all.push(format!(r#"{{"{text}":"{text}"}}"#).into());
        Placeholders(all)
    }

    pub fn contains(&self, value: &Value) -> bool {
        matches!(value, Value::String(_) | Value::Bytes(_) | Value::Array(_) | Value::Map(_))
            && self.0.contains(value)
    }
}

/// The UUID of version 3, as Java's `UUID.nameUUIDFromBytes`.
fn name_uuid(text: &str) -> String {
    const VERSION_AND_VARIANT_MASK: u128 = (0xf << 76) | (0b11 << 62);
    const VERSION_AND_VARIANT: u128 = (3 << 76) | (0b10 << 62);
    let bits = (md5(text.as_bytes()) & !VERSION_AND_VARIANT_MASK) | VERSION_AND_VARIANT;
    let hex = format!("{bits:032x}");
    [&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-")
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
