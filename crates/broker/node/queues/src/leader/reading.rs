//! The records of a share partition for one response.

use std::sync::Arc;

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_coordinator::share::partition::Acquired;
use klamm_log::FileSlice;
use klamm_node_data::partitions::Partition;

use super::on_reader_thread;
use super::spans::{SpanRead, Spans};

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

/// Reads the headers of batches. If they are not in memory, another thread reads them. It then also loads the
/// records, so that sending them does not wait for the disk.
pub(super) async fn spans(partition: &Arc<Partition>, read: SpanRead) -> Result<Spans, ErrorCode> {
    if let Some(spans) = read.run_cached(partition) {
        return spans;
    }
    let loading = on_reader_thread(partition, move |partition, _| -> Result<Spans, ErrorCode> {
        let spans = read.run(partition)?;
        if let Some(slice) = spans.slice(0, i64::MAX) {
            slice.load();
        }
        Ok(spans)
    });
    Box::pin(loading).await
}

/// The ranges of offsets from `first` to the end of `spans` that are in no batch.
pub(super) fn gaps(first: i64, spans: &Spans) -> Vec<(i64, i64)> {
    let mut gaps = Vec::new();
    let mut next = first;
    for span in &spans.all {
        if next < span.first {
            gaps.push((next, span.first - 1));
        }
        next = span.last + 1;
    }
    if next < spans.end {
        gaps.push((next, spans.end - 1));
    }
    gaps
}

/// The parts of ascending ranges that are between `first` and `last`, inclusive.
pub(super) fn within(acquired: &[Acquired], first: i64, last: i64) -> impl Iterator<Item = Acquired> {
    let earlier_count = acquired.partition_point(|range| range.last < first);
    let later = acquired[earlier_count..].iter();
    let overlapping = later.take_while(move |range| range.first <= last && first <= last);
    overlapping.map(move |range| Acquired {
        first: range.first.max(first),
        last: range.last.min(last),
        ..*range
    })
}

/// The ranges without the ascending `removed` ones, and without the offsets from `end` on.
pub(super) fn without(acquired: &[Acquired], removed: &[(i64, i64)], end: i64) -> Vec<Acquired> {
    let mut kept = Vec::new();
    let mut next = 0;
    for &(first_removed, last_removed) in removed {
        kept.extend(within(acquired, next, first_removed.min(end) - 1));
        next = last_removed + 1;
    }
    kept.extend(within(acquired, next, end - 1));
    kept
}
