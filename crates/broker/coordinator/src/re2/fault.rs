//! The reasons why an expression is refused.

/// A syntax error. `Display` is re2j's `PatternSyntaxException.getDescription`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SyntaxFault {
    #[error("invalid escape sequence")]
    Escape,
    #[error("trailing backslash at end of expression")]
    TrailingBackslash,
    #[error("invalid character class range")]
    CharRange,
    #[error("missing closing ]")]
    MissingBracket,
    #[error("missing closing )")]
    MissingParen,
    /// A `)` without its `(`: an internal error of re2j.
    #[error("regexp/syntax: internal error")]
    Internal,
    #[error("invalid or unsupported Perl syntax")]
    PerlOp,
    #[error("invalid named capture")]
    NamedCapture,
    #[error("duplicate capture group name")]
    DuplicateName,
    #[error("invalid nested repetition operator")]
    RepeatOp,
    #[error("invalid repeat count")]
    RepeatSize,
    #[error("missing argument to repetition operator")]
    MissingRepeatArgument,
    /// The expression exceeds a limit of Klamm. Only an expression that is compiled has limits.
    #[error("expression too large")]
    TooLarge,
}
