//! Compiles and checks the keywords that have no subschema.

use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::collections::HashSet;

use referencing::Draft;
use serde_json::{Number, Value};

use super::compiler::{Compiler, Compiling, Place, malformed};
use super::content::{self, Encoding};
use super::formats;
use super::message::Cause;
use super::rule::{Assertion, Rule, Unit};
use super::values::{are_unique, compare, is_equal, is_multiple};
use crate::json::node::TypeSet;

const SIZES: [(&str, Unit, Ordering); 6] = [
    ("minLength", Unit::Characters, Less),
    ("maxLength", Unit::Characters, Greater),
    ("minItems", Unit::Items, Less),
    ("maxItems", Unit::Items, Greater),
    ("minProperties", Unit::Properties, Less),
    ("maxProperties", Unit::Properties, Greater),
];

impl<'a> Compiler<'a> {
    pub fn add_assertions(&mut self, place: Place<'a>, rules: &mut Vec<Rule>) -> Compiling<()> {
        let mut add = |assertion| rules.push(Rule::Assertion(assertion));
        if place.dialect.has_validation {
            add_types_and_values(place, &mut add)?;
            add_limits(place, &mut add)?;
            add_required(place, &mut add)?;
            if place.schema["uniqueItems"] == true {
                add(Assertion::UniqueItems);
            }
            if let Some(source) = place.text("pattern")? {
                rules.push(Rule::Pattern(self.pattern(source, &place.schema["pattern"])?));
            }
        }
        rules.extend(format(place)?.map(Rule::Assertion));
        rules.extend(encoded_content(place)?.map(Rule::Assertion));
        Ok(())
    }
}

fn add_types_and_values(place: Place<'_>, add: &mut dyn FnMut(Assertion)) -> Compiling<()> {
    if let Some(names) = place.get("type") {
        let mut types = TypeSet::NONE;
        for name in names.as_array().map_or(std::slice::from_ref(names), Vec::as_slice) {
            match TypeSet::named(name.as_str().unwrap_or_default()) {
                TypeSet::NONE => return Err(Cause::about(name, "is not the name of a type")),
                named => types = types | named,
            }
        }
        add(Assertion::Type { types, is_draft_4: place.dialect.draft == Draft::Draft4 });
    }
    if let Some(value) = place.get("const") {
        add(Assertion::Const(value.clone()));
    }
    if let Some(values) = place.list("enum")? {
        let mut strings = HashSet::new();
        for text in values.iter().filter_map(Value::as_str) {
            strings.insert(text.to_owned());
        }
        add(Assertion::Enum { values: values.clone(), strings });
    }
    Ok(())
}

fn add_limits(place: Place<'_>, add: &mut dyn FnMut(Assertion)) -> Compiling<()> {
    let is_draft_4 = place.dialect.draft == Draft::Draft4;
    for (inclusive, exclusive, beyond) in
        [("minimum", "exclusiveMinimum", Less), ("maximum", "exclusiveMaximum", Greater)]
    {
        if let Some(limit) = number(place, inclusive)? {
            add(Assertion::Bound {
                limit,
                beyond,
                is_exclusive: is_draft_4 && place.schema[exclusive] == true,
            });
        }
        if !is_draft_4 && let Some(limit) = number(place, exclusive)? {
            add(Assertion::Bound { limit, beyond, is_exclusive: true });
        }
    }
    if let Some(divisor) = number(place, "multipleOf")? {
        add(Assertion::MultipleOf(divisor));
    }
    for (keyword, unit, beyond) in SIZES {
        if let Some(limit) = size(place, keyword)? {
            add(Assertion::Size { unit, limit, beyond });
        }
    }
    Ok(())
}

fn add_required(place: Place<'_>, add: &mut dyn FnMut(Assertion)) -> Compiling<()> {
    if let Some(names) = place.get("required") {
        add(required(None, names)?);
    }
    for (property, names) in place.members("dependentRequired")?.into_iter().flatten() {
        if names.as_array().is_some_and(|names| !are_unique(names)) {
            return Err(Cause::about(names, super::message::REPEATED_ITEM));
        }
        add(required(Some(property), names)?);
    }
    Ok(())
}

pub(super) fn required(trigger: Option<&String>, list: &Value) -> Compiling<Assertion> {
    let mut names = Vec::new();
    for name in list.as_array().ok_or_else(|| malformed(list, "array"))? {
        names.push(name.as_str().ok_or_else(|| malformed(name, "string"))?.to_owned());
    }
    Ok(Assertion::Required { trigger: trigger.cloned(), names })
}

fn number(place: Place<'_>, keyword: &str) -> Compiling<Option<Number>> {
    let Some(value) = place.get(keyword) else { return Ok(None) };
    value.as_number().cloned().map(Some).ok_or_else(|| malformed(value, "number"))
}

/// Sizes beyond the range of `u64` count as its maximum.
pub(super) fn size(place: Place<'_>, keyword: &str) -> Compiling<Option<u64>> {
    let Some(value) = place.get(keyword) else { return Ok(None) };
    let is_integer = type_of(value, place.dialect.draft == Draft::Draft4) == TypeSet::INTEGER;
    match value.as_f64().filter(|size| is_integer && *size >= 0.0) {
        Some(size) => Ok(Some(value.as_u64().unwrap_or(size as u64))),
        None => Err(Cause::about(value, "is not a non-negative integer")),
    }
}

/// From draft 2019-09 on, formats are only annotations, unless a meta-schema demands more.
fn format(place: Place<'_>) -> Compiling<Option<Assertion>> {
    let dialect = place.dialect;
    let is_asserted = dialect.draft < Draft::Draft201909 || dialect.demands_formats;
    let Some(name) = place.text("format")?.filter(|_| is_asserted) else { return Ok(None) };
    match formats::check_for(name, dialect.draft) {
        None if dialect.demands_formats => {
            Err(Cause::about(&place.schema["format"], "is not a known format"))
        }
        check => Ok(check.map(|check| Assertion::Format(name.into(), check))),
    }
}

/// The content keywords are assertions only in draft 7. The content of an unknown encoding cannot be checked.
fn encoded_content(place: Place<'_>) -> Compiling<Option<Assertion>> {
    if place.dialect.draft != Draft::Draft7 {
        return Ok(None);
    }
    let is_json = place.text("contentMediaType")? == Some("application/json");
    Ok(match place.text("contentEncoding")? {
        Some(name) => {
            Encoding::named(name).map(|known| Assertion::Content { encoding: Some(known), is_json })
        }
        None => is_json.then_some(Assertion::Content { encoding: None, is_json }),
    })
}

fn type_of(value: &Value, is_draft_4: bool) -> TypeSet {
    // Integers beyond 64 bits are read as floats, so their spelling is unknown.
    let is_fraction =
        is_draft_4 && value.is_f64() && value.as_f64().is_some_and(|it| it.abs() < 2f64.powi(63));
    if is_fraction { TypeSet::NUMBER } else { TypeSet::of(value) }
}

impl Assertion {
    /// An assertion about one type holds for the values of all other types.
    pub fn holds(&self, value: &Value) -> bool {
        match (self, value) {
            (Assertion::False, _) => false,
            (Assertion::Type { types, is_draft_4 }, _) => types.includes(type_of(value, *is_draft_4)),
            (Assertion::Const(expected), _) => is_equal(expected, value),
            (Assertion::Enum { strings, .. }, Value::String(text)) => strings.contains(text),
            (Assertion::Enum { values, .. }, _) => values.iter().any(|allowed| is_equal(allowed, value)),
            (Assertion::Bound { limit, beyond, is_exclusive }, Value::Number(number)) => {
                let order = compare(number, limit);
                order != *beyond && !(order == Equal && *is_exclusive)
            }
            (Assertion::MultipleOf(divisor), Value::Number(number)) => is_multiple(number, divisor),
            (Assertion::Size { unit, limit, beyond }, _) => {
                size_of_value(value, *unit).is_none_or(|size| (size as u64).cmp(limit) != *beyond)
            }
            (Assertion::Required { trigger, names }, Value::Object(members)) => {
                trigger.as_ref().is_some_and(|name| !members.contains_key(name))
                    || names.iter().all(|name| members.contains_key(name))
            }
            (Assertion::Format(_, check), Value::String(text)) => check(text),
            (Assertion::Content { encoding, is_json }, Value::String(text)) => {
                content::is_valid(text, *encoding, *is_json)
            }
            (Assertion::UniqueItems, Value::Array(items)) => are_unique(items),
            _ => true,
        }
    }
}

fn size_of_value(value: &Value, unit: Unit) -> Option<usize> {
    match (unit, value) {
        (Unit::Characters, Value::String(text)) => Some(text.chars().count()),
        (Unit::Items, Value::Array(items)) => Some(items.len()),
        (Unit::Properties, Value::Object(members)) => Some(members.len()),
        _ => None,
    }
}
