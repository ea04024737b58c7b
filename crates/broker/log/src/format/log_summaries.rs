//! `klamm-log-summaries`: what a start after a clean stop would read from the directory of each log. Kafka ignores the file.
//!
//! | Part | Fields |
//! |---|---|
//! | file | int16 version, 1; int64 broker epoch of the stop; the logs; uint32 CRC-32C over all before it |
//! | log | name of its directory and its summary, each after a uint32 length |
//! | summary | the fields of [`LogSummary`] in their order; lists and bytes after a uint32 length |

use std::collections::HashMap;

use bytes::Bytes;
use klamm_base::Uuid;
use klamm_base::codec::Reader;
use klamm_records::crc;

use super::file_name::{FileKind, FileName};
use super::leader_epoch_checkpoint::EpochEntry;
use super::offset_index::OffsetEntry;
use super::time_index::TimeEntry;

pub const FILE_NAME: &str = "klamm-log-summaries";

/// Maximum size of the file; larger ones are ignored.
pub const BYTES_MAX: u64 = 1 << 30;

/// Version 0 has the same layout, but its writers also summarized logs with a file `klamm-removals`, which a start with the
/// summary does not read.
const VERSION: i16 = 1;

/// A closed log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogSummary {
    pub(crate) topic_id: Uuid,
    /// The ctime of the log's directory, wall clock in ms.
    pub(crate) changed_ms: i64,
    /// The files in that directory; none has a suffix.
    pub(crate) files: Vec<FileName>,
    pub(crate) end: i64,
    /// Bytes of the last segment.
    pub(crate) size: u32,
    /// Largest timestamp of its first batch, if it has one.
    pub(crate) first_timestamp: i64,
    /// Number of entries in each of its indexes, and the last one.
    pub(crate) offset_index: (u32, Option<OffsetEntry>),
    pub(crate) time_index: (u32, Option<TimeEntry>),
    /// The leader epochs that have records.
    pub(crate) epochs: Vec<EpochEntry>,
    /// The leader-epoch checkpoint has no others.
    pub(crate) has_exact_epochs: bool,
    /// The producers, as a snapshot at `end`.
    pub(crate) producers: Bytes,
}

/// The content of the file. A summary is decoded when it is needed.
#[derive(Debug, Default)]
pub struct LogSummaries(HashMap<Bytes, Bytes>);

impl LogSummaries {
    /// The summary of the log whose directory has this name.
    pub(crate) fn get(&self, name: &str) -> Option<LogSummary> {
        read_summary(&mut Reader::new(self.0.get(name.as_bytes())?.clone()))
    }
}

/// The broker epoch and the summaries; `None` when the file is incomplete, damaged or of another version.
pub fn decode(file: Bytes) -> Option<(i64, LogSummaries)> {
    let (content, stored) = file.split_last_chunk()?;
    let mut reader = Reader::new(file.slice(..content.len()));
    if u32::from_be_bytes(*stored) != crc::crc32c(content) || reader.i16().ok()? != VERSION {
        return None;
    }
    let broker_epoch = reader.i64().ok()?;
    let mut logs = HashMap::new();
    while reader.remaining() > 0 {
        logs.insert(read_bytes(&mut reader)?, read_bytes(&mut reader)?);
    }
    Some((broker_epoch, LogSummaries(logs)))
}

fn read_summary(reader: &mut Reader) -> Option<LogSummary> {
    Some(LogSummary {
        topic_id: reader.uuid().ok()?,
        changed_ms: reader.i64().ok()?,
        files: read_list(reader, |reader| {
            Some(FileName::new(reader.i64().ok()?, *FileKind::ALL.get(reader.i8().ok()? as usize)?))
        })?,
        end: reader.i64().ok()?,
        size: reader.u32().ok()?,
        first_timestamp: reader.i64().ok()?,
        offset_index: read_index(reader, |bytes: [u8; 8]| OffsetEntry::read(&bytes))?,
        time_index: read_index(reader, |bytes: [u8; 12]| TimeEntry::read(&bytes))?,
        epochs: read_list(reader, |reader| {
            Some(EpochEntry { epoch: reader.i32().ok()?, start_offset: reader.i64().ok()? })
        })?,
        has_exact_epochs: reader.i8().ok()? != 0,
        producers: read_bytes(reader)?,
    })
}

fn read_bytes(reader: &mut Reader) -> Option<Bytes> {
    let len = reader.u32().ok()?;
    reader.slice(len as usize).ok()
}

fn read_list<T>(reader: &mut Reader, read: impl Fn(&mut Reader) -> Option<T>) -> Option<Vec<T>> {
    let count = reader.u32().ok()? as usize;
    let mut list = Vec::with_capacity(count.min(reader.remaining()));
    for _ in 0..count {
        list.push(read(reader)?);
    }
    Some(list)
}

fn read_index<E, const N: usize>(
    reader: &mut Reader,
    entry: impl Fn([u8; N]) -> E,
) -> Option<(u32, Option<E>)> {
    match reader.u32().ok()? {
        0 => Some((0, None)),
        count => Some((count, Some(entry(reader.array().ok()?)))),
    }
}

/// The file for logs by the names of their directories.
pub fn encode(broker_epoch: i64, logs: impl Iterator<Item = (String, LogSummary)>) -> Vec<u8> {
    let mut file = [&VERSION.to_be_bytes()[..], &broker_epoch.to_be_bytes()].concat();
    for (name, summary) in logs {
        write_bytes(&mut file, name.as_bytes());
        write_bytes(&mut file, &summary_bytes(&summary));
    }
    file.extend(crc::crc32c(&file).to_be_bytes());
    file
}

fn summary_bytes(summary: &LogSummary) -> Vec<u8> {
    let mut bytes = summary.topic_id.0.to_vec();
    bytes.extend(summary.changed_ms.to_be_bytes());
    bytes.extend((summary.files.len() as u32).to_be_bytes());
    for file in &summary.files {
        bytes.extend(file.base_offset.to_be_bytes());
        bytes.push(file.kind as u8);
    }
    bytes.extend(summary.end.to_be_bytes());
    bytes.extend(summary.size.to_be_bytes());
    bytes.extend(summary.first_timestamp.to_be_bytes());
    write_index(&mut bytes, summary.offset_index, OffsetEntry::to_bytes);
    write_index(&mut bytes, summary.time_index, TimeEntry::to_bytes);
    bytes.extend((summary.epochs.len() as u32).to_be_bytes());
    for entry in &summary.epochs {
        bytes.extend(entry.epoch.to_be_bytes());
        bytes.extend(entry.start_offset.to_be_bytes());
    }
    bytes.push(summary.has_exact_epochs.into());
    write_bytes(&mut bytes, &summary.producers);
    bytes
}

fn write_bytes(to: &mut Vec<u8>, bytes: &[u8]) {
    to.extend((bytes.len() as u32).to_be_bytes());
    to.extend(bytes);
}

fn write_index<E, const N: usize>(
    to: &mut Vec<u8>,
    (count, last): (u32, Option<E>),
    bytes: fn(E) -> [u8; N],
) {
    to.extend(count.to_be_bytes());
    to.extend(last.into_iter().flat_map(bytes));
}
