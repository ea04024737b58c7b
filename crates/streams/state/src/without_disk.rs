//! Takes the place of the database without the feature `disk`.

use std::io;
use std::sync::Arc;

use klamm_streams_task::storage::{Checkpoint, Storage};

use crate::directory::Directory;
use crate::name::Name;

pub(crate) struct Disk {
    _lock: Directory,
}

impl Disk {
    /// A database that is left would be out of date for a later program that can read it.
    pub fn new(directory: Directory, _memtable_bytes: usize, _cache_bytes: usize) -> io::Result<Disk> {
        if directory.has_stores()? {
            directory.discard_stores("this program was built without the feature `disk`")?;
        }
        Ok(Disk { _lock: directory })
    }

    pub fn storage(&mut self, _: &Name) -> io::Result<Option<Arc<dyn Storage>>> {
        Ok(None)
    }

    pub fn checkpoints(&mut self) -> io::Result<Vec<(Name, Checkpoint)>> {
        Ok(Vec::new())
    }

    pub fn remove(&mut self, _: &Name) -> io::Result<()> {
        Ok(())
    }

    pub fn close(self) -> io::Result<()> {
        Ok(())
    }
}
