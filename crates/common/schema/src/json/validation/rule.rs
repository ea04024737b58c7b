//! The compiled form of a subschema: a list of rules, each for one keyword or for a few that belong together.

use std::cmp::Ordering;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use serde_json::{Number, Value};

use super::content::Encoding;
use super::formats::FormatCheck;
use crate::json::node::{Id, TypeSet};
use crate::json::patterns::Pattern;

#[derive(Debug, Default)]
pub(super) struct Subschema {
    /// Cheap rules come first, and those for unevaluated parts last.
    pub rules: Vec<Rule>,
    /// The position of its schema resource in `Validator::anchors`.
    pub resource: usize,
    /// Whether several rules lead to it, so that it may be applied to one value repeatedly.
    pub is_shared: bool,
}

/// A `$dynamicAnchor` or a `$recursiveAnchor`.
#[derive(Debug)]
pub(super) struct Anchor {
    /// Names are numbered from 0.
    pub name: usize,
    pub target: Id,
}

#[derive(Debug)]
pub(super) enum Rule {
    Assertion(Assertion),
    Pattern(Arc<Pattern>),
    Properties(Box<Properties>),
    PropertyNames(Id),
    Items {
        prefix: Vec<Id>,
        rest: Option<Id>,
    },
    Contains {
        subschema: Id,
        /// Whether the matching items count as evaluated, as they do from draft 2020-12 on.
        evaluates: bool,
        min: Option<u64>,
        max: Option<u64>,
    },
    /// Applies if the object has the property. Only `dependentSchemas` evaluates properties, and `dependencies` does not.
    Dependent {
        property: String,
        subschema: Id,
        evaluates: bool,
    },
    /// A reference, or one subschema of `allOf`.
    Also(Id),
    /// A reference to the outermost anchor of this name.
    Dynamic(Anchor),
    AnyOf(Vec<Id>),
    OneOf(Vec<Id>),
    /// The text is the beginning of the subschema, for the message.
    Not(Id, String),
    If {
        condition: Id,
        then: Option<Id>,
        otherwise: Option<Id>,
    },
    UnevaluatedProperties(Id),
    UnevaluatedItems(Id),
}

#[derive(Debug, Default)]
pub(super) struct Properties {
    pub named: HashMap<String, Id>,
    pub patterns: Vec<(Arc<Pattern>, Id)>,
    pub additional: Option<Id>,
}

/// A rule that has no subschema and always has a verdict.
#[derive(Debug)]
pub(super) enum Assertion {
    False,
    Type {
        types: TypeSet,
        /// In draft 4, 1.0 is not an integer.
        is_draft_4: bool,
    },
    Const(Value),
    Enum {
        values: Vec<Value>,
        /// The values that are strings, for a quick lookup.
        strings: HashSet<String>,
    },
    Bound {
        limit: Number,
        /// How a number beyond the limit compares to it.
        beyond: Ordering,
        is_exclusive: bool,
    },
    MultipleOf(Number),
    Size {
        unit: Unit,
        limit: u64,
        beyond: Ordering,
    },
    Required {
        /// The property whose presence makes the others necessary, if they are not always.
        trigger: Option<String>,
        names: Vec<String>,
    },
    Format(String, FormatCheck),
    Content {
        encoding: Option<&'static Encoding>,
        is_json: bool,
    },
    UniqueItems,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Unit {
    Characters,
    Items,
    Properties,
}

impl Rule {
    /// Adds the subschemas whose evaluated parts count for the subschema that has this rule.
    pub fn add_evaluating(&self, ids: &mut Vec<Id>) {
        match self {
            Rule::Also(id)
            | Rule::Dynamic(Anchor { target: id, .. })
            | Rule::Dependent { subschema: id, evaluates: true, .. } => ids.push(*id),
            Rule::AnyOf(branches) | Rule::OneOf(branches) => ids.extend_from_slice(branches),
            Rule::If { condition, then, otherwise } => {
                ids.extend([Some(*condition), *then, *otherwise].into_iter().flatten())
            }
            _ => {}
        }
    }
}

impl Subschema {
    pub fn is_false(&self) -> bool {
        matches!(self.rules.as_slice(), [Rule::Assertion(Assertion::False)])
    }

    /// Whether it needs to know which properties or items its other rules have evaluated.
    pub fn has_unevaluated(&self) -> bool {
        matches!(self.rules.last(), Some(Rule::UnevaluatedProperties(_) | Rule::UnevaluatedItems(_)))
    }
}
