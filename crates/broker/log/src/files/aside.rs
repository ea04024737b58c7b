//! Keeps records that leave a log as `<name>.log[.<n>].<suffix>`, which neither Kafka nor Klamm reads.

use crate::disk::{DiskFile, EntryKind, OpenMode};
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::files::log_files::{LogFiles, names_of};
use crate::format::file_name::{FileKind, FileName};

/// Bytes copied at a time.
const CHUNK: usize = 1 << 20;

impl LogFiles {
    /// Copies the bytes of a segment's file from `position` on, durably. A failed copy is removed.
    pub(crate) fn keep_end(
        &self,
        base_offset: i64,
        from: &dyn DiskFile,
        position: u32,
        suffix: &str,
    ) -> Result<(), LogFault> {
        let name = self.free_name(base_offset, suffix)?;
        let path = self.dir().join(&name);
        let fault = |op, source| DiskFault::new(op, &*path, source);
        let to =
            self.disk().open(&path, OpenMode::CreateOrTruncate).map_err(|it| fault(DiskOp::Create, it))?;
        if let Err(source) = copy(from, &*to, position.into()) {
            drop(to);
            self.remove_file(&name)?;
            return Err(fault(DiskOp::Write, source).into());
        }
        to.sync_all().map_err(|it| fault(DiskOp::Sync, it))?;
        Ok(self.sync_dir()?)
    }

    /// Renames a segment's file, not durably; false if it is missing.
    pub(crate) fn keep_whole(&self, base_offset: i64, suffix: &str) -> Result<bool, LogFault> {
        let from = self.dir().join(FileName::new(base_offset, FileKind::Log).to_string());
        match self.disk().rename(&from, &self.dir().join(self.free_name(base_offset, suffix)?)) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(DiskFault::new(DiskOp::Rename, from, error).into()),
        }
    }

    fn free_name(&self, base_offset: i64, suffix: &str) -> Result<String, LogFault> {
        let own = FileName::new(base_offset, FileKind::Log).to_string();
        let taken = names_of(&**self.disk(), &self.dir(), EntryKind::File, |_| false)?;
        let names = (1u32..).map(|n| format!("{own}.{n}.{suffix}"));
        let mut free = std::iter::once(format!("{own}.{suffix}")).chain(names);
        Ok(free.find(|name| !taken.contains(name)).expect("there are more numbers than files"))
    }
}

fn copy(from: &dyn DiskFile, to: &dyn DiskFile, start: u64) -> std::io::Result<()> {
    let mut chunk = vec![0; CHUNK];
    let mut copied = 0;
    loop {
        match from.read_full_at(&mut chunk, start + copied)? {
            0 => return Ok(()),
            read => {
                to.write_at(&chunk[..read], copied)?;
                copied += read as u64;
            }
        }
    }
}
