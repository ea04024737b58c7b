//! `.snapshot` and `.txnindex`: producers and aborted transactions (Kafka: `dumpProducerIdSnapshot`, `dumpTxnIndex`).

use std::io::Write;
use std::path::Path;

use klamm_log::Malformed;
use klamm_log::disk::Disk;
use klamm_log::format::producer_snapshot::{self, ProducerSnapshotEntry};
use klamm_log::format::transaction_index::{self, AbortedTxn};
use klamm_records::header::decrement_sequence;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::{Exception, KAFKA};

use super::batches::optional;
use super::path::FilePath;
use super::source::Source;

/// Prints the producers of a snapshot; returns what is wrong with the file, which does not end the tool.
pub fn dump_snapshot(path: &FilePath, disk: &dyn Disk, out: &mut dyn Write) -> Result<Option<String>, Exit> {
    let mut source = Source::open(disk, path)?;
    let entries = match producer_snapshot::decode(source.read_all(producer_snapshot::BYTES_MAX)?) {
        Ok(entries) => entries,
        Err(why) => return Ok(Some(explain(why))),
    };
    for entry in entries {
        print_producer(&entry, out)?;
    }
    Ok(None)
}

fn print_producer(entry: &ProducerSnapshotEntry, out: &mut dyn Write) -> std::io::Result<()> {
    let ProducerSnapshotEntry { producer_id, epoch, coordinator_epoch, timestamp, .. } = entry;
    let first_offset = optional(Some(entry.current_txn_first_offset).filter(|offset| *offset >= 0));
    write!(
        out,
        "producerId: {producer_id} producerEpoch: {epoch} coordinatorEpoch: {coordinator_epoch} currentTxnFirstOffset: \
         {first_offset} lastTimestamp: {timestamp}"
    )?;
    let ProducerSnapshotEntry { last_sequence, last_offset, offset_delta, .. } = entry;
    if *last_offset >= 0 {
        let first_sequence = decrement_sequence(*last_sequence, *offset_delta);
        write!(
            out,
            " firstSequence: {first_sequence} lastSequence: {last_sequence} lastOffset: {last_offset} offsetDelta: \
             {offset_delta} timestamp: {timestamp}"
        )?;
    }
    writeln!(out)
}

/// The message of Kafka's `CorruptSnapshotException`.
fn explain(why: Malformed) -> String {
    match why {
        Malformed::CrcMismatch { stored, computed } => format!(
            "Snapshot is corrupt (CRC is no longer valid). Stored crc: {stored}. Computed crc: {computed}"
        ),
        Malformed::UnknownVersion { found } => {
            format!("Snapshot failed schema validation: Snapshot contained an unknown file version {found}")
        }
        Malformed::CountMismatch { expected, found } => {
            format!("Snapshot failed schema validation: {expected} producers announced, {found} found")
        }
        _ => "Snapshot failed schema validation: the file is truncated".to_owned(),
    }
}

/// Prints the transactions of an index. A file that does not exist has none: brokers create it with the first.
pub fn dump_aborted(path: &FilePath, disk: &dyn Disk, out: &mut dyn Write) -> Result<(), Exit> {
    path.base_offset()?;
    if disk.stat(Path::new(path.as_str())).is_err_and(|fault| fault.kind() == std::io::ErrorKind::NotFound) {
        return Ok(());
    }
    let mut source = Source::open(disk, path)?;
    let (entries, _) = source.read_all(transaction_index::BYTES_MAX)?.as_chunks();
    let entries: Result<Vec<AbortedTxn>, Malformed> = entries.iter().map(AbortedTxn::read).collect();
    for entry in entries.map_err(|why| unknown_version(why, path))? {
        let AbortedTxn { producer_id, first_offset, last_offset, last_stable_offset } = entry;
        writeln!(
            out,
            "version: 0 producerId: {producer_id} firstOffset: {first_offset} lastOffset: {last_offset} lastStableOffset: \
             {last_stable_offset}"
        )?;
    }
    Ok(())
}

fn unknown_version(why: Malformed, path: &FilePath) -> Exception {
    let file = path.absolute();
    let text = match why {
        Malformed::UnknownVersion { found } => format!(
            "Unexpected aborted transaction version {found} in transaction index {file}, supported version range is 0 to 0"
        ),
        other => format!("Failed to read from the transaction index {file}: {other}"),
    };
    Exception::new(KAFKA, text)
}
