//! Reads strings in JSON as Jackson does: escapes, UTF-8 with overlong forms, and base64.

use std::borrow::Cow;

use klamm_base::base64;

/// The number of bytes before the first quotation mark, backslash, control character or byte outside ASCII.
#[inline]
pub(super) fn plain_length(bytes: &[u8]) -> usize {
    const ONES: u64 = u64::MAX / 255;
    let (words, rest) = bytes.as_chunks();
    for (index, word) in words.iter().enumerate() {
        // A subtraction sets the highest bit of a byte that is smaller. Borrows affect only the bytes after it.
        let word = u64::from_le_bytes(*word);
        let equal = |byte: u8| (word ^ (ONES * u64::from(byte))).wrapping_sub(ONES);
        let found = (word | word.wrapping_sub(ONES * 0x20) | equal(b'"') | equal(b'\\')) & (ONES * 0x80);
        if found != 0 {
            return index * 8 + found.trailing_zeros() as usize / 8;
        }
    }
    let is_plain = |byte: &&u8| matches!(byte, 0x20..0x80) && !matches!(byte, b'"' | b'\\');
    words.len() * 8 + rest.iter().take_while(is_plain).count()
}

/// The code and the length of the escape or the character outside ASCII at the beginning; `None` if there is no valid one.
pub(super) fn special(bytes: &[u8]) -> Option<(u32, usize)> {
    let (first, length) = match *bytes {
        [b'\\', b'u', a, b, c, d, ..] => {
            let add = |code, digit: u8| Some((code << 4) | char::from(digit).to_digit(16)?);
            return Some(([a, b, c, d].into_iter().try_fold(0, add)?, 6));
        }
        [b'\\', letter, ..] => {
            let at = b"\"\\/bfnrt".iter().position(|known| *known == letter)?;
            return Some((b"\"\\/\x08\x0c\n\r\t"[at].into(), 2));
        }
        [0xed, 0xa0..=0xbf, ..] => return None,
        [first @ 0xc0..0xe0, ..] => (first & 0x1f, 2),
        [first @ 0xe0..0xf0, ..] => (first & 0x0f, 3),
        [first @ 0xf0..0xf8, ..] => (first & 0x07, 4),
        _ => return None,
    };
    let add = |code: u32, byte: &u8| (byte & 0xc0 == 0x80).then(|| (code << 6) | u32::from(byte & 0x3f));
    Some((bytes.get(1..length)?.iter().try_fold(first.into(), add)?, length))
}

/// The text of what is between the quotation marks of a valid string. A single surrogate becomes U+FFFD.
pub(super) fn unescaped(mut bytes: &[u8]) -> Cow<'_, str> {
    if let Some(text) = str::from_utf8(bytes).ok().filter(|text| !text.contains('\\')) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    loop {
        let (plain, rest) = bytes.split_at(plain_length(bytes));
        text.push_str(str::from_utf8(plain).unwrap_or_default());
        let Some((mut code, mut length)) = special(rest) else { return text.into() };
        if let 0xd800..0xdc00 = code
            && let Some((low @ 0xdc00..0xe000, more)) = special(&rest[length..])
        {
            code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
            length = length + more;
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
        if needs_low != (0xdc00..0xe000).contains(&code) || (needs_low && plain > 0) {
            return false;
        }
        needs_low = (0xd800..0xdc00).contains(&code);
        bytes = &bytes[plain + length..];
    }
}

/// Groups of four characters. Each may have padding, and spaces around it.
pub(super) fn from_base64(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for part in text.split(|character| character <= ' ') {
        let mut rest = part;
        while !rest.is_empty() {
            let end = rest.find('=').map_or(rest.len(), |at| (at + 1).next_multiple_of(4));
            let (groups, after) = rest.split_at_checked(end)?;
            let decoded = base64::decode(groups)?;
            if bytes.is_empty() {
                bytes = decoded
            } else {
                bytes.extend(decoded)
            }
            rest = after;
        }
    }
    Some(bytes)
}
