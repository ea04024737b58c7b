//! URIs in certificates, as `java.net.URI` reads them (RFC 2396).

use std::net::Ipv6Addr;

use super::address;

/// The characters of a URI besides letters, digits and escapes.
const MARKS: &[u8] = b"-_.!~*'();/?:@&=+$,[]";

pub struct Uri<'a> {
    /// `None` if there is no authority, as in `urn:a://b`, or if it is not a host with a user and a port.
    pub host: Option<&'a str>,
}

impl<'a> Uri<'a> {
    /// `None` if the text is malformed, or has no scheme.
    pub fn parse(text: &'a str) -> Option<Uri<'a>> {
        let (text, fragment) = text.split_once('#').unwrap_or((text, ""));
        let (scheme, rest) = text.split_once(':')?;
        if !is_scheme(scheme) || matches!(rest, "" | "//") || !is_escaped(rest) || !is_escaped(fragment) {
            return None;
        } else if !rest.starts_with('/') {
            return Some(Uri { host: None });
        }
        let before_query = rest.split_once('?').map_or(rest, |(before, _query)| before);
        let (authority, path) = match before_query.strip_prefix("//") {
            Some(rest) => rest.split_once('/').unwrap_or((rest, "")),
            None => ("", before_query),
        };
        let host = host_of(authority);
        let has_stray_bracket = has_bracket(path) || (has_bracket(authority) && host.is_none());
        let has_final_dot = host.is_some_and(|host| host.ends_with('.'));
        (!has_stray_bracket && !has_final_dot).then_some(Uri { host })
    }
}

fn is_scheme(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte))
}

fn is_escaped(text: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'%' || MARKS.contains(&byte);
    let is_escape = |after: &str| after.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    text.bytes().all(is_allowed) && text.split('%').skip(1).all(is_escape)
}

fn has_bracket(text: &str) -> bool {
    text.contains(['[', ']'])
}

fn host_of(authority: &str) -> Option<&str> {
    let (user, server) = authority.split_once('@').unwrap_or(("", authority));
    let (host, port) = match server.rsplit_once(':') {
        Some(parts) if !server.ends_with(']') => parts,
        _ => (server, ""),
    };
    let is_number = port.bytes().all(|byte| byte.is_ascii_digit()) && port.parse::<i32>().is_ok();
    let is_valid = !has_bracket(user) && (port.is_empty() || is_number) && is_host(host);
    is_valid.then_some(host)
}

fn is_host(text: &str) -> bool {
    if let Some(inner) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return inner.parse::<Ipv6Addr>().is_ok();
    }
    let name = text.strip_suffix('.').unwrap_or(text);
    let is_label = |label: &str| is_host_name(label) && !label.ends_with('-');
    let ends_with_word = name
        .rsplit_once('.')
        .is_none_or(|(_, last)| last.starts_with(|first: char| first.is_ascii_alphabetic()));
    let is_address = text.split('.').count() == 4 && address::parse(text).is_some();
    name.split('.').all(is_label) && (ends_with_word || is_address)
}

/// Whether each label begins with a letter or a digit, and has only these and hyphens.
pub fn is_host_name(text: &str) -> bool {
    text.split('.').all(|label| {
        label.starts_with(|first: char| first.is_ascii_alphanumeric())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    })
}

#[cfg(test)]
mod tests {
    use super::Uri;

    #[test]
    fn only_the_authority_of_a_server_has_a_host() {
        let host = |text| Uri::parse(text).map(|uri| uri.host);
        assert_eq!(host("spiffe://ann:x@team.example:1/a?[b]#c"), Some(Some("team.example")));
        assert_eq!(host("a://[::1]:1/b"), Some(Some("[::1]")));
        for text in
            ["urn:x://team.example/", "a://b@c@team.example", "a://team.example:x", "a://a_b", "a:///b"]
        {
            assert_eq!(host(text), Some(None), "{text}");
        }
        for text in
            ["//team.example", "a://b\\@team.example", "a://team.example./", "a://b/[c]", "a:%zz", "a:"]
        {
            assert_eq!(host(text), None, "{text}");
        }
    }
}
