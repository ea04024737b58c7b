//! The flags of new schemas and of compatibility levels.

use std::path::PathBuf;

use clap::Args;
use klamm_operations::Result;
use klamm_operations::schemas::{
    Compatibility, RegisterSchema, SchemaFormat, SchemaReference, SetCompatibility,
};

use crate::change::ChangeFlags;
use crate::input;

#[derive(Args)]
pub struct RegisterFlags {
    /// Name of the subject, such as orders-value
    subject: String,
    /// File with the schema, or - for standard input
    #[arg(required_unless_present = "text")]
    file: Option<PathBuf>,
    /// The schema itself, in place of a file
    #[arg(long, conflicts_with = "file")]
    text: Option<String>,
    /// avro, json or protobuf [default: recognised in the schema]
    #[arg(long)]
    format: Option<SchemaFormat>,
    /// A name in the schema, and the version that it stands for; may be repeated
    #[arg(long, value_name = "NAME=SUBJECT:VERSION")]
    reference: Vec<SchemaReference>,
    #[command(flatten)]
    pub flags: ChangeFlags,
}

impl RegisterFlags {
    pub fn change(&self) -> Result<RegisterSchema> {
        let text =
            self.file.as_deref().map(input::text).transpose()?.or(self.text.clone()).unwrap_or_default();
        Ok(RegisterSchema {
            subject: self.subject.clone(),
            text,
            format: self.format,
            references: self.reference.clone(),
        })
    }
}

#[derive(Args)]
pub struct LevelFlags {
    /// backward, forward, full, each also with -transitive; none; or inherit, to remove the subject's level
    #[arg(value_parser = level)]
    level: Level,
    /// Name of the subject
    #[arg(required_unless_present = "global")]
    subject: Option<String>,
    /// Set the default of the registry
    #[arg(long, conflicts_with = "subject")]
    global: bool,
    #[command(flatten)]
    pub flags: ChangeFlags,
}

/// The parser would take a field of type `Option` for an optional argument.
type Level = Option<Compatibility>;

fn level(text: &str) -> Result<Level> {
    (!text.eq_ignore_ascii_case("inherit")).then(|| text.parse()).transpose()
}

impl LevelFlags {
    pub fn change(&self) -> SetCompatibility {
        SetCompatibility { subject: self.subject.clone(), level: self.level }
    }
}
