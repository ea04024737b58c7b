//! Keeps the file connectors inside the folders that the worker allows.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Component, Path, PathBuf};

use klamm_connect_api::{Context, Failure, Problem, Setting, Settings};

const FOLDERS_SETTING: &str = "klamm.connect.file.folders";
/// Maximum number of symbolic links in a path, as in Linux.
const LINKS_MAX: u32 = 40;

/// A file as a connector's settings name it. Its links are resolved again for each use.
pub struct Location {
    pub name: String,
    folders: Vec<PathBuf>,
}

impl Location {
    /// `None` if the setting is missing or empty, which selects standard input or output.
    pub fn of(settings: &Settings, setting: &Setting, context: &Context) -> Option<Location> {
        let name = settings.optional(setting).filter(|name| !name.is_empty())?;
        Some(Location { name: name.to_owned(), folders: context.file_folders.clone() })
    }

    /// The problem of a setting whose file is not allowed.
    pub fn problems(settings: &Settings, setting: &Setting, context: &Context) -> Vec<Problem> {
        let refusal = Location::of(settings, setting, context).and_then(|it| it.allowed_path().err());
        refusal.map(|failure| Problem::new(setting, failure)).into_iter().collect()
    }

    /// The absolute path without links and `..`. The file need not exist.
    pub fn allowed_path(&self) -> Result<PathBuf, Failure> {
        let name = &self.name;
        let path = resolve(Path::new(name)).ok_or_else(|| {
            Failure::fatal(format!("the path {name} has more than {LINKS_MAX} symbolic links"))
        })?;
        if self.folders.iter().filter_map(|folder| resolve(folder)).any(|folder| path.starts_with(folder)) {
            return Ok(path);
        }
        Err(Failure::fatal(format!(
            "the file {name} is outside the folders that the worker allows, after resolving symbolic links and \"..\"; \
             add its folder to the worker's setting {FOLDERS_SETTING}"
        )))
    }

    /// `None` if the file does not exist. `options` must not create it.
    pub fn open(&self, options: &OpenOptions) -> Result<Option<File>, Failure> {
        let path = self.allowed_path()?;
        // Opening a named pipe would block.
        let opened = fs::metadata(&path).and_then(|metadata| match metadata.is_file() {
            true => options.open(&path),
            false => Err(io::Error::new(ErrorKind::InvalidInput, "it is not a regular file")),
        });
        let file = match opened {
            Ok(file) => file,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(self.failure("open", &error)),
        };
        // A link may have changed between the check and the opening.
        match self.leads_to(&file)? {
            Some(true) => Ok(Some(file)),
            _ => Err(Failure::transient(format!("the file {} was replaced while it was opened", self.name))),
        }
    }

    /// Creates the file durably, unless it exists.
    pub fn create(&self) -> Result<(), Failure> {
        let path = self.allowed_path()?;
        let created =
            File::create_new(&path).and_then(|_| File::open(path.parent().unwrap_or(&path))?.sync_all());
        match created {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(self.failure("create", &error)),
            _ => Ok(()),
        }
    }

    /// Whether the name still leads to this open file; `None` if it leads to no file.
    pub fn leads_to(&self, file: &File) -> Result<Option<bool>, Failure> {
        let open = file.metadata().map_err(|error| self.failure("inspect", &error))?;
        let named = fs::symlink_metadata(self.allowed_path()?).ok();
        Ok(named.map(|named| (named.dev(), named.ino()) == (open.dev(), open.ino())))
    }

    /// Wrong paths and permissions are fatal. Others, such as a full disk, are transient.
    pub fn failure(&self, verb: &str, error: &io::Error) -> Failure {
        use ErrorKind::{InvalidFilename, InvalidInput, NotADirectory, NotFound, PermissionDenied};
        let message = format!("cannot {verb} the file {}: {error}", self.name);
        match error.kind() {
            InvalidFilename | InvalidInput | NotADirectory | NotFound | PermissionDenied => {
                Failure::fatal(message)
            }
            _ => Failure::transient(message),
        }
    }
}

/// Like `fs::canonicalize`, but the path and the targets of its links need not exist.
fn resolve(path: &Path) -> Option<PathBuf> {
    resolve_counting(&std::path::absolute(path).ok()?, &mut 0)
}

fn resolve_counting(path: &Path, links: &mut u32) -> Option<PathBuf> {
    let mut resolved = PathBuf::new();
    for component in path.components() {
        if component == Component::ParentDir {
            resolved.pop();
            continue;
        }
        resolved.push(component);
        if let Ok(target) = fs::read_link(&resolved) {
            *links = Some(*links + 1).filter(|count| *count <= LINKS_MAX)?;
            resolved.pop();
            resolved = resolve_counting(&resolved.join(target), links)?;
        }
    }
    Some(resolved)
}
