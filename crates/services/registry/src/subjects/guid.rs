//! The GUID of a schema: an MD5 digest (RFC 1321) of its content, which is the same in every registry.

use std::fmt;

use klamm_security::md5::md5;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Guid(pub u128);

impl Guid {
    pub fn of(bytes: impl AsRef<[u8]>) -> Guid {
        Guid(md5(bytes.as_ref()))
    }

    pub fn parse(text: &str) -> Option<Guid> {
        let guid = Guid(u128::from_str_radix(&text.replace('-', ""), 16).ok()?);
        guid.to_string().eq_ignore_ascii_case(text).then_some(guid)
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", self.0);
        write!(f, "{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_usual_spelling_is_parsed() {
        assert_eq!(Guid::parse("00000000-0000-0000-0000-0000000000Ff"), Some(Guid(255)));
        for text in ["", "ff", "000000000000000000000000000000ff", "+0000000-0000-0000-0000-0000000000ff"] {
            assert_eq!(Guid::parse(text), None, "{text}");
        }
    }
}
