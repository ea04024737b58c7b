//! Copies acquired records out of batches in which they are few, so that a response does not send the others.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_coordinator::share::partition::Acquired;
use klamm_node_data::partitions::Partition;
use klamm_records::compact::select;
use klamm_records::{BatchBuilder, BatchHeader, BatchOptions, BatchView, Header, Limits, Record, Scratch};

use super::on_reader_thread;
use super::reading::{Found, Payload, gaps, spans, within};
use super::scan::each_record;
use super::spans::{Span, SpanRead};
use crate::shares::LeaderShare;

/// Records are planned if they are due within this time, and at most this many at once, because the index is locked
/// meanwhile.
const UPCOMING_MS: i64 = 60_000;
const PLANNED_AT_ONCE_MAX: usize = 20_000;
/// Smaller batches cost less to read again.
const UPCOMING_OFFSETS_MIN: i64 = 64;

/// What a reader thread needs to copy the records of one response.
pub(super) struct Copying {
    pub share: Arc<LeaderShare>,
    /// It covers all acquired offsets.
    pub read: SpanRead,
    pub acquired: Vec<Acquired>,
    pub limits: Limits,
    pub has_schedule: bool,
    pub now_ms: i64,
}

/// The bytes for the acquired offsets below `end`, and the ranges of them that have no record.
struct Part {
    bytes: Bytes,
    end: i64,
    missing: Vec<(i64, i64)>,
}

/// Reads the records of acquired offsets. The stored batches are sent as they are if at least half of their offsets
/// are acquired. Otherwise the response gets a copy with only the acquired records.
pub(super) async fn find(partition: &Arc<Partition>, copying: Copying) -> Result<Found, ErrorCode> {
    let read = copying.read;
    let acquired = &copying.acquired;
    let count: i64 = acquired.iter().map(Acquired::size).sum();
    let is_dense = read.last - read.first < 2 * count;
    if is_dense {
        // The batches may have further offsets before and after the acquired ones, or may not all fit.
        let spans = spans(partition, read).await?;
        let offsets_read = spans.all.first().map_or(0, |span| spans.end - span.first);
        let acquired_read: i64 = within(acquired, 0, spans.end - 1).map(|range| range.size()).sum();
        if offsets_read <= 2 * acquired_read {
            let payload = spans.slice(read.first, read.last).map_or(Payload::None, Payload::Slice);
            return Ok(Found { payload, end: spans.end, missing: gaps(read.first, &spans) });
        }
    }
    Box::pin(on_reader_thread(partition, move |partition, scratch| copying.run(partition, scratch))).await
}

impl Copying {
    /// Copies batch after batch, until the response is full or a batch cannot be read. The earlier batches are sent
    /// even then: the cache of remote storage may never have all batches at the same time. Blocks on the disk.
    fn run(&self, partition: &Partition, scratch: &mut Scratch) -> Result<Found, ErrorCode> {
        let mut copied = Vec::new();
        let mut missing = Vec::new();
        let mut end = self.read.first;
        while let Some(next) = within(&self.acquired, end, i64::MAX).next() {
            let upcoming = self.share.upcoming.lock().take(next.first);
            let sent_end = if copied.is_empty() { 0 } else { end };
            let mut part = match upcoming {
                Some(batch) => Part { bytes: batch.into(), end: next.first + 1, missing: Vec::new() },
                None => match self.read_batch(partition, next.first, sent_end, scratch) {
                    Err(_) if end > self.read.first => break,
                    part => part?,
                },
            };
            let has_progress = part.end > next.first;
            let may_exceed = copied.is_empty() && self.read.min_one_batch;
            let fits = may_exceed || copied.len() + part.bytes.len() <= self.read.max_bytes as usize;
            if !has_progress || !fits {
                break;
            }
            copied.extend_from_slice(&part.bytes);
            missing.append(&mut part.missing);
            end = part.end;
        }
        let payload = if copied.is_empty() { Payload::None } else { Payload::Bytes(copied.into()) };
        Ok(Found { payload, end, missing })
    }

    /// The acquired records from `first` to the end of its batch. That is the stored batch, unless a copy is
    /// worthwhile or the response has some of its records already. The response has the offsets below `sent_end`.
    fn read_batch(
        &self,
        partition: &Partition,
        first: i64,
        sent_end: i64,
        scratch: &mut Scratch,
    ) -> Result<Part, ErrorCode> {
        let spans = SpanRead::one_batch(first, self.read.reads_committed).run(partition)?;
        let stored = Bytes::from(spans.bytes()?);
        let mut part = Part { bytes: stored.clone(), end: spans.end, missing: gaps(first, &spans) };
        let Some(span) = spans.all.first() else { return Ok(part) };
        let acquired = within(&self.acquired, span.first.max(first), span.last);
        let offsets: Vec<i64> = acquired.flat_map(|range| range.first..=range.last).collect();
        let is_sparse = span.last - span.first >= 2 * offsets.len() as i64;
        let must_copy = span.first < sent_end;
        // Batches of the older formats are sent whole.
        let Some(batch) = BatchView::parse(&stored).ok().filter(|_| is_sparse || must_copy) else {
            return Ok(part);
        };
        let planned = self.planned_in(span, &batch, &offsets);
        let (copy, absent) = if planned.is_empty() {
            // The copy gets a new checksum, so the consumer could not notice damage.
            batch.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
            let selected = select(&batch, &offsets, &self.limits, scratch);
            let (copy, absent) = selected.map_err(|_| ErrorCode::CorruptMessage)?;
            (copy.unwrap_or_default(), absent)
        } else {
            self.split(span, &batch, &offsets, &planned, scratch)?
        };
        part.missing.extend(absent.into_iter().map(|offset| (offset, offset)));
        // The copy is not compressed, so it may be larger than the whole batch.
        if must_copy || copy.len() < stored.len() {
            part.bytes = copy;
        }
        Ok(part)
    }

    /// Extends the plan of upcoming records, and returns the ascending offsets of a batch that it lacks. The acquired
    /// `offsets` leave the plan.
    fn planned_in(&self, span: &Span, batch: &BatchView<'_>, offsets: &[i64]) -> Vec<i64> {
        if !self.has_schedule || span.last - span.first < UPCOMING_OFFSETS_MIN {
            return Vec::new();
        }
        let records = batch.header().record_count.max(1).unsigned_abs() as usize;
        let mut upcoming = self.share.upcoming.lock();
        let copy_bytes = upcoming.copy_bytes.unwrap_or(BatchHeader::SIZE + batch.payload().len() / records);
        let room = upcoming.room(copy_bytes).min(PLANNED_AT_ONCE_MAX);
        let mut leader = self.share.state.lock();
        let next = leader
            .active()
            .map(|partition| partition.next_due(upcoming.next, self.now_ms + UPCOMING_MS, room));
        drop(leader);
        for (due_ms, offset) in next.unwrap_or_default() {
            upcoming.plan(offset, due_ms, copy_bytes);
        }
        for offset in offsets {
            upcoming.take(*offset);
        }
        upcoming.wanted(span.first, span.last).collect()
    }

    /// Gives each of the acquired `offsets` and of the `planned` ones a batch of its own. Keeps those of the planned
    /// records. Returns those of the acquired ones, and the acquired offsets that have no record.
    fn split(
        &self,
        span: &Span,
        batch: &BatchView<'_>,
        offsets: &[i64],
        planned: &[i64],
        scratch: &mut Scratch,
    ) -> Result<(Bytes, Vec<i64>), ErrorCode> {
        let mut wanted = [offsets, planned].concat();
        wanted.sort_unstable();
        let mut wanted = wanted.into_iter().peekable();
        let mut copies = Vec::new();
        let mut own_scratch = Scratch::default();
        each_record(span, batch.bytes(), &self.limits, scratch, &mut |record| {
            while let Some(offset) = wanted.next_if(|offset| *offset <= record.offset) {
                if offset == record.offset {
                    copies.push((offset, batch_of(record, batch, &mut own_scratch)));
                }
            }
        })?;
        let is_absent = |offset: &i64| copies.binary_search_by_key(offset, |(found, _)| *found).is_err();
        let absent = offsets.iter().copied().filter(is_absent).collect();
        let mut acquired = Vec::new();
        let mut upcoming = self.share.upcoming.lock();
        for (offset, copy) in copies {
            let copy = copy.ok_or(ErrorCode::CorruptMessage)?;
            if offsets.binary_search(&offset).is_ok() {
                acquired.extend_from_slice(&copy);
            } else {
                upcoming.keep(offset, &copy);
            }
        }
        Ok((acquired.into(), absent))
    }
}

/// A batch with only one record of a stored batch.
fn batch_of(record: &Record<'_>, stored: &BatchView<'_>, scratch: &mut Scratch) -> Option<Bytes> {
    let header = stored.header();
    let mut builder = BatchBuilder::new(BatchOptions {
        base_offset: record.offset,
        partition_leader_epoch: header.partition_leader_epoch,
        timestamp_type: header.attributes.timestamp_type(),
        log_append_time_ms: header.max_timestamp,
        ..BatchOptions::default()
    });
    let headers: Vec<Header<'_>> = record.headers.iter().collect();
    builder.append(record.timestamp, record.key, record.value, &headers).ok()?;
    Some(builder.build(scratch))
}
