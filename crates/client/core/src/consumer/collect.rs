//! Records out of the bytes of a Fetch response (Kafka: `CompletedFetch`).
//!
//! Records are decoded when they are needed, so a partition takes the memory of its response and of one decompressed batch.
//! Keys and values are slices of these.

use std::collections::{BTreeSet, VecDeque};

use bytes::{Buf, Bytes, BytesMut};
use klamm_base::{ErrorCode, TopicPartition, Uuid};
use klamm_records::codec::{decompress, is_available};
use klamm_records::{
    AnyBatch, BatchHeader, BatchView, CompressionType, ControlRecordType, LegacyBatch, LegacyRecord, Limits,
    Record, RecordCursor, Scratch,
};
use klamm_wire::fetch::AbortedTransaction;

use super::record::ConsumedRecord;
use crate::fault::ClientFault;

/// Limits for one decompressed batch, which protect the client from the broker.
const LIMITS: Limits = Limits {
    decompressed_bytes_max: 256 << 20,
    record_bytes_max: Limits::RECORD_BYTES_MAX,
    zstd_window_log_max: Limits::ZSTD_WINDOW_LOG_KAFKA,
};

/// The part of a response about one partition.
#[derive(Debug, Default)]
pub struct Fetched {
    pub bytes: Bytes,
    pub aborted: Vec<AbortedTransaction>,
}

/// The records of one partition, without markers and without those of aborted transactions. They end before an incomplete
/// or corrupt batch; the next request begins there.
pub struct Read {
    pub partition: TopicPartition,
    /// Zero if the response does not have it.
    pub topic_id: Uuid,
    /// The first record that no poll has returned.
    pub next: Option<ConsumedRecord>,
    /// Offset after all that is decoded, also after batches without visible records.
    pub next_offset: i64,
    pub last_epoch: Option<i32>,
    batch: Option<OpenBatch>,
    /// The batches after `batch`.
    rest: Bytes,
    aborted: Aborted,
    check_crcs: bool,
}

struct OpenBatch {
    header: BatchHeader,
    records: Records,
}

enum Records {
    /// The decompressed records of a batch, and the place of the next one.
    Encoded(Bytes, RecordCursor),
    /// The records of a batch with magic 0 or 1; none for a batch that is not visible.
    Decoded(VecDeque<ConsumedRecord>),
}

/// Why reading ends early.
enum Unreadable {
    Corrupt,
    Codec(CompressionType),
}

impl Read {
    /// Begins at `offset`.
    ///
    /// # Errors
    /// CORRUPT_MESSAGE when the first batch is corrupt, incomplete (Fetch responses begin with a whole batch, KIP-74), or
    /// does not decompress within the limits. UNSUPPORTED_COMPRESSION_TYPE when this build lacks its codec.
    pub fn new(
        partition: TopicPartition,
        offset: i64,
        Fetched { bytes, aborted }: Fetched,
        check_crcs: bool,
        scratch: &mut Scratch,
    ) -> Result<Read, ClientFault> {
        let aborted = Aborted::new(aborted);
        let mut read = Read {
            partition,
            topic_id: Uuid::ZERO,
            next: None,
            next_offset: offset,
            last_epoch: None,
            batch: None,
            rest: bytes,
            aborted,
            check_crcs,
        };
        match read.decode(scratch) {
            Ok(next) => Ok(Read { next, ..read }),
            Err(_) if read.next_offset > offset => Ok(read),
            Err(Unreadable::Corrupt) => Err(ClientFault::refused(ErrorCode::CorruptMessage)),
            Err(Unreadable::Codec(codec)) => {
                let name = codec.name();
                let partition = read.partition;
                let text =
                    |_| format!("offset {offset} of {partition} needs the feature `{name}` of klamm-client");
                Err(ClientFault::refused(ErrorCode::UnsupportedCompressionType).or_message(text))
            }
        }
    }

    /// Replaces [`Read::next`] by the record after it.
    #[inline]
    pub fn advance(&mut self, scratch: &mut Scratch) {
        self.next = self.decode(scratch).unwrap_or(None);
    }

    #[inline]
    fn decode(&mut self, scratch: &mut Scratch) -> Result<Option<ConsumedRecord>, Unreadable> {
        loop {
            let Some(batch) = &mut self.batch else {
                if self.rest.is_empty() {
                    return Ok(None);
                }
                self.batch = Some(self.open_batch(scratch)?);
                continue;
            };
            let epoch = batch.header.partition_leader_epoch;
            match batch.next(&self.partition)? {
                Some(record) if record.offset < self.next_offset => {}
                Some(record) => {
                    self.next_offset = record.offset.saturating_add(1);
                    self.last_epoch = Some(epoch);
                    return Ok(Some(record));
                }
                None => {
                    self.next_offset = self.next_offset.max(batch.header.last_offset().saturating_add(1));
                    self.last_epoch = Some(epoch);
                    self.batch = None;
                }
            }
        }
    }

    /// Takes the next batch out of `rest`.
    fn open_batch(&mut self, scratch: &mut Scratch) -> Result<OpenBatch, Unreadable> {
        let batch = AnyBatch::parse(&self.rest).map_err(|_| Unreadable::Corrupt)?;
        if self.check_crcs && batch.check_crc().is_err() {
            return Err(Unreadable::Corrupt);
        }
        let header = batch.header();
        if let Some(codec) = header.codec().filter(|codec| !is_available(*codec)) {
            return Err(Unreadable::Codec(codec));
        }
        let records = match &batch {
            AnyBatch::V2(batch) => match self.aborted.hides(batch).ok_or(Unreadable::Corrupt)? {
                false if header.last_offset() >= self.next_offset && !header.attributes.is_control() => {
                    plain(&self.rest, batch, &LIMITS, scratch)
                        .map(|plain| Records::Encoded(plain, RecordCursor::default()))
                }
                _ => Some(Records::Decoded(VecDeque::new())),
            },
            AnyBatch::Legacy(batch) => {
                legacy(&self.partition, &self.rest, batch, scratch).map(Records::Decoded)
            }
        };
        self.rest.advance(batch.size_in_bytes());
        Ok(OpenBatch { header, records: records.ok_or(Unreadable::Corrupt)? })
    }
}

impl OpenBatch {
    #[inline]
    fn next(&mut self, partition: &TopicPartition) -> Result<Option<ConsumedRecord>, Unreadable> {
        let (plain, cursor) = match &mut self.records {
            Records::Encoded(plain, cursor) => (&*plain, cursor),
            Records::Decoded(records) => return Ok(records.pop_front()),
        };
        let record = cursor.next(&self.header, plain).map_err(|_| Unreadable::Corrupt)?;
        Ok(record.map(|record| consumed(partition, &self.header, &record, plain)))
    }
}

/// The records of a message of magic 0 or 1; `None` when it is corrupt. Brokers send logs from before Kafka 0.11 unchanged.
fn legacy(
    partition: &TopicPartition,
    bytes: &Bytes,
    batch: &LegacyBatch<'_>,
    scratch: &mut Scratch,
) -> Option<VecDeque<ConsumedRecord>> {
    let consumed = |record: &LegacyRecord<'_>, bytes: &Bytes| ConsumedRecord {
        partition: partition.clone(),
        offset: record.offset,
        timestamp_type: record.timestamp_type,
        timestamp_ms: record.timestamp,
        leader_epoch: -1,
        key: record.key.map(|key| bytes.slice_ref(key)),
        value: record.value.map(|value| bytes.slice_ref(value)),
        headers: Vec::new(),
    };
    let Some(plain) = batch.decompress(&LIMITS, scratch).ok()? else {
        return Some([consumed(&batch.record().ok()?, bytes)].into());
    };
    let plain = plain.freeze();
    Some(batch.inner_records(&plain).ok()?.iter().map(|record| consumed(record, &plain)).collect())
}

/// The records of a batch without compression, in a buffer that they may share.
fn plain(bytes: &Bytes, batch: &BatchView<'_>, limits: &Limits, scratch: &mut Scratch) -> Option<Bytes> {
    let codec = batch.header().codec()?;
    if codec == CompressionType::None {
        return Some(bytes.slice_ref(batch.payload()));
    }
    let mut plain = BytesMut::new();
    decompress(codec, batch.payload(), limits, scratch, &mut plain).ok()?;
    Some(plain.freeze())
}

#[inline]
fn consumed(
    partition: &TopicPartition,
    header: &BatchHeader,
    record: &Record<'_>,
    plain: &Bytes,
) -> ConsumedRecord {
    let shared = |bytes: &[u8]| plain.slice_ref(bytes);
    ConsumedRecord {
        partition: partition.clone(),
        offset: record.offset,
        timestamp_type: Some(header.attributes.timestamp_type()),
        timestamp_ms: record.timestamp,
        leader_epoch: header.partition_leader_epoch,
        key: record.key.map(shared),
        value: record.value.map(shared),
        headers: record.headers.iter().map(|header| (shared(header.key), header.value.map(shared))).collect(),
    }
}

/// The aborted transactions of a response (Kafka: `CompletedFetch.isBatchAborted`).
struct Aborted {
    /// Transactions that begin after the current batch, the next one last.
    ahead: Vec<AbortedTransaction>,
    /// Producers inside an aborted transaction.
    open: BTreeSet<i64>,
}

impl Aborted {
    fn new(mut ahead: Vec<AbortedTransaction>) -> Aborted {
        ahead.sort_by_cached_key(|transaction| std::cmp::Reverse(transaction.first_offset));
        Aborted { ahead, open: BTreeSet::new() }
    }

    /// Whether the batch belongs to an aborted transaction; `None` when its marker cannot be read.
    fn hides(&mut self, batch: &BatchView<'_>) -> Option<bool> {
        let header = batch.header();
        if !header.has_producer_id() {
            return Some(false);
        }
        while let Some(next) = self.ahead.pop_if(|next| next.first_offset <= header.last_offset()) {
            self.open.insert(next.producer_id);
        }
        if header.attributes.is_control() {
            if is_abort(batch)? {
                self.open.remove(&header.producer_id);
            }
            return Some(true);
        }
        Some(header.attributes.is_transactional() && self.open.contains(&header.producer_id))
    }
}

/// Whether a control batch aborts its transaction; `None` when it cannot be read.
fn is_abort(batch: &BatchView<'_>) -> Option<bool> {
    if batch.header().record_count == 0 {
        return Some(false);
    }
    let mut scratch = Scratch::default();
    let mut reader = batch.records(&mut scratch, &LIMITS).ok()?;
    let marker = reader.next()?.ok()?;
    Some(ControlRecordType::from_key(marker.key) == Some(ControlRecordType::Abort))
}

#[cfg(test)]
mod tests;
