//! The records of the topic `_schemas`, in Confluent's format: keys and values are JSON objects.

use bytes::Bytes;
use klamm_schema::Format;
use serde_json::Value;

use super::config::Config;
use super::content::{Content, Entry, Stored};
use super::json::{Fields, Object, Read, ToJson, required};
use super::mode::Mode;

/// The only tenant of a registry that is not shared.
const TENANT: &str = "default";

/// Where the subject is optional, `None` stands for the default context.
#[derive(Clone, Debug)]
pub enum Record {
    Schema(Entry),
    /// The tombstone of a version.
    NoSchema {
        subject: String,
        version: i32,
    },
    Config {
        subject: Option<String>,
        config: Option<Config>,
    },
    Mode {
        subject: Option<String>,
        mode: Option<Mode>,
    },
    /// Marks the versions up to `version` as deleted.
    DeleteSubject {
        subject: String,
        version: Option<i32>,
    },
    /// Removes the deleted versions of a subject or a context.
    ClearSubject {
        subject: Option<String>,
        is_present: bool,
    },
    Context {
        context: String,
        is_present: bool,
    },
    Noop,
}

/// Key and value of the record that changes nothing. A writer learns the end of the topic from its offset.
pub fn noop() -> (Bytes, Option<Bytes>) {
    (Record::Noop.key().into(), None)
}

impl Record {
    /// Compaction compares the bytes, so the order of the fields is part of the format.
    pub fn key(&self) -> String {
        let of_type = |keytype: &str| Object::default().with("keytype", keytype);
        let of_version = |subject: &str, version: i32| {
            of_type("SCHEMA").with("subject", subject).with("version", version).with("magic", 1).to_json()
        };
        let object = match self {
            Record::Schema(entry) => return of_version(&entry.subject, entry.version),
            Record::NoSchema { subject, version } => return of_version(subject, *version),
            Record::Config { subject, .. } => of_type("CONFIG").with_some("subject", subject.as_ref()),
            Record::Mode { subject, .. } => of_type("MODE").with_some("subject", subject.as_ref()),
            Record::DeleteSubject { subject, .. } => of_type("DELETE_SUBJECT").with("subject", subject),
            Record::ClearSubject { subject, .. } => of_type("CLEAR_SUBJECT").with("subject", subject),
            Record::Context { context, .. } => {
                of_type("CONTEXT").with("tenant", TENANT).with("context", context)
            }
            Record::Noop => of_type("NOOP"),
        };
        object.with("magic", 0).to_json()
    }

    /// The key that Karapace and earlier releases of Klamm write for the settings of the default context.
    pub fn key_with_null(&self) -> Option<Bytes> {
        let is_global =
            matches!(self, Record::Config { subject: None, .. } | Record::Mode { subject: None, .. });
        is_global.then(|| self.key().replace(r#","magic""#, r#","subject":null,"magic""#).into())
    }

    pub fn value(&self) -> Option<String> {
        let about = |subject: &Option<String>| Object::default().with_some("subject", subject.as_ref());
        let object = match self {
            Record::Schema(entry) => schema_value(entry),
            Record::Config { subject, config } => config.as_ref()?.add_to(about(subject)),
            Record::Mode { subject, mode } => about(subject).with("mode", (*mode)?.name()),
            Record::DeleteSubject { subject, version } => {
                Object::default().with("subject", subject).with("version", (*version)?)
            }
            Record::ClearSubject { subject, is_present: true } => about(subject),
            Record::Context { context, is_present: true } => {
                Object::default().with("tenant", TENANT).with("context", context)
            }
            Record::NoSchema { .. } | Record::ClearSubject { .. } | Record::Context { .. } | Record::Noop => {
                return None;
            }
        };
        Some(object.to_json())
    }

    /// Unknown fields are ignored.
    pub fn read(key: &Value, value: Option<&Value>) -> Read<Record> {
        let key = Fields::of(key, "the key")?;
        let value = value.map(|value| Fields::of(value, "the value")).transpose()?;
        let scope = key.text("subject")?.filter(|subject| !subject.is_empty());
        let subject = || required("subject", key.text("subject"));
        let is_present = value.is_some();
        Ok(match required("keytype", key.text("keytype"))?.as_str() {
            "SCHEMA" => read_schema(subject()?, required("version", key.integer("version"))?, value)?,
            "CONFIG" => Record::Config { subject: scope, config: value.map(Config::read).transpose()? },
            "MODE" => Record::Mode { subject: scope, mode: value.map(read_mode).transpose()? },
            "DELETE_SUBJECT" => {
                let version = value.map(|value| required("version", value.integer("version"))).transpose()?;
                Record::DeleteSubject { subject: subject()?, version }
            }
            "CLEAR_SUBJECT" => Record::ClearSubject { subject: scope, is_present },
            "CONTEXT" => Record::Context { context: required("context", key.text("context"))?, is_present },
            "NOOP" => Record::Noop,
            other => return Err(format!("the key type '{other}' is unknown")),
        })
    }
}

fn schema_value(entry: &Entry) -> Object {
    let content = entry.content();
    let object = Object::default()
        .with("subject", &*entry.subject)
        .with("version", entry.version)
        .with("id", entry.id)
        .with_if(content.format() != Some(Format::Avro), "schemaType", &content.kind);
    content.add_attachments(object).with("schema", &content.text).with("deleted", entry.is_deleted)
}

fn read_schema(subject: String, version: i32, value: Option<Fields<'_>>) -> Read<Record> {
    let Some(value) = value else { return Ok(Record::NoSchema { subject, version }) };
    let content = Content::read(value)?;
    if content.text.is_empty() || version < 1 {
        return Err("the schema is missing, or the version is not positive".into());
    }
    Ok(Record::Schema(Entry {
        subject: subject.into(),
        version,
        id: required("id", value.integer("id"))?,
        is_deleted: value.flag("deleted")?.unwrap_or_default(),
        stored: Stored::new(content),
    }))
}

fn read_mode(value: Fields<'_>) -> Read<Mode> {
    let name = required("mode", value.text("mode"))?;
    Mode::from_name(&name).ok_or_else(|| format!("the mode '{name}' is unknown"))
}
