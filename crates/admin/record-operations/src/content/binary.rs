//! Bytes as text, and back.

use klamm_base::base64;
use klamm_base::text::QuotedChar;
use klamm_operations::{Fault, Result};

/// The bytes, if they are UTF-8 with no other control characters than those of log lines.
pub fn as_text(bytes: &[u8]) -> Option<&str> {
    let is_binary = |byte: &u8| matches!(byte, 0..=8 | 0x0b..=0x0c | 0x0e..=0x1a | 0x1c..=0x1f | 0x7f);
    str::from_utf8(bytes).ok().filter(|_| !bytes.iter().any(is_binary))
}

pub fn to_hex(bytes: &[u8]) -> String {
    let digit = |value: u8| char::from(b"0123456789abcdef"[usize::from(value)]);
    let mut hex = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        hex.push(digit(byte >> 4));
        hex.push(digit(byte & 15));
    }
    hex
}

pub fn to_base64(bytes: &[u8]) -> String {
    base64::encode(bytes)
}

/// Accepts `0x` in front, and spaces, colons or the hyphens of a UUID between the digits.
///
/// # Errors
/// Other characters, or an odd number of digits.
pub fn from_hex(text: &str) -> Result<Vec<u8>> {
    let text = text.trim().trim_start_matches("0x");
    let digits = text.chars().filter(|c| !c.is_whitespace() && !matches!(c, ':' | '-')).map(|c| {
        let digit = c.to_digit(16).map(|digit| digit as u8);
        digit.ok_or_else(|| Fault::invalid(format!("{} is not a hex digit", QuotedChar(c))))
    });
    match digits.collect::<Result<Vec<u8>>>()?.as_chunks() {
        (pairs, []) => Ok(pairs.iter().map(|[high, low]| (high << 4) | low).collect()),
        _ => Err(Fault::invalid("the number of hex digits is odd")),
    }
}

/// Accepts both alphabets and line breaks, with or without padding.
///
/// # Errors
/// The text is not base64.
pub fn from_base64(text: &str) -> Result<Vec<u8>> {
    let mut digits = text.replace('+', "-").replace('/', "_");
    digits.retain(|digit| !digit.is_ascii_whitespace() && digit != '=');
    base64::decode_url(&digits).ok_or_else(|| Fault::invalid("the text is not base64"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_are_read_as_people_paste_them() {
        let all: Vec<u8> = (0..=255).collect();
        assert_eq!(from_hex(&to_hex(&all)).unwrap(), all);
        assert_eq!(from_base64(&to_base64(&all)).unwrap(), all);
        assert_eq!(from_hex(" 0xDE:ad be-ef\r\n").unwrap(), [0xde, 0xad, 0xbe, 0xef]);
        assert_eq!(from_base64("-_\n8").unwrap(), [0xfb, 0xff]);
        assert!(from_hex("abc").is_err() && from_hex("é1").is_err() && from_base64("a!").is_err());
    }
}
