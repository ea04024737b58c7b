//! Regular expressions that clients send: subscriptions of consumer groups and patterns for transactional ids. They have the
//! syntax of re2j 1.8, which Kafka uses, and match in linear time.
//!
//! - [`parser`]: the syntax; [`class`]: sets of characters; [`fault`]: syntax errors

mod class;
mod fault;
mod parser;

use regex_automata::meta::Regex;

pub use fault::SyntaxFault;
pub use parser::check_syntax;

/// Maximum size of an expression. A larger one of plain text would not fit into [`COMPILED_BYTES_MAX`].
const EXPRESSION_BYTES_MAX: usize = 64 * 1024;

/// Maximum memory of a compiled expression.
const COMPILED_BYTES_MAX: usize = 1 << 20;

/// Characters of the texts that an expression is compared with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Alphabet {
    /// Expressions with classes such as `.` are much smaller than for Unicode.
    Ascii,
    Unicode,
}

/// A compiled expression.
#[derive(Clone, Debug)]
pub struct Pattern(Regex);

impl Pattern {
    /// `None` if the expression is not valid, or too large.
    pub fn new(expression: &str, alphabet: Alphabet) -> Option<Pattern> {
        if expression.len() > EXPRESSION_BYTES_MAX {
            return None;
        }
        let whole = parser::parse_whole(expression, alphabet).ok()?;
        let config = Regex::config().nfa_size_limit(Some(COMPILED_BYTES_MAX));
        Regex::builder().configure(config).build_from_hir(&whole).ok().map(Pattern)
    }

    /// Whether the expression matches the whole text.
    pub fn matches(&self, text: &str) -> bool {
        self.0.is_match(text)
    }
}
