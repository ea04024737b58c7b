//! A schema and its dependencies as JSON values. They are all that a `$ref` can name: nothing is fetched.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_base::percent::{self, AsciiSet, CONTROLS};
use referencing::{Draft, Error as ReferencingError, Registry, Retrieve, Uri};
use serde_json::Value;

use super::repair;
use crate::document::Document;
use crate::fault::{SchemaFault, shortened};
use crate::parsed::Dependency;

/// The URI of a schema without an `$id`.
pub(super) const BASE: &str = "json-schema:///";
/// Maximum number of URIs for one dependency. Each has a copy, and relative names could produce ever new URIs.
const URIS_MAX: usize = 8;

pub(super) struct Sources {
    pub root: Value,
    pub draft: Draft,
    dependencies: Arc<[(String, Value)]>,
}

impl Sources {
    pub fn new(root: &Document, dependencies: &[Dependency<'_>]) -> Result<Sources, SchemaFault> {
        let read = |Dependency { name, text }: &Dependency<'_>| {
            let value = Document::parse_relaxed(text).and_then(|json| schema_value(&json));
            Ok((escaped(name), value.map_err(|cause| SchemaFault(format!("reference '{name}': {cause}")))?))
        };
        let root = schema_value(root)?;
        let dependencies = dependencies.iter().map(read).collect::<Result<_, SchemaFault>>()?;
        Ok(Sources { draft: Draft::Draft7.detect(&root), root, dependencies })
    }

    /// The same without the faults that other registries accept.
    pub fn repaired(mut self) -> Sources {
        let mut references = String::new();
        let all = self.dependencies.iter().map(|(_, value)| value).chain([&self.root]);
        all.for_each(|value| repair::add_references(value, &mut references));
        repair::repair(&mut self.root, &references);
        let mut dependencies = self.dependencies.to_vec();
        dependencies.iter_mut().for_each(|(_, value)| repair::repair(value, &references));
        self.dependencies = dependencies.into();
        self
    }

    /// The schema under the URI `BASE`, and all documents to which it refers.
    pub fn registry(&self) -> Result<Registry<'_>, SchemaFault> {
        let uses = self.dependencies.iter().map(|_| AtomicUsize::new(0)).collect();
        let retriever = Retriever { dependencies: self.dependencies.clone(), uses };
        let builder = Registry::new().add(BASE, self.draft.create_resource_ref(&self.root));
        builder.and_then(|it| it.retriever(retriever).draft(self.draft).prepare()).map_err(unresolved)
    }
}

pub(super) fn unresolved(error: ReferencingError) -> SchemaFault {
    let cause = match &error {
        ReferencingError::Unretrievable { source, .. }
            if let Some(fault) = source.downcast_ref::<SchemaFault>() =>
        {
            fault.0.clone()
        }
        ReferencingError::Unretrievable { uri, .. } => format!(
            "the $ref '{}' is not the name of one of the schema's references",
            uri.trim_start_matches(BASE)
        ),
        _ => format!("a $ref cannot be resolved: {error}"),
    };
    SchemaFault(shortened(&cause, 500))
}

/// An unknown `$schema` means the default.
fn schema_value(json: &Document) -> Result<Value, SchemaFault> {
    let mut value = value_of(&json.to_string())?;
    if Draft::Draft7.detect(&value) == Draft::Unknown
        && let Some(keywords) = value.as_object_mut()
    {
        keywords.remove("$schema");
    }
    escape_uris(&mut value);
    Ok(value)
}

/// Generators write references such as `#/definitions/Map<string, int>`, which are not valid URIs.
fn escape_uris(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(escape_uris),
        Value::Object(members) => members.iter_mut().for_each(|(key, member)| match member {
            Value::String(uri) if key == "$ref" || key == "$id" => *uri = escaped(uri),
            _ => escape_uris(member),
        }),
        _ => {}
    }
}

fn escaped(uri: &str) -> String {
    const NOT_IN_URIS: &AsciiSet = &CONTROLS
        .add(b' ')
        .add(b'"')
        .add(b'<')
        .add(b'>')
        .add(b'[')
        .add(b'\\')
        .add(b']')
        .add(b'^')
        .add(b'`')
        .add(b'{')
        .add(b'|')
        .add(b'}');
    percent::encode_set(uri, NOT_IN_URIS)
}

/// `text` is valid JSON, but may be nested too deeply or have a number beyond the range of doubles.
pub(super) fn value_of(text: &str) -> Result<Value, SchemaFault> {
    serde_json::from_str(text).map_err(|error| match error.to_string() {
        cause if cause.starts_with("recursion") => {
            SchemaFault("the JSON is nested more than 127 levels deep".into())
        }
        cause => SchemaFault(format!("invalid JSON: {cause}")),
    })
}

struct Retriever {
    dependencies: Arc<[(String, Value)]>,
    uses: Vec<AtomicUsize>,
}

impl Retrieve for Retriever {
    /// The URI is that of a `$ref`, resolved against an `$id`. The longest name that it ends with counts.
    fn retrieve(&self, uri: &Uri<String>) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        let found = self.dependencies.iter().zip(&self.uses).filter(|((name, value), _)| {
            let id = value.get("$id").or_else(|| value.get("id")).and_then(Value::as_str);
            is_named(uri.as_str(), name) || id.is_some_and(|id| id.trim_end_matches('#') == uri.as_str())
        });
        let ((name, value), uses) = found
            .max_by_key(|((name, _), _)| name.len())
            .ok_or("no reference of the schema has this name")?;
        if uses.fetch_add(1, Ordering::Relaxed) >= URIS_MAX {
            return Err(SchemaFault(format!(
                "the reference '{name}' is used with more than {URIS_MAX} URIs"
            ))
            .into());
        }
        Ok(value.clone())
    }
}

fn is_named(uri: &str, name: &str) -> bool {
    let name = name.split('#').next().unwrap_or(name);
    let name = name.trim_start_matches("./").trim_start_matches("../").trim_start_matches('/');
    uri.strip_suffix(name).is_some_and(|before| before.is_empty() || before.ends_with('/'))
}
