//! Share groups that read remote records.

use klamm_base::ErrorCode;
use klamm_records::BatchOptions;
use klamm_sim::requests::{fetch, records};
use klamm_sim::store::Mishap;

use super::{BROKER, Configs, TIERING_MS, TOPIC, URL, merged};
use crate::shares::{ACCEPT, Consumer, REJECT, Shares, pass};

/// Appends six records with keys of their own, two in a segment, and lets them leave the disk.
fn tier(shares: &mut Shares, prefix: &str) {
    for number in 0..6 {
        let (key, value) = (format!("{prefix}{number}"), format!("{number:<400}"));
        shares.produce_jobs(BatchOptions::default(), &[(Some(&key), &value, None)]);
    }
    pass(&mut shares.sim, TIERING_MS);
}

fn with_remote_records(group: Configs<'_>) -> Shares {
    let broker = merged(BROKER, &[URL, ("errors.deadletterqueue.auto.create.topics.enable", "true")]);
    let mut shares = Shares::new(&broker, TOPIC);
    assert_eq!(shares.configure(group), 0);
    tier(&mut shares, "a");
    shares.sim.store.faults.delay_max_ms = 30;
    shares
}

/// Accepts everything that is delivered, and returns its offsets.
fn drain(shares: &mut Shares, consumer: &mut Consumer) -> Vec<i64> {
    let mut offsets = Vec::new();
    for _ in 0..20 {
        for (first, last, count) in shares.fetch(consumer) {
            assert_eq!((count, shares.acknowledge(consumer, &[(first, last, ACCEPT)])), (1, ErrorCode::None));
            offsets.extend(first..=last);
        }
    }
    offsets
}

#[test]
fn remote_records_are_delivered_once_also_after_the_store_has_hung() {
    for group in [("share.isolation.level", "read_committed"), ("klamm.share.order", "key")] {
        let mut shares = with_remote_records(&[group]);
        assert_eq!(shares.reset(0), 0);
        let mut consumer = shares.consumer("a");
        shares.sim.store.faults.always = Some(Mishap::Hang);
        assert_eq!(shares.fetch(&mut consumer), []);
        shares.sim.store.faults.always = None;
        pass(&mut shares.sim, 6_000);
        shares.produce(1);
        assert_eq!(drain(&mut shares, &mut consumer), Vec::from_iter(0..7), "{group:?}");
        assert!(shares.sim.store.counts.gets > 3);
    }
}

#[test]
fn records_that_cannot_be_read_ahead_are_reported_until_the_store_is_back() {
    let mut shares = with_remote_records(&[("klamm.share.order", "key")]);
    shares.sim.store.faults.always = Some(Mishap::Outage);
    assert_eq!(shares.reset(0), 0);
    pass(&mut shares.sim, 60_000);
    let blocked_by = |shares: &mut Shares| shares.offsets().unwrap().klamm_counts.remove(0).blocked_by;
    assert_eq!(blocked_by(&mut shares), "unreadable records");
    assert!(shares.log().contains("unreadable records"));
    shares.sim.store.faults.always = None;
    pass(&mut shares.sim, 30_000);
    assert_eq!(blocked_by(&mut shares), "");
    let mut consumer = shares.consumer("a");
    assert_eq!(drain(&mut shares, &mut consumer), Vec::from_iter(0..6));
}

#[test]
fn a_group_may_begin_at_a_time_in_the_store() {
    let mut shares = with_remote_records(&[("share.auto.offset.reset", "by_duration:PT25S")]);
    tier(&mut shares, "b");
    assert_eq!(shares.reset(-1), 0);
    let mut consumer = shares.consumer("a");
    assert_eq!(drain(&mut shares, &mut consumer), Vec::from_iter(6..12));
}

#[test]
fn a_dead_letter_has_the_remote_record() {
    let group = [
        ("errors.deadletterqueue.topic.name", "dlq.t"),
        ("errors.deadletterqueue.copy.record.enable", "true"),
    ];
    let mut shares = with_remote_records(&group);
    assert_eq!(shares.reset(0), 0);
    let mut consumer = shares.consumer("a");
    assert!((0..9).any(|_| !shares.fetch(&mut consumer).is_empty()));
    shares.sim.store.faults.always = Some(Mishap::Outage);
    // The cache has the record until the restart.
    assert_eq!(shares.acknowledge(&mut consumer, &[(1, 1, REJECT)]), ErrorCode::None);
    shares.restart();
    let mut consumer = shares.consumer("a");
    shares.fetch_with(&mut consumer, |_| ());
    shares.sim.store.faults.always = None;
    pass(&mut shares.sim, 5_000);
    let response = shares.call(12, &fetch("dlq.t", &[(0, 0)]));
    let letters = records(&response.responses[0].partitions[0].records);
    assert!(
        !letters.is_empty() && letters.iter().all(|(_, value)| *value == format!("{:<400}", 1)),
        "{letters:?}"
    );
}

#[test]
fn a_local_record_does_not_wait_for_a_store_that_hangs() {
    let mut shares = Shares::new(&merged(BROKER, &[URL]), TOPIC).and_group(&[("klamm.share.order", "key")]);
    // The leader reads the records ahead while they are local, so the cache does not have them.
    pass(&mut shares.sim, 3_000);
    tier(&mut shares, "a");
    shares.produce(1);
    shares.sim.store.faults.always = Some(Mishap::Hang);
    let mut consumer = shares.consumer("a");
    let ranges = shares.fetch(&mut consumer);
    assert!(matches!(ranges[..], [(1.., 6, 1)]), "{ranges:?}");
}

#[test]
fn a_local_record_does_not_wait_for_the_remote_one_of_an_orphaned_lock() {
    let group = [("klamm.share.lock.duration.ms", "3600000")];
    let mut shares = Shares::new(&merged(BROKER, &[URL]), TOPIC).and_group(&group);
    shares.produce(1);
    let mut consumer = shares.consumer("a");
    assert_eq!(shares.fetch(&mut consumer), [(0, 0, 1)]);
    tier(&mut shares, "a");
    shares.produce(1);
    shares.sim.store.faults.always = Some(Mishap::Hang);
    let mut new_session = shares.consumer("a");
    let ranges = shares.fetch(&mut new_session);
    assert!(matches!(ranges[..], [(1.., 7, 1)]), "{ranges:?}");
}

#[test]
fn a_shorter_retention_is_reported_before_it_removes_a_remote_job() {
    let group = [("klamm.share.schedule.enable", "true")];
    let mut shares = Shares::new(&merged(BROKER, &[URL]), TOPIC).and_group(&group);
    let later = Some((shares.sim.now.wall_ms + 110_000).to_string());
    shares.produce_jobs(BatchOptions::default(), &[(None, "v", later)]);
    tier(&mut shares, "a");
    tier(&mut shares, "b");
    assert_eq!(shares.configure_resource(2, "t", &[("retention.ms", "100000")]), 0);
    pass(&mut shares.sim, 3_000);
    assert!(shares.log().contains("further away than retention.ms"));
}
