//! The reasons why an expression is refused.

use std::fmt;

/// A syntax error. `Display` is re2j's `PatternSyntaxException.getDescription`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyntaxFault {
    Escape,
    TrailingBackslash,
    CharRange,
    MissingBracket,
    MissingParen,
    /// A `)` without its `(`: an internal error of re2j.
    Internal,
    PerlOp,
    NamedCapture,
    DuplicateName,
    RepeatOp,
    RepeatSize,
    MissingRepeatArgument,
    /// The expression exceeds a limit of Klamm. Only an expression that is compiled has limits.
    TooLarge,
}

impl fmt::Display for SyntaxFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            SyntaxFault::Escape => "invalid escape sequence",
            SyntaxFault::TrailingBackslash => "trailing backslash at end of expression",
            SyntaxFault::CharRange => "invalid character class range",
            SyntaxFault::MissingBracket => "missing closing ]",
            SyntaxFault::MissingParen => "missing closing )",
            SyntaxFault::Internal => "regexp/syntax: internal error",
            SyntaxFault::PerlOp => "invalid or unsupported Perl syntax",
            SyntaxFault::NamedCapture => "invalid named capture",
            SyntaxFault::DuplicateName => "duplicate capture group name",
            SyntaxFault::RepeatOp => "invalid nested repetition operator",
            SyntaxFault::RepeatSize => "invalid repeat count",
            SyntaxFault::MissingRepeatArgument => "missing argument to repetition operator",
            SyntaxFault::TooLarge => "expression too large",
        })
    }
}
