//! Creates and deletes files durably. All functions block.
//!
//! A deletion removes the directories that have become empty. That needs no lock, also between brokers: the hidden file
//! of an upload keeps its directory, and an upload whose directory disappears before that creates it again.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use klamm_store_requests::Content;

use super::copy::copy;
use super::root::{Root, UPLOAD_PREFIX, failure, is_missing, sync_folder};
use crate::blocking::Watch;
use crate::fault::Failure;
use crate::text::{random, sha256_hex};

/// Maximum number of attempts to create a file while deletions remove its directories.
const CREATIONS_MAX: usize = 100;

pub fn put(root: &Root, path: &Path, content: Box<dyn Content>, watch: &Watch) -> Result<(), Failure> {
    let hidden = path.with_file_name(format!("{}{:016x}", upload_prefix(path), random()));
    let file = create(root, &hidden)?;
    let written = copy(content, &file, watch).and_then(|direct| {
        if let Some(error) = direct.refusal {
            root.note_fallback(direct.bytes, error);
        }
        file.sync_all().map_err(|error| failure("sync the file", &error))?;
        // The caller may have deleted the key since it gave up.
        watch.advance()?;
        fs::rename(&hidden, path).map_err(|error| failure("rename the file", &error))
    });
    drop(file);
    if written.is_err() && fs::remove_file(&hidden).is_ok() {
        remove_empty_folders(root, path);
    }
    written?;
    // Also those that existed: the upload that has created them may not have synced them yet.
    let mut folders = root.folders_above(path).into_iter().chain([&*root.path]);
    folders.try_for_each(sync_folder).map_err(|error| failure("sync the directory", &error))
}

/// The beginning of the names of a file's uploads. The file's own name could make them too long.
fn upload_prefix(path: &Path) -> String {
    format!("{UPLOAD_PREFIX}{:.16}-", sha256_hex(path.file_name().unwrap_or_default().as_bytes()))
}

/// Creates a file and its directories below the root.
fn create(root: &Root, path: &Path) -> Result<File, Failure> {
    root.check()?;
    for _ in 0..CREATIONS_MAX {
        match File::create_new(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => root.confirm_missing(path)?,
            created => return created.map_err(|error| failure("create the file", &error)),
        }
        for folder in root.folders_above(path).into_iter().rev() {
            if let Err(error) = fs::create_dir(folder)
                && !matches!(error.kind(), ErrorKind::AlreadyExists | ErrorKind::NotFound)
            {
                return Err(failure("create the directory", &error));
            }
        }
    }
    Err(Failure::unavailable("cannot create the file: its directory is removed again and again"))
}

pub fn delete(root: &Root, path: &Path, aborts_uploads: bool) -> Result<(), Failure> {
    root.check()?;
    // First, so that an upload that is still running cannot create the file again.
    if aborts_uploads {
        unless_missing(remove_uploads(path)).map_err(|error| failure("delete unfinished uploads", &error))?;
    }
    match fs::remove_file(path) {
        Err(error) if is_missing(&error) => root.confirm_missing(path)?,
        removed => removed.map_err(|error| failure("delete the file", &error))?,
    }
    remove_empty_folders(root, path);
    // Also if the file was missing: an earlier attempt may have failed here.
    for folder in root.folders_above(path).into_iter().chain([&*root.path]) {
        match sync_folder(folder) {
            Err(error) if is_missing(&error) => {}
            synced => return synced.map_err(|error| failure("sync the directory", &error)),
        }
    }
    root.check()
}

fn remove_uploads(path: &Path) -> io::Result<()> {
    let prefix = upload_prefix(path);
    for entry in fs::read_dir(path.with_file_name("."))? {
        let entry = entry?;
        if entry.file_name().as_bytes().starts_with(prefix.as_bytes()) {
            unless_missing(fs::remove_file(entry.path()))?;
        }
    }
    Ok(())
}

/// A directory that cannot be removed does no harm.
fn remove_empty_folders(root: &Root, path: &Path) {
    let _ =
        root.folders_above(path).into_iter().try_for_each(|folder| unless_missing(fs::remove_dir(folder)));
}

fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if is_missing(&error) { Ok(()) } else { Err(error) })
}
