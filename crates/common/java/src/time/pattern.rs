//! The syntax of date patterns.

use std::sync::LazyLock;

use klamm_connect_api::Failure;
use klamm_connect_api::settings::Rule;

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

static ISO: LazyLock<[DatePattern; 3]> = LazyLock::new(|| {
    ["yyyy-MM-dd", "HH:mm:ss.SSS'Z'", "yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"]
        .map(|text| DatePattern { text: text.to_owned(), tokens: tokens_of(text).unwrap_or_default() })
});

impl DatePattern {
    /// The rule for a setting that is a pattern.
    pub const RULE: Rule = Rule::Custom(|text| tokens_of(text).err());

    /// # Errors
    /// A fatal failure if a letter is unknown, or a quote is not closed.
    pub fn new(text: &str) -> Result<DatePattern, Failure> {
        let tokens = tokens_of(text)
            .map_err(|reason| Failure::fatal(format!("invalid date pattern {text}: {reason}")))?;
        Ok(DatePattern { text: text.to_owned(), tokens })
    }

    /// Connect's text of a date.
    pub fn iso_date() -> &'static DatePattern {
        &ISO[0]
    }

    /// Connect's text of a time of day.
    pub fn iso_time() -> &'static DatePattern {
        &ISO[1]
    }

    /// Connect's text of a timestamp.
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

fn tokens_of(text: &str) -> Result<Vec<Token>, String> {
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
                return Err(format!(
                    "{} has no meaning; put literal text in single quotes",
                    c.to_string().repeat(count)
                ));
            }
            tokens.push(Token::Field(c, count));
        }
    }
    if is_quoted { Err("a single quote is not closed".to_owned()) } else { Ok(tokens) }
}
