//! The head of a request: method, target and header fields.

use httparse::{EMPTY_HEADER, Request, Status};

/// Maximum number of header fields.
const FIELDS_MAX: usize = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    Get,
    Head,
    Post,
    Put,
    Patch,
    Delete,
    Options,
}

impl Method {
    pub fn name(self) -> &'static str {
        match self {
            Method::Get => "GET",
            Method::Head => "HEAD",
            Method::Post => "POST",
            Method::Put => "PUT",
            Method::Patch => "PATCH",
            Method::Delete => "DELETE",
            Method::Options => "OPTIONS",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Head {
    pub method: Method,
    /// The path as sent, without the query. [`decode`] decodes a segment of it.
    pub path: String,
    /// The query as sent, without `?`.
    pub query: String,
    /// Value of the field `host`.
    pub host: Option<String>,
    /// Names and values of all header fields.
    fields: Vec<(String, String)>,
    /// Size of the body; 0 if it is sent in chunks.
    pub body_bytes: u64,
    /// Whether the body is sent in chunks.
    pub is_chunked: bool,
    /// Whether the client allows another request on this connection.
    pub keeps_alive: bool,
    /// Whether the response may be sent in chunks.
    pub knows_chunks: bool,
    /// Size of the head.
    pub len: usize,
}

/// Why a head is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HeadFault {
    Malformed,
    /// None of the supported methods.
    Method,
    /// There is a body whose size is missing, invalid or ambiguous.
    BodySize,
}

impl Head {
    /// Parses the head at the start of `bytes`; `None` until it is complete. `methods` are the supported ones.
    ///
    /// # Errors
    /// [`HeadFault`]; further bytes would not change it.
    pub fn parse(bytes: &[u8], methods: &[Method]) -> Result<Option<Head>, HeadFault> {
        let mut fields = [EMPTY_HEADER; FIELDS_MAX];
        let mut request = Request::new(&mut fields);
        let len = match request.parse(bytes) {
            Ok(Status::Complete(len)) => len,
            Ok(Status::Partial) => return Ok(None),
            Err(_) => return Err(HeadFault::Malformed),
        };
        let method = methods.iter().find(|method| request.method == Some(method.name()));
        let target = request.path.unwrap_or_default();
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let mut head = Head {
            method: *method.ok_or(HeadFault::Method)?,
            path: path.to_owned(),
            query: query.to_owned(),
            host: None,
            fields: Vec::with_capacity(request.headers.len()),
            body_bytes: 0,
            is_chunked: false,
            keeps_alive: request.version == Some(1),
            knows_chunks: request.version == Some(1),
            len,
        };
        let mut has_size = false;
        for field in request.headers.iter() {
            let is = |name: &str| field.name.eq_ignore_ascii_case(name);
            if is("host") {
                let host = str::from_utf8(field.value).map_err(|_| HeadFault::Malformed)?;
                // Proxies may use the first of two hosts and servers the last.
                if head.host.replace(host.trim().to_owned()).is_some() {
                    return Err(HeadFault::Malformed);
                }
            } else if is("content-length") {
                // Two sizes, or a size and an encoding, would let a client hide a request from a proxy.
                head.body_bytes = size(field.value).filter(|_| !has_size).ok_or(HeadFault::BodySize)?;
                has_size = true;
            } else if is("transfer-encoding") {
                let is_chunked = field.value.trim_ascii().eq_ignore_ascii_case(b"chunked");
                if has_size || !is_chunked || request.version != Some(1) {
                    return Err(HeadFault::BodySize);
                }
                head.is_chunked = true;
                has_size = true;
            }
            let value = String::from_utf8_lossy(field.value).trim().to_owned();
            head.fields.push((field.name.to_owned(), value));
        }
        head.keeps_alive &= !head.has_word("connection", "close");
        Ok(Some(head))
    }

    /// The values of a header field, joined with commas; empty without the field.
    pub fn field(&self, name: &str) -> String {
        let fields = self.fields.iter().filter(|(found, _)| found.eq_ignore_ascii_case(name));
        fields.map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(",")
    }

    /// Whether a header field has this word in its list.
    pub fn has_word(&self, name: &str, word: &str) -> bool {
        self.field(name).split(',').any(|found| found.trim().eq_ignore_ascii_case(word))
    }

    /// The value of a parameter of the query, as sent.
    pub fn parameter(&self, name: &str) -> Option<&str> {
        let pairs = self.query.split('&').filter_map(|pair| pair.split_once('='));
        pairs.filter(|(found, _)| *found == name).map(|(_, value)| value).next_back()
    }

    /// Whether the query has a parameter as `name` or `name=true`.
    pub fn has_flag(&self, name: &str) -> bool {
        let is_set = |pair: &str| matches!(pair.strip_prefix(name), Some("" | "=" | "=true" | "=1"));
        self.query.split('&').any(is_set)
    }
}

/// Digits only: `parse` would also accept a sign.
fn size(digits: &[u8]) -> Option<u64> {
    let digits = str::from_utf8(digits).ok()?.trim();
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| digits.parse().ok())?
}

/// Decodes `%2F` and the like in a segment of a path or a parameter. `None`: invalid, or not UTF-8.
pub fn decode(text: &str) -> Option<String> {
    klamm_base::percent::decode(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [Method; 5] = [Method::Get, Method::Head, Method::Post, Method::Put, Method::Delete];

    fn parse(text: &str) -> Result<Option<Head>, HeadFault> {
        Head::parse(text.as_bytes(), &ALL)
    }

    fn complete(text: &str) -> Head {
        parse(text).expect("well-formed").expect("complete")
    }

    #[test]
    fn a_request_of_a_scraper() {
        let text = "GET /metrics?x=1&dialect=a,e HTTP/1.1\r\nHost: localhost:9404\r\naccept: text/plain\r\nAccept: a/b\r\n\r\n";
        let head = complete(text);
        assert_eq!((head.path.as_str(), head.method), ("/metrics", Method::Get));
        assert_eq!((head.parameter("dialect"), head.parameter("y")), (Some("a,e"), None));
        assert_eq!(
            (head.host.as_deref(), head.field("ACCEPT")),
            (Some("localhost:9404"), "text/plain,a/b".into())
        );
        assert_eq!((head.len, head.body_bytes, head.keeps_alive), (text.len(), 0, true));
        let flagged = complete("GET /readyz?in-sync HTTP/1.1\r\n\r\n");
        assert!(flagged.has_flag("in-sync") && !flagged.has_flag("in") && !head.has_flag("dialect"));
        for end in 1..text.len() {
            assert_eq!(parse(&text[..end]), Ok(None), "cut at {end}");
        }
    }

    #[test]
    fn bodies_have_one_size() {
        assert_eq!(complete("POST / HTTP/1.1\r\nContent-Length: 3\r\n\r\nabc").body_bytes, 3);
        assert!(complete("POST / HTTP/1.1\r\nTransfer-Encoding: Chunked\r\n\r\n").is_chunked);
        for fields in [
            "Transfer-Encoding: gzip, chunked",
            "Transfer-Encoding: chunked\r\nContent-Length: 3",
            "Content-Length: 3\r\nTransfer-Encoding: chunked",
            "Content-Length: 3\r\nContent-Length: 3",
            "Content-Length: +3",
            "Content-Length: 3, 3",
            "Content-Length:",
            "Content-Length: 99999999999999999999",
        ] {
            let text = format!("POST / HTTP/1.1\r\n{fields}\r\n\r\nabc");
            assert_eq!(parse(&text), Err(HeadFault::BodySize), "{fields}");
        }
    }

    #[test]
    fn unsupported_methods_and_malformed_heads_are_refused() {
        let post = b"POST / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n";
        assert_eq!(Head::parse(post, &[Method::Get]), Err(HeadFault::Method));
        assert_eq!(parse("PATCH / HTTP/1.1\r\n\r\n"), Err(HeadFault::Method));
        let two_hosts = "GET / HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n";
        for text in [two_hosts, "\0\0\0\x1a\0\x12\0\0", "GET /\r\n\r\n", "GET / HTTP/1.1\r\n broken\r\n\r\n"]
        {
            assert_eq!(parse(text), Err(HeadFault::Malformed), "{text:?}");
        }
        let many = format!("GET / HTTP/1.1\r\n{}\r\n", "a: b\r\n".repeat(FIELDS_MAX + 1));
        assert_eq!(parse(&many), Err(HeadFault::Malformed));
    }

    #[test]
    fn clients_can_end_the_connection() {
        assert!(!complete("GET / HTTP/1.0\r\n\r\n").keeps_alive);
        assert!(!complete("GET / HTTP/1.1\r\nConnection: x, Close\r\n\r\n").keeps_alive);
        assert!(complete("GET / HTTP/1.1\r\nConnection: keep-alive\r\n\r\n").keeps_alive);
    }

    #[test]
    fn encoded_segments_are_decoded() {
        assert_eq!(decode("a%2Fb%c3%BC").as_deref(), Some("a/b\u{fc}"));
        assert_eq!(decode("plain+text").as_deref(), Some("plain+text"));
        for invalid in ["%", "%2", "%+1", "%ff", "%\u{fc}"] {
            assert_eq!(decode(invalid), None, "{invalid}");
        }
    }
}
