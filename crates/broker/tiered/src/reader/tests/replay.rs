//! More partitions are consumed than the cache has room for.

use super::*;
use crate::testing::bucket::CACHE_BYTES;
use crate::testing::replay::Replay;

const DEFAULT_CACHE: usize = 256 << 20;
/// Enough for five turns with chunks of 4 MiB.
const SMALL_CACHE: usize = 64 << 20;
const ONE_SEGMENT: u32 = 1 << 30;

/// Partitions of one segment in compressed chunks of 4 MiB.
fn chunked(partitions: usize, megabytes: i64, cache_bytes: usize) -> Replay {
    Replay::new(compressed(4 << 20), partitions, (10 * megabytes, 100_000), ONE_SEGMENT, cache_bytes)
}

#[track_caller]
fn check_reads(replay: &mut Replay, times_max: f64) {
    let times = replay.finish();
    assert!(times <= times_max, "the store was read {times:.2} times");
}

#[test]
fn ten_consumers_read_the_store_about_once() {
    let uncompressed = Replay::new(plain(), 1000, (12, 100_000), ONE_SEGMENT, DEFAULT_CACHE);
    for (mut replay, partitions) in
        [(chunked(100, 9, DEFAULT_CACHE), 100), (chunked(1000, 2, DEFAULT_CACHE), 1000), (uncompressed, 1000)]
    {
        replay.add_group(10, 0..partitions, 100);
        check_reads(&mut replay, 1.2);
        assert!(replay.consumers.iter().all(|it| it.longest_wait_ms < 2000));
    }
}

#[test]
fn without_turns_the_same_consumers_read_it_several_times() {
    let mut replay = chunked(100, 9, DEFAULT_CACHE);
    replay.takes_turns = false;
    replay.add_group(10, 0..100, 100);
    let times = replay.finish();
    assert!(times > 2.0, "{times}");
}

#[test]
fn slow_consumers_and_a_slow_store_cause_no_more_reads() {
    for (pause_ms, latency_ms, has_sessions) in [(5000, 30, false), (5000, 30, true), (10, 4000, true)] {
        let mut replay = chunked(30, 9, SMALL_CACHE);
        replay.latency_ms = latency_ms;
        replay.has_sessions = has_sessions;
        replay.add_group(2, 0..30, pause_ms);
        check_reads(&mut replay, 1.2);
    }
}

#[test]
fn large_batches_small_segments_and_the_smallest_cache_cause_few_more_reads() {
    for (layout, batches, segment_bytes, cache_bytes) in [
        (plain(), (10, 1_000_000), ONE_SEGMENT, SMALL_CACHE),
        (plain(), (4, 3_000_000), ONE_SEGMENT, SMALL_CACHE),
        (plain(), (60, 100_000), 1_500_000, CACHE_BYTES),
        (compressed(4 << 20), (90, 100_000), ONE_SEGMENT, CACHE_BYTES),
    ] {
        let mut replay = Replay::new(layout, 40, batches, segment_bytes, cache_bytes);
        replay.add_group(4, 0..40, 20);
        check_reads(&mut replay, 1.35);
    }
}

#[test]
fn all_long_partitions_begin_before_any_has_ended() {
    for consumers in [1, 10] {
        let mut replay = Replay::new(plain(), 10, (500, 100_000), ONE_SEGMENT, CACHE_BYTES);
        replay.add_group(consumers, 0..10, 10);
        let offsets = |replay: &Replay| -> Vec<i64> {
            replay.consumers.iter().flat_map(|it| &it.positions).map(|(_, offset)| *offset).collect()
        };
        replay.run_until(|replay| !offsets(replay).contains(&0));
        assert_eq!(offsets(&replay).len(), 10);
        check_reads(&mut replay, 1.2);
    }
}

#[test]
fn turns_that_end_within_a_segment_cause_few_more_reads() {
    let mut replay = chunked(12, 60, 32 << 20);
    replay.add_group(2, 0..12, 10);
    check_reads(&mut replay, 1.15);
}

#[test]
fn a_new_consumer_waits_briefly_for_those_that_are_slow_or_gone() {
    // The number of the others, whether they go away, and the maximum wait.
    for (others, are_gone, wait_ms_max) in
        [(1, false, 1200), (1, true, 1200), (40, true, 2200), (5, false, 10_200)]
    {
        let mut replay = chunked(41, 20, SMALL_CACHE);
        replay.add_group(others, 0..if others == 5 { 5 } else { 40 }, 1500);
        replay.run_until(|replay| replay.broker.now >= Mono::ZERO.plus_ms(300));
        replay.consumers.retain(|_| !are_gone);
        replay.add_group(1, 40..41, 10);
        let ms = replay.run_until(|replay| replay.consumers.last().unwrap().positions.is_empty());
        let wait_ms = replay.consumers.last().unwrap().longest_wait_ms;
        assert!(wait_ms <= wait_ms_max && ms <= wait_ms + 500, "{others}, {are_gone}: {wait_ms} of {ms} ms");
    }
}

#[test]
fn searches_neither_wait_for_a_turn_nor_evict_what_is_held() {
    for (cache_bytes, times_max) in [(SMALL_CACHE, 1.0), (CACHE_BYTES, 2.0)] {
        let mut replay = chunked(30, 8, cache_bytes);
        replay.add_group(1, 0..10, 5000);
        replay.run_until(|replay| replay.broker.now >= Mono::ZERO.plus_ms(300));
        for partition in 10..30 {
            // This batch spans both chunks.
            let is_found = (0..20).any(|_| {
                replay.step();
                replay.attempt(partition, |reader| reader.batches(41, ALL)).is_ok()
            });
            assert!(is_found, "{cache_bytes}");
        }
        check_reads(&mut replay, times_max);
    }
}

#[test]
fn consumers_of_the_same_records_share_their_loads() {
    let mut replay = chunked(1, 20, SMALL_CACHE);
    (1..20).for_each(|number| replay.add_group(1, 0..1, 10 * number));
    check_reads(&mut replay, 1.0);
    assert!(replay.consumers.iter().all(|it| it.longest_wait_ms < 200));
}

#[test]
fn a_single_consumer_is_as_fast_as_without_turns() {
    for (layout, segment_bytes) in
        [(plain(), 250_000), (plain(), 8 << 20), (compressed(4 << 20), ONE_SEGMENT)]
    {
        let [with, without] = [true, false].map(|takes_turns| {
            let mut replay = Replay::new(layout.clone(), 1, (400, 100_000), segment_bytes, 32 << 20);
            replay.takes_turns = takes_turns;
            replay.add_group(1, 0..1, 0);
            check_reads(&mut replay, 1.0);
            replay.broker.now
        });
        assert!(with <= without, "{with:?} instead of {without:?}");
    }
}
