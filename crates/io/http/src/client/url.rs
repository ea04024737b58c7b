//! URLs of `http` and `https` (RFC 3986).

use std::fmt;
use std::net::Ipv6Addr;

use super::fault::FetchFault;

/// `Display` and `Debug` leave out the query, which may contain a secret.
#[derive(Clone, PartialEq, Eq)]
pub struct Url {
    is_https: bool,
    /// Host and port as they were written.
    authority: String,
    /// The host, without the brackets of an IPv6 address.
    host: String,
    port: u16,
    /// Path and query.
    target: String,
}

impl Url {
    /// # Errors
    /// [`FetchFault::InvalidUrl`], also for a URL with a user or password.
    pub fn parse(text: &str) -> Result<Url, FetchFault> {
        let invalid = FetchFault::InvalidUrl;
        let text = text.trim();
        let (is_https, rest) = match text.split_once("://") {
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("http") => (false, rest),
            Some((scheme, rest)) if scheme.eq_ignore_ascii_case("https") => (true, rest),
            _ => return Err(invalid("it does not begin with http:// or https://")),
        };
        if !rest.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(invalid("it contains a space, a control character or a character outside ASCII"));
        }
        let rest = rest.split('#').next().unwrap_or_default();
        let (authority, target) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        if authority.contains('@') {
            return Err(invalid("it contains a user or password"));
        }
        let (host, port) = host_and_port(authority).ok_or(invalid("the host is missing or malformed"))?;
        let port = match port {
            "" if is_https => 443,
            "" => 80,
            port => port.parse().map_err(|_| invalid("the port is not a number up to 65535"))?,
        };
        let target = if target.starts_with('/') { target.to_owned() } else { format!("/{target}") };
        Ok(Url { is_https, authority: authority.to_owned(), host: host.to_owned(), port, target })
    }

    pub fn is_https(&self) -> bool {
        self.is_https
    }

    pub fn host(&self) -> &str {
        &self.host
    }

    pub fn port(&self) -> u16 {
        self.port
    }

    /// Host and port as they were written, which is the value of the field `Host`.
    pub fn authority(&self) -> &str {
        &self.authority
    }

    /// Path and query.
    pub fn target(&self) -> &str {
        &self.target
    }
}

/// The port is empty if there is none.
fn host_and_port(authority: &str) -> Option<(&str, &str)> {
    let Some(bracketed) = authority.strip_prefix('[') else {
        let (host, port) = authority.split_once(':').unwrap_or((authority, ""));
        let is_name = host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
        return (is_name && !host.is_empty()).then_some((host, port));
    };
    let (host, rest) = bracketed.split_once(']')?;
    host.parse::<Ipv6Addr>().ok()?;
    Some((host, if rest.is_empty() { rest } else { rest.strip_prefix(':')? }))
}

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_https { "https" } else { "http" };
        write!(f, "{scheme}://{}{}", self.authority, self.target.split('?').next().unwrap_or_default())
    }
}

impl fmt::Debug for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_have_a_host_a_port_and_a_target() {
        for (text, host, port, target) in [
            ("http://login.example", "login.example", 80, "/"),
            (" HTTPS://login.example/a/b?c=d#e ", "login.example", 443, "/a/b?c=d"),
            ("https://[::1]:8443?a", "::1", 8443, "/?a"),
            ("http://127.0.0.1:/@", "127.0.0.1", 80, "/@"),
        ] {
            let url = Url::parse(text).expect(text);
            assert_eq!((url.host(), url.port(), url.target()), (host, port, target));
        }
        let url = Url::parse("https://login.example:1/keys?key=secret").expect("valid");
        assert_eq!(format!("{url} {url:?}"), "https://login.example:1/keys https://login.example:1/keys");
    }

    #[test]
    fn other_texts_are_refused() {
        let texts = ["", "a.example", "file:///a", "http://", "http://:1", "http://a:x", "http://a:65536"];
        let more = [
            "http://u:p@a",
            "http://a/b c",
            "http://a/\r\nb:c",
            "http://[a]",
            "http://[::1]x",
            "http://a\\b",
        ];
        for text in texts.into_iter().chain(more) {
            assert!(matches!(Url::parse(text), Err(FetchFault::InvalidUrl(_))), "{text}");
        }
    }
}
