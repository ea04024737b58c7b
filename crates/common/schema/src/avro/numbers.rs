//! Numbers in JSON as Java spells them.

use std::fmt::{Display, LowerExp};

use crate::document::Document;

/// Writes a number as Java's `Double.toString` and `Float.toString` do. One that is not finite becomes a string.
pub(super) fn floating<T: Copy + Display + LowerExp + Into<f64>>(number: T) -> Document {
    let wide: f64 = number.into();
    if wide.is_nan() {
        return "NaN".into();
    }
    if wide.is_infinite() {
        return if wide > 0.0 { "Infinity" } else { "-Infinity" }.into();
    }
    let is_plain = wide == 0.0 || (1e-3..1e7).contains(&wide.abs());
    let mut text = if is_plain { number.to_string() } else { format!("{number:e}").replace('e', "E") };
    if !text.contains('.') {
        text.insert_str(text.find('E').unwrap_or(text.len()), ".0");
    }
    Document::Number(text)
}

/// The value after Java has read and written it.
pub(super) fn respelled(value: &Document) -> Document {
    match value {
        Document::Number(text) if text == "-0" => 0.into(),
        Document::Number(text) if text.contains(['.', 'e', 'E']) => {
            text.parse::<f64>().map_or_else(|_| value.clone(), floating)
        }
        Document::Array(items) => Document::Array(items.iter().map(respelled).collect()),
        Document::Object(members) => {
            Document::Object(members.iter().map(|(key, value)| (key.clone(), respelled(value))).collect())
        }
        _ => value.clone(),
    }
}
