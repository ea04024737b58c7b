//! The head of a request: method, target and header fields.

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
    /// The path as sent, without the query. [`klamm_base::percent::decode`] decodes a segment of it.
    pub path: String,
    /// The query as sent, without `?`.
    pub query: String,
    /// Value of the field `host`.
    pub host: Option<String>,
    /// Names and values of all header fields.
    fields: Vec<(String, String)>,
}

impl Head {
    /// A head without fields. `target` is the path with its query.
    pub fn new(method: Method, target: &str) -> Head {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        Head { method, path: path.to_owned(), query: query.to_owned(), host: None, fields: Vec::new() }
    }

    pub fn with_field(mut self, name: &str, value: &str) -> Head {
        let value = value.trim();
        if name.eq_ignore_ascii_case("host") {
            self.host = Some(value.to_owned());
        }
        self.fields.push((name.to_owned(), value.to_owned()));
        self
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_and_parameters_are_found_by_name() {
        let head = Head::new(Method::Get, "/metrics?x=1&dialect=a,e")
            .with_field("Host", "localhost:9404")
            .with_field("accept", "text/plain")
            .with_field("Accept", "a/b");
        assert_eq!((head.path.as_str(), head.host.as_deref()), ("/metrics", Some("localhost:9404")));
        assert_eq!((head.parameter("dialect"), head.parameter("y")), (Some("a,e"), None));
        assert_eq!(head.field("ACCEPT"), "text/plain,a/b");
        assert!(head.has_word("accept", "A/B") && !head.has_word("accept", "a"));
        let flagged = Head::new(Method::Get, "/readyz?in-sync");
        assert!(flagged.has_flag("in-sync") && !flagged.has_flag("in") && !head.has_flag("dialect"));
    }
}
