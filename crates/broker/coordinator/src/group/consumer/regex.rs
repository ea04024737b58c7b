//! Subscriptions by regular expression.

use crate::re2::{Alphabet, Pattern};

/// An expression that topics are compared with.
#[derive(Clone, Debug)]
pub struct TopicRegex(Pattern);

impl TopicRegex {
    /// `None` if the expression is not valid, or too large.
    pub fn new(expression: &str) -> Option<TopicRegex> {
        Pattern::new(expression, Alphabet::Ascii).map(TopicRegex)
    }

    /// Whether the expression matches the whole name.
    pub fn matches(&self, topic: &str) -> bool {
        self.0.matches(topic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn matched(expression: &str, topics: &[&str]) -> Option<String> {
        let regex = TopicRegex::new(expression)?;
        Some(topics.iter().filter(|topic| regex.matches(topic)).copied().collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_whole_name_must_match() {
        let topics = ["orders", "orders-eu", "my-orders", "ORDERS"];
        assert_eq!(matched("orders", &topics).as_deref(), Some("orders"));
        assert_eq!(matched("orders.*", &topics).as_deref(), Some("orders orders-eu"));
        assert_eq!(matched("^orders$|my-.*", &topics).as_deref(), Some("orders my-orders"));
        assert_eq!(matched("(?i)orders", &topics).as_deref(), Some("orders ORDERS"));
        assert_eq!(matched(r"\pL+", &topics).as_deref(), Some("orders ORDERS"));
        assert_eq!(matched("", &topics).as_deref(), Some(""));
    }

    #[test]
    fn what_re2_reads_in_another_way() {
        let topics = ["a.b", "axb", "a&b", "a[b", "a]b", "a{b", "aab"];
        assert_eq!(matched(r"\Qa.b\E", &topics).as_deref(), Some("a.b"));
        assert_eq!(matched(r"a[x&&b]b", &topics).as_deref(), Some("axb a&b"));
        assert_eq!(matched(r"a[[]b", &topics).as_deref(), Some("a[b"));
        assert_eq!(matched(r"a[]x]b", &topics).as_deref(), Some("axb a]b"));
        assert_eq!(matched(r"a{b", &topics).as_deref(), Some("a{b"));
        assert_eq!(matched(r"a{2}b|a[[:punct:]]b", &topics).as_deref(), Some("a.b a&b a[b a]b a{b aab"));
        assert_eq!(matched(r"(?P<1>\141)[\w-z]b", &topics).as_deref(), Some("axb aab"));
        assert_eq!(matched(r"\p{^Greek}a\p{L}|ax\p{Latin}", &topics).as_deref(), Some("axb aab"));
    }

    #[test]
    fn invalid_and_too_large_expressions_are_refused() {
        for expression in [
            "[",
            "(",
            "a)(b",
            "*",
            "a{1001}",
            "(?=a)",
            r"(a)\1",
            "((a{900}){900}){900}",
            "a**",
            "a{2}{2}",
            "(?x)a",
            r"\u0061",
        ] {
            assert_eq!(matched(expression, &[]), None, "{expression}");
        }
    }
}
