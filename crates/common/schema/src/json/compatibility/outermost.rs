//! The comparison of whole schemas. For the forms in [`Form`], the verdicts are those of Karapace's tests, which follow
//! Confluent's registry, although the documents would allow others.

use super::check::Check;
use crate::fault::Incompatibility;
use crate::json::graph::{Graph, ROOT};
use crate::json::node::TypeSet;
use crate::rules::Rules;

#[derive(Clone, Copy)]
pub(in crate::json) struct Outermost<'a> {
    pub graph: &'a Graph,
    pub text: &'a str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Form {
    True,
    False,
    /// The schema has no keywords that validate.
    Empty,
    /// An open object without properties or patterns.
    BareObject,
    Object,
    Tuple,
    List,
    Other,
}

impl Outermost<'_> {
    fn form(self) -> Form {
        let root = &self.graph[ROOT];
        let has = |keyword| root.child(keyword).is_some();
        match (self.text, root.assertions.types) {
            ("true", _) => Form::True,
            ("false", _) => Form::False,
            _ if root.is_empty() => Form::Empty,
            (_, TypeSet::OBJECT) if root.children.keys().all(|key| *key == "propertyNames") => {
                Form::BareObject
            }
            (_, TypeSet::OBJECT) => Form::Object,
            (_, TypeSet::ARRAY) if has("prefixItems") => Form::Tuple,
            (_, TypeSet::ARRAY) if has("items") => Form::List,
            _ => Form::Other,
        }
    }
}

pub(in crate::json) fn incompatibilities(
    reader: Outermost<'_>,
    writer: Outermost<'_>,
    rules: Rules,
) -> Vec<Incompatibility> {
    let mut check = Check::new(reader.graph, writer.graph, rules);
    let first_property = reader.graph[ROOT].entries("properties").first();
    let outcome = match (reader.form(), writer.form()) {
        (Form::True | Form::False, Form::True | Form::False) => Ok(true),
        (Form::True, Form::Empty | Form::BareObject | Form::Object) => Ok(true),
        (Form::True | Form::False, _) | (_, Form::False) => Ok(check.report("TYPE_CHANGED", || {
            "only one of the reader's schema and the writer's schema is true or false".into()
        })),
        (Form::Tuple, Form::List) => Ok(check.report("TYPE_CHANGED", || {
            "the reader's schema is a tuple, and the writer's schema is a list".into()
        })),
        (_, writer) => match (check.pair(ROOT, [ROOT]), first_property) {
            (Ok(true), Some((name, _))) if writer == Form::BareObject && rules == Rules::Exact => Ok(check.at(&["properties", name], |check| {
                check.report("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL", || {
                    format!("property '{name}': it is only in the reader's schema, and the writer's schema is open")
                })
            })),
            (outcome, _) => outcome,
        },
    };
    check.state.finish(outcome)
}
