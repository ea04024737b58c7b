//! Checks a schema against the meta-schema of its draft, and compiles it.

use std::collections::HashMap;
use std::sync::OnceLock;

use referencing::{Draft, Registry, SPECIFICATIONS};
use serde_json::{Map, Value};

use super::Validator;
use super::message::{Cause, push_step};
use crate::fault::{SchemaFault, shortened};
use crate::json::sources::{BASE, Sources};

const META_SCHEMAS: [(Draft, &str); 5] = [
    (Draft::Draft4, "http://json-schema.org/draft-04/schema"),
    (Draft::Draft6, "http://json-schema.org/draft-06/schema"),
    (Draft::Draft7, "http://json-schema.org/draft-07/schema"),
    (Draft::Draft201909, "https://json-schema.org/draft/2019-09/schema"),
    (Draft::Draft202012, "https://json-schema.org/draft/2020-12/schema"),
];

impl Validator {
    /// `pattern_count` is the number of different regular expressions in the schema.
    pub fn new(
        sources: &Sources,
        registry: &Registry<'_>,
        pattern_count: usize,
    ) -> Result<Validator, SchemaFault> {
        check_schema(&sources.root, sources.draft, "")?;
        compile(registry, BASE, pattern_count).map_err(|cause| cause.located(&sources.root, ""))
    }
}

fn compile(registry: &Registry<'_>, uri: &str, pattern_count: usize) -> Result<Validator, Cause> {
    let root = registry.resolver(referencing::uri::from_str(uri)?).lookup("#")?;
    Validator::compile(registry, root, pattern_count)
}

/// `prefix` is the JSON pointer to `schema`. An embedded schema of another draft is checked against its own meta-schema.
fn check_schema(schema: &Value, draft: Draft, prefix: &str) -> Result<(), SchemaFault> {
    if schema.is_boolean() {
        return Ok(());
    }
    let mut embedded = HashMap::new();
    find_embedded(schema, draft, draft, &mut embedded);
    if embedded.is_empty() {
        return check_in_one_draft(schema, draft, prefix);
    }
    let mut parts = Vec::new();
    let outer = without_embedded(schema, &embedded, &mut prefix.to_owned(), &mut parts);
    check_in_one_draft(&outer, draft, prefix)?;
    parts.iter().try_for_each(|(part, draft, pointer)| check_schema(part, *draft, pointer))
}

fn check_in_one_draft(schema: &Value, draft: Draft, prefix: &str) -> Result<(), SchemaFault> {
    static VALIDATORS: [OnceLock<Result<Validator, SchemaFault>>; 5] = [const { OnceLock::new() }; 5];
    let position =
        META_SCHEMAS.iter().position(|(known, _)| *known == draft).unwrap_or(META_SCHEMAS.len() - 1);
    let validator = VALIDATORS[position].get_or_init(|| {
        compile(&SPECIFICATIONS, META_SCHEMAS[position].1, 1).map_err(|cause| cause.located(&Value::Null, ""))
    });
    // At most one branch of a meta-schema leads into a value, so the search for a cause needs no limit.
    let checked = validator.as_ref().map_err(Clone::clone)?.check(schema, usize::MAX);
    checked.map_err(|cause| cause.located(schema, prefix))
}

type Embedded = HashMap<*const Value, Draft>;

/// Finds the outermost subschemas whose `$schema` names a known draft other than `outer`.
fn find_embedded(schema: &Value, draft: Draft, outer: Draft, found: &mut Embedded) {
    for subschema in draft.subresources_of(schema) {
        match draft.detect(subschema) {
            own if own == outer || own == Draft::Unknown => find_embedded(subschema, own, outer, found),
            own => drop(found.insert(subschema, own)),
        }
    }
}

/// A copy in which the embedded schemas are empty. They are added to `parts`, each with its draft and pointer.
fn without_embedded<'a>(
    value: &'a Value,
    embedded: &Embedded,
    pointer: &mut String,
    parts: &mut Vec<(&'a Value, Draft, String)>,
) -> Value {
    if let Some(draft) = embedded.get(&std::ptr::from_ref(value)) {
        parts.push((value, *draft, shortened(pointer, 500)));
        return Value::Object(Map::new());
    }
    let mut copy = |step: &str, part| {
        let length = pointer.len();
        push_step(pointer, step);
        let copy = without_embedded(part, embedded, pointer, parts);
        pointer.truncate(length);
        copy
    };
    match value {
        Value::Array(items) => {
            items.iter().enumerate().map(|(at, item)| copy(&at.to_string(), item)).collect()
        }
        Value::Object(members) => {
            let mut copies = Map::new();
            for (key, member) in members {
                copies.insert(key.clone(), copy(key, member));
            }
            Value::Object(copies)
        }
        _ => value.clone(),
    }
}
