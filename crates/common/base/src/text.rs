//! Values in messages for people. Rust's debug output is not used there, because it changes with the names in the code.

use std::fmt;

/// A text in double quotes, with quotes and control characters escaped, so that it cannot pass for more of the message.
#[derive(Clone, Copy, Debug)]
pub struct Quoted<'a>(pub &'a str);

impl fmt::Display for Quoted<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.0, f)
    }
}

/// Like [`Quoted`], for one character in single quotes.
#[derive(Clone, Copy, Debug)]
pub struct QuotedChar(pub char);

impl fmt::Display for QuotedChar {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

/// A list as Kafka prints it: `[1, 2, 3]`.
pub fn listed(items: impl IntoIterator<Item = impl fmt::Display>) -> String {
    let items: Vec<String> = items.into_iter().map(|item| item.to_string()).collect();
    format!("[{}]", items.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_escaped_and_lists_have_commas() {
        assert_eq!(Quoted("it's \"a\"\n").to_string(), r#""it's \"a\"\n""#);
        assert_eq!(QuotedChar('\t').to_string(), r"'\t'");
        assert_eq!(listed([1, 2]), "[1, 2]");
    }
}
