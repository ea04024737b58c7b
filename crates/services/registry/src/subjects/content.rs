//! What an id stands for, and the versions of subjects.

use std::sync::{Arc, OnceLock};

use klamm_schema::{Format, Schema};

use super::guid::Guid;
use super::json::{self, Fields, Object, Read, ToJson, required};
use super::metadata::Metadata;
use super::rule_set::RuleSet;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    pub name: String,
    /// A subject without a prefix is in the context of the schema that refers to it.
    pub subject: String,
    /// -1 in a request stands for the latest version.
    pub version: i32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Content {
    /// `schemaType`. Other registries may have stored types that are no [`Format`].
    pub kind: String,
    pub text: String,
    pub references: Vec<Reference>,
    pub metadata: Option<Metadata>,
    pub rule_set: Option<RuleSet>,
}

/// Digests by which other spellings of a schema are recognised.
#[derive(Clone, Copy, Debug)]
pub struct Digests {
    pub canonical: Guid,
    /// The digest of the canonical text with sorted keys, if it is JSON.
    pub sorted: Guid,
    pub normalized: Guid,
}

/// A content that all its versions share.
#[derive(Debug)]
pub struct Stored {
    pub content: Content,
    pub guid: Guid,
    /// The digests are computed when they are first needed, because that means parsing.
    pub digests: OnceLock<Digests>,
    /// The same for the comparable texts of the schema. They are `None` if its syntax is invalid.
    pub comparable_digests: OnceLock<Option<Digests>>,
}

/// A version of a subject.
#[derive(Clone, Debug)]
pub struct Entry {
    pub subject: Arc<str>,
    pub version: i32,
    pub id: i32,
    pub is_deleted: bool,
    pub stored: Arc<Stored>,
}

impl Entry {
    pub fn content(&self) -> &Content {
        &self.stored.content
    }
}

impl Stored {
    pub fn new(content: Content) -> Arc<Stored> {
        Arc::new(Stored {
            guid: content.guid(),
            content,
            digests: OnceLock::new(),
            comparable_digests: OnceLock::new(),
        })
    }
}

impl Content {
    /// Reads the content from a record or a request. A missing text is empty.
    pub fn read(fields: Fields<'_>) -> Read<Content> {
        let kind = fields.text("schemaType")?.filter(|kind| !kind.is_empty());
        Ok(Content {
            kind: kind.unwrap_or_else(|| Format::Avro.name().into()),
            text: fields.text("schema")?.unwrap_or_default(),
            references: fields.objects("references", Reference::read)?,
            metadata: fields.object("metadata", Metadata::read)?,
            rule_set: fields.object("ruleSet", RuleSet::read)?,
        })
    }

    pub fn format(&self) -> Option<Format> {
        Format::from_name(&self.kind)
    }

    /// Whether two texts differ at most as registries spell one schema, even if they are no valid schemas.
    pub fn has_text_of(&self, other: &Content) -> bool {
        let agrees_in =
            |form: fn(&Content) -> Option<String>| form(self).is_some_and(|own| Some(own) == form(other));
        self.kind == other.kind
            && (self.text == other.text
                || agrees_in(Content::spelling)
                || agrees_in(Content::comparable_text))
    }

    /// Like [`Schema::comparable_text`], with sorted keys.
    pub fn comparable_text(&self) -> Option<String> {
        let text = Schema::comparable_text(self.format()?, &self.text)?;
        Some(json::sorted(&text).unwrap_or(text))
    }

    pub fn spelling(&self) -> Option<String> {
        Schema::spelling(self.format()?, &self.text)
    }

    pub fn property(&self, name: &str) -> Option<&str> {
        self.metadata.as_ref()?.properties.get(name).map(String::as_str)
    }

    /// The GUID of the content, as Confluent's clients compute it.
    pub fn guid(&self) -> Guid {
        let mut bytes = self.text.clone().into_bytes();
        for reference in &self.references {
            bytes.extend(reference.name.bytes().chain(reference.subject.bytes()));
            bytes.extend(reference.version.to_be_bytes());
        }
        if let Some(metadata) = &self.metadata {
            bytes.push(1);
            bytes.extend(metadata.texts().flat_map(|text| text.bytes()));
        }
        if let Some(rule_set) = &self.rule_set {
            bytes.push(1);
            bytes.extend(rule_set.texts().flat_map(str::bytes));
        }
        Guid::of(bytes)
    }

    /// Adds the fields that are between the type and the text in records and responses.
    pub fn add_attachments(&self, object: Object) -> Object {
        object
            .with_if(!self.references.is_empty(), "references", &self.references)
            .with_some("metadata", self.metadata.as_ref())
            .with_some("ruleSet", self.rule_set.as_ref())
    }

    /// The size of the content, to which the limit for schemas applies.
    pub fn bytes(&self) -> usize {
        self.text.len() + self.add_attachments(Object::default()).to_json().len() - "{}".len()
    }
}

impl Reference {
    fn read(fields: Fields<'_>) -> Read<Reference> {
        let read = || {
            Ok(Reference {
                name: required("name", fields.text("name"))?,
                subject: required("subject", fields.text("subject"))?,
                version: required("version", fields.integer("version"))?,
            })
        };
        read().map_err(|cause: String| format!("{cause} in a reference"))
    }
}

impl ToJson for Reference {
    fn write(&self, out: &mut String) {
        let object = Object::default().with("name", &self.name).with("subject", &self.subject);
        object.with("version", self.version).write(out);
    }
}
