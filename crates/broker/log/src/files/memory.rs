//! Records in memory in place of a file, for those that come from remote storage.

use std::io::{self, IoSlice};
use std::os::fd::BorrowedFd;
use std::sync::Arc;

use bytes::Bytes;

use super::cache::FileSource;
use crate::disk::DiskFile;
use crate::fault::DiskFault;

/// A file that consists of these pieces, and cannot be changed.
#[derive(Clone)]
pub struct MemoryFile(pub Arc<[Bytes]>);

impl MemoryFile {
    fn parts(&self, mut position: u64, mut len: usize) -> impl Iterator<Item = Bytes> {
        let parts = self.0.iter().map(move |piece| {
            let start = position.min(piece.len() as u64) as usize;
            let end = piece.len().min(start + len);
            position -= start as u64;
            len -= end - start;
            piece.slice(start..end)
        });
        parts.filter(|part| !part.is_empty())
    }
}

impl FileSource for MemoryFile {
    fn open(&self) -> Result<Arc<dyn DiskFile>, DiskFault> {
        Ok(Arc::new(self.clone()))
    }

    fn in_memory(&self, position: u64, len: u32) -> Option<Vec<Bytes>> {
        Some(self.parts(position, len as usize).collect())
    }
}

impl DiskFile for MemoryFile {
    fn read_at(&self, buf: &mut [u8], position: u64) -> io::Result<usize> {
        let part = self.parts(position, buf.len()).next().unwrap_or_default();
        buf[..part.len()].copy_from_slice(&part);
        Ok(part.len())
    }

    fn write_vectored_at(&self, _bufs: &[IoSlice<'_>], _position: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn sync_all(&self) -> io::Result<()> {
        Ok(())
    }

    fn set_len(&self, _len: u64) -> io::Result<()> {
        Err(io::ErrorKind::ReadOnlyFilesystem.into())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.iter().map(|piece| piece.len() as u64).sum())
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FileSlice;

    #[test]
    fn every_range_has_the_bytes_of_the_pieces() {
        let whole = FileSlice::of_memory(["ab", "", "cde", "f"].map(Bytes::from).to_vec());
        assert_eq!((whole.len, whole.source.open().unwrap().len().unwrap()), (6, 6));
        for (start, end) in (0..=6).flat_map(|start| (start..=6).map(move |end| (start, end))) {
            let slice = FileSlice { position: start as u64, len: (end - start) as u32, ..whole.clone() };
            let parts = slice.source.in_memory(slice.position, slice.len).unwrap();
            assert!(parts.iter().all(|part| !part.is_empty()));
            assert_eq!(parts.concat(), b"abcdef"[start..end]);
            assert_eq!(slice.to_vec().unwrap(), b"abcdef"[start..end]);
        }
        assert!(FileSlice { position: 4, len: 3, ..whole }.to_vec().is_err());
    }

    #[test]
    fn it_cannot_be_changed() {
        let file = MemoryFile([Bytes::from("ab")].into());
        assert!(
            file.write_vectored_at(&[IoSlice::new(b"x")], 0).is_err()
                && file.set_len(0).is_err()
                && file.fd().is_none()
        );
    }
}
