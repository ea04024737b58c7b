//! Base64 (RFC 4648) with the standard alphabet and padding, and with the alphabet for URLs and no padding.

const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/// The alphabet for URLs.
pub(crate) const URL_ALPHABET: &[u8; 64] =
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Encodes with the standard alphabet and padding.
pub fn encode(bytes: &[u8]) -> String {
    let mut text = encode_digits(bytes, ALPHABET);
    text.extend(std::iter::repeat_n('=', text.len().next_multiple_of(4) - text.len()));
    text
}

/// Encodes with the alphabet for URLs, without padding.
pub fn encode_url(bytes: &[u8]) -> String {
    encode_digits(bytes, URL_ALPHABET)
}

fn encode_digits(bytes: &[u8], alphabet: &[u8; 64]) -> String {
    let mut text = String::with_capacity(bytes.len().div_ceil(3) * 4);
    for group in bytes.chunks(3) {
        let byte = |at: usize| u32::from(group.get(at).copied().unwrap_or(0));
        let bits = byte(0) << 16 | byte(1) << 8 | byte(2);
        for place in 0..=group.len() {
            text.push(char::from(alphabet[(bits >> (18 - 6 * place) & 63) as usize]));
        }
    }
    text
}

/// Decodes the standard alphabet with padding; `None` for any other text.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    if text.len().is_multiple_of(4) { decode_as_java(text) } else { None }
}

/// Decodes the standard alphabet as Java does: the padding is complete or missing.
pub fn decode_as_java(text: &str) -> Option<Vec<u8>> {
    let digits = text.trim_end_matches('=');
    let padding = text.len() - digits.len();
    let is_complete = padding <= 2 && text.len().is_multiple_of(4);
    if (padding > 0 && !is_complete) || digits.contains(['-', '_']) {
        return None;
    }
    decode_any(digits)
}

/// Decodes exactly the texts that [`encode_url`] returns.
pub fn decode_url(text: &str) -> Option<Vec<u8>> {
    decode_any(text).filter(|bytes| encode_url(bytes) == text)
}

/// Decodes both alphabets, with any padding.
pub fn decode_any(text: &str) -> Option<Vec<u8>> {
    let digits = text.trim_end_matches('=');
    if digits.len() % 4 == 1 {
        return None;
    }
    let mut bytes = Vec::with_capacity(digits.len() * 3 / 4);
    let (mut bits, mut count) = (0u32, 0u32);
    for digit in digits.bytes() {
        let six = match digit {
            b'+' => 62,
            b'/' => 63,
            _ => url_digit(digit)?,
        };
        bits = bits << 6 | u32::from(six);
        count += 6;
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count) as u8);
        }
    }
    Some(bytes)
}

/// The six bits of a character of the alphabet for URLs.
pub fn url_digit(character: u8) -> Option<u8> {
    match character {
        b'A'..=b'Z' => Some(character - b'A'),
        b'a'..=b'z' => Some(character - b'a' + 26),
        b'0'..=b'9' => Some(character - b'0' + 52),
        b'-' => Some(62),
        b'_' => Some(63),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_the_standard() {
        for (bytes, text) in [
            ("", ""),
            ("f", "Zg=="),
            ("fo", "Zm8="),
            ("foo", "Zm9v"),
            ("foob", "Zm9vYg=="),
            ("\u{7f}\u{7ff}?", "f9+/Pw=="),
        ] {
            assert_eq!(encode(bytes.as_bytes()), text);
            assert_eq!(decode(text).as_deref(), Some(bytes.as_bytes()));
        }
        for text in ["Z", "Zg=", "Z===", "====", "Zm9-", "Zm 9"] {
            assert_eq!(decode(text), None, "{text}");
        }
    }

    #[test]
    fn decoders_differ_in_alphabet_and_padding() {
        assert_eq!((encode(&[0xfb, 0xff]).as_str(), encode_url(&[0xfb, 0xff]).as_str()), ("+/8=", "-_8"));
        let decoders = [decode, decode_as_java, decode_url, decode_any];
        for (text, accepted) in [
            ("+/8=", [true, true, false, true]),
            ("+/8", [false, true, false, true]),
            ("+/8==", [false, false, false, true]),
            ("-_8", [false, false, true, true]),
            ("-_9", [false, false, false, true]),
            ("-_8AA", [false; 4]),
        ] {
            let expected = accepted.map(|is_accepted| is_accepted.then(|| vec![0xfb, 0xff]));
            assert_eq!(decoders.map(|decode| decode(text)), expected, "{text}");
        }
    }
}
