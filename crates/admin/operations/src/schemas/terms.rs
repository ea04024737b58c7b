//! Formats, compatibility levels and references.

use std::fmt;
use std::str::FromStr;

use klamm_client_core::registry::{Cause, Format, Reference, RegistryFault};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::words::words;
use crate::{Fault, Result};

words! {
    /// The language of a schema. `json` is JSON Schema.
    SchemaFormat = Format {
        Avro = "avro",
        Json = "json",
        Protobuf = "protobuf",
    }
}

words! {
    /// Which new versions a subject accepts. A transitive level compares with all versions, the others with the latest.
    Compatibility {
        Backward = "backward",
        BackwardTransitive = "backward_transitive",
        Forward = "forward",
        ForwardTransitive = "forward_transitive",
        Full = "full",
        FullTransitive = "full_transitive",
        None = "none",
    }
}

/// The version of a subject that a name in a schema stands for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SchemaReference {
    /// The full name of an Avro type, a `$ref`, or an import.
    pub name: String,
    pub subject: String,
    pub version: i32,
}

impl From<Reference> for SchemaReference {
    fn from(Reference { name, subject, version }: Reference) -> SchemaReference {
        SchemaReference { name, subject, version }
    }
}

impl From<SchemaReference> for Reference {
    fn from(SchemaReference { name, subject, version }: SchemaReference) -> Reference {
        Reference { name, subject, version }
    }
}

impl fmt::Display for SchemaReference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}:{}", self.name, self.subject, self.version)
    }
}

impl FromStr for SchemaReference {
    type Err = Fault;

    fn from_str(text: &str) -> Result<SchemaReference> {
        let read = || {
            let (name, target) = text.split_once('=')?;
            let (subject, version) = target.rsplit_once(':')?;
            Some(SchemaReference {
                name: name.into(),
                subject: subject.into(),
                version: version.parse().ok()?,
            })
        };
        read().ok_or_else(|| Fault::invalid("expected NAME=SUBJECT:VERSION, such as geo.proto=geo:1"))
    }
}

/// The topic whose serializers use this subject by default. It need not exist.
pub fn topic_of(subject: &str) -> Option<String> {
    let topic = subject.strip_suffix("-value").or(subject.strip_suffix("-key"))?;
    (!topic.is_empty() && !topic.starts_with(':')).then(|| topic.to_owned())
}

/// `None` if the registry does not have what was asked for.
pub fn optional<T>(found: std::result::Result<T, RegistryFault>) -> Result<Option<T>> {
    match found {
        Err(fault) if fault.cause == Cause::Status(404) && fault.code.is_some() => Ok(None),
        found => Ok(Some(found?)),
    }
}
