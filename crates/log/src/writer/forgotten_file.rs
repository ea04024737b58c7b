//! Writes the [file](crate::format::forgotten_batches) with the batches of forgotten producers.

use crate::fault::LogFault;
use crate::files::log_files::{LogFiles, replace_file, write_file};
use crate::format::forgotten_batches::FILE_NAME;
use crate::producer::ForgottenFile;

impl ForgottenFile {
    /// Without `sync`, the file is written in place, and the caller syncs the file system.
    pub(crate) fn apply(&self, home: &LogFiles, sync: bool) -> Result<(), LogFault> {
        let disk = &**home.disk();
        let path = home.dir().join(FILE_NAME);
        match self {
            ForgottenFile::Write(bytes) if sync => replace_file(disk, &path, bytes)?,
            ForgottenFile::Write(bytes) => write_file(disk, &path, bytes, false)?,
            ForgottenFile::Remove => home.remove_file(FILE_NAME)?,
        }
        Ok(())
    }
}
