//! Tells damaged files from errors of the system, and finds the damage that `lsm-tree` overlooks.

use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use bytes::Buf;
use lsm_tree::Error;
use lsm_tree::checksum::ChecksummedWriter;

/// A file in the database's folder that tells the next start about damage. A block is checked only when it is
/// read, so the start would not find the damage itself.
const MARKER: &str = "damaged";

/// The files of `lsm-tree`, in the database's folder.
pub const TREE_FOLDER: &str = "tree";

pub enum DatabaseFault {
    /// The files are not as they were written. Discarding them helps.
    Damage(String),
    /// A full disk, a missing right or the like.
    System(io::Error),
}

impl DatabaseFault {
    pub fn damage(text: &str) -> DatabaseFault {
        DatabaseFault::Damage(text.to_owned())
    }

    /// The error for the caller. Damage is also noted in a file, so that the next start discards the
    /// database.
    pub fn report(self, stores: &Path) -> io::Error {
        let damage = match self {
            DatabaseFault::System(cause) => return cause,
            DatabaseFault::Damage(damage) => damage,
        };
        let advice = match fs::write(stores.join(MARKER), &damage) {
            Ok(()) => "a restart restores it from the changelogs",
            Err(_) => "delete it, and a restart restores it from the changelogs",
        };
        io::Error::new(ErrorKind::InvalidData, format!("the state is damaged ({damage}); {advice}"))
    }
}

impl From<io::Error> for DatabaseFault {
    fn from(cause: io::Error) -> DatabaseFault {
        match cause.kind() {
            ErrorKind::NotFound
            | ErrorKind::AlreadyExists
            | ErrorKind::InvalidInput
            | ErrorKind::UnexpectedEof
            | ErrorKind::InvalidData => DatabaseFault::Damage(cause.to_string()),
            _ => DatabaseFault::System(cause),
        }
    }
}

impl From<Error> for DatabaseFault {
    fn from(error: Error) -> DatabaseFault {
        match error {
            Error::Io(cause) => cause.into(),
            other => DatabaseFault::Damage(format!("{other:?}")),
        }
    }
}

/// Finds the damage that must be known before the tree is opened.
pub fn check(stores: &Path) -> Result<(), DatabaseFault> {
    if let Ok(damage) = fs::read_to_string(stores.join(MARKER)) {
        return Err(DatabaseFault::Damage(damage));
    }
    if stores.try_exists()? { check_list(&stores.join(TREE_FOLDER)) } else { Ok(()) }
}

/// The file `current` has the number and the checksum of the list of tables. `lsm-tree` does not compare that
/// checksum, and would delete the tables that a damaged list leaves out. Without the file, it would begin a
/// new tree among the old tables.
fn check_list(tree: &Path) -> Result<(), DatabaseFault> {
    let read = |name: &str| {
        fs::read(tree.join(name))
            .map_err(|cause| io::Error::new(cause.kind(), format!("{TREE_FOLDER}/{name}: {cause}")))
    };
    let current = read("current")?;
    let mut fields = &current[..];
    let incomplete = || DatabaseFault::damage("the name of its list of tables is incomplete");
    let number = fields.try_get_u64_le().map_err(|_| incomplete())?;
    let checksum = fields.try_get_u128_le().map_err(|_| incomplete())?;
    let list = read(&format!("v{number}"))?;
    let mut hasher = ChecksummedWriter::new(io::sink());
    hasher.write_all(&list)?;
    if hasher.checksum().into_u128() != checksum {
        return Err(DatabaseFault::damage("its list of tables has a wrong checksum"));
    }
    Ok(())
}
