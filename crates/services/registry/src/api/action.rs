//! What a request asks for.

use crate::subjects::candidate::Submission;
use crate::subjects::config::Update;
use crate::subjects::lookup::Version;
use crate::subjects::mode::Mode;

#[derive(Clone, Debug)]
pub enum Action {
    Root,
    ClusterId,
    ServerVersion,
    /// Asks whether there is a writer; only the writer answers. Karapace's nodes and tests use it.
    WriterIsAvailable,
    Types,
    Contexts,
    DeleteContext,
    Schemas,
    SchemaOfId(i32, Part),
    SubjectsOfId(i32),
    VersionsOfId(i32),
    SchemaOfGuid(String),
    IdsOfGuid(String),
    Subjects,
    Versions,
    Version(Version, Part),
    ReferencedBy(Version),
    LatestWithMetadata,
    Lookup(Submission),
    /// Without a version, the level says which ones are checked.
    Check(Option<Version>, Submission),
    Register(Submission),
    DeleteVersion(Version),
    DeleteSubject,
    Config,
    UpdateConfig(Update),
    DeleteConfig,
    Mode,
    SetMode(Mode),
    DeleteMode,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// An object with the schema as a string.
    All,
    /// Only the schema, not in quotes.
    Text,
}

/// The right that a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Read,
    /// Registers a schema.
    Write,
    Delete,
    /// Reads a config or a mode.
    DescribeConfig,
    AlterConfig,
}

impl Action {
    /// This also decides what the audit log records, so it has no default.
    pub fn operation(&self) -> Operation {
        match self {
            Action::Register(_) => Operation::Write,
            Action::DeleteVersion(_) | Action::DeleteSubject | Action::DeleteContext => Operation::Delete,
            Action::Config | Action::Mode => Operation::DescribeConfig,
            Action::UpdateConfig(_) | Action::DeleteConfig | Action::SetMode(_) | Action::DeleteMode => {
                Operation::AlterConfig
            }
            Action::Root
            | Action::ClusterId
            | Action::ServerVersion
            | Action::WriterIsAvailable
            | Action::Types
            | Action::Contexts
            | Action::Schemas
            | Action::SchemaOfId(..)
            | Action::SubjectsOfId(_)
            | Action::VersionsOfId(_)
            | Action::SchemaOfGuid(_)
            | Action::IdsOfGuid(_)
            | Action::Subjects
            | Action::Versions
            | Action::Version(..)
            | Action::ReferencedBy(_)
            | Action::LatestWithMetadata
            | Action::Lookup(_)
            | Action::Check(..) => Operation::Read,
        }
    }

    pub fn submission(&self) -> Option<&Submission> {
        match self {
            Action::Lookup(submission) | Action::Check(_, submission) | Action::Register(submission) => {
                Some(submission)
            }
            _ => None,
        }
    }
}
