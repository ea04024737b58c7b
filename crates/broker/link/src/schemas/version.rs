//! A version of a subject. Responses and records have the same fields.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use serde_json::{Map, Value};

pub const DEFAULT_CONTEXT: &str = ".";
/// The fields of a response that its record gets, in addition to `deleted`.
const COPIED_FIELDS: [&str; 8] =
    ["subject", "version", "id", "schemaType", "references", "metadata", "ruleSet", "schema"];

pub type Versions = BTreeMap<Place, Version>;

/// A subject and the number of a version.
pub type Place = (String, i32);

#[derive(Clone, Debug)]
pub struct Version {
    pub id: i32,
    /// `None` as long as it is unknown. Only newer registries have this field in their responses.
    pub is_deleted: Option<bool>,
    /// Other names of the subject.
    pub aliases: Vec<String>,
    fields: Map<String, Value>,
}

impl Version {
    /// `None` if an essential field is missing.
    pub fn read(value: Value) -> Option<(Place, Version)> {
        let place = (value["subject"].as_str()?.to_owned(), number(&value["version"]).filter(|it| *it > 0)?);
        value["schema"].as_str().filter(|text| !text.is_empty())?;
        let id = number(&value["id"])?;
        let is_deleted = value["deleted"].as_bool();
        let aliases = value["aliases"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let aliases = aliases.map(str::to_owned).collect();
        let Value::Object(mut fields) = value else { return None };
        fields.retain(|name, value| COPIED_FIELDS.contains(&name.as_str()) && !value.is_null());
        Some((place, Version { id, is_deleted, aliases, fields }))
    }

    /// The value of its record.
    pub fn value(&self) -> Value {
        let mut fields = self.fields.clone();
        fields.insert("deleted".to_owned(), Value::Bool(self.is_deleted == Some(true)));
        Value::Object(fields)
    }

    /// A hash of the type, the text and the references. It ignores white space and the order of keys, because an
    /// upgrade of the source may change these.
    pub fn digest(&self) -> u64 {
        let text = |name: &str| self.fields.get(name).and_then(Value::as_str);
        let schema = text("schema").unwrap_or_default();
        let without_spaces = |_| Value::String(schema.split_whitespace().collect());
        let references = self.fields.get("references").and_then(Value::as_array).into_iter().flatten();
        hash((
            text("schemaType").unwrap_or("AVRO"),
            digest(&serde_json::from_str(schema).unwrap_or_else(without_spaces)),
            references.map(digest).fold(0, u64::wrapping_add),
        ))
    }
}

fn digest(value: &Value) -> u64 {
    match value {
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| hash((name, digest(value)))).fold(0, u64::wrapping_add)
        }
        Value::Array(items) => hash(Vec::from_iter(items.iter().map(digest))),
        scalar => hash(scalar.to_string()),
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

pub fn number(value: &Value) -> Option<i32> {
    i32::try_from(value.as_i64()?).ok()
}

/// The subject `:.sales:orders` is in the context `.sales`. Each context has its own ids.
pub fn context_of(subject: &str) -> &str {
    match subject.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
        Some(rest) => rest.split_once(':').map_or(rest, |(context, _)| context),
        None => DEFAULT_CONTEXT,
    }
}

/// The beginning of the subjects of a context, which also names the context's config.
pub fn prefix_of(context: &str) -> String {
    if context == DEFAULT_CONTEXT { String::new() } else { format!(":{context}:") }
}
