//! [`Disk`] and [`DiskFile`] of the simulated disk.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::owned::Mutex;

use super::SimDisk;
use super::state::{Access, Dir, DirOp, EntryTarget, Fate, FileOp, Inode, State, input_output_error, split};
use crate::disk::no_wait;
use crate::disk::syncs::Syncs;
use crate::disk::{
    DirEntry, Disk, DiskFile, DiskFileSystem, DiskLock, DiskSpace, EntryKind, FileStat, OpenMode,
};

/// Size in bytes when [`Faults::space_left`](super::Faults::space_left) is not set.
const ENDLESS: u64 = 1 << 40;

const TOO_MANY_OPEN_FILES: i32 = 24;

impl SimDisk {
    /// Whether opening a file fails with EMFILE.
    pub fn set_out_of_descriptors(&self, out: bool) {
        self.state.lock().out_of_descriptors = out;
    }

    /// From now on there is no sync of the whole file system, as with FUSE.
    pub fn sync_only_files(&self) {
        self.state.lock().syncs_only_files = true;
    }

    /// Makes everything durable.
    pub fn sync_file_system(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(dir, Access::Change)?;
        state.dir(dir)?;
        let sync_all = |state: &mut State| {
            let unsynced = state.inodes.iter_mut().filter(|inode| !inode.pending.is_empty());
            unsynced.for_each(|inode| Inode::sync(Arc::make_mut(inode)));
            let unsynced = state.dirs.iter_mut().filter(|dir| !dir.pending.is_empty());
            unsynced.for_each(|dir| Dir::sync(Arc::make_mut(dir)));
        };
        sync(&mut state, sync_all, |_| {})
    }
}

impl Disk for SimDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut state = self.state.lock();
        state.allows(path, if mode == OpenMode::Read { Access::Look } else { Access::Change })?;
        if state.out_of_descriptors || state.lacks_descriptor_once() {
            return Err(io::Error::from_raw_os_error(TOO_MANY_OPEN_FILES));
        }
        let inode = match (state.file(path), mode) {
            (Ok(inode), OpenMode::CreateOrTruncate) if !state.inodes[inode].current.is_empty() => {
                state.plain_operation()?;
                state.inode(inode).apply(FileOp::SetLen { len: 0 });
                state.answer()?;
                inode
            }
            (Ok(inode), _) => inode,
            (Err(error), OpenMode::Read | OpenMode::ReadWrite) => return Err(error),
            (Err(_), OpenMode::CreateOrOpen | OpenMode::CreateOrTruncate) => {
                let (parent, name) = split(path);
                let dir = state.dir(&parent)?;
                state.plain_operation()?;
                state.inodes.push(Arc::default());
                let inode = state.inodes.len() - 1;
                state.enter(dir, DirOp::Put { name, node: EntryTarget::File(inode) });
                state.answer()?;
                inode
            }
        };
        let life = state.life;
        let writable = mode != OpenMode::Read;
        let path = path.to_owned();
        Ok(Arc::new(SimFile { state: self.state.clone(), path, inode, life, writable }))
    }

    fn stat(&self, path: &Path) -> io::Result<FileStat> {
        let state = self.state.lock();
        state.allows(path, Access::Look)?;
        let inode = state.file(path)?;
        let inode = &state.inodes[inode];
        Ok(FileStat { len: inode.current.len() as u64, modified_ms: inode.modified_ms, changed_ms: 0 })
    }

    fn list(&self, dir: &Path) -> io::Result<Vec<DirEntry>> {
        let state = self.state.lock();
        state.allows(dir, Access::Look)?;
        let dir = state.dir(dir)?;
        let entry = |(name, node): (&String, &EntryTarget)| {
            let kind =
                if matches!(node, EntryTarget::File(_)) { EntryKind::File } else { EntryKind::Directory };
            DirEntry { name: name.clone(), kind, is_link: false }
        };
        Ok(state.dirs[dir].current.iter().map(entry).collect())
    }

    fn create_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(dir, Access::Change)?;
        let mut path = PathBuf::new();
        for component in dir.components() {
            let parent = state.dir(&path)?;
            path.push(component);
            if state.find(&path).is_err() {
                state.plain_operation()?;
                state.dirs.push(Arc::default());
                let node = EntryTarget::Dir(state.dirs.len() - 1);
                state.enter(parent, DirOp::Put { name: split(&path).1, node });
                state.answer()?;
            }
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(from, Access::Change)?;
        let node = state.find(from)?;
        let (parent, from) = split(from);
        let (to_parent, to) = split(to);
        assert_eq!(parent, to_parent, "entries are renamed inside their directory only");
        let dir = state.dir(&parent)?;
        state.plain_operation()?;
        state.enter(dir, DirOp::Rename { from, to, node });
        state.answer()
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(path, Access::Change)?;
        state.file(path)?;
        let (parent, name) = split(path);
        let dir = state.dir(&parent)?;
        state.plain_operation()?;
        state.enter(dir, DirOp::Remove { name });
        state.answer()
    }

    fn remove_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(dir, Access::Change)?;
        let removed = state.dir(dir)?;
        if !state.dirs[removed].current.is_empty() {
            return Err(io::ErrorKind::DirectoryNotEmpty.into());
        }
        let (parent, name) = split(dir);
        let parent = state.dir(&parent)?;
        state.plain_operation()?;
        state.enter(parent, DirOp::Remove { name });
        state.answer()
    }

    fn sync_dir(&self, dir: &Path) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(dir, Access::Change)?;
        if state.lacks_descriptor_once() {
            return Err(io::Error::from_raw_os_error(TOO_MANY_OPEN_FILES));
        }
        let dir = state.dir(dir)?;
        sync(&mut state, |state| state.directory(dir).sync(), |_| {})
    }

    fn file_system(&self, dir: &Path) -> io::Result<Option<Box<dyn DiskFileSystem>>> {
        let whole = SimFileSystem { disk: self.clone(), dir: dir.to_owned(), syncs: Syncs::default() };
        Ok((!self.state.lock().syncs_only_files).then(|| Box::new(whole) as _))
    }

    fn space(&self, dir: &Path) -> io::Result<DiskSpace> {
        let state = self.state.lock();
        state.allows(dir, Access::Look)?;
        state.dir(dir)?;
        let usable = state.faults.space_left.unwrap_or(ENDLESS).min(ENDLESS);
        Ok(DiskSpace { total: ENDLESS, usable: if state.is_full(dir) { 0 } else { usable } })
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn DiskLock>>> {
        drop(self.open(path, OpenMode::CreateOrOpen)?);
        let mut state = self.state.lock();
        if !state.locks.insert(path.to_owned()) {
            return Ok(None);
        }
        Ok(Some(Box::new(SimLock { state: self.state.clone(), path: path.to_owned(), life: state.life })))
    }

    fn set_read_only(&self, path: &Path) -> io::Result<()> {
        let state = self.state.lock();
        state.allows(path, Access::Change)?;
        state.file(path).map(|_| ())
    }

    fn set_modified(&self, path: &Path, modified_ms: i64) -> io::Result<()> {
        let mut state = self.state.lock();
        state.allows(path, Access::Change)?;
        let inode = state.file(path)?;
        state.inode(inode).modified_ms = modified_ms;
        Ok(())
    }
}

/// Counts a sync as an operation and calls `done` or `failed`. After a power cut during the sync, all stays pending.
fn sync(state: &mut State, done: impl FnOnce(&mut State), failed: impl FnOnce(&mut State)) -> io::Result<()> {
    match state.operation()? {
        Fate::Done => {
            state.record_crash();
            done(state);
        }
        Fate::Failed => {
            failed(state);
            return Err(input_output_error());
        }
        Fate::DoneAndCut => {}
    }
    state.alive()
}

struct SimFileSystem {
    disk: SimDisk,
    dir: PathBuf,
    syncs: Syncs,
}

impl DiskFileSystem for SimFileSystem {
    fn sync(&self) -> io::Result<()> {
        self.syncs.run(|| self.disk.sync_file_system(&self.dir))
    }
}

struct SimLock {
    state: Arc<Mutex<State>>,
    path: PathBuf,
    life: u64,
}

impl DiskLock for SimLock {}

impl Drop for SimLock {
    fn drop(&mut self) {
        let mut state = self.state.lock();
        if state.life == self.life {
            state.locks.remove(&self.path);
        }
    }
}

struct SimFile {
    state: Arc<Mutex<State>>,
    /// Path at the time of opening.
    path: PathBuf,
    inode: usize,
    life: u64,
    writable: bool,
}

impl SimFile {
    fn with<T>(&self, access: Access, act: impl FnOnce(&mut State) -> io::Result<T>) -> io::Result<T> {
        let mut state = self.state.lock();
        if state.life != self.life {
            return Err(io::Error::other("the file was opened before the restart"));
        }
        state.allows(&self.path, access)?;
        act(&mut state)
    }

    fn change(&self, op: FileOp) -> io::Result<()> {
        assert!(self.writable, "write to {}, which was opened for reading", self.path.display());
        self.with(Access::Change, |state| {
            state.plain_operation()?;
            state.inode(self.inode).apply(op);
            state.answer()
        })
    }
}

impl DiskFile for SimFile {
    fn read_at(&self, buf: &mut [u8], position: u64) -> io::Result<usize> {
        self.with(Access::Look, |state| {
            if state.faults.is_uncached && no_wait::is_active() {
                return Err(no_wait::give_up());
            }
            let content = &state.inodes[self.inode].current;
            let start = content.len().min(position as usize);
            let len = buf.len().min(content.len() - start);
            buf[..len].copy_from_slice(&content[start..start + len]);
            Ok(len)
        })
    }

    fn write_vectored_at(&self, bufs: &[IoSlice<'_>], position: u64) -> io::Result<()> {
        let mut bytes = Vec::new();
        bufs.iter().for_each(|buf| bytes.extend_from_slice(buf));
        self.with(Access::Change, |state| state.take_space(&self.path, bytes.len()))?;
        self.change(FileOp::Write { position: position as usize, bytes })
    }

    fn sync_data(&self) -> io::Result<()> {
        self.with(Access::Change, |state| {
            let forget = |state: &mut State| state.inode(self.inode).fail_sync();
            sync(state, |state| state.inode(self.inode).sync(), forget)
        })
    }

    fn sync_all(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn write_lost_pages(&self) -> io::Result<()> {
        self.with(Access::Look, |state| {
            if state.inodes[self.inode].has_lost_pages {
                state.inode(self.inode).write_lost_pages();
            }
            Ok(())
        })
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.change(FileOp::SetLen { len: len as usize })
    }

    fn len(&self) -> io::Result<u64> {
        self.with(Access::Look, |state| Ok(state.inodes[self.inode].current.len() as u64))
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}
