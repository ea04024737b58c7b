//! `.timeindex` (Kafka: `TimeIndex`, `dumpTimeIndex`).

use std::io::Write;

use klamm_log::disk::Disk;
use klamm_log::format::time_index::{ENTRY_BYTES, TimeEntry};
use klamm_records::{NO_TIMESTAMP, Scratch};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use super::findings::{Finding, Findings};
use super::index::{Mode, OffsetIndex, check_size, corrupt};
use super::path::FilePath;
use super::records;
use super::segment::{Head, Segment};
use super::source::Source;

/// An open `.timeindex`.
struct TimeIndex {
    source: Source,
    base_offset: i64,
}

impl TimeIndex {
    /// Timestamp and offset of an entry; `None` behind the last one.
    fn entry(&mut self, place: u64) -> Result<Option<(i64, i64)>, Exception> {
        let base_offset = self.base_offset;
        let bytes = self.source.read(place * ENTRY_BYTES as u64, ENTRY_BYTES)?;
        Ok((bytes.len() == ENTRY_BYTES).then(|| {
            let TimeEntry { timestamp, relative_offset } = TimeEntry::read(bytes);
            (timestamp, base_offset.wrapping_add(i64::from(relative_offset.cast_signed())))
        }))
    }

    /// The check of a broker at its start.
    fn check(&mut self, path: &FilePath) -> Result<(), Exception> {
        let file = path.absolute();
        let base_offset = self.base_offset;
        let len = self.source.len();
        let last = (len / ENTRY_BYTES as u64).checked_sub(1);
        if let Some(last) = last
            && let (Some((first_time, _)), Some((last_time, last_offset))) =
                (self.entry(0)?, self.entry(last)?)
        {
            let found =
                format!("Corrupt time index found, time index file ({file}) has non-zero size but the last");
            if last_time < first_time {
                let less =
                    format!("timestamp is {last_time} which is less than the first timestamp {first_time}");
                return Err(corrupt(format!("{found} {less}")));
            }
            if last_offset < base_offset {
                let less =
                    format!("offset is {last_offset} which is less than the first offset {base_offset}");
                return Err(corrupt(format!("{found} {less}")));
            }
        }
        check_size(len, ENTRY_BYTES, &format!("Time index file {file}"))
    }
}

/// Prints or checks a time index.
pub fn dump(
    path: &FilePath,
    disk: &dyn Disk,
    mode: Mode,
    out: &mut dyn Write,
    findings: &mut Findings,
) -> Result<(), Exit> {
    let base_offset = path.base_offset()?;
    let mut segment = Segment::open(disk, &path.with_suffix(".log"))?;
    let mut offsets = OffsetIndex::open(disk, &path.with_suffix(".index"), base_offset)?;
    let mut index = TimeIndex { source: Source::open(disk, path)?, base_offset };
    if mode == Mode::Sanity {
        index.check(path)?;
        return Ok(writeln!(out, "{} passed sanity check.", path.as_str())?);
    }
    let mut place = 0;
    let mut previous = NO_TIMESTAMP;
    let mut scratch = Scratch::new();
    while let Some((timestamp, offset)) = index.entry(place)? {
        // A broker may have filled the file with zeros behind the last entry.
        if place > 0 && offset == base_offset {
            break;
        }
        match batch_with(&mut segment, &mut offsets, offset)? {
            Some(batch) if batch.last_offset() == offset => {
                let in_log = max_timestamp(&segment.load(&batch)?, &mut scratch)?;
                if in_log != timestamp {
                    findings.add(Finding::Timestamp, path, timestamp, in_log);
                }
                if previous >= timestamp {
                    findings.add(Finding::TimeOrder, path, timestamp, previous);
                }
            }
            found => {
                let last_offset = found.map_or(-1, |batch| batch.last_offset());
                findings.add(Finding::MissingOffset, path, offset, last_offset);
            }
        }
        if mode == Mode::Print {
            writeln!(out, "timestamp: {timestamp} offset: {offset}")?;
        }
        previous = timestamp;
        place += 1;
    }
    Ok(())
}

/// The first batch that does not end before `offset`.
fn batch_with(
    segment: &mut Segment,
    offsets: &mut OffsetIndex,
    offset: i64,
) -> Result<Option<Head>, Exception> {
    let start = offsets.position(offset)?;
    let end = segment.slice_end(start, i32::MAX)?;
    let mut position = i64::from(start);
    while let Some(batch) = segment.head(position, end)? {
        if batch.last_offset() >= offset {
            return Ok(Some(batch));
        }
        position += batch.size;
    }
    Ok(None)
}

fn max_timestamp(batch: &[u8], scratch: &mut Scratch) -> Result<i64, Exit> {
    let mut max = NO_TIMESTAMP;
    records::for_each(batch, scratch, &mut |record| {
        max = max.max(record.timestamp);
        Ok(())
    })?;
    Ok(max)
}
