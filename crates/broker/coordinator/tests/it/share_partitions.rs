//! A share partition and its coordinator under random consumers, lost writes, new leaders, clock jumps and retention.
//! A model of each record says which deliveries are allowed, and which are required.

use std::sync::Arc;

use klamm_base::rng::{Rng, SeededRng};
use klamm_base::{ErrorCode, Mono, Now};
use klamm_config::Properties;
use klamm_coordinator::share::partition::acknowledgement_type::{ACCEPT, GAP, REJECT, RELEASE, RENEW};
use klamm_coordinator::share::partition::{
    Acknowledgement, Acquired, Demand, Limit, LogBatch, Scanned, SharePartition, due_time,
};
use klamm_coordinator::share::ranges::{ARCHIVING, StateRange, StateRanges};
use klamm_coordinator::share::shard::contract::ShareState;
use klamm_settings::{ShareGroupConfig, ShareSettings};
use klamm_testing::random::seeds;

const MEMBERS: [&str; 3] = ["a", "b", "c"];
const BACKOFF_MS: i64 = 1_000;
const LIMIT: i16 = 5;
const BATCH: i64 = 4;

fn config(pairs: &[(&str, &str)]) -> Arc<ShareGroupConfig> {
    let own: Properties = pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
    Arc::new(ShareSettings::default().of_group(&own))
}

fn demand(member: &str, max_records: i64, is_exact: bool) -> Demand {
    Demand { member_id: member.into(), max_records, is_exact, batch_size: 8 }
}

fn at(ms: i64) -> Now {
    Now { mono: Mono::ZERO.plus_ms(ms), wall_ms: 1_000_000 + ms }
}

fn offsets(acquired: &[Acquired]) -> Vec<i64> {
    acquired.iter().flat_map(|range| range.first..=range.last).collect()
}

#[derive(Clone, Copy, Debug, Default)]
struct Record {
    key: Option<u64>,
    due_ms: i64,
    /// A control record, which indexes leave out.
    is_control: bool,
    /// The member and the end of its lock.
    holder: Option<(usize, Mono)>,
    count: i16,
    /// The end of its back-off without jitter, and the latest possible end.
    backoff: (i64, i64),
    /// It was accepted, rejected or delivered for the last time, though a new leader may not know that.
    may_be_finished: bool,
}

struct World {
    rng: SeededRng,
    config: Arc<ShareGroupConfig>,
    configs: Vec<Arc<ShareGroupConfig>>,
    partition: SharePartition,
    log: Vec<Record>,
    log_start: i64,
    /// The coordinator's state, and the write in flight.
    stored: (i64, StateRanges),
    write: Option<ShareState>,
    now: Now,
    deliveries: usize,
}

impl World {
    fn new(seed: u64) -> World {
        let dead_letters =
            ("errors.deadletterqueue.topic.name", if seed.is_multiple_of(2) { "dlq.t" } else { "" });
        let (locks, backoff) =
            (("share.partition.max.record.locks", "100"), ("klamm.share.retry.backoff.ms", "1000"));
        let schedule = ("klamm.share.schedule.enable", "true");
        let configs = vec![
            config(&[dead_letters, locks, backoff, schedule, ("klamm.share.order", "key")]),
            config(&[dead_letters, locks, backoff, schedule]),
            config(&[dead_letters, locks]),
        ];
        let config = configs[(seed % 3) as usize].clone();
        World {
            rng: SeededRng::new(seed),
            partition: SharePartition::new(ShareState::default(), config.clone()),
            config,
            configs,
            log: Vec::new(),
            log_start: 0,
            stored: Default::default(),
            write: None,
            now: at(0),
            deliveries: 0,
        }
    }

    fn below(&mut self, bound: i64) -> i64 {
        self.rng.below(bound as u64) as i64
    }

    fn step(&mut self) {
        let member = self.below(3) as usize;
        self.partition.follow_clock(self.now);
        match self.below(200) {
            0..20 => self.produce(),
            20..70 => drop(self.fetch(member)),
            70..120 => self.acknowledge(member, None),
            120..160 => self.advance_write(),
            160..172 => _ = self.scan(),
            172..184 => {
                let ms = self.below(3_000);
                self.pass(ms);
            }
            184..190 => self.bury(),
            190..193 => self.close(member),
            193..195 => self.fail_over(),
            195 => {
                self.config = self.configs[member].clone();
                self.partition.set_config(&self.config);
                self.forget_backoffs();
            }
            196 => {
                // Steps of up to a second do not affect an index.
                self.now.wall_ms += (1_001 + self.below(9_000)) * (2 * self.below(2) - 1);
                self.partition.follow_clock(self.now);
            }
            197 => {
                self.log_start = (self.log_start + self.below(10)).min(self.log.len() as i64);
                self.partition.skip_to(self.log_start);
                self.log[..self.log_start as usize].iter_mut().for_each(|record| record.holder = None);
            }
            _ => self.acknowledge_foreign(member),
        }
        self.partition.validate();
    }

    fn produce(&mut self) {
        for _ in 0..BATCH {
            let key = Some(self.below(6) as u64).filter(|key| *key > 0);
            let due_ms = self.now.wall_ms + if self.below(3) == 0 { self.below(8_000) } else { -20_000 };
            let is_control = self.below(12) == 0;
            self.log.push(Record { key, due_ms, is_control, ..Record::default() });
        }
    }

    fn scan(&mut self) -> bool {
        let Some(request) = self.partition.scan_request(true).filter(|it| it.offset < self.log.len() as i64)
        else {
            return false;
        };
        let end = (request.offset + 1 + self.below(12)).min(self.log.len() as i64);
        let scanned =
            (request.offset..end).filter(|offset| !self.log[*offset as usize].is_control).map(|offset| {
                let record = self.log[offset as usize];
                Scanned {
                    first: offset,
                    last: offset,
                    due_ms: record.due_ms,
                    key: record.key.filter(|_| request.config.is_ordered),
                }
            });
        self.partition.add_scanned(&request, &scanned.collect::<Vec<_>>(), end, 0, self.now);
        // A back-off begins again when its record is read.
        let latest_ms = self.now.wall_ms + (BACKOFF_MS << (LIMIT - 1));
        self.log[request.offset as usize..end as usize]
            .iter_mut()
            .for_each(|record| record.backoff.1 = latest_ms);
        true
    }

    fn fetch(&mut self, member: usize) -> Vec<Acquired> {
        let demand = demand(MEMBERS[member], 1 + self.below(10), self.below(2) == 0);
        let acquired = match self.partition.plan(demand.max_records) {
            _ if self.partition.has_index() => self.partition.acquire_due(&demand, self.now),
            Some(plan) => {
                let firsts = (plan.first / BATCH..=plan.last / BATCH).map(|batch| batch * BATCH);
                let log = firsts
                    .filter(|first| *first < self.log.len() as i64)
                    .map(|first| LogBatch { first, last: first + BATCH - 1 });
                self.partition.acquire(&demand, &log.collect::<Vec<_>>(), self.now.mono)
            }
            None => Vec::new(),
        };
        assert!(offsets(&acquired).is_sorted_by(|a, b| a < b), "{acquired:?}");
        assert!(!demand.is_exact || offsets(&acquired).len() as i64 <= demand.max_records, "{acquired:?}");
        if self.below(10) == 0 {
            self.partition.undo(MEMBERS[member], &acquired);
            return acquired;
        }
        for range in &acquired {
            (range.first..=range.last).for_each(|offset| self.delivered(member, offset, range.count));
        }
        acquired
    }

    fn delivered(&mut self, member: usize, offset: i64, count: i16) {
        let record = self.log[offset as usize];
        assert!(!self.is_finished(offset), "{offset} is delivered after its end was committed");
        assert_eq!(record.holder, None, "{offset} has two holders");
        assert_eq!(
            count,
            self.stored.1.at(offset).map_or(0, |range| range.count) + 1,
            "deliveries of {offset}"
        );
        assert!(count <= LIMIT, "{offset} is delivered {count} times");
        // A control record is delivered again if a plain group has acquired it. It has no time and no key.
        if let Some(queue) = self.config.queue.filter(|_| !record.is_control) {
            assert!(
                record.due_ms.max(record.backoff.0) <= self.now.wall_ms,
                "{offset} is early: {record:?}, {:?}",
                self.now
            );
            assert!(
                !queue.is_ordered || self.is_next_of_key(offset),
                "{offset} overtakes a record with its key"
            );
        }
        let holder = Some((member, self.now.mono.plus_ms(self.config.lock_duration_ms.into())));
        self.log[offset as usize] =
            Record { holder, count, may_be_finished: record.may_be_finished || count == LIMIT, ..record };
        self.deliveries += 1;
    }

    fn is_finished(&self, offset: i64) -> bool {
        offset < self.stored.0.max(self.log_start)
            || self.stored.1.at(offset).is_some_and(StateRange::is_finished)
    }

    fn is_next_of_key(&self, offset: i64) -> bool {
        let key = self.log[offset as usize].key;
        let earlier =
            (0..offset).filter(|it| !self.log[*it as usize].is_control && self.log[*it as usize].key == key);
        key.is_none() || earlier.into_iter().all(|earlier| self.is_finished(earlier))
    }

    fn held_by(&self, member: usize) -> Vec<i64> {
        (0..self.log.len() as i64)
            .filter(|it| self.log[*it as usize].holder.is_some_and(|(by, _)| by == member))
            .collect()
    }

    fn acknowledge(&mut self, member: usize, kind: Option<i8>) {
        let mut all = Vec::new();
        for offset in self.held_by(member) {
            let random =
                [ACCEPT, ACCEPT, RELEASE, RELEASE, RELEASE, REJECT, GAP, RENEW, -1][self.below(9) as usize];
            let kind = kind.unwrap_or(random);
            if kind >= 0 {
                all.push(Acknowledgement { first: offset, last: offset, kind });
            }
        }
        assert_eq!(self.partition.acknowledge(MEMBERS[member], &all, self.now), Ok(()), "{all:?}");
        for Acknowledgement { first, kind, .. } in all {
            let record = &mut self.log[first as usize];
            match kind {
                RENEW => {
                    record.holder = Some((member, self.now.mono.plus_ms(self.config.lock_duration_ms.into())))
                }
                RELEASE => self.released(first),
                _ => (record.holder, record.may_be_finished) = (None, true),
            }
        }
    }

    /// One offset that the member does not hold makes the whole acknowledgement fail.
    fn acknowledge_foreign(&mut self, member: usize) {
        let (held, offset) = (self.held_by(member), self.partition.start() + self.below(20));
        if held.last().is_none_or(|last| *last < offset) {
            let all: Vec<_> = held
                .into_iter()
                .chain([offset])
                .map(|it| Acknowledgement { first: it, last: it, kind: ACCEPT })
                .collect();
            let error = self.partition.acknowledge(MEMBERS[member], &all, self.now).unwrap_err().error;
            assert!(matches!(error, ErrorCode::InvalidRecordState | ErrorCode::InvalidRequest));
        }
    }

    fn released(&mut self, offset: i64) {
        let record = &mut self.log[offset as usize];
        let wait_ms = if self.config.queue.is_some() { BACKOFF_MS << (record.count - 1) } else { 0 };
        (record.holder, record.backoff) =
            (None, (self.now.wall_ms + wait_ms, self.now.wall_ms + wait_ms + wait_ms / 5));
    }

    /// A back-off that begins again ends later than before, unless the clock was set back.
    fn forget_backoffs(&mut self) {
        self.log.iter_mut().for_each(|record| record.backoff = (0, i64::MAX));
    }

    fn pass(&mut self, ms: i64) {
        self.now = Now { mono: self.now.mono.plus_ms(ms), wall_ms: self.now.wall_ms + ms };
        self.partition.follow_clock(self.now);
        self.partition.expire_locks(self.now);
        for offset in 0..self.log.len() {
            if self.log[offset].holder.is_some_and(|(_, until)| until <= self.now.mono) {
                self.released(offset as i64);
            }
        }
    }

    fn close(&mut self, member: usize) {
        self.partition.release_member(MEMBERS[member]);
        self.held_by(member).into_iter().for_each(|offset| self.log[offset as usize].holder = None);
    }

    fn advance_write(&mut self) {
        match self.write.take() {
            None => self.write = self.partition.begin_write(0),
            Some(write) => {
                self.apply(write);
                self.partition.end_write();
            }
        }
    }

    fn apply(&mut self, write: ShareState) {
        self.stored.0 = self.stored.0.max(write.start);
        write.ranges.into_iter().for_each(|range| self.stored.1.merge(range));
        self.stored.1.prune(self.stored.0);
        for offset in self.log_start..self.log.len() as i64 {
            let record = self.log[offset as usize];
            assert!(
                !self.is_finished(offset) || record.may_be_finished || record.is_control,
                "{offset} is lost"
            );
        }
    }

    fn bury(&mut self) {
        for dead in self.partition.dead().collect::<Vec<_>>() {
            for offset in dead.first.max(self.log_start)..=dead.last {
                assert_eq!(self.stored.1.at(offset).map(|range| range.state), Some(ARCHIVING), "{offset}");
            }
            self.partition.archive_dead(dead.first, dead.last);
        }
    }

    /// The write in flight may or may not have arrived.
    fn fail_over(&mut self) {
        if let Some(write) = self.write.take().filter(|_| self.rng.below(2) == 0) {
            self.apply(write);
        }
        let state = ShareState {
            start: self.stored.0,
            ranges: self.stored.1.iter().copied().collect(),
            ..ShareState::default()
        };
        self.partition = SharePartition::new(state, self.config.clone());
        self.partition.skip_to(self.log_start);
        self.log.iter_mut().for_each(|record| record.holder = None);
        self.forget_backoffs();
    }

    fn settle(&mut self) {
        while self.scan() || self.write.is_some() || self.partition.needs_write() || self.partition.has_dead()
        {
            self.advance_write();
            self.bury();
        }
    }

    /// After all writes and scans, fetches get every record that may be delivered.
    fn check_nothing_is_kept_back(&mut self) {
        self.settle();
        while !self.fetch(0).is_empty() {}
        let Some(queue) = self.config.queue.filter(|_| self.partition.counts().locked < 100) else { return };
        for offset in self.log_start..self.log.len() as i64 {
            let record = self.log[offset as usize];
            let was_delivered = self.stored.1.at(offset).is_some();
            let is_due =
                record.due_ms <= self.now.wall_ms && (!was_delivered || record.backoff.1 <= self.now.wall_ms);
            let is_free = record.holder.is_none() && !record.is_control && !self.is_finished(offset);
            assert!(
                !(is_due && is_free && (!queue.is_ordered || self.is_next_of_key(offset))),
                "{offset} is kept back: {record:?}"
            );
        }
    }

    fn drain(&mut self) {
        for _ in 0..2_000 {
            self.settle();
            if self.partition.start() == self.log.len() as i64 {
                return assert_eq!(self.partition.counts().waiting, 0);
            }
            self.pass(5_000);
            self.fetch(0);
            (0..MEMBERS.len()).for_each(|member| self.acknowledge(member, Some(ACCEPT)));
        }
        panic!("the partition stays at {} of {}", self.partition.start(), self.log.len());
    }
}

#[test]
fn deliveries_keep_times_order_and_counts_randomized() {
    for seed in seeds(0..12) {
        let mut world = World::new(seed);
        for step in 0..1_000 {
            let (clock_ms, log_start) = (world.now.wall_ms, world.log_start);
            world.step();
            if world.now.wall_ms < clock_ms || world.log_start > log_start {
                world.forget_backoffs();
            }
            if step % 100 == 99 {
                world.check_nothing_is_kept_back();
            }
        }
        world.drain();
        assert!(world.deliveries > 100, "seed {seed}: {} deliveries", world.deliveries);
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
    let mut partition = SharePartition::new(ShareState::default(), config(&[]));
    let mut sizes = Vec::new();
    for _ in 0..LIMIT {
        let acquired =
            partition.acquire(&demand("a", 500, false), &[LogBatch { first: 0, last: 99 }], Mono::ZERO);
        sizes.push((acquired[0].size(), acquired[0].count));
        finish(&mut partition, (0, acquired[0].last), RELEASE, at(0));
    }
    assert_eq!(sizes, [(100, 1), (100, 2), (100, 3), (50, 4), (1, 5)]);
    assert_eq!((partition.start(), partition.counts().dead), (1, 1));
}

#[test]
fn one_unfinished_record_stops_a_plain_partition_but_not_a_queue() {
    let log: Vec<_> = (0..30).map(|batch| LogBatch { first: 100 * batch, last: 100 * batch + 99 }).collect();
    let mut plain = SharePartition::new(ShareState::default(), config(&[]));
    assert_eq!(offsets(&plain.acquire(&demand("a", 5_000, false), &log, Mono::ZERO)).len(), 2_000);
    finish(&mut plain, (1, 1_999), ACCEPT, at(0));
    assert_eq!(plain.next_offset(), None);

    let mut queue =
        SharePartition::new(ShareState::default(), config(&[("klamm.share.retry.backoff.ms", "1")]));
    let request = queue.scan_request(true).unwrap();
    queue.add_scanned(&request, &[Scanned { first: 0, last: 2_999, due_ms: 0, key: None }], 3_000, 0, at(0));
    assert_eq!(offsets(&queue.acquire_due(&demand("a", 5_000, false), at(0))).len(), 2_000);
    finish(&mut queue, (1, 1_999), ACCEPT, at(0));
    assert_eq!(
        queue.acquire_due(&demand("a", 5_000, false), at(0)),
        [Acquired { first: 2_000, last: 2_999, count: 1 }]
    );
}

#[test]
fn fragmented_state_stays_within_one_snapshot() {
    const RECORDS: i64 = 104_000;
    let mut partition =
        SharePartition::new(ShareState::default(), config(&[("klamm.share.schedule.enable", "true")]));
    let due = |offset| Scanned {
        first: offset,
        last: offset,
        due_ms: at(1_000 * (1 - offset % 2)).wall_ms,
        key: None,
    };
    let request = partition.scan_request(true).unwrap();
    partition.add_scanned(&request, &(0..RECORDS).map(due).collect::<Vec<_>>(), RECORDS, 0, at(0));
    let consume = |partition: &mut SharePartition, now| {
        let mut count = 0;
        loop {
            let acquired = partition.acquire_due(&demand("a", 500, true), now);
            let all: Vec<_> = acquired
                .iter()
                .map(|it| Acknowledgement { first: it.first, last: it.last, kind: ACCEPT })
                .collect();
            partition.acknowledge("a", &all, now).unwrap();
            let Some(_) = partition.begin_write(0) else { return count };
            partition.end_write();
            count += offsets(&acquired).len() as i64;
        }
    };
    assert_eq!(consume(&mut partition, at(0)), 50_000);
    assert_eq!((partition.reached_limit(true), partition.start()), (Some(Limit::Ranges), 0));
    partition.validate();
    assert_eq!(consume(&mut partition, at(1_000)), RECORDS - 50_000);
    assert_eq!((partition.reached_limit(true), partition.start()), (None, RECORDS));
}

#[test]
fn due_times_are_the_later_of_header_and_delay_within_the_maximum() {
    let queue =
        config(&[("klamm.share.delay.ms", "50"), ("klamm.share.delay.max.ms", "1000")]).queue.unwrap();
    let due = |header: Option<&str>| {
        let due = due_time(&queue, 100, header.map(str::as_bytes));
        (due.at_ms, !due.has_invalid_header)
    };
    assert_eq!(due(None), (Some(150), true));
    assert_eq!(due(Some("120")), (Some(150), true));
    assert_eq!(due(Some("700")), (Some(700), true));
    assert_eq!(due(Some("99999999999999999999999")), (Some(1_100), true));
    for invalid in ["", "-5", " 700", "7e2", "tomorrow"] {
        assert_eq!(due(Some(invalid)), (Some(150), false), "{invalid}");
    }
}

#[test]
fn ranges_merge_like_single_offsets_randomized() {
    for seed in seeds(0..200) {
        let (mut rng, mut ranges, mut single) = (SeededRng::new(seed), StateRanges::default(), [None; 40]);
        for _ in 0..30 {
            let first = rng.below(40) as i64;
            let (count, state) = (rng.below(3) as i16, [0, 2, 3, 4][rng.below(4) as usize]);
            let range = StateRange { first, last: 39.min(first + rng.below(10) as i64), state, count };
            ranges.merge(range);
            single[first as usize..=range.last as usize]
                .iter_mut()
                .for_each(|it| *it = Some((count, state)).max(*it));
        }
        let found: Vec<_> = (0..40).map(|offset| ranges.at(offset).map(|it| (it.count, it.state))).collect();
        assert_eq!(found, single);
        assert_eq!(ranges.len(), single.chunk_by(|a, b| a == b).filter(|run| run[0].is_some()).count());
        assert_eq!(
            ranges.finished_offsets() as usize,
            single.iter().flatten().filter(|it| matches!(it.1, 2 | 4)).count()
        );
    }
}
