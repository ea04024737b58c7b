//! Reads strings in JSON as Jackson does: escapes, UTF-8 with overlong forms, and base64.

use std::borrow::Cow;
use std::ops::Range;

use klamm_base::base64;

/// In UTF-16, a character above U+FFFF is a high surrogate followed by a low one.
const HIGH_SURROGATES: Range<u32> = 0xd800..0xdc00;
const LOW_SURROGATES: Range<u32> = 0xdc00..0xe000;

/// Returns the number of bytes before the first quotation mark, backslash, control character or byte outside
/// ASCII.
///
/// It tests eight bytes at a time, as one number in which each byte of interest gets its highest bit set.
#[inline]
pub(super) fn plain_length(bytes: &[u8]) -> usize {
    // A multiplication by this constant repeats a byte eight times.
    const ONES: u64 = 0x0101_0101_0101_0101;
    const HIGHEST_BITS: u64 = ONES * 0x80;

    let (words, rest) = bytes.as_chunks::<8>();
    for (index, word) in words.iter().enumerate() {
        // A byte outside ASCII has its highest bit set already.
        let word = u64::from_le_bytes(*word);
        // A subtraction sets the highest bit of a byte that is smaller than what is subtracted. Its borrow
        // changes only later bytes, so the first byte that is found is the right one.
        let controls = word.wrapping_sub(ONES * 0x20);
        // XOR turns the wanted byte into zero, which is the only byte that is smaller than one.
        let equal_to = |byte: u8| (word ^ (ONES * u64::from(byte))).wrapping_sub(ONES);
        let found = (word | controls | equal_to(b'"') | equal_to(b'\\')) & HIGHEST_BITS;
        if found != 0 {
            return index * 8 + found.trailing_zeros() as usize / 8;
        }
    }
    let is_plain = |byte: &&u8| matches!(byte, 0x20..0x80) && !matches!(byte, b'"' | b'\\');
    words.len() * 8 + rest.iter().take_while(is_plain).count()
}

/// Reads the escape, or the character outside ASCII, at the beginning of `bytes`. Returns its code and its
/// length in bytes, or `None` if there is no valid one.
pub(super) fn special(bytes: &[u8]) -> Option<(u32, usize)> {
    match *bytes {
        [b'\\', b'u', a, b, c, d, ..] => {
            let mut code: u32 = 0;
            for digit in [a, b, c, d] {
                code = (code << 4) | char::from(digit).to_digit(16)?;
            }
            Some((code, 6))
        }
        [b'\\', letter, ..] => Some((u32::from(escaped_byte(letter)?), 2)),
        // This is a surrogate in UTF-8, which is invalid.
        [0xed, 0xa0..=0xbf, ..] => None,
        [first @ 0xc0..0xe0, ..] => multi_byte_character(bytes, first & 0x1f, 2),
        [first @ 0xe0..0xf0, ..] => multi_byte_character(bytes, first & 0x0f, 3),
        [first @ 0xf0..0xf8, ..] => multi_byte_character(bytes, first & 0x07, 4),
        _ => None,
    }
}

/// Returns the byte that a backslash and `letter` stand for.
fn escaped_byte(letter: u8) -> Option<u8> {
    match letter {
        b'"' | b'\\' | b'/' => Some(letter),
        b'b' => Some(0x08),
        b'f' => Some(0x0c),
        b'n' => Some(b'\n'),
        b'r' => Some(b'\r'),
        b't' => Some(b'\t'),
        _ => None,
    }
}

/// Returns the code and the `length` of a character in UTF-8. Its first byte has given `first_bits`, and each
/// further byte adds six bits.
fn multi_byte_character(bytes: &[u8], first_bits: u8, length: usize) -> Option<(u32, usize)> {
    let mut code = u32::from(first_bits);
    for &byte in bytes.get(1..length)? {
        let is_continuation = byte & 0xc0 == 0x80;
        if !is_continuation {
            return None;
        }
        code = (code << 6) | u32::from(byte & 0x3f);
    }
    Some((code, length))
}

/// Decodes the bytes between the quotation marks of a valid string. A code outside Unicode becomes U+FFFD.
pub(super) fn unescaped(mut bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes)
        && !text.contains('\\')
    {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    loop {
        let (plain, rest) = bytes.split_at(plain_length(bytes));
        text.push_str(str::from_utf8(plain).unwrap_or_default());
        let Some((mut code, mut length)) = special(rest) else { return text.into() };
        if HIGH_SURROGATES.contains(&code)
            && let Some((low, low_length)) = special(&rest[length..])
            && LOW_SURROGATES.contains(&low)
        {
            code = 0x10000 + ((code - HIGH_SURROGATES.start) << 10) + (low - LOW_SURROGATES.start);
            length += low_length;
        }
        text.push(char::from_u32(code).unwrap_or(char::REPLACEMENT_CHARACTER));
        bytes = &rest[length..];
    }
}

/// Whether all surrogates in a valid string are pairs.
pub(super) fn has_whole_characters(mut bytes: &[u8]) -> bool {
    let mut needs_low = false;
    loop {
        let plain = plain_length(bytes);
        let Some((code, length)) = special(&bytes[plain..]) else { return !needs_low };
        // A low surrogate must follow a high one directly, and must occur nowhere else.
        let is_low = LOW_SURROGATES.contains(&code);
        let is_allowed = if needs_low { is_low && plain == 0 } else { !is_low };
        if !is_allowed {
            return false;
        }
        needs_low = HIGH_SURROGATES.contains(&code);
        bytes = &bytes[plain + length..];
    }
}

/// Decodes base64 in which each group of four characters may have padding, and spaces around it.
pub(super) fn from_base64(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for part in text.split(|character| character <= ' ') {
        let mut rest = part;
        while !rest.is_empty() {
            // The text is decoded in pieces, each of which ends with the next group that has padding.
            let end = match rest.find('=') {
                Some(padding) => (padding + 1).next_multiple_of(4),
                None => rest.len(),
            };
            let (groups, after) = rest.split_at_checked(end)?;
            let decoded = base64::decode(groups)?;
            // Most texts are one piece, which need not be copied.
            if bytes.is_empty() {
                bytes = decoded;
            } else {
                bytes.extend(decoded);
            }
            rest = after;
        }
    }
    Some(bytes)
}
