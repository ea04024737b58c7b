//! A part of a segment without its placeholders.
//!
//! A read cannot simply end before a placeholder. Some clients continue after their last record, and not after the last
//! batch. If a transaction marker lies between that record and the placeholder, they would get only the marker for ever.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::sync::Arc;

use klamm_records::BatchHeader;

use super::read::FileSlice;
use crate::disk::DiskFile;
use crate::fault::DiskFault;
use crate::files::cache::FileSource;

const PLACEHOLDER_BYTES: u32 = BatchHeader::SIZE as u32;

/// A file or its source, in which the bytes after each placeholder have moved up. It cannot be sent with sendfile.
struct Spliced<T> {
    whole: T,
    /// The positions of the placeholders in the whole file, in order.
    placeholders: Arc<[u32]>,
}

impl FileSlice {
    /// Leaves out the placeholders at these positions, which are within the slice. The last one may be cut off.
    pub(super) fn without(self, placeholders: Vec<u32>) -> FileSlice {
        if placeholders.is_empty() {
            return self;
        }
        let end = self.position as u32 + self.len;
        let hidden_bytes: u32 =
            placeholders.iter().map(|position| PLACEHOLDER_BYTES.min(end - position)).sum();
        let source = Arc::new(Spliced { whole: self.source, placeholders: placeholders.into() });
        FileSlice { source, position: self.position, len: self.len - hidden_bytes }
    }
}

impl FileSource for Spliced<Arc<dyn FileSource>> {
    fn open(&self) -> Result<Arc<dyn DiskFile>, DiskFault> {
        Ok(Arc::new(Spliced { whole: self.whole.open()?, placeholders: self.placeholders.clone() }))
    }

    fn read_failed(&self) {
        self.whole.read_failed();
    }

    fn is_outdated(&self) -> bool {
        self.whole.is_outdated()
    }
}

impl<T> Spliced<T> {
    fn hidden_bytes(&self) -> u32 {
        self.placeholders.len() as u32 * PLACEHOLDER_BYTES
    }
}

impl DiskFile for Spliced<Arc<dyn DiskFile>> {
    fn read_at(&self, buf: &mut [u8], mut position: u64) -> io::Result<usize> {
        let mut len = buf.len();
        for placeholder in self.placeholders.iter().map(|position| u64::from(*position)) {
            if position < placeholder {
                len = len.min((placeholder - position) as usize);
                break;
            }
            position += u64::from(PLACEHOLDER_BYTES);
        }
        self.whole.read_at(&mut buf[..len], position)
    }

    fn load(&self, position: u64, len: u32) {
        self.whole.load(position, len + self.hidden_bytes());
    }

    fn write_vectored_at(&self, _bufs: &[IoSlice<'_>], _position: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.whole.sync_data()
    }

    fn sync_all(&self) -> io::Result<()> {
        self.whole.sync_all()
    }

    fn set_len(&self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.whole.len()?.saturating_sub(self.hidden_bytes().into()))
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}
