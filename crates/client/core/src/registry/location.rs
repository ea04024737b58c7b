//! The URLs of a registry, and names as parts of them.

use klamm_base::percent::decode_leniently;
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
            Some(at) => (Some(decode_leniently(&rest[..at])), &rest[at + 1..]),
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
}
