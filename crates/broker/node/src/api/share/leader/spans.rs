//! The batches of a part of the log, from their headers alone.

use klamm_base::{ErrorCode, SortedSet};
use klamm_log::{FileSlice, without_waiting};
use klamm_records::{BatchHeader, BatchPrefix};
use klamm_replica::ReadBound;

use crate::partitions::{Partition, PartitionRead, Read};

/// After a small batch, the next headers are read together, which saves system calls.
const SMALL_BATCH_BYTES: u32 = 2_048;
const READ_AHEAD_BYTES: usize = 32_768;

/// A batch in a file.
#[derive(Clone, Copy, Debug)]
pub struct Span {
    pub first: i64,
    pub last: i64,
    /// Bytes from the start of the slice.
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
    /// The log has no other records from the first offset of the read to before this one.
    pub end: i64,
    slice: Option<FileSlice>,
}

impl SpanRead {
    /// # Errors
    /// As [`Partition::read`]. Blocks on the disk.
    pub fn run(&self, partition: &Partition) -> Result<Spans, ErrorCode> {
        self.spans_of(partition.read(&self.read(), None)?)
    }

    /// `None` if that would need the disk.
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
            return Ok(Spans {
                end: if self.min_one_batch { bound.max(self.first) } else { self.first },
                ..Spans::default()
            });
        };
        let mut aborted = found.aborted.unwrap_or_default().into_iter().peekable();
        let mut aborting = SortedSet::new();
        let mut all = Vec::<Span>::new();
        let mut end = self.first;
        let mut window = Vec::new();
        let mut window_at = 0;
        let mut position = 0;
        while end <= self.last && (slice.len - position) as usize >= BatchPrefix::SIZE {
            let wanted = BatchHeader::SIZE.min((slice.len - position) as usize);
            if (position - window_at) as usize + wanted > window.len() {
                let is_small = all.last().is_some_and(|span| span.size < SMALL_BATCH_BYTES);
                let len =
                    if is_small { READ_AHEAD_BYTES.min((slice.len - position) as usize) } else { wanted };
                window = read_bytes(&slice, position, len)?;
                window_at = position;
            }
            let head = &window[(position - window_at) as usize..];
            let prefix = BatchPrefix::parse(head).map_err(|_| ErrorCode::CorruptMessage)?;
            let Some(size) =
                u32::try_from(prefix.size_in_bytes).ok().filter(|size| *size <= slice.len - position)
            else {
                break;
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
                aborting.extend(
                    std::iter::from_fn(|| aborted.next_if(|it| it.first_offset <= span.last))
                        .map(|it| it.producer_id),
                );
                span.is_control = header.attributes.is_control();
                match span.is_control {
                    true => _ = aborting.remove(&header.producer_id),
                    false => {
                        span.is_aborted =
                            header.attributes.is_transactional() && aborting.contains(&header.producer_id)
                    }
                }
            }
            end = span.last + 1;
            position = position + size;
            all.push(span);
        }
        Ok(Spans { all, end, slice: Some(slice) })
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

    /// Number of bytes that the read has found, also behind the last batch that was asked for.
    pub fn bytes_found(&self) -> i64 {
        self.slice.as_ref().map_or(0, |slice| slice.len.into())
    }

    /// The bytes of all batches. Blocks on the disk.
    ///
    /// # Errors
    /// KAFKA_STORAGE_ERROR
    pub fn bytes(&self) -> Result<Vec<u8>, ErrorCode> {
        self.slice(0, i64::MAX).map_or(Ok(Vec::new()), |slice| read_bytes(&slice, 0, slice.len as usize))
    }
}

impl Span {
    /// This batch in [`Spans::bytes`].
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
