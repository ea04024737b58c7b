//! Validates documents in bounded time and stack, and says where they are invalid.

use jsonschema::error::ValidationErrorKind;
use jsonschema::{ValidationError, Validator};
use serde_json::Value;

use super::graph::{Graph, ROOT};
use super::node::{IN_PLACE, Id};
use crate::budget::{Budget, Exhausted};
use crate::fault::{SchemaFault, shortened};

/// Maximum of the depth of a document times the number of nested subschemas for one value. It fits into a stack of 2 MiB.
const MAX_NESTING: usize = 1000;
/// Maximum number of pairs of a value and a subschema, in addition to ten for each byte of the document.
const MAX_STEPS: usize = 20_000;

pub(super) fn validate(
    graph: &Graph,
    validator: &Validator,
    value: &Value,
    bytes: usize,
) -> Result<(), SchemaFault> {
    let most = MAX_NESTING / graph.longest_chain;
    if depth(value) > most {
        return Err(SchemaFault(format!(
            "with this schema, documents may be nested at most {most} levels deep"
        )));
    }
    if validator.is_valid(value) {
        return Ok(());
    }
    // The verdict remembers the results for references. The search for causes does not, and collects those of all branches.
    if visit(graph, ROOT, value, &mut Budget::new(MAX_STEPS + 10 * bytes)).is_err() {
        return Err(SchemaFault(
            "the document is invalid; the schema has too many alternatives to name the cause".into(),
        ));
    }
    validator.validate(value).map_err(|error| described(&error))
}

fn depth(value: &Value) -> usize {
    let members = value.as_object().into_iter().flat_map(|members| members.values());
    1 + members.chain(value.as_array().into_iter().flatten()).map(depth).max().unwrap_or(0)
}

/// Spends a step for each subschema that could be applied to each value.
fn visit(graph: &Graph, id: Id, value: &Value, budget: &mut Budget) -> Result<(), Exhausted> {
    budget.spend(1)?;
    let node = &graph[id];
    node.ids(&IN_PLACE).try_for_each(|part| visit(graph, part, value, budget))?;
    for (name, member) in value.as_object().into_iter().flatten() {
        let own = node.named("properties", name).or_else(|| node.child("additionalProperties"));
        let mut schemas = node.ids(&["patternProperties", "unevaluatedProperties"]).chain(own);
        schemas.try_for_each(|schema| visit(graph, schema, member, budget))?;
        node.ids(&["propertyNames"]).try_for_each(|schema| visit(graph, schema, &Value::Null, budget))?;
    }
    for (position, item) in value.as_array().into_iter().flatten().enumerate() {
        let mut schemas = node.ids(&["contains", "unevaluatedItems"]).chain(node.item(position));
        schemas.try_for_each(|schema| visit(graph, schema, item, budget))?;
    }
    Ok(())
}

pub(super) fn described(error: &ValidationError<'_>) -> SchemaFault {
    let error = innermost(error);
    let value = shortened(&error.instance().to_string(), 60);
    let mut cause = shortened(&error.masked_with(value).to_string(), 500);
    if matches!(error.kind(), ValidationErrorKind::Format { format } if format == "regex") {
        cause.push_str(", or needs too much memory");
    }
    match error.instance_path().as_str() {
        "" => SchemaFault(cause),
        path => SchemaFault(format!("#{path}: {cause}")),
    }
}

/// Of the branches of a union, that which accepts most of the value says most. Those for other types say nothing.
fn innermost<'a, 'e>(error: &'a ValidationError<'e>) -> &'a ValidationError<'e> {
    let (ValidationErrorKind::AnyOf { context } | ValidationErrorKind::OneOfNotValid { context }) =
        error.kind()
    else {
        return error;
    };
    let level = |cause: &ValidationError<'_>| cause.instance_path().as_str().matches('/').count();
    let is_telling = |cause: &&ValidationError<'_>| {
        level(cause) > level(error) || !matches!(cause.kind(), ValidationErrorKind::Type { .. })
    };
    let causes = context.iter().rev().filter_map(|causes| causes.first()).map(innermost);
    causes.filter(is_telling).max_by_key(|cause| level(cause)).unwrap_or(error)
}
