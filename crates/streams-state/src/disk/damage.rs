//! Tells damaged files from errors of the system, and finds the damage that fjall overlooks.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use fjall::{Error, LsmError};
use klamm_base::murmur2;

/// A file in the database's folder. fjall checks a block only when it reads it, so a start would not find the damage.
const MARKER: &str = "damaged";

/// A file with the checksum and the path of the list of tables. fjall does not check that list, and would delete the tables
/// that a damaged one leaves out.
const CHECKSUM: &str = "checksum";

pub enum Trouble {
    /// The files are not as they were written. Discarding them helps.
    Damage(String),
    /// A full disk, a missing right or the like.
    System(io::Error),
}

impl Trouble {
    pub fn damage(text: &str) -> Trouble {
        Trouble::Damage(text.to_owned())
    }

    /// After damage, the next start discards the database.
    pub fn report(self, stores: &Path) -> io::Error {
        let damage = match self {
            Trouble::System(cause) => return cause,
            Trouble::Damage(damage) => damage,
        };
        let advice = match fs::write(stores.join(MARKER), &damage) {
            Ok(()) => "a restart restores it from the changelogs",
            Err(_) => "delete it, and a restart restores it from the changelogs",
        };
        io::Error::new(ErrorKind::InvalidData, format!("the state is damaged ({damage}); {advice}"))
    }
}

impl From<io::Error> for Trouble {
    fn from(cause: io::Error) -> Trouble {
        match cause.kind() {
            // `AlreadyExists` follows a crash while the database was created.
            ErrorKind::NotFound
            | ErrorKind::AlreadyExists
            | ErrorKind::InvalidInput
            | ErrorKind::UnexpectedEof
            | ErrorKind::InvalidData => Trouble::Damage(cause.to_string()),
            _ => Trouble::System(cause),
        }
    }
}

impl From<LsmError> for Trouble {
    fn from(error: LsmError) -> Trouble {
        Error::from(error).into()
    }
}

impl From<Error> for Trouble {
    fn from(error: Error) -> Trouble {
        match error {
            Error::Io(cause) | Error::Storage(LsmError::Io(cause)) => cause.into(),
            Error::Locked => {
                Trouble::System(io::Error::new(ErrorKind::ResourceBusy, "the database is in use"))
            }
            other => Trouble::Damage(format!("{other:?}")),
        }
    }
}

/// Damage that must be found before fjall opens the folder.
pub fn known(stores: &Path) -> Option<String> {
    let marked = fs::read_to_string(stores.join(MARKER)).ok();
    marked.or_else(|| stray_folder(stores)).or_else(|| changed_list(stores))
}

/// fjall would abort the process.
fn stray_folder(stores: &Path) -> Option<String> {
    let is_stray = |entry: &fs::DirEntry| {
        entry.file_type().is_ok_and(|it| !it.is_file())
            && entry.file_name().to_string_lossy().parse::<u64>().is_err()
    };
    let stray = fs::read_dir(stores.join("keyspaces")).ok()?.flatten().find(is_stray)?;
    Some(format!("{} does not belong to it", stray.path().display()))
}

/// After a crash the checksum may be missing, or be that of an earlier list.
fn changed_list(stores: &Path) -> Option<String> {
    let text = fs::read_to_string(stores.join(CHECKSUM)).ok()?;
    let (checksum, list) = text.split_once(' ')?;
    let is_changed = checksum.parse() != Ok(murmur2(&fs::read(stores.join(list)).ok()?));
    is_changed.then(|| format!("{list} has a wrong checksum"))
}

/// `list` is relative to `stores`, and fjall has synced it.
pub fn save_checksum(stores: &Path, list: &str) -> io::Result<()> {
    let checksum = murmur2(&fs::read(stores.join(list))?);
    let temporary = stores.join(CHECKSUM).with_extension("new");
    fs::write(&temporary, format!("{checksum} {list}"))?;
    fs::rename(temporary, stores.join(CHECKSUM))
}
