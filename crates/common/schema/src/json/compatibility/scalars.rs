//! Rules for `enum`, `const`, `pattern`, `multipleOf` and all upper and lower limits.

use std::cmp::Ordering;

use serde_json::{Number, Value};

use super::check::{Check, Verdict};
use super::written::Written;
use crate::fault::shortened;
use crate::json::node::{Node, TypeSet};

/// A keyword, the types that it limits, and the kinds of incompatibility if it is new and if it is stricter.
struct Limit(&'static str, TypeSet, &'static str, &'static str);

const LIMITS: [Limit; 10] = [
    Limit("maximum", TypeSet::NUMBER, "MAXIMUM_ADDED", "MAXIMUM_DECREASED"),
    Limit("minimum", TypeSet::NUMBER, "MINIMUM_ADDED", "MINIMUM_INCREASED"),
    Limit("exclusiveMaximum", TypeSet::NUMBER, "EXCLUSIVE_MAXIMUM_ADDED", "EXCLUSIVE_MAXIMUM_DECREASED"),
    Limit("exclusiveMinimum", TypeSet::NUMBER, "EXCLUSIVE_MINIMUM_ADDED", "EXCLUSIVE_MINIMUM_INCREASED"),
    Limit("maxLength", TypeSet::STRING, "MAX_LENGTH_ADDED", "MAX_LENGTH_DECREASED"),
    Limit("minLength", TypeSet::STRING, "MIN_LENGTH_ADDED", "MIN_LENGTH_INCREASED"),
    Limit("maxItems", TypeSet::ARRAY, "MAX_ITEMS_ADDED", "MAX_ITEMS_DECREASED"),
    Limit("minItems", TypeSet::ARRAY, "MIN_ITEMS_ADDED", "MIN_ITEMS_INCREASED"),
    Limit("maxProperties", TypeSet::OBJECT, "MAX_PROPERTIES_ADDED", "MAX_PROPERTIES_DECREASED"),
    Limit("minProperties", TypeSet::OBJECT, "MIN_PROPERTIES_ADDED", "MIN_PROPERTIES_INCREASED"),
];

impl<'a> Check<'a> {
    pub fn scalars(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        let limits = LIMITS.iter().filter(|limit| written.types.meets(limit.1));
        let verdict = limits.fold(true, |verdict, limit| verdict & self.limit(limit, node, written));
        Ok(verdict
            & self.values(node, written)
            & self.multiple(node, written)
            & self.pattern(node, written)?)
    }

    fn values(&mut self, node: &Node, written: &Written<'a>) -> bool {
        let Some(values) = &node.assertions.values else { return true };
        let Some((text, _)) = written.value else {
            let is_listed = |one: TypeSet| match one.described().as_str() {
                "null" => values.contains_key("null"),
                "boolean" => values.contains_key("true") && values.contains_key("false"),
                _ => false,
            };
            return self.demand(written.types.each().all(is_listed), "enum", "ENUM_ADDED");
        };
        let cause =
            || format!("the reader's schema lacks the value {} of the writer's schema", shortened(text, 60));
        values.contains_key(text) || self.at(&["enum"], |check| check.report("ENUM_ARRAY_NARROWED", cause))
    }

    fn numbers(&self, keyword: &str, written: &Written<'a>) -> Vec<Number> {
        written.nodes(self.writers).filter_map(|node| node.assertions.numbers.get(keyword).cloned()).collect()
    }

    fn limit(
        &mut self,
        &Limit(keyword, types, added, tightened): &Limit,
        node: &Node,
        written: &Written<'a>,
    ) -> bool {
        let Some(read) = node.assertions.numbers.get(keyword) else { return true };
        let is_upper = keyword.starts_with("max") || keyword == "exclusiveMaximum";
        let (closed, open) = match (types, is_upper) {
            (TypeSet::NUMBER, true) => ("maximum", "exclusiveMaximum"),
            (TypeSet::NUMBER, false) => ("minimum", "exclusiveMinimum"),
            _ => (keyword, ""),
        };
        let mut reached = self.numbers(closed, written);
        reached.extend(written.value.and_then(|(_, value)| measure(value)));
        reached.extend((!is_upper && types != TypeSet::NUMBER).then(|| 0.into()));
        let inside = if is_upper { Ordering::Less } else { Ordering::Greater };
        let is_within = |bound: &Number, may_equal: bool| match compare(bound, read) {
            Ordering::Equal => may_equal,
            order => order == inside,
        };
        reached.iter().any(|bound| is_within(bound, keyword == closed))
            || self.numbers(open, written).iter().any(|bound| is_within(bound, true))
            || self.differs(keyword, read, self.numbers(keyword, written).first(), added, tightened)
    }

    fn multiple(&mut self, node: &Node, written: &Written<'a>) -> bool {
        let Some(read) = node.assertions.numbers.get("multipleOf") else { return true };
        let declared = self.numbers("multipleOf", written);
        let implied = match written.value {
            Some((_, value)) => value.as_number().cloned(),
            None => (written.types & TypeSet::NUMBER == TypeSet::INTEGER).then(|| 1.into()),
        };
        !written.types.meets(TypeSet::NUMBER)
            || declared.iter().chain(&implied).any(|number| is_multiple(number, read))
            || self.differs("multipleOf", read, declared.first(), "MULTIPLE_OF_ADDED", "MULTIPLE_OF_CHANGED")
    }

    fn pattern(&mut self, node: &'a Node, written: &Written<'a>) -> Verdict {
        let Some(read) = &node.assertions.pattern else { return Ok(true) };
        let declared: Vec<_> =
            written.nodes(self.writers).filter_map(|node| node.assertions.pattern.as_ref()).collect();
        let value = written.value.and_then(|(_, value)| value.as_str());
        Ok(!written.types.meets(TypeSet::STRING)
            || declared.contains(&read)
            || value.map_or(Ok(false), |text| self.matcher.matches(read, text, &mut self.state.budget))?
            || self.differs("pattern", &read, declared.first(), "PATTERN_ADDED", "PATTERN_CHANGED"))
    }

    /// Reports a keyword that is new or has changed.
    fn differs<T: std::fmt::Display>(
        &mut self,
        keyword: &str,
        read: &T,
        written: Option<&T>,
        added: &'static str,
        changed: &'static str,
    ) -> bool {
        self.at(&[keyword], |check| {
            check.report(if written.is_some() { changed } else { added }, || {
                let written = written.map_or("missing".into(), T::to_string);
                format!(
                    "\"{keyword}\" is {read} in the reader's schema, and {written} in the writer's schema"
                )
            })
        })
    }
}

/// The measure of a value that the limits for its type apply to.
fn measure(value: &Value) -> Option<Number> {
    match value {
        Value::String(text) => Some(text.chars().count().into()),
        Value::Array(items) => Some(items.len().into()),
        Value::Object(members) => Some(members.len().into()),
        _ => value.as_number().cloned(),
    }
}

fn compare(left: &Number, right: &Number) -> Ordering {
    match (left.as_i128(), right.as_i128()) {
        (Some(left), Some(right)) => left.cmp(&right),
        _ => left.as_f64().partial_cmp(&right.as_f64()).unwrap_or(Ordering::Equal),
    }
}

fn is_multiple(number: &Number, factor: &Number) -> bool {
    if let (Some(number), Some(factor)) = (number.as_i128(), factor.as_i128()) {
        return number.checked_rem(factor) == Some(0);
    }
    // Decimal fractions are not exact: 0.3 / 0.1 is 2.9999999999999996.
    let ratio = number.as_f64().zip(factor.as_f64()).map_or(f64::NAN, |(number, factor)| number / factor);
    (ratio - ratio.round()).abs() <= ratio.abs() * 4.0 * f64::EPSILON
}
