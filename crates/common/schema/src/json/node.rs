//! A subschema without its annotations, in the keywords of draft 2020-12 whatever its own draft is.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{BitAnd, BitOr};

use serde_json::{Number, Value};

/// A position in a graph of nodes.
pub(super) type Id = usize;

#[derive(Debug, Default)]
pub(super) struct Node {
    pub assertions: Assertions,
    /// For each keyword, the subschemas by name, by position, or with an empty name.
    pub children: BTreeMap<&'static str, Vec<(String, Id)>>,
}

#[derive(Debug, Default, PartialEq)]
pub(super) struct Assertions {
    pub types: TypeSet,
    /// The values that `enum` and `const` allow, by a text that is the same for equal values.
    pub values: Option<BTreeMap<String, Value>>,
    /// `maximum`, `minLength`, `multipleOf` and so on.
    pub numbers: BTreeMap<&'static str, Number>,
    pub pattern: Option<String>,
    pub unique_items: bool,
    pub required: BTreeSet<String>,
    pub dependent_required: BTreeMap<String, BTreeSet<String>>,
}

/// Keywords whose subschemas all apply to the same value as their parent.
pub(super) const CONJUNCTIONS: [&str; 2] = ["$ref", "allOf"];
pub(super) const DISJUNCTIONS: [&str; 2] = ["anyOf", "oneOf"];
/// All keywords whose subschemas may apply to the same value as their parent.
pub(super) const IN_PLACE: [&str; 9] =
    ["$ref", "allOf", "anyOf", "oneOf", "not", "if", "then", "else", "dependentSchemas"];

impl Node {
    pub fn entries(&self, keyword: &str) -> &[(String, Id)] {
        self.children.get(keyword).map_or(&[], Vec::as_slice)
    }

    pub fn ids<'a>(&'a self, keywords: &'a [&str]) -> impl Iterator<Item = Id> + 'a {
        keywords.iter().flat_map(|keyword| self.entries(keyword)).map(|(_, id)| *id)
    }

    pub fn child(&self, keyword: &str) -> Option<Id> {
        self.entries(keyword).first().map(|(_, id)| *id)
    }

    /// Finds a subschema of a keyword whose subschemas have names. These are sorted.
    pub fn named(&self, keyword: &str, name: &str) -> Option<Id> {
        let entries = self.entries(keyword);
        entries.binary_search_by(|(key, _)| key.as_str().cmp(name)).ok().map(|position| entries[position].1)
    }

    /// The subschema for the item of an array.
    pub fn item(&self, position: usize) -> Option<Id> {
        self.entries("prefixItems").get(position).map(|(_, id)| *id).or_else(|| self.child("items"))
    }

    /// The type to which the keywords belong, for a subschema that names none.
    pub fn implied_types(&self) -> TypeSet {
        let has = |keywords: &[&str]| {
            keywords
                .iter()
                .any(|it| self.children.contains_key(it) || self.assertions.numbers.contains_key(it))
        };
        let implied = [
            (has(&["items", "prefixItems", "minItems", "maxItems"]), TypeSet::ARRAY),
            (
                has(&["properties", "patternProperties", "additionalProperties"])
                    || !self.assertions.required.is_empty(),
                TypeSet::OBJECT,
            ),
            (has(&["minimum", "maximum", "multipleOf"]), TypeSet::NUMBER),
            (has(&["minLength", "maxLength"]) || self.assertions.pattern.is_some(), TypeSet::STRING),
        ];
        implied.into_iter().find(|(applies, _)| *applies).map_or(TypeSet::ALL, |(_, types)| types)
    }

    pub fn is_empty(&self) -> bool {
        self.is_conjunction() && self.children.is_empty()
    }

    /// Whether it does nothing but combine `$ref` and `allOf`, if any.
    pub fn is_conjunction(&self) -> bool {
        self.assertions == Assertions::default() && self.children.keys().all(|key| CONJUNCTIONS.contains(key))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct TypeSet(u8);

impl TypeSet {
    pub const NONE: TypeSet = TypeSet(0);
    pub const STRING: TypeSet = TypeSet(4);
    pub const ARRAY: TypeSet = TypeSet(8);
    pub const OBJECT: TypeSet = TypeSet(16);
    pub const INTEGER: TypeSet = TypeSet(32);
    /// Integers and other numbers.
    pub const NUMBER: TypeSet = TypeSet(32 | 64);
    pub const ALL: TypeSet = TypeSet(127);

    const NAMES: [&str; 7] = ["null", "boolean", "string", "array", "object", "integer", "number"];

    pub fn named(name: &str) -> TypeSet {
        match TypeSet::NAMES.iter().position(|known| *known == name) {
            Some(6) => TypeSet::NUMBER,
            position => position.map_or(TypeSet::NONE, |bit| TypeSet(1 << bit)),
        }
    }

    pub fn of(value: &Value) -> TypeSet {
        match value {
            Value::Null => TypeSet(1),
            Value::Bool(_) => TypeSet(2),
            Value::String(_) => TypeSet::STRING,
            Value::Array(_) => TypeSet::ARRAY,
            Value::Object(_) => TypeSet::OBJECT,
            Value::Number(number) if number.as_f64().is_some_and(|n| n.fract() == 0.0) => TypeSet::INTEGER,
            Value::Number(_) => TypeSet(64),
        }
    }

    pub fn meets(self, other: TypeSet) -> bool {
        self & other != TypeSet::NONE
    }

    pub fn includes(self, other: TypeSet) -> bool {
        self & other == other
    }

    pub fn each(self) -> impl Iterator<Item = TypeSet> {
        (0..7).map(|bit| TypeSet(1 << bit)).filter(move |one| self.meets(*one))
    }

    /// The names of the types, for example "null or number".
    pub fn described(self) -> String {
        let is_named =
            |bit: &usize| self.0 & (1 << bit) != 0 && !(*bit == 5 && self.includes(TypeSet::NUMBER));
        match self {
            TypeSet::NONE => "no value".into(),
            TypeSet::ALL => "any type".into(),
            _ => (0..7).filter(is_named).map(|bit| TypeSet::NAMES[bit]).collect::<Vec<_>>().join(" or "),
        }
    }
}

impl Default for TypeSet {
    fn default() -> TypeSet {
        TypeSet::ALL
    }
}

impl BitAnd for TypeSet {
    type Output = TypeSet;

    fn bitand(self, other: TypeSet) -> TypeSet {
        TypeSet(self.0 & other.0)
    }
}

impl BitOr for TypeSet {
    type Output = TypeSet;

    fn bitor(self, other: TypeSet) -> TypeSet {
        TypeSet(self.0 | other.0)
    }
}
