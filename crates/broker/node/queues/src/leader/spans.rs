//! The batches of a part of the log, from their headers alone.

use std::collections::BTreeSet;

use klamm_base::ErrorCode;
use klamm_log::{FileSlice, without_waiting};
use klamm_node_data::partitions::{Partition, PartitionRead, Read};
use klamm_records::{BatchHeader, BatchPrefix};
use klamm_replica::ReadBound;

/// After a small batch, the next headers are read together, which saves system calls.
const SMALL_BATCH_BYTES: u32 = 2_048;
const READ_AHEAD_BYTES: usize = 32_768;

/// A batch in a file.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub first: i64,
    pub last: i64,
    /// The distance in bytes from the first batch of the read.
    pub position: u32,
    pub size: u32,
    /// The latest timestamp of its records; -1 in the oldest formats.
    pub timestamp: i64,
    pub is_control: bool,
    /// Only set for readers of committed records.
    pub is_aborted: bool,
}

/// Asks for the batches from the one that has `first` to the one that has `last`.
#[derive(Clone, Copy, Debug)]
pub struct SpanRead {
    pub first: i64,
    pub last: i64,
    pub max_bytes: u32,
    /// The first batch comes whole, however large.
    pub min_one_batch: bool,
    pub reads_committed: bool,
}

/// Consecutive batches of one segment.
#[derive(Debug, Default)]
pub struct Spans {
    pub all: Vec<Span>,
    /// The read covers the offsets below this one. Those that are in none of the batches have no records.
    pub end: i64,
    slice: Option<FileSlice>,
}

/// Reads the headers of the batches in a slice, in ascending order.
struct HeaderReader<'a> {
    slice: &'a FileSlice,
    /// The bytes that were read last, and their position in the slice.
    window: Vec<u8>,
    window_at: u32,
}

impl SpanRead {
    /// Asks for the batch that has `offset`, or else for the next one.
    pub fn one_batch(offset: i64, reads_committed: bool) -> SpanRead {
        SpanRead { first: offset, last: offset, max_bytes: 1, min_one_batch: true, reads_committed }
    }

    /// Blocks on the disk.
    ///
    /// # Errors
    /// As [`Partition::read`].
    pub fn run(&self, partition: &Partition) -> Result<Spans, ErrorCode> {
        self.spans_of(partition.read(&self.read(), None)?)
    }

    /// Like [`SpanRead::run`], but returns `None` if the read would wait for the disk.
    pub fn run_cached(&self, partition: &Partition) -> Option<Result<Spans, ErrorCode>> {
        match partition.read_cached(&self.read(), None)? {
            Ok(found) => without_waiting(|| self.spans_of(found)),
            Err(error) => Some(Err(error)),
        }
    }

    fn read(&self) -> Read {
        Read {
            fetch_offset: self.first,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            bound: if self.reads_committed { ReadBound::LastStableOffset } else { ReadBound::HighWatermark },
            from_followers: false,
            max_bytes: self.max_bytes,
            min_one_batch: self.min_one_batch,
        }
    }

    fn spans_of(&self, found: PartitionRead) -> Result<Spans, ErrorCode> {
        let Some(slice) = found.slice else {
            let bound = if self.reads_committed { found.last_stable_offset } else { found.high_watermark };
            // With `min_one_batch`, an empty result proves that the log has no batch up to the bound.
            // Otherwise the next batch may only be too large.
            let end = if self.min_one_batch { bound.max(self.first) } else { self.first };
            return Ok(Spans { end, ..Spans::default() });
        };
        // The aborted transactions are sorted by their first offsets (invariant 31).
        let mut aborted = found.aborted.unwrap_or_default().into_iter().peekable();
        // These producers have a transaction that is open at `position`, and will be aborted.
        let mut aborting = BTreeSet::new();
        let mut headers = HeaderReader { slice: &slice, window: Vec::new(), window_at: 0 };
        let mut all = Vec::<Span>::new();
        let mut end = self.first;
        let mut position: u32 = 0;
        while end <= self.last && (slice.len - position) as usize >= BatchPrefix::SIZE {
            let follows_small_batch = all.last().is_some_and(|span| span.size < SMALL_BATCH_BYTES);
            let head = headers.read(position, follows_small_batch)?;
            let prefix = BatchPrefix::parse(head).map_err(|_| ErrorCode::CorruptMessage)?;
            let size = match u32::try_from(prefix.size_in_bytes) {
                Ok(size) if size <= slice.len - position => size,
                // `max_bytes` has cut the last batch.
                _ => break,
            };
            // The older formats name only the last offset of a batch.
            let mut span = Span {
                first: end,
                last: prefix.offset,
                position,
                size,
                timestamp: -1,
                is_control: false,
                is_aborted: false,
            };
            if prefix.magic >= 2 {
                let header = BatchHeader::read(head.first_chunk().ok_or(ErrorCode::CorruptMessage)?);
                span.first = header.base_offset;
                span.last = header.last_offset();
                span.timestamp = header.max_timestamp;
                span.is_control = header.attributes.is_control();
                while let Some(transaction) = aborted.next_if(|next| next.first_offset <= span.last) {
                    aborting.insert(transaction.producer_id);
                }
                if span.is_control {
                    // The marker ends the producer's transaction.
                    aborting.remove(&header.producer_id);
                } else {
                    span.is_aborted =
                        header.attributes.is_transactional() && aborting.contains(&header.producer_id);
                }
            }
            end = span.last + 1;
            position += size;
            all.push(span);
        }
        Ok(Spans { all, end, slice: Some(slice) })
    }
}

impl HeaderReader<'_> {
    /// The bytes from `position` on. They contain a whole header, unless the slice ends before.
    fn read(&mut self, position: u32, reads_ahead: bool) -> Result<&[u8], ErrorCode> {
        let bytes_left = (self.slice.len - position) as usize;
        let wanted = BatchHeader::SIZE.min(bytes_left);
        let is_in_window = (position - self.window_at) as usize + wanted <= self.window.len();
        if !is_in_window {
            let len = if reads_ahead { READ_AHEAD_BYTES.min(bytes_left) } else { wanted };
            self.window = read_bytes(self.slice, position, len)?;
            self.window_at = position;
        }
        Ok(&self.window[(position - self.window_at) as usize..])
    }
}

impl Spans {
    /// The bytes of the batches with offsets from `first` to `last`.
    pub fn slice(&self, first: i64, last: i64) -> Option<FileSlice> {
        let from = self.all.iter().find(|span| span.last >= first).filter(|span| span.first <= last)?;
        let to = self.all.iter().rfind(|span| span.first <= last)?;
        let whole = self.slice.as_ref()?;
        let position = whole.position + u64::from(from.position);
        let len = to.position + to.size - from.position;
        Some(FileSlice { source: whole.source.clone(), position, len })
    }

    /// Number of bytes that the read has found, including those after the last batch that was asked for.
    pub fn bytes_found(&self) -> i64 {
        self.slice.as_ref().map_or(0, |slice| slice.len.into())
    }

    /// The bytes of all batches. Blocks on the disk.
    ///
    /// # Errors
    /// KAFKA_STORAGE_ERROR
    pub fn bytes(&self) -> Result<Vec<u8>, ErrorCode> {
        let Some(slice) = self.slice(0, i64::MAX) else { return Ok(Vec::new()) };
        read_bytes(&slice, 0, slice.len as usize)
    }
}

impl Span {
    /// The bytes of this batch, out of the result of [`Spans::bytes`].
    pub fn within<'a>(&self, bytes: &'a [u8]) -> &'a [u8] {
        &bytes[self.position as usize..][..self.size as usize]
    }
}

fn read_bytes(slice: &FileSlice, position: u32, len: usize) -> Result<Vec<u8>, ErrorCode> {
    let mut bytes = vec![0; len];
    let file = slice.source.open().map_err(|_| ErrorCode::KafkaStorageError)?;
    file.read_exact_at(&mut bytes, slice.position + u64::from(position))
        .map_err(|_| ErrorCode::KafkaStorageError)?;
    Ok(bytes)
}
