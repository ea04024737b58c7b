//! The name of a storage.

use std::{fmt, io};

/// One partition of one store.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Name {
    pub store: String,
    pub partition: i32,
}

impl Name {
    /// The error of a write through an old handle. If it were accepted, the storage would have a valid
    /// checkpoint, but lack all earlier changes.
    pub fn write_after_removal(&self) -> io::Error {
        io::Error::other(format!("cannot write {self}, because its local state was removed or closed"))
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "partition {} of store {}", self.partition, self.store)
    }
}
