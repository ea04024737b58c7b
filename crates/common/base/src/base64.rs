//! The variants of Base64 (RFC 4648) that Kafka's formats use, on the crate `base64`.

use ::base64::Engine;
use ::base64::alphabet::STANDARD;
use ::base64::engine::DecodePaddingMode;
use ::base64::engine::general_purpose::{self, GeneralPurpose, GeneralPurposeConfig};

/// The alphabet for URLs.
pub(crate) const URL_ALPHABET: &[u8; 64] =
    b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Java ignores the unused bits of the last character, so its decoders do too.
const LENIENT: GeneralPurposeConfig = GeneralPurposeConfig::new().with_decode_allow_trailing_bits(true);
static PADDED: GeneralPurpose = GeneralPurpose::new(&STANDARD, LENIENT);
static UNPADDED: GeneralPurpose =
    GeneralPurpose::new(&STANDARD, LENIENT.with_decode_padding_mode(DecodePaddingMode::RequireNone));

/// Encodes with the standard alphabet and padding.
pub fn encode(bytes: &[u8]) -> String {
    PADDED.encode(bytes)
}

/// Encodes with the alphabet for URLs, without padding.
pub fn encode_url(bytes: &[u8]) -> String {
    general_purpose::URL_SAFE_NO_PAD.encode(bytes)
}

/// Decodes the standard alphabet with padding; `None` for any other text.
pub fn decode(text: &str) -> Option<Vec<u8>> {
    PADDED.decode(text).ok()
}

/// Decodes the standard alphabet as Java does: the padding is complete or missing.
pub fn decode_as_java(text: &str) -> Option<Vec<u8>> {
    if text.ends_with('=') { decode(text) } else { UNPADDED.decode(text).ok() }
}

/// Decodes exactly the texts that [`encode_url`] returns.
pub fn decode_url(text: &str) -> Option<Vec<u8>> {
    general_purpose::URL_SAFE_NO_PAD.decode(text).ok()
}

/// Decodes both alphabets, with any padding.
pub fn decode_any(text: &str) -> Option<Vec<u8>> {
    let standard = text.trim_end_matches('=').replace('-', "+").replace('_', "/");
    UNPADDED.decode(&*standard).ok()
}

/// The six bits of a character of the alphabet for URLs. Parsers of ids need it to name the wrong character, as Kafka does.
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
