//! Remote reads compared with those of the local log.
//!
//! * `damage` – objects with wrong bytes; `memory` – reading ahead, and parts that are large for the cache
//! * `gaps` – transactions before a lost segment; `replay` – consumers that take turns

mod damage;
mod gaps;
mod memory;
mod replay;

use klamm_base::rng::{Rng, SeededRng};
use klamm_log::{AbortedTransaction, ExportedSegment, FileSlice, Log, TimestampOffset};
use klamm_records::Scratch;

use super::*;
use crate::objects::{INDEXES, MANIFEST};
use crate::testing::bucket::{Broker, compressed, files, plain};
use crate::testing::logs::{equal_batches, exports, header, random_batches, replica, sample_log};
use crate::testing::{catalogue, sample, sample_segment, within};
use crate::{SegmentState, StoreFaultKind};

const ALL: ReadLimits = ReadLimits { upper: i64::MAX, max_bytes: u32::MAX >> 1, min_one_batch: true };

fn split(bytes: &Bytes) -> Vec<Bytes> {
    klamm_records::Batches::new(bytes).map(|batch| bytes.slice_ref(batch.unwrap().bytes())).collect()
}

/// The batches that a read has returned, and those of the log from its offset on.
fn found_and_expected<'a>(found: &Batches, all: &'a [Bytes], offset: i64) -> (Vec<Bytes>, &'a [Bytes]) {
    let first = all.partition_point(|batch| header(batch).next_offset() <= offset);
    (found.pieces.iter().flat_map(split).collect(), &all[first..])
}

fn check_batches(broker: &mut Broker, all: &[Bytes], offset: i64, limits: ReadLimits) -> Batches {
    let found = broker.read(|reader| reader.batches(offset, limits)).unwrap();
    let (batches, expected) = found_and_expected(&found, all, offset);
    assert!(expected.starts_with(&batches), "other batches at offset {offset} with {limits:?}");
    let (Some(first), Some(last)) = (batches.first(), batches.last()) else {
        let is_due = expected.first().is_some_and(|it| {
            let fits = limits.min_one_batch || it.len() <= limits.max_bytes as usize;
            fits && header(it).next_offset() <= limits.upper && header(it).base_offset < broker.local_start
        });
        assert!(!is_due && found.offsets.is_empty(), "no batch at offset {offset} with {limits:?}");
        assert!(expected.first().is_none_or(|it| found.offsets.end <= header(it).base_offset.max(offset)));
        return found;
    };
    assert_eq!(found.offsets, header(first).base_offset..header(last).next_offset());
    assert!(found.offsets.end <= limits.upper);
    let bytes: usize = batches.iter().map(Bytes::len).sum();
    assert!(bytes <= limits.max_bytes as usize || (batches.len() == 1 && limits.min_one_batch));
    assert_eq!(found.has_transactions, batches.iter().any(|it| header(it).attributes.is_transactional()));
    found
}

fn aborted(broker: &mut Broker, log: &Log, found: &Batches) -> Result<Vec<AbortedTransaction>, ReadFault> {
    let (mut aborted, local_from) = broker.read(|reader| {
        let mut aborted = Vec::new();
        reader.aborted(found.offsets.clone(), &mut aborted).map(|local_from| (aborted, local_from))
    })?;
    if let Some(from) = local_from {
        assert!(from >= broker.local_start);
        log.view().collect_aborted(from, found.offsets.end, &mut aborted).unwrap();
    }
    Ok(aborted)
}

fn locally_aborted(log: &Log, found: &Batches) -> Vec<AbortedTransaction> {
    let mut aborted = Vec::new();
    log.view().collect_aborted(found.offsets.start, found.offsets.end, &mut aborted).unwrap();
    aborted
}

/// Searches as ListOffsets does.
fn search(broker: &mut Broker, timestamp: i64, max_bytes: u32) -> Result<Option<TimestampOffset>, ReadFault> {
    let mut offset = 0;
    while offset < broker.local_start {
        offset = broker.read(|reader| reader.skip_older(offset, timestamp))?;
        let batches = broker.read(|reader| reader.batches(offset, ReadLimits { max_bytes, ..ALL }))?;
        match first_at_or_after(&batches.pieces, (offset, timestamp), &mut Scratch::default()).unwrap() {
            None => offset = batches.offsets.end,
            found => return Ok(found),
        }
    }
    Ok(None)
}

/// Compares reads at random offsets, with tiny and large limits.
fn compare(broker: &mut Broker, (log, all): (&Log, &[Bytes]), rng: &mut SeededRng, count: usize) {
    let (end, bytes) = (broker.history.log_end, log.size_in_bytes());
    for _ in 0..count {
        let offset = within(rng, 0..broker.local_start);
        let max_bytes =
            [0, 1, rng.below(bytes / 10), rng.below(bytes), 1 << 30][rng.below(5) as usize] as u32;
        let upper = if rng.below(3) == 0 { within(rng, 0..end) } else { end };
        let found = check_batches(
            broker,
            all,
            offset,
            ReadLimits { upper, max_bytes, min_one_batch: rng.below(4) > 0 },
        );
        if !found.pieces.is_empty() {
            assert_eq!(
                aborted(broker, log, &found).unwrap(),
                locally_aborted(log, &found),
                "{:?}",
                found.offsets
            );
        }
        let timestamp =
            log.view().max_timestamp().unwrap().unwrap().timestamp + 1 - within(rng, 0..10 * end + 200);
        let local = log.view().offset_for_timestamp(timestamp.max(0)).unwrap();
        match search(broker, timestamp.max(0), max_bytes).unwrap() {
            None => assert!(local.is_none_or(|it| it.offset >= broker.local_start), "timestamp {timestamp}"),
            found => assert_eq!(found, local),
        }
    }
}

/// Two leaders have rolled at different offsets, and the second has begun to copy where the first has stopped.
fn compare_random_log(
    rng: &mut SeededRng,
    layout: Layout,
    (count, value_bytes_max): (usize, u64),
    reads: usize,
) {
    let has_gaps = rng.below(2) == 0;
    let all = random_batches(rng, count, value_bytes_max, has_gaps);
    let bytes = all.iter().map(Bytes::len).sum::<usize>() as i64;
    let [first, second] = [(); 2].map(|()| {
        replica(&all, within(rng, bytes / 8..bytes) as u32, [0, 300, 4096, 1 << 30][rng.below(4) as usize])
    });
    let mut copies = exports(&first);
    copies.truncate(1 + rng.below(copies.len() as u64) as usize);
    let copied_end = copies[copies.len() - 1].end;
    copies.extend(exports(&second).into_iter().filter(|it| it.end > copied_end));
    let mut broker = Broker::with(layout, &second, &copies);
    let ends: Vec<i64> = second.view().closed_segments().map(|it| it.end).collect();
    broker.local_start = ends[rng.below(ends.len() as u64).max(rng.below(ends.len() as u64)) as usize];
    compare(&mut broker, (&second, &all), rng, reads);
}

#[test]
fn placeholders_are_left_out_unless_the_log_ends_with_one() {
    let mut all = equal_batches(12, 100);
    let is_placeholder = |index: usize| [0, 1, 2, 3, 4, 6, 11].contains(&index);
    for (_, batch) in all.iter_mut().enumerate().filter(|(index, _)| is_placeholder(*index)) {
        *batch = klamm_records::compact::epoch_placeholder(&header(batch));
    }
    let log = replica(&all, 450, 200);
    let upper = log.ends().written.offset;
    let mut broker = Broker::with(plain(), &log, &exports(&log));
    let mut read = Vec::new();
    let mut offset = 0;
    while offset < upper {
        let found = broker.read(|reader| reader.batches(offset, ReadLimits { upper, ..ALL })).unwrap();
        assert!(!found.pieces.is_empty(), "no batch at offset {offset}");
        read.extend(found.pieces.iter().flat_map(split));
        offset = found.offsets.end;
    }
    assert_eq!(read, [5, 7, 8, 9, 10, 11].map(|index| all[index].clone()));
}

#[test]
fn small_batches_aborts_and_timestamps_equal_the_local_ones_randomized() {
    for seed in klamm_testing::random::seeds(0..40) {
        let layout = [plain(), files(), compressed(1000), compressed(1 << 30)][seed as usize % 4].clone();
        compare_random_log(&mut SeededRng::new(seed), layout, (80, 200), 40);
    }
}

#[test]
fn batches_that_span_blocks_equal_the_local_ones_randomized() {
    for seed in klamm_testing::random::seeds(0..10) {
        let layouts = [plain(), files(), compressed(100_001), compressed(1 << 20), compressed(1_500_000)];
        let sizes = if seed % 2 == 0 { (10, 900_000) } else { (100, 70_000) };
        compare_random_log(&mut SeededRng::new(seed), layouts[seed as usize % 5].clone(), sizes, 25);
    }
}

#[test]
fn a_prefix_or_a_batch_may_end_anywhere_near_the_end_of_a_block() {
    for before in [0, 1, 11, 12, 16, 17, 18, 60, 61] {
        let overhead = equal_batches(1, 1 << 19)[0].len() - (1 << 19);
        let mut all = equal_batches(4, 100);
        all[0] = equal_batches(1, (1 << 20) - overhead - before).remove(0);
        assert_eq!(all[0].len(), (1 << 20) - before);
        let mut broker = Broker::of(plain(), &replica(&all, 4 << 20, 4096));
        for offset in [3, 2, 1, 0] {
            assert_eq!(check_batches(&mut broker, &all, offset, ALL).offsets, offset..4);
        }
    }
}

#[test]
fn both_samples_of_the_plug_in_are_read() {
    let (log, all) = (sample_log(), split(&sample("plain/segment.log")));
    for variant in ["plain", "zstd"] {
        let mut broker = Broker::with(plain(), &log, &[]);
        broker.segments = catalogue(&[RemoteSegment { state: SegmentState::Copied, ..sample_segment() }]);
        for (folder, suffix) in [(variant, LOG), ("plain", INDEXES), (variant, MANIFEST)] {
            let key = broker.layout.key(&broker.segments.partition, &sample_segment(), suffix);
            broker.bucket.0.insert(key, sample(&format!("{folder}/segment.{suffix}")));
        }
        let whole = check_batches(&mut broker, &all, 0, ALL);
        assert_eq!((whole.offsets.clone(), aborted(&mut broker, &log, &whole).unwrap().len()), (0..132, 10));
        compare(&mut broker, (&log, &all), &mut SeededRng::new(1), 100);
    }
}

#[test]
fn a_segment_without_batches_is_passed_but_a_missing_one_is_not() {
    let all = equal_batches(6, 100);
    let log = replica(&all, 400, 4096);
    let mut copies = exports(&log);
    copies[1] = ExportedSegment { batches: FileSlice::of_memory(Vec::new()), ..copies[1].clone() };
    for layout in [plain(), files(), compressed(100)] {
        let mut broker = Broker::with(layout.clone(), &log, &copies);
        assert_eq!(broker.read(|reader| reader.batches(3, ALL)).unwrap().offsets, 4..6);
        broker.local_start = 4;
        assert_eq!(broker.read(|reader| reader.batches(2, ALL)).unwrap().offsets, 4..4);
        let mut broker = Broker::with(layout, &log, &[copies[0].clone(), copies[2].clone()]);
        let missing = ReadFault::NoSegment { offset: 2 };
        assert_eq!(broker.read(|reader| reader.batches(2, ALL)).unwrap_err(), missing);
        assert_eq!(broker.read(|reader| reader.aborted(0..2, &mut Vec::new())), Err(missing.clone()));
        assert_eq!(search(&mut broker, 5, 1), Err(missing));
    }
}

#[test]
fn a_read_ends_where_its_segment_leaves_the_history() {
    let all = equal_batches(6, 100);
    let mut broker = Broker::of(plain(), &replica(&all, 4096, 4096));
    broker.history = crate::testing::history(&[(0, 0), (1, 4)], 6);
    assert_eq!(check_batches(&mut broker, &all, 1, ALL).offsets, 1..4);
    assert_eq!(broker.read(|reader| reader.batches(4, ALL)).unwrap_err(), ReadFault::NoSegment { offset: 4 });
}
