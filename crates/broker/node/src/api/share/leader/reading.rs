//! The records of a share partition for one response.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_coordinator::share::partition::Acquired;
use klamm_log::FileSlice;
use klamm_records::compact::select;
use klamm_records::{BatchView, Limits, Scratch};

use super::on_reader;
use super::spans::{Span, SpanRead, Spans};
use crate::partitions::Partition;

/// Acquired offsets, and batches that contain their records.
#[derive(Debug, Default)]
pub struct Delivery {
    pub acquired: Vec<Acquired>,
    pub payload: Payload,
}

#[derive(Debug, Default)]
pub enum Payload {
    #[default]
    None,
    /// Batches as they are stored.
    Slice(FileSlice),
    Bytes(Bytes),
}

/// What the log has of offsets that were acquired before they were read.
#[derive(Debug, Default)]
pub(super) struct Found {
    pub payload: Payload,
    /// The payload has no room for the offsets from here on.
    pub end: i64,
    /// Ranges of offsets that compaction has removed.
    pub missing: Vec<(i64, i64)>,
}

impl Payload {
    pub fn size_in_bytes(&self) -> usize {
        match self {
            Payload::None => 0,
            Payload::Slice(slice) => slice.len as usize,
            Payload::Bytes(bytes) => bytes.len(),
        }
    }
}

/// Reads the headers of batches; on another thread if they are not in memory, where it also loads their records.
pub(super) async fn spans(partition: &Arc<Partition>, read: SpanRead) -> Result<Spans, ErrorCode> {
    if let Some(spans) = read.run_cached(partition) {
        return spans;
    }
    let load = |spans: &Spans| spans.slice(0, i64::MAX).iter().for_each(FileSlice::load);
    Box::pin(on_reader(partition, move |partition, _| read.run(partition).inspect(load))).await
}

/// Reads acquired offsets, which `read` spans. Stored batches are sent if at least half of their offsets are acquired;
/// of others, the response gets a copy with only the acquired records.
pub(super) async fn find(
    partition: &Arc<Partition>,
    read: SpanRead,
    acquired: &[Acquired],
    limits: Limits,
) -> Result<Found, ErrorCode> {
    let count: i64 = acquired.iter().map(Acquired::size).sum();
    if read.last - read.first < 2 * count {
        let spans = spans(partition, read).await?;
        let offsets = spans.all.first().map_or(0, |span| spans.end - span.first);
        if offsets <= 2 * within(acquired, 0, spans.end - 1).map(|range| range.size()).sum::<i64>() {
            let payload = spans.slice(read.first, read.last).map_or(Payload::None, Payload::Slice);
            return Ok(Found { payload, end: spans.end, missing: gaps(read.first, &spans) });
        }
    }
    let acquired = acquired.to_vec();
    Box::pin(on_reader(partition, move |partition, scratch| {
        copy(partition, read, &acquired, &limits, scratch)
    }))
    .await
}

/// Copies batch after batch, until the response is full.
fn copy(
    partition: &Partition,
    read: SpanRead,
    acquired: &[Acquired],
    limits: &Limits,
    scratch: &mut Scratch,
) -> Result<Found, ErrorCode> {
    let mut copied = Vec::new();
    let mut missing = Vec::new();
    let mut end = read.first;
    while let Some(next) = within(acquired, end, i64::MAX).next() {
        let spans =
            SpanRead { first: next.first, last: next.first, max_bytes: 1, min_one_batch: true, ..read }
                .run(partition)?;
        let mut absent = gaps(next.first, &spans);
        let batch = match spans.all.first() {
            Some(span) => part_of(span, spans.bytes()?, acquired, (limits, scratch), &mut absent)?,
            None => Bytes::new(),
        };
        let is_first = copied.is_empty() && read.min_one_batch;
        if spans.end <= next.first || (!is_first && copied.len() + batch.len() > read.max_bytes as usize) {
            break;
        }
        copied.extend_from_slice(&batch);
        missing.append(&mut absent);
        end = spans.end;
    }
    Ok(Found {
        payload: if copied.is_empty() { Payload::None } else { Payload::Bytes(copied.into()) },
        end,
        missing,
    })
}

fn part_of(
    span: &Span,
    stored: Vec<u8>,
    acquired: &[Acquired],
    (limits, scratch): (&Limits, &mut Scratch),
    missing: &mut Vec<(i64, i64)>,
) -> Result<Bytes, ErrorCode> {
    let offsets: Vec<i64> =
        within(acquired, span.first, span.last).flat_map(|range| range.first..=range.last).collect();
    let is_sparse = span.last - span.first >= 2 * offsets.len() as i64;
    // Batches of the older formats are sent whole.
    let Some(batch) = BatchView::parse(&stored).ok().filter(|_| is_sparse) else { return Ok(stored.into()) };
    // The copy gets a new checksum, so the consumer could not notice damage.
    batch.check_crc().map_err(|_| ErrorCode::CorruptMessage)?;
    let (part, absent) = select(&batch, &offsets, limits, scratch).map_err(|_| ErrorCode::CorruptMessage)?;
    missing.extend(absent.into_iter().map(|offset| (offset, offset)));
    // The copy is not compressed.
    Ok(part.map_or(Bytes::new(), |part| if part.len() < stored.len() { part } else { stored.into() }))
}

/// The offsets from `first` on that are in no batch.
fn gaps(mut first: i64, spans: &Spans) -> Vec<(i64, i64)> {
    let batches = spans.all.iter().map(|span| (span.first, span.last)).chain([(spans.end, spans.end)]);
    let gaps = batches.map(|(next, last)| (std::mem::replace(&mut first, last + 1), next - 1));
    gaps.filter(|(first, last)| first <= last).collect()
}

/// The parts of ascending ranges from `first` to `last`.
pub(super) fn within(acquired: &[Acquired], first: i64, last: i64) -> impl Iterator<Item = Acquired> {
    let later = acquired[acquired.partition_point(|range| range.last < first)..].iter();
    let overlapping = later.take_while(move |range| range.first <= last && first <= last);
    overlapping.map(move |range| Acquired {
        first: range.first.max(first),
        last: range.last.min(last),
        ..*range
    })
}

/// The ranges without the ascending `removed` ones, and without the offsets from `end` on.
pub(super) fn without(acquired: &[Acquired], removed: &[(i64, i64)], end: i64) -> Vec<Acquired> {
    let mut left = Vec::new();
    let mut first = 0;
    for (next, last) in removed.iter().copied().chain([(end, end)]) {
        left.extend(within(acquired, first, next.min(end) - 1));
        first = last + 1;
    }
    left
}
