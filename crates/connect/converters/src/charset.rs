//! The character sets that every Java has, with Java's replacements for invalid bytes and missing characters.

use std::borrow::Cow;
use std::char::REPLACEMENT_CHARACTER;

const BYTE_ORDER_MARK: u16 = 0xfeff;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Charset {
    Utf8,
    Ascii,
    Latin1,
    /// Big-endian, unless a byte order mark says otherwise. The mark is written.
    Utf16,
    Utf16BigEndian,
    Utf16LittleEndian,
}

impl Charset {
    /// Finds a character set by its name or a common alias, ignoring case.
    pub fn named(name: &str) -> Option<Charset> {
        Some(match name.to_ascii_uppercase().as_str() {
            "UTF-8" | "UTF8" => Charset::Utf8,
            "US-ASCII" | "ASCII" => Charset::Ascii,
            "ISO-8859-1" | "ISO8859-1" | "ISO8859_1" | "ISO_8859_1" | "LATIN1" => Charset::Latin1,
            "UTF-16" | "UTF16" | "UTF_16" => Charset::Utf16,
            "UTF-16BE" | "UTF_16BE" => Charset::Utf16BigEndian,
            "UTF-16LE" | "UTF_16LE" => Charset::Utf16LittleEndian,
            _ => return None,
        })
    }

    /// Appends the bytes of `text`. A character that the set lacks becomes a question mark.
    pub fn encode(self, text: &str, out: &mut Vec<u8>) {
        match self {
            Charset::Utf8 => out.extend_from_slice(text.as_bytes()),
            Charset::Ascii => encode_single_bytes(text, '\x7f', out),
            Charset::Latin1 => encode_single_bytes(text, '\u{ff}', out),
            Charset::Utf16 | Charset::Utf16BigEndian => {
                if self == Charset::Utf16 && !text.is_empty() {
                    out.extend(BYTE_ORDER_MARK.to_be_bytes());
                }
                out.extend(text.encode_utf16().flat_map(u16::to_be_bytes));
            }
            Charset::Utf16LittleEndian => out.extend(text.encode_utf16().flat_map(u16::to_le_bytes)),
        }
    }

    /// Returns the text of `bytes`. Invalid bytes become U+FFFD.
    pub fn decode(self, bytes: &[u8]) -> Cow<'_, str> {
        let ascii = |byte: &u8| if byte.is_ascii() { char::from(*byte) } else { REPLACEMENT_CHARACTER };
        match (self, bytes) {
            (Charset::Utf8, _) => utf8(bytes),
            (Charset::Ascii, _) => bytes.iter().map(ascii).collect(),
            (Charset::Latin1, _) => bytes.iter().copied().map(char::from).collect(),
            (Charset::Utf16, [0xff, 0xfe, rest @ ..]) => utf16(rest, u16::from_le_bytes).into(),
            (Charset::Utf16, [0xfe, 0xff, rest @ ..]) => utf16(rest, u16::from_be_bytes).into(),
            (Charset::Utf16 | Charset::Utf16BigEndian, _) => utf16(bytes, u16::from_be_bytes).into(),
            (Charset::Utf16LittleEndian, _) => utf16(bytes, u16::from_le_bytes).into(),
        }
    }
}

/// Appends one byte for each character. `highest` is the last character that the set has.
fn encode_single_bytes(text: &str, highest: char, out: &mut Vec<u8>) {
    out.extend(text.chars().map(|character| if character <= highest { character as u8 } else { b'?' }));
}

/// Decodes UTF-8 as Java does. Unlike `String::from_utf8_lossy`, it replaces an encoded surrogate by one
/// character, and not by one for each byte.
pub(crate) fn utf8(mut bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    while let Some(chunk) = bytes.utf8_chunks().next() {
        text.push_str(chunk.valid());
        if !chunk.invalid().is_empty() {
            text.push(REPLACEMENT_CHARACTER);
        }
        bytes = match &bytes[chunk.valid().len()..] {
            // The three bytes of a surrogate, or its first two, are skipped together.
            [0xed, 0xa0..=0xbf, 0x80..=0xbf, rest @ ..] | [0xed, 0xa0..=0xbf, rest @ ..] => rest,
            rest => &rest[chunk.invalid().len()..],
        };
    }
    text.into()
}

/// Decodes UTF-16. A high surrogate that no low one follows is replaced together with the unit after it.
fn utf16(mut bytes: &[u8], read_unit: fn([u8; 2]) -> u16) -> String {
    let mut text = String::with_capacity(bytes.len());
    while !bytes.is_empty() {
        let (pairs, _) = bytes.as_chunks::<2>();
        let mut units = pairs.iter().copied().map(read_unit).peekable();
        let is_high_surrogate = matches!(units.peek(), Some(0xd800..0xdc00));
        let character = char::decode_utf16(units).next().and_then(Result::ok);
        text.push(character.unwrap_or(REPLACEMENT_CHARACTER));
        let length = if is_high_surrogate { 4 } else { 2 };
        bytes = bytes.get(length..).unwrap_or_default();
    }
    text
}
