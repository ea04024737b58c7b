//! The URLs of a registry, and names as parts of them.

use klamm_http::client::{FetchFault, Url};

/// One entry of `schema.registry.url`.
pub struct Location {
    /// The URL without credentials and without a final slash.
    pub base: String,
    pub is_https: bool,
    /// The credentials of the URL, as `user:password`.
    pub user_info: Option<Vec<u8>>,
}

impl Location {
    pub fn parse(text: &str) -> Result<Location, FetchFault> {
        let (scheme, rest) = text.split_once("://").unwrap_or(("", text));
        let authority = rest.split('/').next().unwrap_or_default();
        let (user_info, rest) = match authority.rfind('@') {
            Some(at) => (Some(decode(&rest[..at])), &rest[at + 1..]),
            None => (None, rest),
        };
        // An `@` here is most likely the end of a password with a slash, which messages would show as a part of the URL.
        if rest.contains(['?', '#', '@']) {
            return Err(FetchFault::InvalidUrl("it has a query, a fragment, or an @ after a slash"));
        }
        let base = format!("{scheme}://{}", rest.trim_end_matches('/'));
        Ok(Location { is_https: Url::parse(&base)?.is_https(), base, user_info })
    }
}

/// A name as one segment of a path.
pub fn segment(name: &str) -> String {
    // `.` and `..` would be steps in the path.
    let keeps_dots = name.bytes().any(|byte| byte != b'.');
    let is_kept =
        |byte: u8| byte.is_ascii_alphanumeric() || b"-_~".contains(&byte) || (keeps_dots && byte == b'.');
    let encode = |byte| if is_kept(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
    name.bytes().map(encode).collect()
}

/// A `%` without two hexadecimal digits stands for itself.
fn decode(text: &str) -> Vec<u8> {
    let digit = |byte: Option<&u8>| u8::try_from(char::from(*byte?).to_digit(16)?).ok();
    let (mut rest, mut decoded) = (text.as_bytes(), Vec::new());
    while let Some(&first) = rest.first() {
        let (byte, length) = match (first, digit(rest.get(1)), digit(rest.get(2))) {
            (b'%', Some(high), Some(low)) => (high * 16 + low, 3),
            _ => (first, 1),
        };
        decoded.push(byte);
        rest = &rest[length..];
    }
    decoded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_taken_out_of_the_url() {
        let location = Location::parse("https://ann:p%2Fw@d%@registry.example:8081/prefix/").unwrap();
        assert_eq!((&*location.base, location.is_https), ("https://registry.example:8081/prefix", true));
        assert_eq!(location.user_info.as_deref(), Some(&b"ann:p/w@d%"[..]));
        for text in ["registry.example:8081", "http://", "http://a?b", "http://ann:1/secret@a"] {
            assert!(Location::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_name_stays_one_segment() {
        assert_eq!(segment("orders.v1-value"), "orders.v1-value");
        assert_eq!(segment(":.eu:a/b c?é+%"), "%3A.eu%3Aa%2Fb%20c%3F%C3%A9%2B%25");
        assert_eq!(segment(".."), "%2E%2E");
    }
}
