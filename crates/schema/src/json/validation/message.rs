//! Says why a value is invalid, and where it is in its document.

use std::cmp::Ordering;
use std::ptr;

use serde_json::Value;

use super::rule::{Assertion, Rule, Unit};
use crate::fault::{SchemaFault, shortened};
use crate::json::node::TypeSet;

pub(super) const NO_REGEX: &str = "is not a \"regex\", or needs too much memory";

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
        Cause::general(&self.text(name.as_ref().unwrap_or(value))).at(value)
    }

    fn text(&self, value: &Value) -> String {
        let shown = excerpt(value);
        let count = self.positions.len() as u64;
        let branches = |amount: &str, keyword: &str| {
            format!("{shown} is {amount} of the schemas listed in the '{keyword}' keyword")
        };
        let matching = |comparison: &str, limit| {
            format!(
                "{shown} has {comparison} than {} valid under the given schema",
                counted(limit, Unit::Items)
            )
        };
        match self.rule {
            Rule::Assertion(assertion) => assertion_text(assertion, value, &shown),
            Rule::Pattern(pattern) => format!("{shown} does not match \"{}\"", pattern.source),
            Rule::Properties(_) => self.unexpected("Additional", value),
            Rule::UnevaluatedProperties(_) => self.unexpected("Unevaluated", value),
            Rule::UnevaluatedItems(_) => {
                format!("Unevaluated items are not allowed ({})", counted(count, Unit::Items))
            }
            Rule::Contains { max: Some(max), .. } if count > *max => matching("more", *max),
            Rule::Contains { min: Some(min), .. } => matching("less", *min),
            Rule::Contains { .. } => format!("None of {shown} are valid under the given schema"),
            Rule::AnyOf(_) => branches("not valid under any", "anyOf"),
            Rule::OneOf(_) if count == 0 => branches("not valid under any", "oneOf"),
            Rule::OneOf(_) => branches("valid under more than one", "oneOf"),
            Rule::Not(_, schema) => format!("{schema} is not allowed for {shown}"),
            // The remaining rules report the failure of a subschema.
            _ => format!("{shown} is invalid"),
        }
    }

    fn unexpected(&self, kind: &str, object: &Value) -> String {
        let names: Vec<&String> = object.as_object().map(|it| it.keys().collect()).unwrap_or_default();
        let quoted: Vec<String> = self.positions.iter().map(|&at| format!("'{}'", names[at])).collect();
        let verb = if quoted.len() == 1 { "was" } else { "were" };
        format!("{kind} properties are not allowed ({} {verb} unexpected)", quoted.join(", "))
    }
}

fn assertion_text(assertion: &Assertion, value: &Value, shown: &str) -> String {
    let predicate = match assertion {
        Assertion::False => return format!("False schema does not allow {shown}"),
        Assertion::Const(expected) => return format!("{expected} was expected"),
        Assertion::Enum { values, .. } if values.is_empty() => {
            return format!("Empty \"enum\" does not allow {shown}");
        }
        Assertion::Required { names, .. } => {
            let missing = names.iter().find(|name| value.get(name).is_none());
            return format!("{} is a required property", Value::from(missing.cloned()));
        }
        Assertion::Type { types, .. } => type_text(*types),
        Assertion::Enum { values, .. } => format!("is not one of {}", alternatives(values)),
        Assertion::Bound { limit, beyond, is_exclusive } => {
            let (side, end) = if beyond.is_gt() { ("greater", "maximum") } else { ("less", "minimum") };
            format!("is {side} than {}the {end} of {limit}", if *is_exclusive { "or equal to " } else { "" })
        }
        Assertion::MultipleOf(divisor) => format!("is not a multiple of {divisor}"),
        Assertion::Size { unit, limit, beyond } => {
            let comparison = match (unit, beyond) {
                (Unit::Characters, Ordering::Greater) => "is longer",
                (Unit::Characters, _) => "is shorter",
                (_, Ordering::Greater) => "has more",
                _ => "has less",
            };
            format!("{comparison} than {}", counted(*limit, *unit))
        }
        Assertion::Format(name, _) if name == "regex" => NO_REGEX.into(),
        Assertion::Format(name, _) => format!("is not a \"{name}\""),
        Assertion::Content { encoding: Some(encoding), .. }
            if value.as_str().and_then(|text| encoding.decode(text)).is_none() =>
        {
            format!("is not compliant with \"{}\" content encoding", encoding.name)
        }
        Assertion::Content { .. } => "is not compliant with \"application/json\" media type".into(),
        Assertion::UniqueItems => "has non-unique elements".into(),
    };
    format!("{shown} {predicate}")
}

fn type_text(types: TypeSet) -> String {
    let names = types.described();
    let noun = if names.contains(" or ") { "types" } else { "type" };
    format!("is not of {noun} \"{}\"", names.replace(" or ", "\", \""))
}

fn alternatives(values: &[Value]) -> String {
    match values {
        [first, second] => format!("{first} or {second}"),
        [first, second, third] => format!("{first}, {second} or {third}"),
        [first, second, rest @ ..] => format!("{first}, {second} or {} other candidates", rest.len()),
        _ => values.iter().map(Value::to_string).collect(),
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
