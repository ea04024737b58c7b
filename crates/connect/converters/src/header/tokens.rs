//! Splits the text of a header into tokens. A token is a delimiter, or the text between two delimiters.

use klamm_java::java_trim;

/// Each of these is a token of its own, unless a backslash escapes it.
const DELIMITERS: &[u8] = b":,{}[]\"";

/// The text that is not read yet. Copy it to return to a position.
#[derive(Clone, Copy)]
pub(super) struct Tokens<'a>(pub &'a str);

impl<'a> Tokens<'a> {
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Takes the next token. At the end of the text, it is empty.
    pub fn take(&mut self) -> &'a str {
        let length = match first_delimiter(self.0) {
            // The token is the delimiter itself.
            Some(0) => 1,
            Some(position) => position,
            None => self.0.len(),
        };
        let (token, rest) = self.0.split_at(length);
        self.0 = rest;
        token
    }

    /// Takes the next token if it is `expected`, and returns whether it was.
    ///
    /// Spaces before a delimiter are dropped in any case, even within quotation marks.
    pub fn takes(&mut self, expected: &str) -> bool {
        let mut after = *self;
        let mut token = java_trim(after.take());
        if token.is_empty() && !after.is_empty() {
            *self = after;
            token = after.take();
        }
        if token != expected {
            return false;
        }
        *self = after;
        true
    }
}

/// Returns the position of the first delimiter that is not escaped.
fn first_delimiter(text: &str) -> Option<usize> {
    let mut is_escaped = false;
    for (position, byte) in text.bytes().enumerate() {
        if !is_escaped && DELIMITERS.contains(&byte) {
            return Some(position);
        }
        is_escaped = byte == b'\\' && !is_escaped;
    }
    None
}
