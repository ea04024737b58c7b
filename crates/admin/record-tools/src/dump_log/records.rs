//! The records of a batch of any format.

use klamm_base::ErrorCode;
use klamm_records::{
    AnyBatch, BatchView, Headers, LegacyBatch, LegacyRecord, Limits, NO_SEQUENCE, RecordFault, Scratch,
};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::exception::Exception;

use super::segment::corrupt;

/// One record.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    pub offset: i64,
    pub timestamp: i64,
    pub sequence: i32,
    pub key: Option<&'a [u8]>,
    pub value: Option<&'a [u8]>,
    pub headers: Headers<'a>,
    /// Records of magic 0 and 1 have their own checksum.
    pub checksum: Option<Checksum>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Checksum {
    pub is_valid: bool,
    pub crc: u32,
}

impl Checksum {
    fn of(message: &AnyBatch<'_>) -> Checksum {
        Checksum { is_valid: message.check_crc().is_ok(), crc: message.header().crc }
    }
}

/// Calls `visit` with every record of the batch that `bytes` are.
///
/// # Errors
/// Records that cannot be read, after those before them; errors of `visit`.
pub fn for_each(
    bytes: &[u8],
    scratch: &mut Scratch,
    visit: &mut dyn FnMut(&Entry<'_>) -> Result<(), Exit>,
) -> Result<(), Exit> {
    match AnyBatch::parse(bytes).map_err(|fault| corrupt(fault.to_string()))? {
        AnyBatch::V2(batch) => current(&batch, scratch, visit),
        AnyBatch::Legacy(batch) => legacy(&batch, scratch, visit),
    }
}

fn current(
    batch: &BatchView<'_>,
    scratch: &mut Scratch,
    visit: &mut dyn FnMut(&Entry<'_>) -> Result<(), Exit>,
) -> Result<(), Exit> {
    let mut records = batch.records(scratch, &Limits::default()).map_err(invalid)?;
    while let Some(record) = records.next() {
        let record = record.map_err(invalid)?;
        visit(&Entry {
            offset: record.offset,
            timestamp: record.timestamp,
            sequence: record.sequence,
            key: record.key,
            value: record.value,
            headers: record.headers,
            checksum: None,
        })?;
    }
    Ok(())
}

fn legacy(
    batch: &LegacyBatch<'_>,
    scratch: &mut Scratch,
    visit: &mut dyn FnMut(&Entry<'_>) -> Result<(), Exit>,
) -> Result<(), Exit> {
    let Some(plain) = batch.decompress(&Limits::default(), scratch).map_err(invalid)? else {
        let record = batch.record().map_err(invalid)?;
        return visit(&of_legacy(record, Checksum::of(&AnyBatch::Legacy(*batch))));
    };
    let mut messages = klamm_records::Batches::new(&plain);
    for record in batch.inner_records(&plain).map_err(invalid)? {
        let Some(Ok(message)) = messages.next() else { break };
        visit(&of_legacy(record, Checksum::of(&message)))?;
    }
    Ok(())
}

fn of_legacy(record: LegacyRecord<'_>, checksum: Checksum) -> Entry<'_> {
    Entry {
        offset: record.offset,
        timestamp: record.timestamp,
        sequence: NO_SEQUENCE,
        key: record.key,
        value: record.value,
        headers: Headers::EMPTY,
        checksum: Some(checksum),
    }
}

fn invalid(fault: RecordFault) -> Exception {
    let why = match fault {
        RecordFault::Missing { .. } => "Incorrect declared batch size, premature EOF reached".to_owned(),
        RecordFault::Malformed { .. } => "Found invalid record structure".to_owned(),
        RecordFault::Leftover => "Incorrect declared batch size, records still remaining in file".to_owned(),
        RecordFault::BadCount { count } => format!("Found invalid record count {count} in magic v2 batch"),
        other => other.to_string(),
    };
    Exception::of_code(ErrorCode::InvalidRecord, Some(why))
}
