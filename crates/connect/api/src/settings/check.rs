//! Validates properties against a table of settings, with Kafka's messages.

use std::fmt;

use klamm_java::java_trim;

use super::Properties;
use super::setting::{Kind, Rule, Setting, Support};
use crate::failure::Failure;
use crate::pattern::Pattern;

/// What is wrong with a setting, or worth knowing about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub name: String,
    /// A sentence that can be read without `name`.
    pub message: String,
}

impl Problem {
    pub fn new(setting: &Setting, message: impl fmt::Display) -> Problem {
        Problem { name: setting.name.to_owned(), message: message.to_string() }
    }

    /// Kafka's message for an invalid value. A password is left out.
    pub fn invalid(setting: &Setting, value: &str, reason: impl fmt::Display) -> Problem {
        let value = if setting.kind == Kind::Password { "[hidden]" } else { value };
        Problem::new(setting, format!("Invalid value {value} for configuration {}: {reason}", setting.name))
    }
}

impl From<Problem> for Failure {
    fn from(problem: Problem) -> Failure {
        Failure::fatal(problem.message)
    }
}

/// Returns the settings that are missing, invalid or not supported.
pub fn check(table: &[Setting], properties: &Properties) -> Vec<Problem> {
    let single = table.iter().filter(|setting| setting.kind != Kind::Prefix);
    let mut problems: Vec<Problem> =
        single.filter_map(|setting| problem_of(setting, properties.get(setting.name))).collect();
    for name in properties.keys() {
        if Setting::find(table, name)
            .is_some_and(|row| row.kind == Kind::Prefix && row.support == Support::DefaultOnly)
        {
            problems.push(Problem {
                name: name.clone(),
                message: format!("{name} is not supported by Klamm; remove it"),
            });
        }
    }
    problems
}

/// Returns the properties that have no effect: those that the table says so of, and those that it lacks.
pub fn remarks(table: &[Setting], properties: &Properties) -> Vec<Problem> {
    let remark = |name: &String| {
        let message = match Setting::find(table, name).map(|row| row.support) {
            None => format!("{name} is not a known setting, and has no effect"),
            Some(Support::NoEffect(reason)) => format!("{name} has no effect: {reason}"),
            Some(_) => return None,
        };
        Some(Problem { name: name.clone(), message })
    };
    properties.keys().filter_map(remark).collect()
}

/// The entries of a list, without empty ones.
pub(super) fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(java_trim).filter(|entry| !entry.is_empty())
}

fn problem_of(setting: &Setting, given: Option<&String>) -> Option<Problem> {
    let name = setting.name;
    let Some(value) = given.map(|value| java_trim(value)) else {
        if setting.is_required {
            return Some(Problem::new(
                setting,
                format!("Missing required configuration \"{name}\" which has no default value."),
            ));
        }
        let default = setting.default?;
        let reason = unsupported(setting, default)?;
        return Some(Problem::new(
            setting,
            format!("{name} must be set, because its default is {default}: {reason}"),
        ));
    };
    let reason = wrong_type(setting.kind, value).or_else(|| broken_rule(setting, value));
    reason.or_else(|| unsupported(setting, value)).map(|reason| Problem::invalid(setting, value, reason))
}

fn wrong_type(kind: Kind, value: &str) -> Option<String> {
    let is_number = match kind {
        Kind::Boolean if !is_among(&["true", "false"], value) => {
            return Some("Expected value to be either true or false".to_owned());
        }
        Kind::Short => value.parse::<i16>().is_ok(),
        Kind::Int => value.parse::<i32>().is_ok(),
        Kind::Long => value.parse::<i64>().is_ok(),
        Kind::Double => value.parse::<f64>().is_ok(),
        _ => return None,
    };
    (!is_number).then(|| format!("Not a number of type {}", kind.name()))
}

fn broken_rule(setting: &Setting, value: &str) -> Option<String> {
    match (setting.kind, setting.rule) {
        (Kind::List, Rule::NotEmpty) => entries(value).next().is_none().then(|| "Empty list".to_owned()),
        (Kind::List, Rule::OneOf(_) | Rule::OneOfAnyCase(_) | Rule::Pattern) => {
            entries(value).find_map(|entry| broken_by(setting.rule, entry))
        }
        // The reason may quote the value.
        (Kind::Password, rule) => broken_by(rule, value).map(|_| "the value is not valid".to_owned()),
        (_, rule) => broken_by(rule, value),
    }
}

fn broken_by(rule: Rule, value: &str) -> Option<String> {
    match rule {
        Rule::Any => None,
        Rule::NotEmpty => value.is_empty().then(|| "String must be non-empty".to_owned()),
        Rule::Range(minimum, maximum) => match value.parse::<i64>().ok()? {
            number if number < minimum => Some(format!("Value must be at least {minimum}")),
            number => (number > maximum).then(|| format!("Value must be no more than {maximum}")),
        },
        Rule::OneOf(values) => {
            (!values.contains(&value)).then(|| format!("String must be one of: {}", values.join(", ")))
        }
        Rule::OneOfAnyCase(values) => (!is_among(values, value))
            .then(|| format!("String must be one of (case insensitive): {}", values.join(", "))),
        Rule::Pattern => Pattern::new(value).err().map(|failure| failure.message),
        Rule::Custom(reason) => reason(value),
    }
}

fn unsupported(setting: &Setting, value: &str) -> Option<String> {
    let default = [setting.default.unwrap_or_default()];
    let supported = match setting.support {
        Support::Full | Support::NoEffect(_) => return None,
        Support::Only(values) => values,
        Support::DefaultOnly => &default,
    };
    (!is_among(supported, value)).then(|| match supported {
        [""] => "Klamm does not support this setting; remove it".to_owned(),
        _ => format!("Klamm supports only {}", supported.join(", ")),
    })
}

fn is_among(values: &[&str], value: &str) -> bool {
    values.iter().any(|other| other.eq_ignore_ascii_case(value))
}
