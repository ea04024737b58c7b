//! The fields of an envelope that `add.fields` or `add.headers` names.

use std::sync::Arc;

use klamm_connect_api::{Failure, Field, Schema, SchemaCache, Struct, Type, Value};
use klamm_java::java_trim;

use super::envelope::OPERATION;
use crate::common::{lists, structs};

/// An entry of the list: `field`, `struct.field`, or one of these and `:name`.
struct Reference {
    /// The struct within the envelope that has the field, such as `source`.
    parent: Option<String>,
    field: String,
    /// The name of the added field or header, including its prefix.
    new_name: Arc<str>,
}

/// An entry of the list, with the position of its field in the envelopes of one schema.
pub struct Located {
    /// The field as it is added: with its new name, and optional.
    pub field: Field,
    /// The position of the parent in the envelope.
    parent: Option<usize>,
    /// Whether `position` is in the parent, or else in the envelope.
    is_in_parent: bool,
    position: usize,
}

/// The entries of `add.fields` or of `add.headers`.
pub struct Metadata {
    references: Vec<Reference>,
    located: SchemaCache<Vec<Located>>,
}

impl Metadata {
    /// # Errors
    /// A fatal failure if an entry is invalid.
    pub fn new(list: &str, prefix: &str) -> Result<Metadata, Failure> {
        let mut references = Vec::new();
        // Splitting an empty text would give one empty entry.
        let entries = if list.is_empty() { Vec::new() } else { lists::split(list, ',') };
        for entry in entries {
            let entry = java_trim(entry);
            let invalid = || Failure::fatal(format!("Unexpected field name: {entry}"));
            references.push(Reference::parse(entry, prefix).ok_or_else(invalid)?);
        }
        Ok(Metadata { references, located: SchemaCache::default() })
    }

    /// Returns the new names of the entries for the field `op`. Of a tombstone, only the operation is known.
    pub fn names_of_operation(&self) -> impl Iterator<Item = &Arc<str>> {
        self.references
            .iter()
            .filter(|reference| reference.field == OPERATION)
            .map(|reference| &reference.new_name)
    }

    /// Finds the fields of the list in the schema of an envelope. Those that it lacks are left out.
    ///
    /// # Errors
    /// A bad record, if it lacks a struct that the list names.
    pub fn locate(&mut self, envelope: &Schema) -> Result<&[Located], Failure> {
        if self.references.is_empty() {
            return Ok(&[]);
        }
        let located = self.located.get_or_derive(envelope, || {
            let mut found = Vec::new();
            for reference in &self.references {
                if let Some(located) = reference.locate(envelope)? {
                    found.push(located);
                }
            }
            Ok(found)
        })?;
        Ok(located)
    }
}

impl Reference {
    /// Returns `None` if the entry is invalid.
    fn parse(entry: &str, prefix: &str) -> Option<Reference> {
        let (path, given_name) = match lists::split(entry, ':')[..] {
            [path] => (path, None),
            [path, name] => (path, Some(name)),
            _ => return None,
        };
        let (parent, field, default_name) = match lists::split(path, '.')[..] {
            [] => return None,
            [field] => (usual_parent(field), field, field.to_owned()),
            [parent, field, ..] => (Some(parent), field, format!("{parent}_{field}")),
        };
        let name = given_name.unwrap_or(&default_name);
        Some(Reference {
            parent: parent.map(str::to_owned),
            field: field.to_owned(),
            new_name: format!("{prefix}{name}").into(),
        })
    }

    /// Searches the field in its parent, and then in the envelope itself. Returns `None` if both lack it.
    fn locate(&self, envelope: &Schema) -> Result<Option<Located>, Failure> {
        let parent = match &self.parent {
            Some(name) => Some(structs::index_of(envelope, name)?),
            None => None,
        };
        let parent_fields: &[Field] = match parent {
            Some(position) => structs::fields_of(&envelope.fields()[position].schema, "metadata")?,
            None => &[],
        };
        let is_in_parent = parent_fields.iter().any(|field| *field.name == *self.field);
        let fields = if is_in_parent { parent_fields } else { envelope.fields() };
        let Some(position) = fields.iter().position(|field| *field.name == *self.field) else {
            return Ok(None);
        };
        let old = &fields[position].schema;
        // Debezium copies the schema of a struct without its fields. So such a struct can become a header,
        // but a field of the row only if it is null.
        let kind = if old.fields().is_empty() { old.kind.clone() } else { Type::Struct(Vec::new()) };
        let field = Field::new(Arc::clone(&self.new_name), structs::like(old, kind).optional());
        Ok(Some(Located { field, parent, is_in_parent, position }))
    }
}

/// Returns the struct in which a field is searched if its entry names none.
fn usual_parent(field: &str) -> Option<&str> {
    match field {
        "id" | "data_collection_order" | "total_order" => Some("transaction"),
        OPERATION | "ts_ms" | "ts_us" | "ts_ns" => None,
        "updateDescription" => Some(field),
        _ => Some("source"),
    }
}

impl Located {
    /// Returns a copy of the field's value, or null if its parent is null.
    pub fn value_in(&self, envelope: &Struct) -> Value {
        let holder = match self.parent.map(|position| &envelope.values()[position]) {
            Some(Value::Struct(parent)) if self.is_in_parent => parent,
            Some(Value::Struct(_)) | None => envelope,
            Some(_) => return Value::Null,
        };
        holder.values().get(self.position).cloned().unwrap_or_default()
    }
}
