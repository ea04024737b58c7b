//! What the backup keeps for its window, and what that costs.

use std::collections::BTreeMap;

use klamm_records::{BatchOptions, Batches};
use klamm_remote::backup::log::{CHUNK, HEAD, Head};
use klamm_remote::backup::pack;
use klamm_sim::calls::{create_topic, delete_topic};
use klamm_sim::requests::{batch_at, produce};
use klamm_sim::store::{Mishap, URL};
use klamm_wire::DescribeClusterRequest;

use super::backup::ROUND_MS;
use super::{BACKUP, GRACE_MS, TIERING_MS, Tiered};

const HOUR_MS: i64 = 3_600_000;
const ALL: (&str, &str) = ("klamm.remote.backup.topics", "all");
const PLAIN: &[(&str, &str)] = &[("remote.storage.enable", "false"), ("internal.segment.bytes", "100000000")];

impl Tiered {
    /// Appends a record to each partition of the topic `wide`.
    fn append_to_all(&mut self, partitions: i32) {
        let batch = batch_at(self.sim.now.wall_ms, BatchOptions::default(), &["v".repeat(100)]);
        let batches = Vec::from_iter((0..partitions).map(|partition| (partition, batch.clone())));
        let response = self.call(9, &produce("wide", &batches));
        assert!(response.responses[0].partition_responses.iter().all(|it| it.error_code == 0));
    }

    /// Whether the health of the node has a failure with this text.
    fn fails(&mut self, text: &str) -> bool {
        let request = DescribeClusterRequest { klamm_health: true, ..Default::default() };
        format!("{:?}", self.call(2, &request).klamm_health).contains(text)
    }

    /// For each partition, the offset up to which its newest head and the packs have all batches.
    fn saved_ends(&self) -> Vec<i64> {
        let objects = &self.sim.store.objects;
        let mut ends = BTreeMap::new();
        for key in self.copy_keys(HEAD) {
            let mut parts = key.rsplit('/');
            let name = parts.next().unwrap();
            ends.insert(parts.next().unwrap().parse::<i32>().unwrap(), (name, key));
        }
        let end_of = |key: &String| Head::decode(&objects[key]).unwrap().0.end;
        let mut ends =
            BTreeMap::from_iter(ends.into_iter().map(|(index, (name, key))| (index, (name, end_of(key)))));
        for object in self.copy_keys(".pack").into_iter().map(|key| &objects[key]) {
            for (entry, place) in pack::decode(object).unwrap() {
                let (head, end) = ends.get_mut(&entry.partition).unwrap();
                let batches = Batches::new(&object[place.start as usize..place.end as usize]);
                for batch in batches.map(Result::unwrap).filter(|_| entry.head == *head) {
                    *end += i64::from(batch.header().base_offset == *end);
                }
            }
        }
        ends.into_values().map(|(_, end)| end).collect()
    }
}

fn wide(partitions: i32, broker: &[(&str, &str)]) -> Tiered {
    let mut node = Tiered::new(&[&[URL, BACKUP, ALL], broker].concat(), PLAIN);
    create_topic(&mut node.sim, &mut node.client, "wide", partitions, &[]);
    node.append_to_all(partitions);
    node.pass(2 * ROUND_MS);
    node
}

/// `KLAMM_BACKUP_ROUNDS=1000x10000` counts for other numbers of partitions and of rounds, which last a minute.
#[test]
fn the_writes_of_a_round_and_the_objects_are_bounded() {
    let size = std::env::var("KLAMM_BACKUP_ROUNDS").unwrap_or_else(|_| "60x360".to_owned());
    let (partitions, rounds): (i32, i64) =
        size.split_once('x').map(|(a, b)| (a.parse().unwrap(), b.parse().unwrap())).unwrap();
    let window_ms = (rounds / 7 * 60_000).to_string();
    let mut node = wide(
        partitions,
        &[("klamm.remote.backup.interval.ms", "60000"), ("klamm.remote.backup.window.ms", &window_ms)],
    );
    node.pass(120_000);
    let before = node.sim.store.counts;
    let mut most = [0; 3];
    for round in 0..rounds {
        node.append_to_all(partitions);
        node.pass(60_000);
        let third = &mut most[(round * 3 / rounds) as usize];
        *third = node.sim.store.objects.len().max(*third);
    }
    node.pass(60_000);
    let counts = node.sim.store.counts;
    println!("{before:?}, then {counts:?}; at most {most:?} objects in each third");
    assert_eq!(node.saved_ends(), vec![rounds + 1; partitions as usize]);
    assert!(counts.puts - before.puts <= rounds as u64 * (11 + partitions as u64 / 80), "{counts:?}");
    assert!(most[2] <= most[1] * 11 / 10 + 2 * partitions as usize, "{most:?}");
}

#[test]
fn packs_have_all_records_despite_faults_and_restarts() {
    let mut node = wide(20, &[]);
    let mishaps = [None, Some(Mishap::LostResponse), None, Some(Mishap::Outage), Some(Mishap::LatePut), None];
    for (round, mishap) in (0..24).zip(mishaps.into_iter().cycle()) {
        node.sim.store.faults.always = mishap;
        node.append_to_all(20);
        node.pass(1_000);
        if round % 9 == 8 {
            node.sim.stop();
            node.start();
        }
    }
    node.pass(2 * ROUND_MS);
    assert!(!node.copy_keys(".pack").is_empty());
    assert_eq!(node.saved_ends(), [25; 20]);
}

#[test]
fn the_next_pack_has_the_records_of_one_that_has_failed() {
    let mut node = wide(60, &[]);
    for mishap in [Some(Mishap::Outage), None] {
        node.sim.store.faults.always = mishap;
        node.append_to_all(60);
        node.pass(ROUND_MS);
    }
    assert_eq!(node.saved_ends(), [3; 60]);
}

#[test]
fn small_chunks_are_merged() {
    let mut node = Tiered::new(&[URL, BACKUP, ALL], PLAIN);
    for round in 0..40 {
        node.set("t", "key", Some(&format!("{round}{}", "v".repeat(270_000))));
        node.pass(1_000);
    }
    node.pass(ROUND_MS);
    let (head, batches) = node.copy();
    assert!(head.chunks.all.len() <= 10, "{head:?}");
    assert!(batches == node.read());
    node.sim.now.wall_ms += 25 * HOUR_MS;
    node.pass(ROUND_MS);
    assert_eq!([CHUNK, HEAD].map(|suffix| node.copy_keys(suffix).len()), [head.chunks.all.len(), 1]);
}

#[test]
fn a_deleted_topic_keeps_its_segments_and_its_last_records_for_the_window() {
    let mut node = Tiered::new(
        &[URL, ("klamm.remote.backup.interval.ms", "60000")],
        &[("file.delete.delay.ms", "60000")],
    );
    node.tier(10);
    node.pass(120_000);
    let segments = node.segments();
    node.append(1);
    let last = node.read().split_off(2_790);
    delete_topic(&mut node.sim, &mut node.client, "t");
    node.pass(TIERING_MS + GRACE_MS);
    let (head, batches) = node.copy();
    assert_eq!((head.is_final, head.end, batches), (true, 22, last), "{}", node.log());

    node.sim.stop();
    node.start();
    for (hours, is_kept) in [(22, true), (3, false)] {
        node.sim.now.wall_ms += hours * HOUR_MS;
        node.pass(HOUR_MS + 120_000);
        assert_eq!((node.segments() == segments, !node.copy_keys("").is_empty()), (is_kept, is_kept));
    }
    assert_eq!(node.segments(), [0; 0]);
}

#[test]
fn a_topic_whose_segments_are_not_copied_is_saved() {
    let mut node =
        Tiered::new(&[URL, BACKUP], &[("local.retention.ms", "-2"), ("remote.log.copy.disable", "true")]);
    node.append(10);
    node.pass(2 * ROUND_MS);
    assert_eq!((node.segments(), node.copy().1), (Vec::new(), node.read()));
}

#[test]
fn the_age_counts_from_the_first_unsaved_record_after_a_restart() {
    let mut node =
        Tiered::new(&[URL, BACKUP, ALL, ("remote.log.manager.copy.max.bytes.per.second", "1")], PLAIN);
    node.append(1);
    node.pass(2 * ROUND_MS);
    // The quota lets one write pass after each start, and the log needs two.
    for _ in 0..12 {
        node.set("t", "key", Some(&"v".repeat(900_000)));
    }
    node.pass(100_000);
    node.sim.stop();
    node.start();
    node.pass(2 * ROUND_MS);
    let report = node.sim.node().metrics(0).tiering.unwrap().backup;
    assert!(report.age_ms > Some(100_000), "{report:?}");
}

#[test]
fn slow_compacted_partitions_keep_using_packs() {
    const PARTITIONS: i32 = 20;
    let mut node = Tiered::new(&[URL, BACKUP, ALL], PLAIN);
    let topic = [("cleanup.policy", "compact"), ("delete.retention.ms", "200000")];
    create_topic(&mut node.sim, &mut node.client, "wide", PARTITIONS, &topic);
    let mut before = 0;
    for round in 0..210 {
        let mut batch = klamm_records::BatchBuilder::new(BatchOptions::default());
        batch
            .append(
                node.sim.now.wall_ms,
                Some(b"key"),
                Some(&vec![0; if round == 0 { 300_000 } else { 9 }]),
                &[],
            )
            .unwrap();
        let batch = batch.build(&mut klamm_records::Scratch::default());
        node.call(9, &produce("wide", &Vec::from_iter((0..PARTITIONS).map(|index| (index, batch.clone())))));
        node.pass(1_000);
        before = if round < 10 { node.sim.store.counts.puts } else { before };
    }
    let puts = node.sim.store.counts.puts - before;
    assert!(puts <= 200 * 11, "{puts}");
}

#[test]
fn the_age_outlasts_a_restart_during_an_outage() {
    let mut node = Tiered::new(&[URL, BACKUP], &[]);
    node.append(1);
    node.pass(2 * ROUND_MS);
    node.sim.store.faults.always = Some(Mishap::Outage);
    node.pass(100_000);
    for (mishap, ages) in
        [(Some(Mishap::Outage), 100_000..200_000), (None, 0..ROUND_MS), (Some(Mishap::Outage), 0..9_000)]
    {
        node.sim.stop();
        node.sim.store.faults.always = mishap;
        node.start();
        node.pass(2 * ROUND_MS);
        let report = node.sim.node().metrics(0).tiering.unwrap().backup;
        assert!(ages.contains(&report.age_ms.unwrap()), "{report:?} with {mishap:?}");
    }
}

#[test]
fn a_store_without_the_segments_is_reported_before_anyone_reads_them() {
    let (mut node, _) = Tiered::with_remote_records(&[URL]);
    node.pass(60_000);
    assert!(!node.log().contains("the store lacks"));
    let objects = std::mem::take(&mut node.sim.store.objects);
    node.pass(60_000);
    assert!(node.log().contains("with offsets 0 to 5 of t-0; if the store's URL has changed"));
    assert!(node.fails("the store lacks"));
    node.sim.store.objects = objects;
    node.pass(30_000);
    assert!(!node.fails("the store lacks"));
}

#[test]
fn a_hold_keeps_remote_segments_but_lets_the_disk_forget_them() {
    let mut node = Tiered::new(&[URL], &[("retention.ms", "20000"), ("klamm.retention.hold", "true")]);
    node.tier(10);
    node.pass(60_000);
    assert_eq!(node.starts(), (0, 20));
    node.configure(&[("klamm.retention.hold", "false")]);
    node.pass(TIERING_MS);
    assert_eq!(node.starts(), (20, 20));
}

#[test]
fn last_records_that_cannot_be_saved_are_reported_for_the_window() {
    let mut node = Tiered::new(&[URL, BACKUP], &[("file.delete.delay.ms", "5000")]);
    node.append(1);
    node.pass(2 * ROUND_MS);
    node.sim.store.faults.always = Some(Mishap::Outage);
    delete_topic(&mut node.sim, &mut node.client, "t");
    node.pass(30_000);
    node.sim.store.faults.always = None;
    node.pass(30_000);
    assert!(node.fails("cannot save the last records of t-"));
}

#[test]
fn a_damaged_pack_is_reported_and_its_records_are_saved_again() {
    let mut node = wide(20, &[]);
    node.append_to_all(20);
    node.pass(1_000);
    node.sim.stop();
    let packs = Vec::from_iter(node.copy_keys(".pack").into_iter().cloned());
    node.sim.store.objects.extend(packs.iter().map(|key| (key.clone(), "damaged".into())));
    node.start();
    node.pass(2 * ROUND_MS);
    assert!(node.fails("leaders save its records again"), "{}", node.log());
    node.sim.store.objects.retain(|key, _| !packs.contains(key));
    assert_eq!(node.saved_ends(), [2; 20]);
}

#[test]
fn a_shorter_retention_waits_for_the_next_round() {
    for restarts in [false, true] {
        let mut node = Tiered::new(&[URL, ALL, ("klamm.remote.backup.interval.ms", "60000")], PLAIN);
        node.pass(120_000);
        node.append(1);
        let written = node.read();
        node.configure(&[("retention.ms", "1")]);
        if restarts {
            node.sim.stop();
            node.start();
        }
        node.pass(65_000);
        assert_eq!(node.copy().1, written);
        node.pass(30_000);
        assert_eq!(node.starts(), (2, 2));
    }
}

#[test]
fn a_shorter_retention_of_a_tiered_topic_waits_too() {
    let mut node = Tiered::new(&[URL, ("klamm.remote.backup.interval.ms", "60000")], &[]);
    node.tier(10);
    node.configure(&[("retention.ms", "20000")]);
    node.pass(85_000);
    assert_eq!(node.starts(), (0, 20));
    node.pass(TIERING_MS);
    assert_eq!(node.starts(), (20, 20));
}
