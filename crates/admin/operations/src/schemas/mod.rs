//! The subjects of a Schema Registry. These operations use a [`Registry`](klamm_client_core::registry::Registry) in place of a
//! cluster.
//!
//! - `terms`: formats, levels and references; `readable`: the text of a schema; `diff`: compares two texts
//! - `list`: subjects; `describe`: one subject and its versions
//! - `change`: what changes have in common; `register`, `compatibility`, `delete`
//! - `stored`: the records in a registry's topic

mod change;
mod compatibility;
mod delete;
mod describe;
mod diff;
mod list;
mod readable;
mod register;
pub(crate) mod stored;
mod terms;

pub use change::{SchemaChange, perform};
pub use compatibility::{ChangedCompatibility, SetCompatibility};
pub use delete::{DeleteSchema, DeletedSchema};
pub use describe::{SchemaDiff, SchemaVersion, Subject, VersionNumber, VersionPlace, compare, describe};
pub use diff::{DiffKind, DiffLine};
pub use list::{SubjectList, SubjectQuery, SubjectSort, SubjectSummary, all, list};
pub use register::{RegisterSchema, RegisteredSchema};
pub use terms::{Compatibility, SchemaFormat, SchemaReference};
