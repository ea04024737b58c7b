//! Share partitions and their [`coordinator`]: examples, and a comparison with the model in [`world`].

mod coordinator;
mod world;

use std::sync::Arc;

use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{Mono, Now};
use klamm_config::Properties;
use klamm_coordinator::share::extension::{Extra, Room};
use klamm_coordinator::share::partition::acknowledgement_type::{ACCEPT, REJECT, RELEASE};
use klamm_coordinator::share::partition::{
    Acknowledgement, Acquired, Demand, Flaw, Horizon, Limit, LogBatch, ScanResult, Scanned, SharePartition,
    due_time,
};
use klamm_coordinator::share::ranges::{StateRange, StateRanges};
use klamm_coordinator::share::shard::contract::ShareState;
use klamm_settings::{ShareGroupConfig, ShareSettings};
use klamm_testing::random::seeds;
use klamm_wire::jobs::NEVER_MS;

use self::world::World;

const LIMIT: i16 = 5;

fn config(pairs: &[(&str, &str)]) -> Arc<ShareGroupConfig> {
    let own: Properties = pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    Arc::new(ShareSettings::default().of_group(&own))
}

fn demand(member: &str, max_records: i64, is_exact: bool) -> Demand {
    Demand { member_id: member.into(), max_records, is_exact, batch_size: 8, lease_ms: None }
}

fn at(ms: i64) -> Now {
    Now { mono: Mono::ZERO.plus_ms(ms), wall_ms: 1_000_000 + ms }
}

fn offsets(acquired: &[Acquired]) -> Vec<i64> {
    acquired.iter().flat_map(|range| range.first..=range.last).collect()
}

#[test]
fn deliveries_keep_times_order_and_counts_randomized() {
    for seed in seeds(0..24) {
        World::new(seed).run();
    }
}

fn loaded(room: Room, pairs: &[(&str, &str)]) -> SharePartition {
    let extra = Extra { room, ..Extra::default() };
    SharePartition::new(ShareState { extra, ..ShareState::default() }, config(pairs), at(0))
}

/// Lets the index read a log with these records.
fn scan(partition: &mut SharePartition, records: Vec<Scanned>) {
    let end = records.last().unwrap().last + 1;
    let request = partition.scan_request(end, true).unwrap();
    partition.add_scanned(&request, &ScanResult { records, end, arrived_ms: 0 }, at(0));
}

/// Accepts all records that are delivered at this time, and returns their number.
fn consume(partition: &mut SharePartition, now: Now) -> i64 {
    let mut count = 0;
    loop {
        let acquired = partition.acquire_due(&demand("a", 500, true), 0, now);
        let all: Vec<_> = acquired
            .iter()
            .map(|it| Acknowledgement { first: it.first, last: it.last, kind: ACCEPT })
            .collect();
        partition.acknowledge("a", &all, now).unwrap();
        let Some(_) = partition.begin_write(0) else { return count };
        partition.end_write();
        count += offsets(&acquired).len() as i64;
    }
}

/// Acknowledges one range and commits it.
fn finish(partition: &mut SharePartition, (first, last): (i64, i64), kind: i8, now: Now) {
    partition.acknowledge("a", &[Acknowledgement { first, last, kind }], now).unwrap();
    partition.begin_write(0).unwrap();
    partition.end_write();
}

#[test]
fn a_failing_batch_is_delivered_in_ever_smaller_parts() {
    let mut partition = loaded(Room::Free, &[]);
    let mut sizes = Vec::new();
    for _ in 0..LIMIT {
        let acquired =
            partition.acquire(&demand("a", 500, false), &[LogBatch { first: 0, last: 99 }], Mono::ZERO);
        sizes.push((acquired[0].size(), acquired[0].count));
        finish(&mut partition, (0, acquired[0].last), RELEASE, at(0));
    }
    assert_eq!(sizes, [(100, 1), (100, 2), (100, 3), (50, 4), (1, 5)]);
    assert_eq!((partition.start(), partition.counts(100, 0).dead), (1, 1));
}

#[test]
fn one_unfinished_record_stops_a_plain_partition_but_not_a_queue() {
    let log: Vec<_> = (0..30).map(|batch| LogBatch { first: 100 * batch, last: 100 * batch + 99 }).collect();
    let mut plain = loaded(Room::Free, &[]);
    assert_eq!(offsets(&plain.acquire(&demand("a", 5_000, false), &log, Mono::ZERO)).len(), 2_000);
    finish(&mut plain, (1, 1_999), ACCEPT, at(0));
    assert_eq!(plain.next_offset(), None);

    let mut queue = loaded(Room::Free, &[("klamm.share.retry.backoff.ms", "1")]);
    scan(&mut queue, vec![Scanned { first: 0, last: 2_999, ..Scanned::default() }]);
    assert_eq!(offsets(&queue.acquire_due(&demand("a", 5_000, false), 0, at(0))).len(), 2_000);
    finish(&mut queue, (1, 1_999), ACCEPT, at(0));
    assert_eq!(
        queue.acquire_due(&demand("a", 5_000, false), 0, at(0)),
        [Acquired { first: 2_000, last: 2_999, count: 1 }]
    );
}

#[test]
fn dead_records_that_wait_for_their_topic_do_not_stop_a_plain_partition() {
    let log: Vec<_> = (0..30).map(|batch| LogBatch { first: 100 * batch, last: 100 * batch + 99 }).collect();
    let mut plain = loaded(Room::Free, &[("errors.deadletterqueue.topic.name", "dlq.t")]);
    plain.acquire(&demand("a", 5_000, false), &log, Mono::ZERO);
    finish(&mut plain, (0, 0), REJECT, at(0));
    finish(&mut plain, (1, 1_999), ACCEPT, at(0));
    assert_eq!((plain.start(), plain.next_offset()), (0, Some(2_000)));
}

#[test]
fn a_late_reminder_stops_no_due_record_however_fragmented_the_state_is() {
    const RECORDS: i64 = 104_000;
    let due = |offset| {
        let wait_ms = if offset == 0 { 9_000 } else { 1_000 * (1 - offset % 2) };
        Scanned { first: offset, last: offset, due_ms: at(wait_ms).wall_ms, ..Scanned::default() }
    };
    // A coordinator of Kafka holds back some records, but only until others fill the gaps.
    for (room, at_once, limit) in
        [(Room::Free, RECORDS / 2, None), (Room::OneRecord, 50_000, Some(Limit::Ranges))]
    {
        let mut partition = loaded(room, &[("klamm.share.schedule.enable", "true")]);
        scan(&mut partition, (0..RECORDS).map(due).collect());
        assert_eq!(consume(&mut partition, at(0)), at_once);
        assert_eq!(partition.reached_limit(RECORDS, true), limit);
        partition.validate();
        assert_eq!(consume(&mut partition, at(1_000)), RECORDS - at_once - 1);
        assert_eq!((partition.reached_limit(RECORDS, true), partition.start()), (None, 0));
    }
}

#[test]
fn a_queue_continues_when_its_full_coordinator_has_room_again() {
    const RECORDS: i64 = 104_000;
    let due = |offset| Scanned {
        first: offset,
        last: offset,
        due_ms: at(1 - offset % 2).wall_ms,
        ..Scanned::default()
    };
    let mut partition = loaded(Room::Full, &[("klamm.share.schedule.enable", "true")]);
    scan(&mut partition, (0..RECORDS).map(due).collect());
    assert_eq!(consume(&mut partition, at(0)), 50_000);
    assert_eq!(partition.reached_limit(RECORDS, true), Some(Limit::StateMemory));

    // Without deliveries there would be no write, whose response tells of the room.
    assert!(!partition.needs_write());
    partition.ask_for_room();
    partition.begin_write(0).unwrap();
    assert!(partition.set_room(Room::Free));
    partition.end_write();
    assert_eq!(consume(&mut partition, at(0)), RECORDS / 2 - 50_000);
    assert_eq!(partition.reached_limit(RECORDS, true), None);
}

#[test]
fn the_start_passes_a_marker_at_the_new_start_of_the_log() {
    let mut partition = loaded(Room::Free, &[("klamm.share.schedule.enable", "true")]);
    let job = |offset| Scanned { first: offset, last: offset, ..Scanned::default() };
    scan(&mut partition, vec![job(0), job(3)]);
    assert!(partition.skip_to(2));
    partition.validate();
    assert_eq!((partition.start(), partition.counts(4, 0).waiting), (3, 1));
}

#[test]
fn a_time_is_kept_or_has_a_flaw_but_never_becomes_earlier() {
    let queue =
        config(&[("klamm.share.delay.ms", "50"), ("klamm.share.delay.max.ms", "1000")]).queue.unwrap();
    let due = |timestamp, header: Option<&str>| {
        let horizon = Horizon { now_ms: 100, kept_until_ms: Some(900) };
        let due = due_time(&queue, timestamp, header.map(str::as_bytes), horizon);
        (due.at_ms.unwrap(), due.flaw)
    };
    assert_eq!(due(100, None), (150, None));
    assert_eq!(due(100, Some("120")), (150, None));
    assert_eq!(due(100, Some(" 700\r\n")), (700, None));
    assert_eq!(due(-5_000, Some("700")), (700, None), "an old timestamp does not shorten the wait");
    assert_eq!(due(100, Some("901")), (901, Some(Flaw::AfterRetention)));
    assert_eq!(due(100, Some("99999999999999999999999")), (i64::MAX, Some(Flaw::AfterMaximum)));
    for invalid in ["", "-5", "7e2", "tomorrow", "1800000000"] {
        assert_eq!(due(100, Some(invalid)), (NEVER_MS, Some(Flaw::InvalidHeader)), "{invalid}");
    }
}

#[test]
fn ranges_merge_like_single_offsets_randomized() {
    // Short archived ranges are kept in blocks of 64 offsets.
    const OFFSETS: u64 = 200;
    const PRIORITIES: [(i16, i8); 8] = [(0, 0), (1, 0), (1, 2), (2, 3), (25, 4), (25, 4), (25, 4), (26, 0)];
    for seed in seeds(0..200) {
        let mut rng = SeededRng::new(seed);
        let mut ranges = StateRanges::default();
        let mut single = [None; OFFSETS as usize];
        for _ in 0..60 {
            let first = rng.below(OFFSETS);
            let size_max = if rng.below(30) == 0 { 130 } else { 6 };
            let last = (first + rng.below(size_max)).min(OFFSETS - 1);
            let (count, state) = PRIORITIES[rng.below(8) as usize];
            ranges.merge(StateRange { first: first as i64, last: last as i64, state, count });
            single[first as usize..=last as usize]
                .iter_mut()
                .for_each(|it| *it = Some((count, state)).max(*it));
        }
        let start = rng.below(70) as usize;
        ranges.prune(start as i64);
        single[..start].fill(None);

        let mut expected = Vec::new();
        let mut first = 0;
        for run in single.chunk_by(|a, b| a == b) {
            let last = first + run.len() as i64 - 1;
            expected.extend(run[0].map(|(count, state)| StateRange { first, last, state, count }));
            first = last + 1;
        }
        assert_eq!((Vec::from_iter(ranges.iter()), ranges.len()), (expected.clone(), expected.len()));
        for offset in -1..=OFFSETS as i64 {
            assert_eq!(ranges.at_or_after(offset), expected.iter().copied().find(|it| it.last >= offset));
        }
        let finished = single.iter().flatten().filter(|it| matches!(it.1, 2 | 4));
        assert_eq!(ranges.finished_offsets() as usize, finished.count());

        expected.iter_mut().step_by(3).for_each(|range| range.count += 1);
        let changed = Vec::from_iter(expected.iter().step_by(3).copied());
        ranges.remove_known_from(&mut expected);
        assert_eq!(expected, changed);
    }
}
