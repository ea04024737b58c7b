//! Recognizes the encoding of a JSON text from its first four bytes, as Jackson does.

use std::borrow::Cow;

use crate::charset::Charset;

/// A byte that occurs in no valid UTF-8.
const INVALID_UTF8: u8 = 0xff;

/// Returns the text in UTF-8 without a byte order mark, or `None` if it is invalid UTF-32.
pub(super) fn in_utf8(bytes: &[u8]) -> Option<Cow<'_, [u8]>> {
    match bytes {
        // The text begins with a byte order mark.
        [0, 0, 0xfe, 0xff, rest @ ..] => utf32(rest, u32::from_be_bytes),
        [0xff, 0xfe, 0, 0, rest @ ..] => utf32(rest, u32::from_le_bytes),
        [0xfe, 0xff, _, _, ..] | [0xff, 0xfe, _, _, ..] => Some(utf16(Charset::Utf16, bytes)),
        [0xef, 0xbb, 0xbf, _, ..] => Some(bytes[3..].into()),
        // JSON begins with a character of ASCII, so the positions of the zeros show the encoding.
        [0, 0, 0, _, ..] => utf32(bytes, u32::from_be_bytes),
        [_, 0, 0, 0, ..] => utf32(bytes, u32::from_le_bytes),
        // This would be UTF-32 that is neither big-endian nor little-endian.
        [0, _, 0, 0, ..] | [0, 0, _, 0, ..] => None,
        [0, _, ..] => Some(utf16(Charset::Utf16BigEndian, bytes)),
        [_, 0, ..] => Some(utf16(Charset::Utf16LittleEndian, bytes)),
        _ => Some(bytes.into()),
    }
}

fn utf16(charset: Charset, bytes: &[u8]) -> Cow<'static, [u8]> {
    Cow::Owned(charset.decode(bytes).into_owned().into_bytes())
}

fn utf32(bytes: &[u8], read_unit: fn([u8; 4]) -> u32) -> Option<Cow<'static, [u8]>> {
    let (units, incomplete) = bytes.as_chunks::<4>();
    let text = units.iter().map(|unit| char::from_u32(read_unit(*unit))).collect::<Option<String>>()?;
    // An incomplete character at the end is an error only if the value extends to it. The scanner treats an
    // invalid byte in the same way, so such a byte replaces the character.
    let end: &[u8] = if incomplete.is_empty() { &[] } else { &[INVALID_UTF8] };
    Some(Cow::Owned([text.as_bytes(), end].concat()))
}
