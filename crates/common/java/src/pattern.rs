//! Checks whether Java accepts a text as a regular expression: brackets, repetitions, escapes and groups, and translates
//! expressions for Rust's engines. They are never evaluated here. Kafka: `java.util.regex.Pattern`.

/// Letters and digits that have a meaning after a backslash.
const ESCAPES: &str = "tnrfaeuxc0dDsSwWhHvVbBAGZzRXQEpPkN123456789";

/// Flags of `(?...)`.
const FLAGS: &str = "idmsuxU-";

/// Whether Java compiles `text`.
pub fn is_java_pattern(text: &str) -> bool {
    let mut scan = Scan { rest: text.chars().collect::<Vec<_>>().into_iter().peekable(), depth: 0 };
    scan.alternatives() && scan.depth == 0
}

/// Java's expression in the syntax of Rust's engines, which lack `\Q` and `\E`, and whose `\w`, `\d`, `\s` and `\p{Alpha}` also match
/// characters outside ASCII, and whose `.` matches more line terminators.
pub fn in_rust_syntax(text: &str) -> String {
    let mut translated = String::with_capacity(text.len());
    let mut rest = text;
    let mut dots = Dots { has_flags: has_flags_for_dots(text), classes: 0 };
    while let Some((before, escape)) = rest.split_once('\\') {
        dots.translate(before, &mut translated);
        let escaped;
        (escaped, rest) = escape.split_at(escape.chars().next().map_or(0, char::len_utf8));
        match escaped {
            "Q" => {
                let literal;
                (literal, rest) = rest.split_once(r"\E").unwrap_or((rest, ""));
                translated.extend(literal.chars().map(|c| format!(r"\x{{{:x}}}", u32::from(c))));
            }
            "d" => translated.push_str("[0-9]"),
            "D" => translated.push_str("[^0-9]"),
            "s" => translated.push_str(r"[\x20\t-\r]"),
            "S" => translated.push_str(r"[^\x20\t-\r]"),
            "w" => translated.push_str("[0-9A-Za-z_]"),
            "W" => translated.push_str("[^0-9A-Za-z_]"),
            "p" | "P" if let Some((name, after)) = posix_class(rest) => {
                translated.extend(["[[:", if escaped == "P" { "^" } else { "" }, &name, ":]]"]);
                rest = after;
            }
            _ => translated.extend(["\\", escaped]),
        }
    }
    dots.translate(rest, &mut translated);
    translated
}

/// Whether an expression has the flag `s` or `d`, with which `.` is the same in Rust's engines.
fn has_flags_for_dots(text: &str) -> bool {
    let mut previous = 0;
    let mut is_in_flags = false;
    text.bytes().any(|byte| {
        is_in_flags = (previous, byte) == (b'(', b'?') || (is_in_flags && byte.is_ascii_alphabetic());
        previous = byte;
        is_in_flags && matches!(byte, b's' | b'd')
    })
}

/// Translates `.` in the parts of an expression that are not escaped.
struct Dots {
    has_flags: bool,
    /// Number of open character classes.
    classes: usize,
}

impl Dots {
    fn translate(&mut self, text: &str, translated: &mut String) {
        let mut previous = [' '; 2];
        for c in text.chars() {
            let is_literal = matches!(previous, [_, '['] | ['[', '^']);
            previous = [previous[1], c];
            match c {
                '.' if self.classes == 0 && !self.has_flags => {
                    translated.push_str(r"[^\n\r\x{85}\x{2028}\x{2029}]");
                    continue;
                }
                '[' => self.classes += 1,
                // As the first character of a class, `]` is a literal.
                ']' if is_literal => {}
                ']' => self.classes = self.classes.saturating_sub(1),
                _ => {}
            }
            translated.push(c);
        }
    }
}

/// The name in lower case of a class such as `{Alnum}`, which has only ASCII in Java, and the text after it.
fn posix_class(text: &str) -> Option<(String, &str)> {
    const NAMES: &str = "Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space";
    let (name, after) = text.strip_prefix('{')?.split_once('}')?;
    NAMES.split(' ').any(|known| known == name).then(|| (name.to_ascii_lowercase(), after))
}

struct Scan {
    rest: std::iter::Peekable<std::vec::IntoIter<char>>,
    /// Number of open groups.
    depth: usize,
}

impl Scan {
    /// Reads to the end of the text; false at the first error.
    fn alternatives(&mut self) -> bool {
        // Whether a repetition may follow.
        let mut repeatable = false;
        while let Some(c) = self.rest.next() {
            repeatable = match c {
                '|' => false,
                '(' => {
                    self.depth += 1;
                    if !self.group() {
                        return false;
                    }
                    false
                }
                ')' if self.depth == 0 => return false,
                ')' => {
                    self.depth -= 1;
                    true
                }
                '[' if !self.class() => return false,
                '\\' if !self.escape() => return false,
                '*' | '+' | '?' | '{' if !repeatable => return false,
                '{' if !self.bounds() => return false,
                '*' | '+' | '?' | '{' => {
                    // Reluctant or possessive.
                    self.rest.next_if(|c| matches!(c, '?' | '+'));
                    false
                }
                _ => true,
            };
        }
        true
    }

    /// The start of a group after `(`: nothing, or `?` and a kind.
    fn group(&mut self) -> bool {
        if self.rest.next_if_eq(&'?').is_none() {
            return true;
        }
        match self.rest.next() {
            Some(':' | '=' | '!' | '>') => true,
            Some('<') => match self.rest.next() {
                Some('=' | '!') => true,
                Some(first) if first.is_ascii_alphabetic() => {
                    while self.rest.next_if(char::is_ascii_alphanumeric).is_some() {}
                    self.rest.next() == Some('>')
                }
                _ => false,
            },
            Some(flag) if FLAGS.contains(flag) => {
                while self.rest.next_if(|c| FLAGS.contains(*c)).is_some() {}
                // `(?i)` sets flags without a group.
                matches!(self.rest.peek(), Some(')')) || self.rest.next() == Some(':')
            }
            _ => false,
        }
    }

    /// A character class after `[`, up to its `]`; it may contain other classes.
    fn class(&mut self) -> bool {
        self.rest.next_if_eq(&'^');
        let mut depth = 1;
        let mut is_empty = true;
        while let Some(c) = self.rest.next() {
            match c {
                '[' => {
                    self.rest.next_if_eq(&'^');
                    depth += 1;
                }
                // As the first character, `]` is a literal.
                ']' if is_empty => {}
                ']' if depth == 1 => return true,
                ']' => depth -= 1,
                '\\' if !self.escape() => return false,
                _ => {}
            }
            is_empty = c == '[';
        }
        false
    }

    fn escape(&mut self) -> bool {
        match self.rest.next() {
            None => false,
            Some('Q') => {
                // Quoted up to `\\E`, or to the end.
                while let Some(c) = self.rest.next() {
                    if c == '\\' && self.rest.next_if_eq(&'E').is_some() {
                        break;
                    }
                }
                true
            }
            Some('p' | 'P' | 'N' | 'x' | 'k') if self.in_brackets() => true,
            Some(c) if c.is_ascii_alphanumeric() => ESCAPES.contains(c),
            Some(_) => true,
        }
    }

    /// A name in `{}` or `<>`; false, without reading anything, if there is none.
    fn in_brackets(&mut self) -> bool {
        let close = match self.rest.peek() {
            Some('{') => '}',
            Some('<') => '>',
            _ => return false,
        };
        self.rest.by_ref().any(|c| c == close)
    }

    /// Bounds of a repetition after `{`: `n}`, `n,}` or `n,m}`.
    fn bounds(&mut self) -> bool {
        let Ok(least) = self.digits().parse::<u32>() else { return false };
        let most = match self.rest.next_if_eq(&',') {
            None => Ok(least),
            Some(_) => match self.digits() {
                open if open.is_empty() => Ok(u32::MAX),
                digits => digits.parse(),
            },
        };
        self.rest.next() == Some('}') && most.is_ok_and(|most| most >= least)
    }

    fn digits(&mut self) -> String {
        let mut digits = String::new();
        while let Some(digit) = self.rest.next_if(char::is_ascii_digit) {
            digits.push(digit);
        }
        digits
    }
}

#[cfg(test)]
mod tests {
    use super::is_java_pattern;

    /// Java 17 accepts and refuses the same patterns.
    #[test]
    fn patterns_are_those_that_java_accepts() {
        for text in [
            "",
            "a.*",
            "[[:alpha:]]+",
            "a++",
            "(?=a)",
            "(?<n>a)\\k<n>",
            "a{2}",
            "a{2,}",
            "a{2,3}?",
            "(?i)a",
            "(?i:a)|b",
            "[]a]",
            "[^]a]",
            "]",
            "}",
            "(a|)",
            "\\Qa(\\E",
            "[a&&[^b]]",
            "\\p{L}",
            "()*",
            "-",
            "\\.",
        ] {
            assert!(is_java_pattern(text), "{text}");
        }
        for text in [
            "(", ")", "[a", "*", "+a", "?", "a{2", "a{", "{", "a{3,2}", "a|*", "(*a)", "a**", "\\", "\\y",
            "(?", "(?<1>a)", "(?z)", "[", "a{,3}", "a{x}",
        ] {
            assert!(!is_java_pattern(text), "{text}");
        }
    }
}
