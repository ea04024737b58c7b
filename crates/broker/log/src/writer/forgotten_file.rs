//! Writes the [files](crate::format::forgotten_batches) with the batches of forgotten producers.

use crate::disk::OpenMode;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, replace_file};
use crate::format::forgotten_batches::{FILE_NAME, spill_name};

/// A change to the main file.
#[derive(Debug)]
pub(crate) struct ForgottenChange {
    /// `None` removes the file.
    pub content: Option<Vec<u8>>,
    /// Spill files that it names for the first time. They are not synced yet.
    pub added_spills: Vec<u64>,
    /// Spill files that it no longer names.
    pub dropped_spills: Vec<u64>,
}

impl ForgottenChange {
    /// Takes the place of an earlier change that was not carried out.
    pub(crate) fn include(&mut self, earlier: ForgottenChange) {
        self.added_spills.extend(earlier.added_spills);
        self.dropped_spills.extend(earlier.dropped_spills);
    }

    /// After a crash, the main file is the old or the new one, and each spill file that it names is complete.
    pub(crate) fn apply(&self, home: &LogFiles) -> Result<(), LogFault> {
        for number in self.added_spills.iter().filter(|number| !self.dropped_spills.contains(number)) {
            let path = home.dir().join(spill_name(*number));
            let file = home.disk().open(&path, OpenMode::ReadWrite);
            let file = file.map_err(|source| DiskFault::new(DiskOp::Open, &*path, source))?;
            file.sync_all().map_err(|source| DiskFault::new(DiskOp::Sync, path, source))?;
        }
        if !self.added_spills.is_empty() {
            home.sync_dir()?;
        }
        match &self.content {
            Some(bytes) => replace_file(&**home.disk(), &home.dir().join(FILE_NAME), bytes)?,
            None => {
                home.remove_file(FILE_NAME)?;
                home.sync_dir()?;
            }
        }
        for number in &self.dropped_spills {
            home.remove_file(&spill_name(*number))?;
        }
        Ok(())
    }
}
