//! Replaces a text that matches a regular expression (Java: `Matcher.matches`, then `replaceFirst`).

use std::sync::Arc;

use fancy_regex::Regex;
use klamm_connect_api::{Failure, Pattern};
use klamm_java::pattern::in_rust_syntax;

pub struct Replacement {
    whole: Pattern,
    /// Finds what is replaced. With alternatives or reluctant repetitions, that can be less than the whole text.
    first: Regex,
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

    /// `None` if the expression does not match the whole text.
    ///
    /// # Errors
    /// A bad record if the template is invalid, which Java also notices only now.
    pub fn apply(&self, text: &str) -> Result<Option<Arc<str>>, Failure> {
        if !self.whole.matches(text)? {
            return Ok(None);
        }
        let found =
            self.first.captures(text).map_err(|error| Failure::fatal(error).context(self.whole.text()))?;
        let Some(found) = found else { return Ok(None) };
        let range = found.get(0).map_or(0..0, |all| all.range());
        let middle =
            self.expand(&|group| found.get(group).map_or("", |part| part.as_str())).ok_or_else(|| {
                let template = &self.template;
                Failure::bad_record(format!(
                    "the replacement {template} has an unknown group, or a single $ or \\"
                ))
            })?;
        Ok(Some([&text[..range.start], middle.as_str(), &text[range.end..]].concat().into()))
    }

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

    /// The group that the text after a `$` names, and the rest. A number has as many digits as give an existing group.
    fn group<'a>(&self, text: &'a str) -> Option<(usize, &'a str)> {
        if let Some(named) = text.strip_prefix('{') {
            let (name, rest) = named.split_once('}')?;
            return Some((self.first.capture_names().position(|other| other == Some(name))?, rest));
        }
        let digits = text.bytes().take_while(u8::is_ascii_digit).count();
        let groups = (1..=digits).map_while(|len| Some((text[..len].parse::<usize>().ok()?, &text[len..])));
        groups.take_while(|(group, _)| *group < self.first.captures_len()).last()
    }
}
