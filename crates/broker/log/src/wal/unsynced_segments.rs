//! The segments that depend on the write-ahead log until they are synced.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use crate::disk::Disk;
use crate::fault::LogFault;
use crate::files::file_system::FileSystem;
use crate::files::log_files::{MANY_SYNCS, name_of, sync_dir};
use crate::segment::Segment;

/// Segments by the name of their partition's directory.
#[derive(Default)]
pub(super) struct UnsyncedSegments(BTreeMap<String, OfLog>);

#[derive(Default)]
struct OfLog {
    segments: Vec<Arc<Segment>>,
    has_new_file: bool,
}

impl UnsyncedSegments {
    pub fn add(&mut self, segment: &Arc<Segment>, is_new: bool) {
        let path = segment.home().dir();
        match self.0.get_mut(name_of(&path)) {
            Some(log) => log.add(segment, is_new),
            None => self.0.entry(name_of(&path).to_owned()).or_default().add(segment, is_new),
        }
    }

    pub fn merge(&mut self, other: &UnsyncedSegments) {
        for (name, other) in &other.0 {
            let log = self.0.entry(name.clone()).or_default();
            other.segments.iter().for_each(|segment| log.add(segment, other.has_new_file));
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn has(&self, dir: &str, is_wanted: impl Fn(&Segment) -> bool) -> bool {
        self.0.get(dir).is_some_and(|log| log.segments.iter().any(|segment| is_wanted(segment)))
    }

    /// Makes the segments and their names durable, and the renames of deleted partitions in `log_dir`.
    pub fn sync(&self, disk: &dyn Disk, log_dir: &Path, whole: &FileSystem) -> Result<(), LogFault> {
        if self.0.len() < MANY_SYNCS || !whole.can_sync() {
            self.0.values().try_for_each(OfLog::sync)?;
            return Ok(sync_dir(disk, log_dir)?);
        }
        whole.sync()?;
        self.0.values().flat_map(|log| &log.segments).try_for_each(|segment| segment.check_syncs())
    }
}

impl OfLog {
    fn add(&mut self, segment: &Arc<Segment>, is_new: bool) {
        self.has_new_file |= is_new;
        if !self.segments.iter().rev().any(|known| Arc::ptr_eq(known, segment)) {
            self.segments.push(segment.clone());
        }
    }

    fn sync(&self) -> Result<(), LogFault> {
        for segment in &self.segments {
            unless_gone(segment.sync())?;
        }
        match self.segments.last().filter(|_| self.has_new_file) {
            Some(last) => unless_gone(last.home().sync_dir().map_err(LogFault::from)),
            None => Ok(()),
        }
    }
}

/// A file may be gone with its partition, or because another program has removed it.
fn unless_gone(synced: Result<(), LogFault>) -> Result<(), LogFault> {
    match synced {
        Err(LogFault::Disk(fault)) if fault.is_not_found() => Ok(()),
        synced => synced,
    }
}
