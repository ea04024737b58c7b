//! Names of a segment's files, which compaction changes (see [`crate::cleaner`]).

use std::path::Path;

use klamm_records::{AnyBatch, RecordFault};

use super::Segment;
use super::scan::BatchHead;
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::format::file_name::{FileKind, FileName, Suffix};

/// Files of a segment.
const KINDS: [FileKind; 4] =
    [FileKind::Log, FileKind::OffsetIndex, FileKind::TimeIndex, FileKind::TransactionIndex];

impl Segment {
    /// The suffix that all names have from now on.
    pub fn set_suffix(&self, suffix: Option<Suffix>) {
        *self.suffix.lock() = suffix;
    }

    /// Renames all files. No other thread may use the segment yet.
    pub fn rename_to(&self, suffix: Option<Suffix>) -> Result<(), DiskFault> {
        let dir = self.home.dir();
        for kind in KINDS {
            let from = self.path(kind);
            let name = FileName { base_offset: self.base_offset, kind, suffix };
            match self.home.disk().rename(&from, &dir.join(name.to_string())) {
                // Few segments have a transaction index.
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                    return Err(DiskFault::new(DiskOp::Rename, from, error));
                }
                _ => {}
            }
        }
        self.set_suffix(suffix);
        Ok(())
    }

    /// Calls `act` with the name of a file. Compaction may give the name to another file meanwhile; then `act` is
    /// called again with the new name.
    pub fn by_name<T>(&self, kind: FileKind, act: impl Fn(&Path) -> T) -> T {
        loop {
            let path = self.path(kind);
            let done = act(&path);
            if self.path(kind) == path {
                return done;
            }
        }
    }

    /// A batch that was read, as what it is.
    pub fn batch_of<'a>(&self, bytes: &'a [u8], head: &BatchHead) -> Result<AnyBatch<'a>, LogFault> {
        let parsed = AnyBatch::parse(bytes).and_then(|batch| batch.check_crc().map(|()| batch));
        parsed.map_err(|why| LogFault::corrupt(self.path(FileKind::Log), head.position, why))
    }

    /// A batch whose records cannot be read.
    pub fn unreadable(&self, head: &BatchHead, why: RecordFault) -> LogFault {
        LogFault::unreadable(self.path(FileKind::Log), head.position, why)
    }
}
