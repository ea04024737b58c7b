//! `.index` (Kafka: `OffsetIndex`, `dumpIndex`).

use std::cmp::Ordering;
use std::io::Write;

use klamm_log::disk::Disk;
use klamm_log::format::offset_index::{ENTRY_BYTES, OffsetEntry};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use super::findings::{Finding, Findings};
use super::path::FilePath;
use super::segment::Segment;
use super::source::Source;

/// How many entries a broker searches first (Kafka: `warmEntries`).
const WARM_ENTRIES: u64 = (8192 / ENTRY_BYTES) as u64;

/// What is done with an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Compares it with its segment, and prints its entries.
    Print,
    /// Compares the index with its segment, without printing its entries.
    Verify,
    /// Runs only the check that a broker runs at its start.
    Sanity,
}

/// An open `.index`.
pub struct OffsetIndex {
    source: Source,
    base_offset: i64,
    /// Entries before the zeros with which a broker may have filled the file.
    used: u64,
}

/// One entry with its offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexEntry {
    pub offset: i64,
    pub position: i32,
}

impl OffsetIndex {
    /// # Errors
    /// The file cannot be opened.
    pub fn open(disk: &dyn Disk, path: &FilePath, base_offset: i64) -> Result<OffsetIndex, Exception> {
        let mut source = Source::open(disk, path)?;
        let bytes = source.read_all(i32::MAX as u64)?;
        let (entries, _) = bytes.as_chunks::<ENTRY_BYTES>();
        let used = entries.iter().rposition(|entry| *entry != [0; ENTRY_BYTES]).map_or(0, |last| last + 1);
        Ok(OffsetIndex { source, base_offset, used: used as u64 })
    }

    pub fn entries(&self) -> u64 {
        self.source.len() / ENTRY_BYTES as u64
    }

    /// `None` behind the last entry. A broker may have filled the file with zeros behind it.
    ///
    /// # Errors
    /// The disk fails.
    pub fn entry(&mut self, place: u64) -> Result<Option<IndexEntry>, Exception> {
        let entry = self.stored(place)?;
        Ok(entry.filter(|entry| place == 0 || entry.offset != self.base_offset))
    }

    fn stored(&mut self, place: u64) -> Result<Option<IndexEntry>, Exception> {
        let base_offset = self.base_offset;
        let bytes = self.source.read(place * ENTRY_BYTES as u64, ENTRY_BYTES)?;
        Ok((bytes.len() == ENTRY_BYTES).then(|| {
            let OffsetEntry { relative_offset, position } = OffsetEntry::read(bytes);
            let offset = base_offset.wrapping_add(i64::from(relative_offset.cast_signed()));
            IndexEntry { offset, position: position.cast_signed() }
        }))
    }

    /// Where to look for `offset`: the position of the last entry that is not behind it, or 0. Searches as a broker does,
    /// which matters for entries in a wrong order: first the last few, then the others.
    ///
    /// # Errors
    /// The disk fails.
    pub fn position(&mut self, offset: i64) -> Result<i32, Exception> {
        let Some(last) = self.used.checked_sub(1) else { return Ok(0) };
        let first_warm = last.saturating_sub(WARM_ENTRIES);
        let (mut low, mut high) = match (self.stored(first_warm)?, self.stored(0)?) {
            (Some(entry), _) if entry.offset < offset => (first_warm, last),
            (_, Some(entry)) if entry.offset > offset => return Ok(0),
            _ => (0, first_warm),
        };
        while low < high {
            let middle = (low + high).div_ceil(2);
            match self.stored(middle)?.map(|entry| entry.offset.cmp(&offset)) {
                Some(Ordering::Less) => low = middle,
                Some(Ordering::Equal) => {
                    low = middle;
                    high = middle;
                }
                _ => high = middle - 1,
            }
        }
        Ok(self.stored(low)?.map_or(0, |entry| entry.position))
    }

    /// The check of a broker at its start.
    fn check(&mut self, path: &FilePath) -> Result<(), Exception> {
        let last = self.stored(self.entries() - 1)?.map_or(self.base_offset, |entry| entry.offset);
        let file = path.absolute();
        let base_offset = self.base_offset;
        let len = self.source.len();
        if last < base_offset {
            return Err(corrupt(format!(
                "Corrupt index found, index file {file} has non-zero size but the last offset is {last} which is less than \
                 the base offset {base_offset}"
            )));
        }
        check_size(len, ENTRY_BYTES, &format!("Index file {file}"))
    }
}

/// # Errors
/// The file ends inside an entry.
pub fn check_size(len: u64, entry_bytes: usize, file: &str) -> Result<(), Exception> {
    if len.is_multiple_of(entry_bytes as u64) {
        return Ok(());
    }
    Err(corrupt(format!(
        "{file} is corrupt, found {len} bytes which is neither positive nor a multiple of {entry_bytes}"
    )))
}

/// `CorruptIndexException`.
pub fn corrupt(why: String) -> Exception {
    Exception::new("org.apache.kafka.storage.internals.log.CorruptIndexException", why)
}

/// Prints or checks an offset index.
pub fn dump(
    path: &FilePath,
    disk: &dyn Disk,
    mode: Mode,
    max_message_size: i32,
    out: &mut dyn Write,
    findings: &mut Findings,
) -> Result<(), Exit> {
    let base_offset = path.base_offset()?;
    let mut segment = Segment::open(disk, &path.with_suffix(".log"))?;
    let mut index = OffsetIndex::open(disk, path, base_offset)?;
    let shown = path.as_str();
    if index.entries() == 0 {
        return Ok(writeln!(out, "{shown} is empty.")?);
    }
    if mode == Mode::Sanity {
        index.check(path)?;
        return Ok(writeln!(out, "{shown} passed sanity check.")?);
    }
    let mut place = 0;
    while let Some(IndexEntry { offset, position }) = index.entry(place)? {
        let end = segment.slice_end(position, max_message_size)?;
        let Some(batch) = segment.head(i64::from(position), end)? else {
            return Err(no_batch().into());
        };
        if batch.last_offset() != offset {
            findings.add(Finding::IndexOffset, path, offset, batch.last_offset());
        }
        if mode == Mode::Print {
            writeln!(out, "offset: {offset} position: {position}")?;
        }
        place += 1;
    }
    Ok(())
}

/// An entry points to no whole batch, or to one above `--max-message-size`.
fn no_batch() -> Exception {
    Exception { class: "java.util.NoSuchElementException".into(), message: None, cause: None, wrapped: None }
}
