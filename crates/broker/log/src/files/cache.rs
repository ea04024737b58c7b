//! Keeps a limited number of a log directory's segment files open.
//!
//! A [`FileSlot`] belongs to one file and is empty until that file is first used. When more files are open than the
//! limit allows, the cache closes those that were not used since its hand last passed (the CLOCK algorithm); using an
//! open file only sets a flag. A file that a reader holds stays open until the reader releases it. Readers that may
//! need a file for a long time hold a [`FileSource`] instead.

use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use bytes::Bytes;
use klamm_base::owned::Mutex;

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::fault::{DiskFault, DiskOp, is_out_of_descriptors};

/// The descriptors of one log directory.
pub struct FileCache {
    disk: Arc<dyn Disk>,
    limit: AtomicUsize,
    /// Slots that hold a file, plus some that have been closed or dropped since the last sweep.
    open: AtomicUsize,
    slots: Mutex<Slots>,
}

#[derive(Default)]
struct Slots {
    slots: Vec<Weak<FileSlot>>,
    hand: usize,
}

/// One file's place in the cache.
#[derive(Default)]
pub struct FileSlot {
    held: Mutex<Option<Held>>,
    touched: AtomicBool,
}

/// A file that is opened when it is needed, and may be closed in between.
pub trait FileSource: Send + Sync {
    /// Opens the file. It stays open until the caller drops it.
    fn open(&self) -> Result<Arc<dyn DiskFile>, DiskFault>;

    /// Reading the file has failed while a response was sent, which then has no room for an error.
    fn read_failed(&self) {}

    /// Whether the file was deleted or replaced meanwhile, so that a failure to open it is no fault of the disk.
    fn is_outdated(&self) -> bool {
        false
    }

    /// These bytes without a copy, if the source is in memory.
    fn in_memory(&self, _position: u64, _len: u32) -> Option<Vec<Bytes>> {
        None
    }
}

/// A file that is already open.
impl FileSource for Arc<dyn DiskFile> {
    fn open(&self) -> Result<Arc<dyn DiskFile>, DiskFault> {
        Ok(self.clone())
    }
}

struct Held {
    file: Arc<dyn DiskFile>,
    writable: bool,
}

impl FileSlot {
    /// Closes the file, unless a reader holds it.
    pub fn close(&self) {
        let held = self.held.lock().take();
        drop(held);
    }

    /// Stores an opened file, unless another thread has opened it for writing meanwhile; returns the descriptor that is
    /// not needed.
    fn put(&self, new: Held) -> Option<Held> {
        let mut held = self.held.lock();
        if held.as_ref().is_some_and(|held| held.writable && !new.writable) {
            return Some(new);
        }
        held.replace(new)
    }
}

impl FileCache {
    /// `limit`: maximum number of unused descriptors that stay open. Those that readers use do not count.
    pub fn new(disk: Arc<dyn Disk>, limit: usize) -> FileCache {
        assert!(limit > 0, "a cache of no files cannot serve any");
        FileCache { disk, limit: AtomicUsize::new(limit), open: AtomicUsize::new(0), slots: Mutex::default() }
    }

    /// Takes effect with the next file that is opened.
    pub fn set_limit(&self, limit: usize) {
        assert!(limit > 0, "a cache of no files cannot serve any");
        self.limit.store(limit, Ordering::Relaxed);
    }

    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    /// The file of `slot`, which is opened with `mode` unless a suitable descriptor is open. `path` is its current name.
    pub fn get(
        &self,
        slot: &Arc<FileSlot>,
        path: impl Fn() -> std::path::PathBuf,
        mode: OpenMode,
    ) -> Result<Arc<dyn DiskFile>, DiskFault> {
        slot.touched.store(true, Ordering::Relaxed);
        let must_write = mode != OpenMode::Read;
        if mode != OpenMode::CreateOrTruncate
            && let Some(held) = &*slot.held.lock()
            && (held.writable || !must_write)
        {
            return Ok(held.file.clone());
        }
        let file = loop {
            let name = path();
            let opened = self.open(&name, mode);
            // Compaction may have given the name to another file meanwhile.
            if path() == name {
                break opened.map_err(|source| DiskFault::new(open_op(mode), name, source))?;
            }
        };
        let unneeded = slot.put(Held { file: file.clone(), writable: must_write });
        if unneeded.is_none() {
            self.admit(slot);
        }
        Ok(file)
    }

    /// Maximum number of descriptors in the cache, for tests and metrics.
    pub fn open_files(&self) -> usize {
        self.open.load(Ordering::Relaxed)
    }

    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        match self.disk.open(path, mode) {
            // Running out of descriptors is no fault of the disk: close all cached files and try once more.
            Err(error) if is_out_of_descriptors(&error) => {}
            opened => return opened,
        }
        self.close_idle(0);
        self.disk.open(path, mode)
    }

    fn admit(&self, slot: &Arc<FileSlot>) {
        let open = self.open.fetch_add(1, Ordering::Relaxed) + 1;
        self.slots.lock().slots.push(Arc::downgrade(slot));
        let limit = self.limit.load(Ordering::Relaxed);
        if open > limit {
            self.close_idle(limit - limit / 8);
        }
    }

    /// Closes untouched files until at most `keep` are left.
    fn close_idle(&self, keep: usize) {
        // Closed after all locks are released, because closing the last descriptor of a deleted file frees its blocks.
        let mut closed = Vec::new();
        let mut slots = self.slots.lock();
        // Two rounds: the first clears the flags, so the second can close every unused file.
        let mut steps = slots.slots.len() * 2;
        while slots.slots.len() > keep && steps > 0 {
            steps -= 1;
            let hand = if slots.hand < slots.slots.len() { slots.hand } else { 0 };
            let close = match slots.slots[hand].upgrade() {
                Some(slot) if slot.touched.swap(false, Ordering::Relaxed) => false,
                Some(slot) => {
                    closed.push(slot.held.lock().take());
                    true
                }
                None => true,
            };
            if close {
                slots.slots.swap_remove(hand);
                slots.hand = hand;
            } else {
                slots.hand = hand + 1;
            }
        }
        self.open.store(slots.slots.len(), Ordering::Relaxed);
    }
}

fn open_op(mode: OpenMode) -> DiskOp {
    match mode {
        OpenMode::Read | OpenMode::ReadWrite => DiskOp::Open,
        OpenMode::CreateOrOpen | OpenMode::CreateOrTruncate => DiskOp::Create,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::sim::SimDisk;

    fn slot(disk: &SimDisk, name: &str) -> Arc<FileSlot> {
        disk.open(Path::new(name), OpenMode::CreateOrOpen).unwrap();
        Arc::new(FileSlot::default())
    }

    #[test]
    fn open_files_are_bounded_and_come_back() {
        let disk = SimDisk::new();
        let cache = FileCache::new(Arc::new(disk.clone()), 8);
        let slots: Vec<_> = (0..100).map(|n| (format!("/{n}"), slot(&disk, &format!("/{n}")))).collect();
        for _ in 0..3 {
            for (name, slot) in &slots {
                cache.get(slot, || name.into(), OpenMode::Read).unwrap();
                assert!(cache.open_files() <= 9, "{} files open", cache.open_files());
            }
        }
    }

    #[test]
    fn a_reading_descriptor_is_replaced_for_writing() {
        let disk = SimDisk::new();
        let cache = FileCache::new(Arc::new(disk.clone()), 8);
        let slot = slot(&disk, "/f");
        cache.get(&slot, || "/f".into(), OpenMode::Read).unwrap();
        let writable = cache.get(&slot, || "/f".into(), OpenMode::ReadWrite).unwrap();
        writable.write_at(b"x", 0).unwrap();
        let again = cache.get(&slot, || unreachable!("already open"), OpenMode::Read).unwrap();
        assert_eq!(again.len().unwrap(), 1);
    }

    #[test]
    fn who_has_opened_for_reading_meanwhile_replaces_no_writer() {
        let disk = SimDisk::new();
        let slot = slot(&disk, "/f");
        let open = |mode| disk.open(Path::new("/f"), mode).unwrap();
        assert!(slot.put(Held { file: open(OpenMode::ReadWrite), writable: true }).is_none());
        assert!(
            slot.put(Held { file: open(OpenMode::Read), writable: false }).is_some_and(|held| !held.writable)
        );
        assert!(slot.held.lock().as_ref().is_some_and(|held| held.writable));
    }

    #[test]
    fn a_fault_names_the_call_and_the_file() {
        let cache = FileCache::new(Arc::new(SimDisk::new()), 8);
        let slot = Arc::new(FileSlot::default());
        let fault = cache.get(&slot, || "/missing".into(), OpenMode::Read).err().unwrap();
        assert_eq!((fault.op, &*fault.path), (DiskOp::Open, Path::new("/missing")));
        assert!(fault.is_not_found());
    }
}
