//! The segments of a log that another process may be writing. Nothing is locked, created or changed.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_records::BatchHeader;
use klamm_records::header::position;

use crate::disk::{Disk, DiskFile, OpenMode};
use crate::fault::{DiskFault, DiskOp, LogFault};
use crate::format::file_name::{FileKind, FileName, Suffix};

/// Bytes read at once. A larger batch is read whole.
const CHUNK_BYTES: usize = 1 << 20;

/// Maximum number of times that a directory is listed again because files in it were deleted or renamed meanwhile.
const ATTEMPTS: usize = 100;

/// All segments of a log at one moment, in the order of their base offsets. They are open, so the owner of the log may
/// delete them meanwhile.
pub struct Segments {
    by_offset: BTreeMap<i64, Arc<dyn DiskFile>>,
    dir: PathBuf,
}

/// Runs `read` again while it finds files missing that a listing has just named: the owner of the directory deletes them.
///
/// # Errors
/// Those of `read`, and that of a file that is always missing.
pub fn repeated<T>(read: impl Fn() -> Result<T, LogFault>) -> Result<T, LogFault> {
    let mut left = ATTEMPTS;
    loop {
        left -= 1;
        match read() {
            Err(LogFault::Disk(fault)) if fault.source.kind() == ErrorKind::NotFound && left > 0 => {}
            result => return result,
        }
    }
}

impl Segments {
    /// Opens the segments in `dir`. Those of a compaction that is being finished (`.swap`) replace the old ones.
    ///
    /// # Errors
    /// The directory or a file cannot be read.
    pub fn open(disk: &dyn Disk, dir: &Path) -> Result<Segments, LogFault> {
        repeated(|| {
            let entries = disk.list(dir).map_err(|source| DiskFault::new(DiskOp::List, dir, source))?;
            let names = entries.iter().filter_map(|entry| FileName::parse(&entry.name));
            let mut logs: Vec<FileName> = names
                .filter(|name| name.kind == FileKind::Log && matches!(name.suffix, None | Some(Suffix::Swap)))
                .collect();
            // Those without a suffix come first.
            logs.sort();
            let mut by_offset = BTreeMap::new();
            for name in logs {
                let path = dir.join(name.to_string());
                let file = disk.open(&path, OpenMode::Read);
                let file = file.map_err(|source| DiskFault::new(DiskOp::Open, path, source))?;
                by_offset.insert(name.base_offset, file);
            }
            Ok(Segments { by_offset, dir: dir.to_owned() })
        })
    }

    /// Passes the bytes of each batch to `take`, from the segment on that contains `offset`.
    ///
    /// The end of a segment may be incomplete, because it is being written, or filled with zeros (`log.preallocate`).
    ///
    /// # Errors
    /// A file cannot be read, or the error of `take`.
    pub fn each_batch<E: From<LogFault>>(
        &self,
        offset: i64,
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let first =
            self.by_offset.range(..=offset).next_back().map_or(offset, |(base_offset, _)| *base_offset);
        for file in self.by_offset.range(first..).map(|(_, file)| file) {
            let mut position = 0;
            let mut size = CHUNK_BYTES;
            loop {
                let bytes = self.read(&**file, position, size)?;
                let mut rest = &bytes[..];
                while let Some((batch, behind)) =
                    batch_size(rest).and_then(|size| rest.split_at_checked(size))
                {
                    take(batch)?;
                    rest = behind;
                }
                position += (bytes.len() - rest.len()) as u64;
                let is_more = bytes.len() == size;
                size = match batch_size(rest) {
                    // A batch that is larger than a chunk.
                    Some(needed) if rest.len() == bytes.len() => needed,
                    _ => CHUNK_BYTES,
                };
                if !is_more || rest.len() == bytes.len() && size <= bytes.len() {
                    break;
                }
            }
        }
        Ok(())
    }

    fn read(&self, file: &dyn DiskFile, position: u64, size: usize) -> Result<Vec<u8>, LogFault> {
        let read = || -> io::Result<Vec<u8>> {
            let left = usize::try_from(file.len()?.saturating_sub(position)).unwrap_or(usize::MAX);
            let mut bytes = vec![0; size.min(left)];
            let read = file.read_full_at(&mut bytes, position)?;
            bytes.truncate(read);
            Ok(bytes)
        };
        read().map_err(|source| DiskFault::new(DiskOp::Read, &*self.dir, source).into())
    }
}

/// Size of the batch at the start of `bytes`; `None` where no batch begins.
fn batch_size(bytes: &[u8]) -> Option<usize> {
    let length = bytes.get(position::LENGTH..BatchHeader::LOG_OVERHEAD)?.first_chunk()?;
    let length = usize::try_from(i32::from_be_bytes(*length)).ok().filter(|length| *length > 0)?;
    Some(BatchHeader::LOG_OVERHEAD + length)
}

#[cfg(test)]
mod tests {
    use crate::disk::sim::SimDisk;
    use crate::files::log_files::write_file;
    use klamm_records::{BatchBuilder, BatchOptions, Scratch};

    use super::*;

    fn batch(base_offset: i64, value_bytes: usize) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        builder.append(0, None, Some(&vec![7; value_bytes]), &[]).expect("fits");
        builder.build(&mut Scratch::new()).to_vec()
    }

    fn offsets(disk: &SimDisk, from: i64) -> Vec<i64> {
        let segments = Segments::open(disk, Path::new("/log")).expect("readable");
        let mut offsets = Vec::new();
        let read = segments.each_batch(from, |bytes| {
            let header = BatchHeader::read(bytes.first_chunk().expect("a whole batch"));
            offsets.push(header.base_offset);
            Ok::<_, LogFault>(())
        });
        read.expect("readable");
        offsets
    }

    #[test]
    fn batches_of_any_size_are_read_up_to_an_incomplete_one() {
        let disk = SimDisk::new();
        let write = |name: &str, bytes: &[u8]| {
            write_file(&disk, &Path::new("/log").join(name), bytes, false).expect("written");
        };
        disk.create_dir(Path::new("/log")).expect("created");
        let small: Vec<u8> = (0..5_000).flat_map(|offset| batch(offset, 300)).collect();
        write("00000000000000000000.log", &small);
        let large = [batch(5_000, 3 << 20), batch(5_001, 10), vec![0; 4_096]].concat();
        write("00000000000000005000.log", &large);
        let torn = batch(5_002, 100);
        write("00000000000000005002.log", &[batch(5_002, 5), torn[..torn.len() - 1].to_vec()].concat());
        write("00000000000000000007.log.deleted", b"not a batch");
        assert_eq!(offsets(&disk, 0), (0..5_003).collect::<Vec<_>>());
        assert_eq!(offsets(&disk, 5_001), [5_000, 5_001, 5_002], "from the start of the segment");
    }

    #[test]
    fn a_compacted_segment_replaces_the_old_one() {
        let disk = SimDisk::new();
        disk.create_dir(Path::new("/log")).expect("created");
        for (name, offset) in [("00000000000000000000.log", 0), ("00000000000000000000.log.swap", 9)] {
            write_file(&disk, &Path::new("/log").join(name), &batch(offset, 1), false).expect("written");
        }
        assert_eq!(offsets(&disk, 0), [9]);
    }
}
