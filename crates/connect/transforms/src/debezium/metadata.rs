//! The fields of an envelope that `add.fields` or `add.headers` names.

use std::sync::Arc;

use klamm_connect_api::{Failure, Field, Schema, SchemaCache, Struct, Type, Value};
use klamm_java::java_trim;

use super::envelope::OPERATION;
use crate::common::{lists, structs};

/// An entry of the list: `field`, `struct.field`, or one of these and `:name`.
struct Reference {
    parent: Option<String>,
    field: String,
    new_name: Arc<str>,
}

/// A field that an envelope's schema has.
pub struct Located {
    /// With its new name, and optional.
    pub field: Field,
    parent: Option<usize>,
    /// Whether `position` is in the parent, or else in the envelope.
    is_in_parent: bool,
    position: usize,
}

pub struct Metadata {
    references: Vec<Reference>,
    located: SchemaCache<Vec<Located>>,
}

impl Metadata {
    /// # Errors
    /// A fatal failure if an entry is invalid.
    pub fn new(list: &str, prefix: &str) -> Result<Metadata, Failure> {
        let mut references = Vec::new();
        for entry in lists::split(list, ',').into_iter().filter(|_| !list.is_empty()).map(java_trim) {
            let invalid = || Failure::fatal(format!("Unexpected field name: {entry}"));
            references.push(Reference::parse(entry, prefix).ok_or_else(invalid)?);
        }
        Ok(Metadata { references, located: SchemaCache::default() })
    }

    /// The new names of the operation, which is all that is known of a tombstone.
    pub fn names_of_operation(&self) -> impl Iterator<Item = &Arc<str>> {
        self.references
            .iter()
            .filter(|reference| reference.field == OPERATION)
            .map(|reference| &reference.new_name)
    }

    /// The fields of the list that the envelope has.
    ///
    /// # Errors
    /// A bad record, if it lacks a struct that the list names.
    pub fn locate(&mut self, envelope: &Schema) -> Result<&[Located], Failure> {
        if self.references.is_empty() {
            return Ok(&[]);
        }
        let derive = || {
            self.references.iter().filter_map(|reference| reference.locate(envelope).transpose()).collect()
        };
        Ok(self.located.get_or_derive(envelope, derive)?)
    }
}

impl Reference {
    fn parse(entry: &str, prefix: &str) -> Option<Reference> {
        let parts = lists::split(entry, ':');
        let (parent, field, name) = match lists::split(parts.first()?, '.')[..] {
            [] => return None,
            [field] => (usual_parent(field), field, field.to_owned()),
            [parent, field, ..] => (Some(parent), field, format!("{parent}_{field}")),
        };
        let new_name = format!("{prefix}{}", parts.get(1).copied().unwrap_or(&name)).into();
        (parts.len() <= 2).then(|| Reference {
            parent: parent.map(str::to_owned),
            field: field.to_owned(),
            new_name,
        })
    }

    /// A field that the parent lacks is searched in the envelope.
    fn locate(&self, envelope: &Schema) -> Result<Option<Located>, Failure> {
        let parent = self.parent.as_ref().map(|name| structs::index_of(envelope, name)).transpose()?;
        let inner =
            parent.map_or(Ok(&[][..]), |at| structs::fields_of(&envelope.fields()[at].schema, "metadata"))?;
        let is_in_parent = inner.iter().any(|field| *field.name == *self.field);
        let fields = if is_in_parent { inner } else { envelope.fields() };
        Ok(fields.iter().position(|field| *field.name == *self.field).map(|position| {
            let old = &fields[position].schema;
            // Debezium copies a struct's schema without its fields, so that only nulls and headers get it.
            let kind = if old.fields().is_empty() { old.kind.clone() } else { Type::Struct(Vec::new()) };
            let field = Field::new(Arc::clone(&self.new_name), structs::like(old, kind).optional());
            Located { field, parent, is_in_parent, position }
        }))
    }
}

fn usual_parent(field: &str) -> Option<&str> {
    match field {
        "id" | "data_collection_order" | "total_order" => Some("transaction"),
        OPERATION | "ts_ms" | "ts_us" | "ts_ns" => None,
        "updateDescription" => Some(field),
        _ => Some("source"),
    }
}

impl Located {
    /// Null if the parent is.
    pub fn value_in(&self, envelope: &Struct) -> Value {
        let holder = match self.parent.map(|at| &envelope.values()[at]) {
            Some(Value::Struct(parent)) if self.is_in_parent => parent,
            Some(Value::Struct(_)) | None => envelope,
            Some(_) => return Value::Null,
        };
        holder.values().get(self.position).cloned().unwrap_or_default()
    }
}
