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

/// A pattern such as `yyyy-MM-dd'T'HH:mm`. Text in single quotes is literal. The letters mean:
///
/// | Letters | Field |
/// |---|---|
/// | `G` | era: BC or AD |
/// | `y`, `Y` | year; year to which the week belongs |
/// | `M`, `L` | month, as a name if there are three or more letters |
/// | `w`, `W` | week of the year; of the month |
/// | `D`, `d` | day of the year; of the month |
/// | `E`, `u` | weekday as a name; as a number, where Monday is 1 |
/// | `F` | occurrence of the weekday in its month, such as 2 for the second Friday |
/// | `a` | AM or PM |
/// | `H`, `k`, `K`, `h` | hour: 0-23; 1-24; 0-11; 1-12 |
/// | `m`, `s`, `S` | minute; second; millisecond |
/// | `z`, `Z`, `X` | zone: as a name; as in RFC 822; as in ISO 8601 |
#[derive(Clone, Debug)]
pub struct DatePattern {
    text: String,
    pub(super) tokens: Vec<Token>,
}

/// Why a text is not a valid pattern.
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

static ISO_DATE: LazyLock<DatePattern> = LazyLock::new(|| DatePattern::constant("yyyy-MM-dd"));
static ISO_TIME: LazyLock<DatePattern> = LazyLock::new(|| DatePattern::constant("HH:mm:ss.SSS'Z'"));
static ISO_TIMESTAMP: LazyLock<DatePattern> =
    LazyLock::new(|| DatePattern::constant("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"));

impl DatePattern {
    /// # Errors
    /// [`PatternFault`]
    pub fn new(text: &str) -> Result<DatePattern, PatternFault> {
        Ok(DatePattern { text: text.to_owned(), tokens: tokens_of(text)? })
    }

    /// Parses a pattern that is written in the source code, and so is known to be valid.
    ///
    /// # Panics
    /// If it is invalid.
    pub fn constant(text: &'static str) -> DatePattern {
        DatePattern::new(text).unwrap_or_else(|fault| panic!("the pattern {text} is invalid: {fault}"))
    }

    /// A date in ISO 8601.
    pub fn iso_date() -> &'static DatePattern {
        &ISO_DATE
    }

    /// A time of day in UTC, in ISO 8601.
    pub fn iso_time() -> &'static DatePattern {
        &ISO_TIME
    }

    /// A date and time in UTC, in ISO 8601.
    pub fn iso_timestamp() -> &'static DatePattern {
        &ISO_TIMESTAMP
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
                match translate(*letter) {
                    Some(new) if LETTERS.contains(new) => *letter = new,
                    _ => return Err(*letter),
                }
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
        if c == '\'' {
            // Two quotes stand for one literal quote, both within and outside quoted text.
            if rest.next_if_eq(&'\'').is_some() {
                tokens.push(Token::Literal(c));
            } else {
                is_quoted = !is_quoted;
            }
        } else if is_quoted || !c.is_ascii_alphabetic() {
            tokens.push(Token::Literal(c));
        } else {
            let mut count = 1;
            while rest.next_if_eq(&c).is_some() {
                count += 1;
            }
            if !LETTERS.contains(c) || (c == 'X' && count > 3) {
                return Err(PatternFault::UnknownLetter { letter: c, count });
            }
            tokens.push(Token::Field(c, count));
        }
    }
    if is_quoted { Err(PatternFault::OpenQuote) } else { Ok(tokens) }
}
