//! The syntax of date patterns.

use std::fmt;
use std::sync::LazyLock;

/// All letters that Java knows.
const LETTERS: &str = "GyMdkHmsSEDFwWahKzZYuXL";

#[derive(Clone, Copy, Debug)]
pub(super) enum Token {
    Literal(char),
    /// A letter, and the number of its repetitions.
    Field(char, usize),
}

/// A pattern such as `yyyy-MM-dd'T'HH:mm`.
#[derive(Clone, Debug)]
pub struct DatePattern {
    text: String,
    pub(super) tokens: Vec<Token>,
}

/// Why a text is no pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PatternFault {
    /// This letter has no meaning, or not with this number of repetitions.
    UnknownLetter {
        letter: char,
        count: usize,
    },
    OpenQuote,
}

impl fmt::Display for PatternFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PatternFault::UnknownLetter { letter, count } => {
                let letters = letter.to_string().repeat(*count);
                write!(f, "{letters} has no meaning; put literal text in single quotes")
            }
            PatternFault::OpenQuote => f.write_str("a single quote is not closed"),
        }
    }
}

static ISO: LazyLock<[DatePattern; 3]> = LazyLock::new(|| {
    ["yyyy-MM-dd", "HH:mm:ss.SSS'Z'", "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"].map(DatePattern::constant)
});

impl DatePattern {
    /// # Errors
    /// [`PatternFault`]
    pub fn new(text: &str) -> Result<DatePattern, PatternFault> {
        Ok(DatePattern { text: text.to_owned(), tokens: tokens_of(text)? })
    }

    /// A pattern of this program.
    ///
    /// # Panics
    /// If it is invalid.
    pub fn constant(text: &'static str) -> DatePattern {
        DatePattern::new(text).unwrap_or_else(|fault| panic!("the pattern {text} is invalid: {fault}"))
    }

    /// A date in ISO 8601.
    pub fn iso_date() -> &'static DatePattern {
        &ISO[0]
    }

    /// A time of day in UTC, in ISO 8601.
    pub fn iso_time() -> &'static DatePattern {
        &ISO[1]
    }

    /// A date and time in UTC, in ISO 8601.
    pub fn iso_timestamp() -> &'static DatePattern {
        &ISO[2]
    }

    /// The pattern as it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The same pattern with other letters, for patterns of libraries in which they have other meanings.
    ///
    /// # Errors
    /// The first letter for which `translate` returns `None`, or a letter that Java does not know.
    pub fn translated(mut self, translate: fn(char) -> Option<char>) -> Result<DatePattern, char> {
        for token in &mut self.tokens {
            if let Token::Field(letter, _) = token {
                *letter = translate(*letter).filter(|new| LETTERS.contains(*new)).ok_or(*letter)?;
            }
        }
        Ok(self)
    }
}

fn tokens_of(text: &str) -> Result<Vec<Token>, PatternFault> {
    let mut tokens = Vec::new();
    let mut rest = text.chars().peekable();
    let mut is_quoted = false;
    while let Some(c) = rest.next() {
        if c == '\'' && rest.next_if_eq(&'\'').is_none() {
            is_quoted = !is_quoted;
        } else if is_quoted || !c.is_ascii_alphabetic() {
            tokens.push(Token::Literal(c));
        } else {
            let count = 1 + std::iter::from_fn(|| rest.next_if_eq(&c)).count();
            if !LETTERS.contains(c) || (c == 'X' && count > 3) {
                return Err(PatternFault::UnknownLetter { letter: c, count });
            }
            tokens.push(Token::Field(c, count));
        }
    }
    if is_quoted { Err(PatternFault::OpenQuote) } else { Ok(tokens) }
}
