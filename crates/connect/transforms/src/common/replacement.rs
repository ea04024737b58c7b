//! Replaces a text that matches a regular expression (Java: `Matcher.matches`, then `replaceFirst`).

use std::sync::Arc;

use fancy_regex::Regex;
use klamm_connect_api::{Failure, Pattern};
use klamm_java::pattern::in_rust_syntax;

pub struct Replacement {
    /// Decides whether the expression matches the whole text.
    whole: Pattern,
    /// Finds what is replaced. With alternatives or reluctant repetitions, that can be less than the whole
    /// text.
    first: Regex,
    /// The new text, in which `$1` or `${name}` stands for a group, and a backslash escapes the next
    /// character.
    template: String,
}

impl Replacement {
    /// # Errors
    /// A fatal failure if the expression is invalid or not supported.
    pub fn new(regex: &str, template: &str) -> Result<Replacement, Failure> {
        let whole = Pattern::new(regex)?;
        let first =
            Regex::new(&in_rust_syntax(regex)).map_err(|error| Failure::fatal(error).context(regex))?;
        Ok(Replacement { whole, first, template: template.to_owned() })
    }

    /// Returns the new text, or `None` if the expression does not match the whole text.
    ///
    /// # Errors
    /// A bad record if the template is invalid, which Java also notices only when a text matches.
    pub fn apply(&self, text: &str) -> Result<Option<Arc<str>>, Failure> {
        if !self.whole.matches(text)? {
            return Ok(None);
        }
        let found =
            self.first.captures(text).map_err(|error| Failure::fatal(error).context(self.whole.text()))?;
        let Some(found) = found else { return Ok(None) };
        let range = found.get(0).map_or(0..0, |all| all.range());
        let Some(middle) = self.expand(&|group| found.get(group).map_or("", |part| part.as_str())) else {
            let template = &self.template;
            return Err(Failure::bad_record(format!(
                "the replacement {template} has an unknown group, or a single $ or \\"
            )));
        };
        Ok(Some([&text[..range.start], middle.as_str(), &text[range.end..]].concat().into()))
    }

    /// Fills the template with the groups that `text_of` returns by number. Returns `None` if it is invalid.
    fn expand<'a>(&self, text_of: &dyn Fn(usize) -> &'a str) -> Option<String> {
        let mut expanded = String::new();
        let mut rest = self.template.chars();
        while let Some(c) = rest.next() {
            match c {
                '\\' => expanded.push(rest.next()?),
                '$' => {
                    let (group, after) = self.group(rest.as_str())?;
                    expanded.push_str(text_of(group));
                    rest = after.chars();
                }
                _ => expanded.push(c),
            }
        }
        Some(expanded)
    }

    /// Reads the reference to a group after a `$`. Returns the number of the group, and the rest of the text.
    fn group<'a>(&self, text: &'a str) -> Option<(usize, &'a str)> {
        if let Some(named) = text.strip_prefix('{') {
            let (name, rest) = named.split_once('}')?;
            let group = self.first.capture_names().position(|other| other == Some(name))?;
            return Some((group, rest));
        }
        // The longest number that is an existing group counts. With two groups, `$12` is group 1 and a "2".
        let digits = text.bytes().take_while(u8::is_ascii_digit).count();
        let mut longest = None;
        for length in 1..=digits {
            match text[..length].parse::<usize>() {
                Ok(group) if group < self.first.captures_len() => longest = Some((group, &text[length..])),
                _ => break,
            }
        }
        longest
    }
}
