//! Schemas as a registry stores them, and their form in JSON.

use klamm_schema::{Format, Schema};
use serde_json::{Map, Value, json};

use super::fault::{Cause, RegistryFault};

/// A schema that is not parsed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SchemaText {
    pub format: Format,
    pub text: String,
    pub references: Vec<Reference>,
    /// `metadata` and `ruleSet`. They are not interpreted, but a schema with others has another id.
    pub annotations: Map<String, Value>,
}

/// The version of a subject that a name in a schema stands for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    pub name: String,
    pub subject: String,
    pub version: i32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SubjectVersion {
    pub subject: String,
    pub version: i32,
    pub id: i32,
    pub schema: SchemaText,
}

impl SchemaText {
    pub fn new(format: Format, text: &str) -> SchemaText {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text).to_owned();
        SchemaText { format, text, references: Vec::new(), annotations: Map::new() }
    }

    /// Finds the faults that need no registry. Returns the schema if it has no references.
    pub(super) fn check(&self, format: Format) -> Result<Option<Schema>, RegistryFault> {
        let refused = |text: String| RegistryFault::new(Cause::Schema, text);
        if self.format != format {
            return Err(refused(format!("the schema is {}, not {format}", self.format)));
        }
        let parsed = self.references.is_empty().then(|| Schema::parse(format, &self.text, &[]));
        parsed.transpose().map_err(|fault| refused(format!("invalid {format} schema: {fault}")))
    }

    pub(super) fn to_json(&self) -> Value {
        let mut fields = self.annotations.clone();
        fields.insert("schema".into(), self.text.as_str().into());
        // Registries that know only Avro refuse the other two fields.
        if self.format != Format::Avro {
            fields.insert("schemaType".into(), self.format.name().into());
        }
        if !self.references.is_empty() {
            fields.insert("references".into(), self.references.iter().map(Reference::to_json).collect());
        }
        fields.into()
    }

    pub(super) fn from_json(json: &Value) -> Option<SchemaText> {
        let annotation =
            |name: &str| Some((name.to_owned(), json.get(name).filter(|it| !it.is_null())?.clone()));
        Some(SchemaText {
            format: json["schemaType"].as_str().map_or(Some(Format::Avro), Format::from_name)?,
            text: json["schema"].as_str()?.to_owned(),
            references: Reference::list(&json["references"])?,
            annotations: ["metadata", "ruleSet"].into_iter().filter_map(annotation).collect(),
        })
    }
}

impl Reference {
    /// Reads an array of objects with `name`, `subject` and `version`, or null.
    pub fn list(json: &Value) -> Option<Vec<Reference>> {
        let read = |json: &Value| {
            let name = json["name"].as_str()?.to_owned();
            let subject = json["subject"].as_str()?.to_owned();
            Some(Reference { name, subject, version: int(&json["version"])? })
        };
        if json.is_null() { Some(Vec::new()) } else { json.as_array()?.iter().map(read).collect() }
    }

    fn to_json(&self) -> Value {
        json!({"name": self.name, "subject": self.subject, "version": self.version})
    }
}

impl SubjectVersion {
    pub(super) fn from_json(json: &Value) -> Option<SubjectVersion> {
        Some(SubjectVersion {
            subject: json["subject"].as_str()?.to_owned(),
            version: int(&json["version"])?,
            id: int(&json["id"])?,
            schema: SchemaText::from_json(json)?,
        })
    }
}

pub fn int(json: &Value) -> Option<i32> {
    i32::try_from(json.as_i64()?).ok()
}
