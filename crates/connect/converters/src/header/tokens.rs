//! The parts of a header's text: each of `:,{}[]"` that follows no backslash, and the texts between them.

use klamm_java::java_trim;

/// The text that is not read yet. Copy it to return to a position.
#[derive(Clone, Copy)]
pub(super) struct Tokens<'a>(pub &'a str);

impl<'a> Tokens<'a> {
    pub fn is_empty(self) -> bool {
        self.0.is_empty()
    }

    /// Empty at the end.
    pub fn take(&mut self) -> &'a str {
        let mut is_escaped = false;
        let delimiter = self.0.bytes().position(|byte| {
            let is_delimiter = !is_escaped && b":,{}[]\"".contains(&byte);
            is_escaped = byte == b'\\' && !is_escaped;
            is_delimiter
        });
        let token;
        (token, self.0) = self.0.split_at(delimiter.map_or(self.0.len(), |at| at.max(1)));
        token
    }

    /// Takes the next token if it is `expected`. Spaces before a delimiter are dropped in any case, even within quotation marks.
    pub fn takes(&mut self, expected: &str) -> bool {
        let mut after = *self;
        let mut token = java_trim(after.take());
        if token.is_empty() && !after.is_empty() {
            *self = after;
            token = after.take();
        }
        if token == expected {
            *self = after;
        }
        token == expected
    }
}
