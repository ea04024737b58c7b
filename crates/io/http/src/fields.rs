//! Names and values of header fields in requests and responses.

use hyper::header::{HeaderName, HeaderValue};

/// Whether a text may be the name of a field.
pub fn is_field_name(text: &str) -> bool {
    HeaderName::from_bytes(text.as_bytes()).is_ok()
}

/// A value from any text. Control characters become spaces, because a line feed would begin another field.
pub fn value(text: &str) -> HeaderValue {
    let text = text.replace(char::is_control, " ");
    HeaderValue::from_bytes(text.as_bytes()).expect("only control characters are invalid")
}
