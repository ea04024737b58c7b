//! Recognizes the encoding of a JSON text from its first four bytes, as Jackson does.

use std::borrow::Cow;

use crate::charset::Charset;

/// The text in UTF-8, without a byte order mark; `None` if it is invalid UTF-32.
pub(super) fn in_utf8(bytes: &[u8]) -> Option<Cow<'_, [u8]>> {
    let utf16 = |charset: Charset, bytes| Some(charset.decode(bytes).into_owned().into_bytes().into());
    match bytes {
        [0, 0, 0xfe, 0xff, rest @ ..] => utf32(rest, u32::from_be_bytes),
        [0xff, 0xfe, 0, 0, rest @ ..] => utf32(rest, u32::from_le_bytes),
        [0xfe, 0xff, _, _, ..] | [0xff, 0xfe, _, _, ..] => utf16(Charset::Utf16, bytes),
        [0xef, 0xbb, 0xbf, _, ..] => Some(bytes[3..].into()),
        [0, 0, 0, _, ..] => utf32(bytes, u32::from_be_bytes),
        [_, 0, 0, 0, ..] => utf32(bytes, u32::from_le_bytes),
        [0, _, 0, 0, ..] | [0, 0, _, 0, ..] => None,
        [0, _, ..] => utf16(Charset::Utf16BigEndian, bytes),
        [_, 0, ..] => utf16(Charset::Utf16LittleEndian, bytes),
        _ => Some(bytes.into()),
    }
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> Option<Cow<'static, [u8]>> {
    let (units, rest) = bytes.as_chunks();
    let text: Option<String> = units.iter().map(|bytes| char::from_u32(unit(*bytes))).collect();
    // An incomplete character is an error only if the value needs it, and so is a byte that UTF-8 lacks.
    Some([text?.as_bytes(), if rest.is_empty() { b"" } else { b"\xff" }].concat().into())
}
