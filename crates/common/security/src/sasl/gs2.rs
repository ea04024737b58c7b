//! The header with which the first token of SCRAM and OAUTHBEARER begins (RFC 5801), and the encoding of names.

/// The header of a client that does not use channel binding and acts as itself.
pub const PLAIN_HEADER: &str = "n,,";

/// The start of a first token.
pub struct Header<'a> {
    /// The whole header, with its last comma.
    pub text: &'a str,
    pub authorization_id: Option<String>,
}

/// Splits off the header. Like Kafka, accepts only the flag `n`: no channel binding.
pub fn split(token: &str) -> Option<(Header<'_>, &str)> {
    let (id, rest) = token.strip_prefix("n,")?.split_once(',')?;
    let authorization_id = match id {
        "" => None,
        _ => Some(decode_name(id.strip_prefix("a=")?)?),
    };
    Some((Header { text: &token[..token.len() - rest.len()], authorization_id }, rest))
}

pub fn encode_name(name: &str) -> String {
    name.replace('=', "=3D").replace(',', "=2C")
}

/// `None` for a name that is empty, has a wrong escape or, as in Kafka, is not ASCII.
pub fn decode_name(text: &str) -> Option<String> {
    if text.is_empty() || !text.bytes().all(|byte| matches!(byte, 1..=0x7f) && byte != b',') {
        return None;
    }
    let mut parts = text.split('=');
    let mut name = parts.next()?.to_owned();
    for part in parts {
        let (escape, rest) = part.split_at_checked(2)?;
        name.push(match escape {
            "2C" => ',',
            "3D" => '=',
            _ => return None,
        });
        name.push_str(rest);
    }
    Some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_survive_their_encoding() {
        for name in ["alice", "a=b,c", "=2C", ",", "a b"] {
            assert_eq!(decode_name(&encode_name(name)).as_deref(), Some(name));
        }
        for text in ["", "a=", "a=2", "a=2c", "a\0", "\u{e4}"] {
            assert_eq!(decode_name(text), None, "{text:?}");
        }
    }

    #[test]
    fn channel_binding_is_refused() {
        let (header, rest) = split("n,a=a=2Cb,n=x").expect("a header");
        assert_eq!(
            (header.text, header.authorization_id.as_deref(), rest),
            ("n,a=a=2Cb,", Some("a,b"), "n=x")
        );
        for token in ["y,,n=x", "p=tls-unique,,n=x", "n,alice,n=x", "n,a=,n=x", "n,"] {
            assert!(split(token).is_none(), "{token}");
        }
    }
}
