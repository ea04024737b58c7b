//! Percent-encoding of the parts of URLs, on the crate `percent-encoding`.

pub use percent_encoding::{AsciiSet, CONTROLS};
use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// What Java's `URLEncoder` changes.
const OF_FORMS: &AsciiSet = &RESERVED.add(b'~').remove(b'*');

/// Encodes the characters of `set`, and all that are not ASCII.
pub fn encode_set(text: &str, set: &'static AsciiSet) -> String {
    utf8_percent_encode(text, set).to_string()
}

/// Encodes all but the unreserved characters.
pub fn encode(text: &str) -> String {
    encode_set(text, RESERVED)
}

/// Encodes a name as one segment of a path.
pub fn encode_segment(name: &str) -> String {
    // `.` and `..` would be steps in the path.
    let has_only_dots = name.bytes().all(|byte| byte == b'.');
    encode_set(name, if has_only_dots { NON_ALPHANUMERIC } else { RESERVED })
}

/// Encodes a name or a value of a form, as Java's `URLEncoder` does.
pub fn encode_form(text: &str) -> String {
    encode_set(text, OF_FORMS).replace("%20", "+")
}

/// `None` if a `%` is not followed by two hexadecimal digits, or if the result is not UTF-8.
pub fn decode(text: &str) -> Option<String> {
    let begins_with_digits = |rest: &str| {
        rest.as_bytes().first_chunk::<2>().is_some_and(|digits| digits.iter().all(u8::is_ascii_hexdigit))
    };
    if !text.split('%').skip(1).all(begins_with_digits) {
        return None;
    }
    String::from_utf8(decode_leniently(text)).ok()
}

/// Keeps a `%` that is not followed by two hexadecimal digits.
pub fn decode_leniently(text: &str) -> Vec<u8> {
    percent_decode_str(text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_segment() {
        assert_eq!(encode_segment("a.b/c?d#\u{e4} ~*%"), "a.b%2Fc%3Fd%23%C3%A4%20~%2A%25");
        assert_eq!(encode_segment(".."), "%2E%2E");
        assert_eq!(encode(".."), "..");
    }

    #[test]
    fn forms_are_encoded_as_in_java() {
        assert_eq!(encode_form("a b+~*.-_%20"), "a+b%2B%7E*.-_%2520");
    }

    #[test]
    fn only_the_lenient_decoder_accepts_a_broken_escape() {
        assert_eq!(decode("a%2Fb%c3%A4+").as_deref(), Some("a/b\u{e4}+"));
        for broken in ["%", "%4", "%+1", "%zz", "%\u{e4}"] {
            assert_eq!(decode(broken), None, "{broken}");
            assert_eq!(decode_leniently(broken), broken.as_bytes());
        }
        assert_eq!(decode("%FF"), None);
    }
}
