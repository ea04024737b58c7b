//! Validates properties against a table of settings, with Kafka's messages.

use std::fmt;

use klamm_java::java_trim;

use super::Properties;
use super::setting::{Kind, Rule, Setting, Support};
use crate::failure::Failure;
use crate::pattern::Pattern;

/// Removing an unsupported setting is no general remedy: it may hide a column, or encrypt the output.
const WITHOUT_IT: &str = "if the data or its protection depends on it, run this connector on a Java worker";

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
    let mut problems = Vec::new();
    for setting in table.iter().filter(|setting| setting.kind != Kind::Prefix) {
        let problem = match properties.get(setting.name) {
            Some(value) => check_value(setting, java_trim(value)),
            None => check_missing(setting),
        };
        problems.extend(problem);
    }
    // A prefix has no value of its own. If it is not supported, each property below it is a problem.
    for name in properties.keys() {
        let Some(row) = Setting::find(table, name) else { continue };
        if row.kind == Kind::Prefix && row.support == Support::DefaultOnly {
            let message = format!("{name} is not supported by Klamm; {WITHOUT_IT}");
            problems.push(Problem { name: name.clone(), message });
        }
    }
    problems
}

/// Returns the properties that have no effect: those that the table marks with [`Support::NoEffect`], and
/// those that it lacks.
pub fn remarks(table: &[Setting], properties: &Properties) -> Vec<Problem> {
    let mut remarks = Vec::new();
    for name in properties.keys() {
        let message = match Setting::find(table, name).map(|row| row.support) {
            None => format!("{name} is not a known setting, and has no effect"),
            Some(Support::NoEffect(reason)) => format!("{name} has no effect: {reason}"),
            Some(_) => continue,
        };
        remarks.push(Problem { name: name.clone(), message });
    }
    remarks
}

/// The entries of a list, without empty ones.
pub(super) fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(java_trim).filter(|entry| !entry.is_empty())
}

/// A setting may be left out unless it is required, or Klamm does not support its default.
fn check_missing(setting: &Setting) -> Option<Problem> {
    let name = setting.name;
    if setting.is_required {
        let message = format!("Missing required configuration \"{name}\" which has no default value.");
        return Some(Problem::new(setting, message));
    }
    let default = setting.default?;
    let reason = unsupported(setting, default)?;
    Some(Problem::new(setting, format!("{name} must be set, because its default is {default}: {reason}")))
}

/// Returns the first problem of a value. Each of the three checks returns why the value is invalid, if it is.
fn check_value(setting: &Setting, value: &str) -> Option<Problem> {
    let reason = wrong_type(setting.kind, value)
        .or_else(|| broken_rule(setting, value))
        .or_else(|| unsupported(setting, value))?;
    Some(Problem::invalid(setting, value, reason))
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
    if is_number { None } else { Some(format!("Not a number of type {}", kind.name())) }
}

fn broken_rule(setting: &Setting, value: &str) -> Option<String> {
    match (setting.kind, setting.rule) {
        (Kind::List, Rule::NotEmpty) if entries(value).next().is_none() => Some("Empty list".to_owned()),
        (Kind::List, Rule::NotEmpty) => None,
        (Kind::List, Rule::OneOf(_) | Rule::OneOfAnyCase(_) | Rule::Pattern) => {
            entries(value).find_map(|entry| broken_by(setting.rule, entry))
        }
        // The reason is replaced, because it may quote the password.
        (Kind::Password, rule) => broken_by(rule, value).map(|_| "the value is not valid".to_owned()),
        (_, rule) => broken_by(rule, value),
    }
}

/// Why a single value, or one entry of a list, breaks a rule.
fn broken_by(rule: Rule, value: &str) -> Option<String> {
    match rule {
        Rule::NotEmpty if value.is_empty() => Some("String must be non-empty".to_owned()),
        Rule::OneOf(values) if !values.contains(&value) => {
            Some(format!("String must be one of: {}", values.join(", ")))
        }
        Rule::OneOfAnyCase(values) if !is_among(values, value) => {
            Some(format!("String must be one of (case insensitive): {}", values.join(", ")))
        }
        Rule::Any | Rule::NotEmpty | Rule::OneOf(_) | Rule::OneOfAnyCase(_) => None,
        Rule::Range(minimum, maximum) => match value.parse::<i64>().ok()? {
            number if number < minimum => Some(format!("Value must be at least {minimum}")),
            number if number > maximum => Some(format!("Value must be no more than {maximum}")),
            _ => None,
        },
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
    if is_among(supported, value) {
        return None;
    }
    match supported {
        [""] => Some(format!("Klamm does not support this setting; {WITHOUT_IT}")),
        _ => Some(format!("Klamm supports only {}", supported.join(", "))),
    }
}

/// Whether `value` is one of `values`, in upper or lower case.
fn is_among(values: &[&str], value: &str) -> bool {
    values.iter().any(|other| other.eq_ignore_ascii_case(value))
}
