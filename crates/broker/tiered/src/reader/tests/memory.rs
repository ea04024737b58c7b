//! With the smallest cache, every read makes progress or names the setting.

use klamm_log::format::transaction_index::AbortedTxn;

use super::*;
use crate::testing::bucket::CACHE_BYTES;

const FETCH: ReadLimits = ReadLimits { max_bytes: 1 << 20, ..ALL };

/// Reads the whole log as a consumer does whose store responds between its fetches. Returns how often it had to wait.
fn consume(broker: &mut Broker, all: &[Bytes], limits: ReadLimits) -> usize {
    let (mut offset, mut waits) = (0, 0);
    while offset < broker.local_start {
        match broker.attempt(|reader| reader.consume(offset, limits, false)) {
            Ok(RemoteRead { batches: found, .. }) => {
                let (batches, expected) = found_and_expected(&found, all, offset);
                assert!(!batches.is_empty() && expected.starts_with(&batches));
                offset = found.offsets.end;
            }
            Err(fault) => {
                waits += 1;
                assert!(fault == ReadFault::Pending && waits < 200, "{fault:?}");
            }
        }
        broker.finish_loads();
    }
    waits
}

/// The read fails with a size of the cache, with which it succeeds.
fn check_advice<T>(broker: &mut Broker, read: impl Fn(&mut Reader<'_>) -> Result<T, ReadFault>) {
    let Err(ReadFault::Store(fault)) = broker.read(&read) else { panic!("the read has not failed") };
    assert!(fault.kind == StoreFaultKind::Refused && fault.location.starts_with(&broker.layout.root));
    let (_, advised) = fault.cause.split_once("set klamm.remote.cache.bytes to at least ").unwrap();
    broker.cache.lock().set_limits(advised.parse().unwrap(), 110);
    broker.now = broker.now.plus_ms(1000);
    assert!(broker.read(&read).is_ok());
}

#[test]
fn a_consumer_waits_only_at_the_beginning_and_each_part_is_loaded_once() {
    // Segments of several blocks, and of a fraction of one.
    for (all, segment_bytes) in [(equal_batches(120, 200_000), 5 << 20), (equal_batches(120, 1000), 2500)] {
        let log = replica(&all, segment_bytes, 4096);
        for layout in [plain(), files()] {
            let mut broker = Broker::of(layout, &log);
            let waits = consume(&mut broker, &all, ReadLimits { max_bytes: 450_000, ..ALL });
            assert!(waits <= 4, "{waits} waits with segments of {segment_bytes} bytes");
            assert_eq!(broker.loaded.iter().collect::<BTreeSet<_>>().len(), broker.loaded.len());
        }
    }
}

#[test]
fn reading_ahead_grows_within_a_quarter_of_the_cache_and_ends_at_the_local_start() {
    let all = equal_batches(48, 500_000);
    let mut broker = Broker::of(files(), &replica(&all, 4 << 20, 4096));
    broker.local_start = 40;
    let blocks =
        |broker: &Broker| broker.loaded.iter().filter(|(_, part)| matches!(part, Part::Block(_))).count();
    let mut ahead = Vec::new();
    for offset in 0..40 {
        check_batches(&mut broker, &all, offset, ReadLimits { max_bytes: 1, ..ALL });
        broker.finish_loads();
        // A segment has eight batches in four blocks.
        ahead.push(blocks(&broker) - (offset as usize / 2 + 1));
    }
    assert_eq!((ahead[0], ahead.iter().max(), ahead[39]), (1, Some(&(CACHE_BYTES >> 22)), 0), "{ahead:?}");
}

#[test]
fn the_smallest_cache_is_enough_for_default_chunks_and_for_batches_of_a_quarter_of_it() {
    for (layout, count, value_bytes) in [(compressed(4 << 20), 24, 1_000_000), (plain(), 6, (4 << 20) - 100)]
    {
        let all = equal_batches(count, value_bytes);
        let mut broker = Broker::of(layout, &replica(&all, 1 << 30, 4096));
        for limits in [FETCH, ALL] {
            broker.clear_cache();
            consume(&mut broker, &all, limits);
            assert_eq!(check_batches(&mut broker, &all, 4, limits).offsets.start, 4);
        }
    }
}

#[test]
fn more_readers_than_the_cache_has_blocks_all_make_progress() {
    let all = equal_batches(80, 700_000);
    let mut broker = Broker::of(plain(), &replica(&all, 1_500_000, 4096));
    // Each needs both blocks of its segment.
    let mut waiting: Vec<i64> = (0..40).map(|segment| 2 * segment + 1).collect();
    for _ in 0..40 {
        waiting.retain(|offset| broker.attempt(|reader| reader.batches(*offset, FETCH)).is_err());
        broker.finish_loads();
    }
    assert!(waiting.is_empty(), "{waiting:?}");
}

#[test]
fn a_batch_that_is_too_large_is_named() {
    let all = equal_batches(1, 4 << 20);
    let mut broker = Broker::of(plain(), &replica(&all, 1 << 30, 4096));
    let fault = broker.read(|reader| reader.batches(0, ALL)).unwrap_err();
    assert_eq!(fault, ReadFault::TooLarge { offset: 0, bytes: all[0].len() });
    broker.cache.lock().set_limits(4 * all[0].len(), 110);
    assert_eq!(check_batches(&mut broker, &all, 0, ALL).offsets, 0..1);
}

#[test]
fn chunks_and_index_intervals_that_are_too_large_name_the_setting() {
    let all = equal_batches(20, 1_000_000);
    let log = replica(&all, 1 << 30, 4096);
    let mut broker = Broker::of(compressed(1 << 30), &log);
    check_advice(&mut broker, |reader| reader.batches(0, FETCH));
    // Each chunk fits, but the ninth batch spans two.
    check_advice(&mut Broker::of(compressed(8 << 20), &log), |reader| reader.batches(8, FETCH));
    check_advice(&mut Broker::of(plain(), &replica(&all, 1 << 30, 1 << 30)), |reader| {
        reader.batches(19, FETCH)
    });
}

#[test]
fn indexes_that_are_too_large_name_the_setting() {
    let log = replica(&equal_batches(4, 100), 4096, 0);
    let (local, count) = (exports(&log).remove(0), 5 << 20);
    let abort =
        |last_offset| AbortedTxn { producer_id: 1, first_offset: 0, last_offset, last_stable_offset: 0 };
    let copies = [ExportedSegment {
        offset_index: local.offset_index[..8].repeat(CACHE_BYTES / 8 + 1),
        time_index: local.time_index[..12].repeat(count / 12),
        transaction_index: (0..count as i64 / 34).map(|it| abort(it).to_bytes()).collect::<Vec<_>>().concat(),
        ..local
    }];
    for layout in [plain(), files()] {
        let mut broker = Broker::with(layout, &log, &copies);
        check_advice(&mut broker, |reader| reader.batches(2, FETCH));
        broker.clear_cache();
        check_advice(&mut broker, |reader| reader.skip_older(0, 2));
        broker.clear_cache();
        check_advice(&mut broker, |reader| reader.aborted(0..4, &mut Vec::new()));
    }
}
