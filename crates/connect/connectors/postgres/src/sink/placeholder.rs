//! The values that Debezium writes for a TOAST value that an update has not changed.

use klamm_base::base64;
use klamm_connect_api::{Bytes, Value};
use klamm_security::md5::md5;

/// The placeholder in each type that has one, also as JSON without a schema returns it.
pub struct Placeholders(Vec<Value>);

impl Placeholders {
    /// An empty text is no placeholder.
    pub fn new(text: &str) -> Placeholders {
        if text.is_empty() {
            return Placeholders(Vec::new());
        }
        let single: [Value; 3] = [
            text.into(),
            Bytes::copy_from_slice(text.as_bytes()).into(),
            base64::encode(text.as_bytes()).into(),
        ];
        let mut all = single.to_vec();
        all.extend(single.into_iter().chain([name_uuid(text).into()]).map(|value| Value::Array(vec![value])));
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
    let hex = format!("{:032x}", md5(text.as_bytes()) & !(0xf << 76 | 0x3 << 62) | 0x3 << 76 | 0x2 << 62);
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
