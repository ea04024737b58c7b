//! Copies acquired records out of batches in which they are few, so that a response does not send the others.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_coordinator::share::partition::{Acquired, Horizon, due_time};
use klamm_records::compact::select;
use klamm_records::{BatchBuilder, BatchOptions, BatchView, Header, Limits, Record, Scratch};
use klamm_settings::QueueConfig;

use super::on_reader_thread;
use super::reading::{Found, Payload, gaps, spans, within};
use super::scan::{deliver_at, each_record};
use super::spans::{Span, SpanRead};
use crate::partitions::Partition;
use crate::partitions::shares::LeaderShare;

/// A read keeps one in this many records of its batch for the next responses, if they are due within this time.
const UPCOMING_PART: usize = 32;
const UPCOMING_MS: i64 = 60_000;
/// Smaller batches cost less to read again.
const UPCOMING_OFFSETS_MIN: i64 = 256;

/// What a reader thread needs to copy the records of one response.
pub(super) struct Copying {
    pub share: Arc<LeaderShare>,
    /// It covers all acquired offsets.
    pub read: SpanRead,
    pub acquired: Vec<Acquired>,
    pub limits: Limits,
    /// The settings of a group with a schedule.
    pub schedule: Option<QueueConfig>,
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
        // The copy gets a new checksum, so the consumer could not notice damage.
        batch.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
        let (copy, absent) =
            select(&batch, &offsets, &self.limits, scratch).map_err(|_| ErrorCode::CorruptMessage)?;
        part.missing.extend(absent.into_iter().map(|offset| (offset, offset)));
        // The copy is not compressed, so it may be larger than the whole batch.
        let copy = copy.unwrap_or_default();
        if must_copy || copy.len() < stored.len() {
            part.bytes = copy;
        }
        self.keep_upcoming(span, &batch, &offsets, scratch)?;
        Ok(part)
    }

    /// Keeps the records of a batch that are due next after those with the ascending `offsets`.
    fn keep_upcoming(
        &self,
        span: &Span,
        batch: &BatchView<'_>,
        offsets: &[i64],
        scratch: &mut Scratch,
    ) -> Result<(), ErrorCode> {
        let Some(config) = self.schedule.filter(|_| span.last - span.first >= UPCOMING_OFFSETS_MIN) else {
            return Ok(());
        };
        let mut upcoming = self.share.upcoming.lock();
        for offset in offsets {
            upcoming.take(*offset);
        }
        if !upcoming.has_room() {
            return Ok(());
        }
        drop(upcoming);
        let wanted = self.next_due(&config, span, batch, offsets, scratch)?;
        if wanted.is_empty() {
            return Ok(());
        }
        let mut own_scratch = Scratch::default();
        each_record(span, batch.bytes(), &self.limits, scratch, &mut |record| {
            let Ok(place) = wanted.binary_search_by_key(&record.offset, |(_, offset)| *offset) else {
                return;
            };
            if let Some(copy) = batch_of(record, batch, &mut own_scratch) {
                self.share.upcoming.lock().insert(record.offset, wanted[place].0, &copy);
            }
        })
    }

    /// The times and offsets of those records, in the order of the offsets.
    fn next_due(
        &self,
        config: &QueueConfig,
        span: &Span,
        batch: &BatchView<'_>,
        offsets: &[i64],
        scratch: &mut Scratch,
    ) -> Result<Vec<(i64, i64)>, ErrorCode> {
        let horizon = Horizon { now_ms: self.now_ms, retention_ms: None };
        let mut times = Vec::new();
        // Records are delivered in the order of their times and offsets, so those before this one have had their turn.
        let mut latest_acquired = None;
        each_record(span, batch.bytes(), &self.limits, scratch, &mut |record| {
            let Some(due_ms) = due_time(config, record.timestamp, deliver_at(record), horizon).at_ms else {
                return;
            };
            if offsets.binary_search(&record.offset).is_ok() {
                latest_acquired = latest_acquired.max(Some((due_ms, record.offset)));
            }
            times.push((due_ms, record.offset));
        })?;
        let Some(latest_acquired) = latest_acquired else { return Ok(Vec::new()) };
        let count = times.len() / UPCOMING_PART;
        times.retain(|time| *time > latest_acquired && time.0 <= self.now_ms + UPCOMING_MS);
        if times.len() > count {
            times.select_nth_unstable(count);
            times.truncate(count);
        }
        times.sort_unstable_by_key(|(_, offset)| *offset);
        Ok(times)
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
