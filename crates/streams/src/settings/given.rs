//! The names and values of a `Config`. Each is taken once, so that those which remain can be refused.

use std::fmt::Display;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use klamm_client::Config;

use crate::error::{Error, ErrorKind, Result};

/// 136 years. Longer durations mean the same, and cannot be added to every time.
const FOREVER: Duration = Duration::from_secs(u32::MAX as u64);

#[derive(Clone, Copy)]
pub struct Entry<'a> {
    pub name: &'a str,
    pub value: &'a str,
    /// Other programs may share the file, so an unknown name is only logged.
    pub is_from_file: bool,
}

pub struct Given<'a>(Vec<Entry<'a>>);

impl<'a> Given<'a> {
    pub fn of(config: &'a Config) -> Given<'a> {
        Given(
            config.entries().map(|(name, value, is_from_file)| Entry { name, value, is_from_file }).collect(),
        )
    }

    /// An empty value counts as none.
    pub fn text(&mut self, name: &str) -> Option<&'a str> {
        let entry = self.0.remove(self.0.iter().position(|entry| entry.name == name)?);
        Some(entry.value.trim()).filter(|value| !value.is_empty())
    }

    /// The first choice is the default.
    pub fn one_of(&mut self, name: &str, choices: &[&'static str]) -> Result<&'static str> {
        let Some(text) = self.text(name) else { return Ok(choices[0]) };
        let found = choices.iter().find(|choice| choice.eq_ignore_ascii_case(text));
        found.copied().ok_or_else(|| invalid(name, text, choices.join(" or ")))
    }

    pub fn number<T: FromStr + PartialOrd + Display>(
        &mut self,
        name: &str,
        default: T,
        range: RangeInclusive<T>,
    ) -> Result<T> {
        let Some(text) = self.text(name) else { return Ok(default) };
        let number = text.parse().ok().filter(|number| range.contains(number));
        number.ok_or_else(|| {
            invalid(name, text, format_args!("a number from {} to {}", range.start(), range.end()))
        })
    }

    pub fn millis(&mut self, name: &str, default: u64) -> Result<Duration> {
        Ok(Duration::from_millis(self.number(name, default, 0..=u64::MAX)?).min(FOREVER))
    }

    /// The settings with this prefix, without it, sorted by name.
    pub fn with_prefix(&mut self, prefix: &str) -> Vec<(String, String)> {
        let found = self.0.extract_if(.., |entry| entry.name.starts_with(prefix));
        found.map(|entry| (entry.name[prefix.len()..].to_owned(), entry.value.to_owned())).collect()
    }

    /// Refuses variables of `config.providers` in the settings that were taken. Only clients replace them.
    pub fn refuse_variables(&self, config: &Config) -> Result<()> {
        let is_left = |name: &str| self.0.iter().any(|entry| entry.name == name);
        match config.entries().find(|(name, value, _)| value.contains("${") && !is_left(name)) {
            Some((name, ..)) if is_left("config.providers") => Err(refusal(format!(
                "{name} has a variable, and config.providers applies only to the settings of clients"
            ))),
            _ => Ok(()),
        }
    }

    pub fn rest(&mut self) -> Vec<Entry<'a>> {
        std::mem::take(&mut self.0)
    }
}

pub fn refusal(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::Config, message.into())
}

/// Shows the value, so it is not for secrets.
pub fn invalid(name: &str, value: &str, expected: impl Display) -> Error {
    refusal(format!("Invalid value {value} for configuration {name}: expected {expected}"))
}
