//! `.log` and `.checkpoint`: batches and their records (Kafka: `dumpLog`).

use std::io::Write;

use klamm_log::disk::Disk;
use klamm_log::format::snapshot_name::SnapshotFile;
use klamm_records::{AnyBatch, CompressionType, Scratch, TimestampType};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use super::contents::Contents;
use super::control;
use super::findings::{Finding, Findings};
use super::path::{FilePath, not_a_number};
use super::records::{self, Entry};
use super::segment::{Head, Segment};

/// The snapshot that a cluster starts from.
const BOOTSTRAP: &str = "bootstrap.checkpoint";

/// What is shown.
#[derive(Clone, Copy, Debug)]
pub struct Detail {
    pub has_records: bool,
    /// Decoder of keys and values, if records are printed.
    pub contents: Option<Contents>,
    pub skips_metadata: bool,
    pub max_bytes: i32,
}

/// Prints a segment or snapshot.
pub fn dump(
    path: &FilePath,
    disk: &dyn Disk,
    detail: &Detail,
    out: &mut dyn Write,
    findings: &mut Findings,
) -> Result<(), Exit> {
    writeln!(out, "{}", title(path)?)?;
    let mut segment = Segment::open(disk, path)?;
    let end = segment.slice_end(0, detail.max_bytes)?;
    let mut position = 0;
    let mut last_offset = -1;
    let mut scratch = Scratch::new();
    while let Some(head) = segment.head(position, end)? {
        let bytes = segment.load(&head)?;
        let timestamp_type = print_batch(&head, &bytes, out)?;
        if detail.has_records {
            let is_control = head.header.is_some_and(|header| header.attributes.is_control());
            records::for_each(&bytes, &mut scratch, &mut |record| {
                if record.offset != last_offset + 1 {
                    findings.add(Finding::Gap, path, last_offset, record.offset);
                }
                last_offset = record.offset;
                print_record(record, timestamp_type, is_control, detail, out)
            })?;
        }
        position += head.size;
    }
    if end > position && detail.max_bytes == i32::MAX {
        writeln!(out, "Found {} invalid bytes at the end of {}", end - position, path.name())?;
    }
    Ok(())
}

fn title(path: &FilePath) -> Result<String, Exception> {
    let name = path.name();
    if path.suffix() == Some(".log") {
        return Ok(format!("Log starting offset: {}", path.base_offset()?));
    }
    if name == BOOTSTRAP {
        return Ok("KRaft bootstrap snapshot".to_owned());
    }
    match SnapshotFile::parse(name) {
        Some(SnapshotFile::Whole(id)) => {
            Ok(format!("Snapshot end offset: {}, epoch: {}", id.end_offset, id.epoch))
        }
        _ => Err(not_a_number(name)),
    }
}

/// Prints the line of a batch; returns whose clock its timestamps are from.
fn print_batch(head: &Head, bytes: &[u8], out: &mut dyn Write) -> Result<&'static str, Exit> {
    let batch = AnyBatch::parse(bytes);
    let is_valid = batch.as_ref().is_ok_and(|batch| batch.check_crc().is_ok());
    let (header, timestamp_type) = match (head.header, &batch) {
        (Some(header), _) => {
            let attributes = header.attributes;
            let horizon = optional(header.delete_horizon_ms());
            write!(
                out,
                "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} producerEpoch: {} \
                 partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: {horizon}",
                header.base_offset,
                header.last_offset(),
                header.record_count,
                header.base_sequence,
                header.last_sequence(),
                header.producer_id,
                header.producer_epoch,
                header.partition_leader_epoch,
                attributes.is_transactional(),
                attributes.is_control(),
            )?;
            (header, name(attributes.timestamp_type()))
        }
        (None, Ok(batch)) => {
            write!(out, "offset: {}", head.offset)?;
            let header = batch.header();
            let has_time = head.magic > 0;
            (header, if has_time { name(header.attributes.timestamp_type()) } else { "NoTimestampType" })
        }
        (None, Err(fault)) => return Err(super::segment::corrupt(fault.to_string()).into()),
    };
    let Some(codec) = header.codec() else {
        let id = header.attributes.codec_id();
        return Err(Exception::illegal_argument(format!("Unknown compression type id: {id}")).into());
    };
    let position = head.position;
    let size = head.size;
    let magic = head.magic;
    let codec = CompressionType::name(codec);
    let time = header.max_timestamp;
    let crc = header.crc;
    writeln!(
        out,
        " position: {position} {timestamp_type}: {time} size: {size} magic: {magic} compresscodec: {codec} crc: {crc} \
         isvalid: {is_valid}"
    )?;
    Ok(timestamp_type)
}

fn name(timestamp_type: TimestampType) -> &'static str {
    match timestamp_type {
        TimestampType::CreateTime => "CreateTime",
        TimestampType::LogAppendTime => "LogAppendTime",
    }
}

/// `OptionalLong.toString`.
pub fn optional(number: Option<i64>) -> String {
    number.map_or_else(|| "OptionalLong.empty".to_owned(), |number| format!("OptionalLong[{number}]"))
}

fn print_record(
    record: &Entry<'_>,
    timestamp_type: &str,
    is_control: bool,
    detail: &Detail,
    out: &mut dyn Write,
) -> Result<(), Exit> {
    let mut prefix = if detail.skips_metadata { "| " } else { " " };
    if !detail.skips_metadata {
        let size = |field: Option<&[u8]>| field.map_or(-1, |field| field.len() as i64);
        let key = size(record.key);
        let value = size(record.value);
        let offset = record.offset;
        let time = record.timestamp;
        write!(out, "| offset: {offset} {timestamp_type}: {time} keySize: {key} valueSize: {value}")?;
        match record.checksum {
            Some(checksum) => write!(out, " isValid: {} crc: {}", checksum.is_valid, checksum.crc)?,
            None => {
                let names = record.headers.iter().map(|header| String::from_utf8_lossy(header.key));
                let names = names.collect::<Vec<_>>().join(",");
                write!(out, " sequence: {} headerKeys: [{names}]", record.sequence)?;
            }
        }
        if is_control {
            write!(out, "{}", control::describe(record)?)?;
        }
    }
    if let Some(contents) = detail.contents.filter(|_| !is_control) {
        let (key, payload) = contents.read(record)?;
        for (label, text) in [("key", key), ("payload", payload)] {
            if let Some(text) = text {
                write!(out, "{prefix}{label}: {text}")?;
                prefix = " ";
            }
        }
    }
    Ok(writeln!(out)?)
}
