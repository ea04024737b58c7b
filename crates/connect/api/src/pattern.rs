//! Regular expressions of settings, in Java's syntax.

use fancy_regex::Regex;
use klamm_java::pattern::{in_rust_syntax, is_java_pattern};

use crate::failure::Failure;

/// A regular expression that must match a whole text (Java: `Matcher.matches`).
#[derive(Clone, Debug)]
pub struct Pattern {
    text: String,
    whole: Regex,
}

impl Pattern {
    /// # Errors
    /// A fatal failure if Java refuses the expression, or it uses a construct that Klamm lacks.
    pub fn new(text: &str) -> Result<Pattern, Failure> {
        Pattern::with_flags(text, "")
    }

    /// Like [`Pattern::new`], but upper and lower case are equal.
    ///
    /// # Errors
    /// As [`Pattern::new`].
    pub fn ignoring_case(text: &str) -> Result<Pattern, Failure> {
        Pattern::with_flags(text, "i")
    }

    fn with_flags(text: &str, flags: &str) -> Result<Pattern, Failure> {
        if !is_java_pattern(text) {
            return Err(Failure::fatal(format!("{text} is not a valid regular expression")));
        }
        let whole = Regex::new(&format!(r"\A(?{flags}:{})\z", in_rust_syntax(text))).map_err(|error| {
            Failure::fatal(format!("the regular expression {text} is not supported: {error}"))
        })?;
        Ok(Pattern { text: text.to_owned(), whole })
    }

    /// The expression as it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// # Errors
    /// A fatal failure if the expression needs too much backtracking for this text.
    pub fn matches(&self, text: &str) -> Result<bool, Failure> {
        self.whole.is_match(text).map_err(|error| {
            Failure::fatal(format!("cannot match {text} with the regular expression {}: {error}", self.text))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_whole_text_must_match() {
        let pattern = Pattern::new(r"a|b\d").expect("valid");
        assert_eq!(
            ["a", "b1", "ab1", "b12", "A"].map(|text| pattern.matches(text) == Ok(true)),
            [true, true, false, false, false]
        );
        assert_eq!(Pattern::ignoring_case("a").and_then(|pattern| pattern.matches("A")), Ok(true));
        assert!(Pattern::new("a)(b").is_err());
    }
}
