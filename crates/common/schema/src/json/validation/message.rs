//! Says why a value is invalid, and where it is in its document.

use std::ptr;

use serde_json::Value;

use super::rule::{Assertion, Rule, Unit};
use crate::fault::{SchemaFault, shortened};

pub(super) const NO_REGEX: &str = "is an invalid regular expression, or needs too much memory";
pub(super) const REPEATED_ITEM: &str = "contains the same item twice";

/// Why a document or a schema is invalid.
pub(super) struct Cause {
    text: String,
    /// The address of the value that the text is about, or null. It is only compared.
    place: *const Value,
}

impl Cause {
    pub fn general(text: &str) -> Cause {
        Cause { text: shortened(text, 500), place: ptr::null() }
    }

    /// The beginning of the value, followed by `predicate`.
    pub fn about(value: &Value, predicate: &str) -> Cause {
        Cause::general(&format!("{} {predicate}", excerpt(value))).at(value)
    }

    pub fn at(self, place: *const Value) -> Cause {
        Cause { place, ..self }
    }

    /// The text, after the JSON pointer to its value if that is in `document`. The pointer begins with `prefix`.
    pub fn located(self, document: &Value, prefix: &str) -> SchemaFault {
        let mut pointer = prefix.to_owned();
        find(document, self.place, &mut pointer);
        SchemaFault(if pointer.is_empty() { self.text } else { format!("#{pointer}: {}", self.text) })
    }
}

/// The value at the address `place` within `value`. The steps to it are appended to `pointer`.
fn find<'a>(value: &'a Value, place: *const Value, pointer: &mut String) -> Option<&'a Value> {
    let mut search = |step: &str, part| {
        let length = pointer.len();
        push_step(pointer, step);
        let found = find(part, place, pointer);
        if found.is_none() {
            pointer.truncate(length);
        }
        found
    };
    match value {
        _ if ptr::eq(value, place) => Some(value),
        Value::Array(items) => items.iter().enumerate().find_map(|(at, item)| search(&at.to_string(), item)),
        Value::Object(members) => members.iter().find_map(|(key, member)| search(key, member)),
        _ => None,
    }
}

pub(super) fn push_step(pointer: &mut String, step: &str) {
    pointer.push('/');
    referencing::write_escaped_str(pointer, step);
}

/// A rule that a value does not satisfy. Its text is written only for the failure that is reported.
pub(super) struct Failure<'a> {
    pub rule: &'a Rule,
    /// The address of the value. It is only compared.
    pub place: *const Value,
    /// Number of levels between the value and the one that is being evaluated.
    pub depth: usize,
    /// The positions of the properties or items that are not allowed, or of the items or branches that match.
    pub positions: Vec<usize>,
    /// The position of the property whose name is invalid, if the rule was applied to that name.
    pub name: Option<usize>,
}

impl Failure<'_> {
    /// Whether it says more than that a branch is meant for another type.
    pub fn is_telling(&self) -> bool {
        self.depth > 0 || self.name.is_some() || !matches!(self.rule, Rule::Assertion(Assertion::Type { .. }))
    }

    pub fn cause(&self, document: &Value) -> Cause {
        let value = find(document, self.place, &mut String::new()).unwrap_or(document);
        let name = self.name.and_then(|position| value.as_object()?.keys().nth(position));
        let name = name.map(|name| Value::from(name.as_str()));
        let subject = name.as_ref().unwrap_or(value);
        Cause::about(subject, &self.predicate(subject)).at(value)
    }

    /// The sentence without its subject, which is the value.
    fn predicate(&self, value: &Value) -> String {
        let count = self.positions.len() as u64;
        let needs = |side: &str, limit| {
            format!("must have {side} {} matching 'contains', but has {count}", counted(limit, Unit::Items))
        };
        match self.rule {
            Rule::Assertion(assertion) => assertion_predicate(assertion, value),
            Rule::Pattern(pattern) => format!("has no match for the pattern \"{}\"", pattern.source),
            Rule::Properties(_) => self.forbidden("additionalProperties", value),
            Rule::UnevaluatedProperties(_) => self.forbidden("unevaluatedProperties", value),
            Rule::UnevaluatedItems(_) => {
                format!("has {} that 'unevaluatedItems' forbids", counted(count, Unit::Items))
            }
            Rule::Contains { max: Some(max), .. } if count > *max => needs("at most", *max),
            Rule::Contains { min, .. } => needs("at least", min.unwrap_or(1)),
            Rule::AnyOf(_) => "fits no branch of 'anyOf'".into(),
            Rule::OneOf(_) => match self.positions[..] {
                [first, second] => {
                    format!("must fit only one branch of 'oneOf', but fits {first} and {second}")
                }
                _ => "fits no branch of 'oneOf'".into(),
            },
            Rule::Not(_, schema) => format!("fits {schema}, which 'not' forbids"),
            // The remaining rules report the failure of a subschema.
            _ => "does not fit the schema".into(),
        }
    }

    fn forbidden(&self, keyword: &str, object: &Value) -> String {
        let names: Vec<&String> = object.as_object().map(|it| it.keys().collect()).unwrap_or_default();
        let quoted: Vec<String> = self.positions.iter().map(|&at| format!("'{}'", names[at])).collect();
        let amount = counted(quoted.len() as u64, Unit::Properties);
        format!("has {amount} that '{keyword}' forbids: {}", quoted.join(", "))
    }
}

fn assertion_predicate(assertion: &Assertion, value: &Value) -> String {
    match assertion {
        Assertion::False => "is in a place where the schema accepts no value".into(),
        Assertion::Const(expected) => format!("must equal {expected}"),
        Assertion::Required { names, .. } => {
            let missing = names.iter().find(|name| value.get(name).is_none());
            format!("lacks the required property {}", Value::from(missing.cloned()))
        }
        Assertion::Type { types, .. } => needs_type(&types.described()),
        Assertion::Enum { values, .. } => format!("is missing from the enum, which has {}", listed(values)),
        Assertion::Bound { limit, beyond, is_exclusive } => match (beyond.is_gt(), is_exclusive) {
            (true, true) => format!("must be below {limit}"),
            (true, false) => format!("must be at most {limit}"),
            (false, true) => format!("must be above {limit}"),
            (false, false) => format!("must be at least {limit}"),
        },
        Assertion::MultipleOf(divisor) => format!("leaves a remainder when divided by {divisor}"),
        Assertion::Size { unit, limit, beyond } => {
            format!(
                "must have at {} {}",
                if beyond.is_gt() { "most" } else { "least" },
                counted(*limit, *unit)
            )
        }
        Assertion::Format(name, _) if name == "regex" => NO_REGEX.into(),
        Assertion::Format(name, _) => format!("must have the format '{name}'"),
        Assertion::Content { encoding: Some(encoding), .. }
            if value.as_str().and_then(|text| encoding.decode(text)).is_none() =>
        {
            format!("cannot be decoded as {}", encoding.name)
        }
        Assertion::Content { .. } => "must contain JSON".into(),
        Assertion::UniqueItems => REPEATED_ITEM.into(),
    }
}

pub(super) fn needs_type(names: &str) -> String {
    format!("must have the type {names}")
}

/// The first three values, and the number of the others.
fn listed(values: &[Value]) -> String {
    let first: Vec<String> = values.iter().take(3).map(excerpt).collect();
    match values.len() {
        0 => "no values".into(),
        1..=3 => first.join(", "),
        count => format!("{} and {} more", first.join(", "), count - 3),
    }
}

fn counted(count: u64, unit: Unit) -> String {
    let (one, several) = match unit {
        Unit::Characters => ("character", "characters"),
        Unit::Items => ("item", "items"),
        Unit::Properties => ("property", "properties"),
    };
    format!("{count} {}", if count == 1 { one } else { several })
}

fn excerpt(value: &Value) -> String {
    shortened(&value.to_string(), 60)
}
