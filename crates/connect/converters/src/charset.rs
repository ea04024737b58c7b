//! The character sets that every Java has, with Java's replacements for invalid bytes and missing characters.

use std::borrow::Cow;
use std::char::REPLACEMENT_CHARACTER;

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
    /// By its name or a common alias, in any case.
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

    pub fn encode(self, text: &str, out: &mut Vec<u8>) {
        let narrow = |last: char| text.chars().map(move |it| if it <= last { it as u8 } else { b'?' });
        match self {
            Charset::Utf8 => out.extend_from_slice(text.as_bytes()),
            Charset::Ascii => out.extend(narrow('\x7f')),
            Charset::Latin1 => out.extend(narrow('\u{ff}')),
            Charset::Utf16 | Charset::Utf16BigEndian => {
                let mark = (self == Charset::Utf16 && !text.is_empty()).then_some(0xfeff);
                out.extend(mark.into_iter().chain(text.encode_utf16()).flat_map(u16::to_be_bytes));
            }
            Charset::Utf16LittleEndian => out.extend(text.encode_utf16().flat_map(u16::to_le_bytes)),
        }
    }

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

/// Unlike `String::from_utf8_lossy`, it replaces an encoded surrogate by one character.
pub(crate) fn utf8(mut bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    while let Some(chunk) = bytes.utf8_chunks().next() {
        text.push_str(chunk.valid());
        text.extend((!chunk.invalid().is_empty()).then_some(REPLACEMENT_CHARACTER));
        bytes = match &bytes[chunk.valid().len()..] {
            [0xed, 0xa0..=0xbf, 0x80..=0xbf, rest @ ..] | [0xed, 0xa0..=0xbf, rest @ ..] => rest,
            rest => &rest[chunk.invalid().len()..],
        };
    }
    text.into()
}

/// A high surrogate is replaced together with what follows it, if that is not a low one.
fn utf16(mut bytes: &[u8], unit: fn([u8; 2]) -> u16) -> String {
    let mut text = String::with_capacity(bytes.len());
    while !bytes.is_empty() {
        let mut units = bytes.as_chunks().0.iter().copied().map(unit).peekable();
        let length = if matches!(units.peek(), Some(0xd800..0xdc00)) { 4 } else { 2 };
        text.push(char::decode_utf16(units).next().and_then(Result::ok).unwrap_or(REPLACEMENT_CHARACTER));
        bytes = bytes.get(length..).unwrap_or_default();
    }
    text
}
