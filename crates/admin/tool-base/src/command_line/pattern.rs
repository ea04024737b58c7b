//! Regular expressions with Java's syntax (`java.util.regex.Pattern`): with look-around, back references and possessive
//! repetition. Users exclude internal topics by `(?!__).*`.

use fancy_regex::{Regex, RegexBuilder};
use klamm_java::pattern::in_rust_syntax;

use crate::exception::Exception;

/// Maximum number of backtracking steps for one text. Java has no limit.
const BACKTRACKS_MAX: usize = 1_000_000;

/// A valid expression.
#[derive(Clone, Debug)]
pub struct JavaPattern {
    text: String,
    whole: Regex,
}

/// The text is not a regular expression (Java: `PatternSyntaxException`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NoPattern;

impl JavaPattern {
    /// # Errors
    /// [`NoPattern`]
    pub fn new(text: &str) -> Result<JavaPattern, NoPattern> {
        // `a)|(b` is invalid, but would be valid inside the group.
        compile(text)?;
        let whole = compile(&format!(r"\A(?:{})\z", in_rust_syntax(text)))?;
        Ok(JavaPattern { text: text.to_owned(), whole })
    }

    /// Whether the whole of `text` matches (Java: `String.matches`).
    ///
    /// # Errors
    /// Matching takes more than the maximum number of steps.
    pub fn matches(&self, text: &str) -> Result<bool, Exception> {
        self.whole.is_match(text).map_err(|_| {
            let message = format!("matching {text} with {} takes too many steps", self.text);
            Exception::new("java.lang.RuntimeException", message)
        })
    }
}

/// An expression that matches anywhere in a text.
///
/// # Errors
/// [`NoPattern`]
pub fn compile(text: &str) -> Result<Regex, NoPattern> {
    RegexBuilder::new(&in_rust_syntax(text)).backtrack_limit(BACKTRACKS_MAX).build().map_err(|_| NoPattern)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values are those of `text.matches(pattern)` in Java 17.
    #[test]
    fn whole_texts_match_as_in_java() {
        for (pattern, matching, other) in [
            ("(?!__).*", "orders", "__consumer_offsets"),
            ("^(?!__|_schemas).*$", "schemas", "_schemas"),
            (".*(?<!-dlq)", "orders", "orders-dlq"),
            ("(a|ab)(c|bcd)", "abcd", "abc-"),
            ("a|b", "b", "ab"),
            (r"(.)\1", "aa", "ab"),
            ("a*+b", "aab", "aa"),
            ("(?>a|ab)c", "ac", "abc"),
            (r"\Qa.b\E.*", "a.b1", "aXb1"),
            (r"\\Qa", r"\Qa", "a"),
            ("(?i)ORDERS", "orders", "order"),
            ("[a-z&&[^b]]", "a", "b"),
            (r"\w+\s\d", "a_1 2", "ä 2"),
            (r"[\w-]+[^\D]", "a-1", "a-٣"),
            (r"\W\S", "ä\u{a0}", "ä "),
            ("", "", "a"),
        ] {
            let compiled = JavaPattern::new(pattern).expect(pattern);
            assert_eq!(
                (compiled.matches(matching), compiled.matches(other)),
                (Ok(true), Ok(false)),
                "{pattern}"
            );
        }
        for text in ["[", "a)|(b", "*", "(?!a"] {
            assert_eq!(JavaPattern::new(text).err(), Some(NoPattern), "{text}");
        }
    }

    #[test]
    fn matching_ends_after_the_maximum_number_of_steps() {
        let pattern = JavaPattern::new("(?=(a+)+b)(a+)+").expect("a pattern");
        let slow = JavaPattern::new(r"(?:(a|\1)+)+b").expect("a pattern");
        let text = "a".repeat(249);
        assert_eq!(pattern.matches(&text), Ok(false));
        let refused = slow.matches(&text).expect_err("too many steps");
        assert!(refused.message().ends_with("takes too many steps"), "{refused}");
    }
}
