//! Strings and bytes in JSON, as Jackson writes them.

use klamm_base::base64;
use klamm_base::json_string::{self, Target};

/// Appends a string with its quotation marks. Characters above U+FFFF are written as two escapes, as in Java.
pub fn write_string(out: &mut Vec<u8>, text: &str) {
    out.reserve(text.len() + 2);
    json_string::write(text, Target::Bytes, |part| out.extend_from_slice(part.as_bytes()));
}

/// Appends bytes as a string in base64.
pub(crate) fn write_base64(out: &mut Vec<u8>, bytes: &[u8]) {
    out.push(b'"');
    out.extend_from_slice(base64::encode(bytes).as_bytes());
    out.push(b'"');
}
