//! When segments are copied, and when they leave the disk.

use std::path::Path;

use klamm_base::calendar::DAY_MS;
use klamm_records::BatchOptions;
use klamm_sim::requests::{batch_at, marker, produce};

use super::{COMPRESSED, LOCAL, PLAIN, TIERING_MS, Tiered, URL};
use crate::health::{assert_fails, failures_after};

#[test]
fn segments_leave_the_disk_and_are_read_as_before_in_each_layout() {
    for (layout, objects, is_smaller) in [(PLAIN, 3, false), (COMPRESSED, 3, true), (LOCAL, 5, false)] {
        let mut node = Tiered::new(layout, &[]);
        node.append(10);
        let written = node.read();
        node.pass(3_000);
        assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12], (0, 0)), "{}", node.log());
        assert_eq!((node.read(), node.sim.store.counts.gets), (written.clone(), 0));
        // The partition is idle, so its active segment follows.
        node.pass(TIERING_MS);
        assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12, 18], (0, 20)));
        assert_eq!((node.read(), node.sim.store.objects.len()), (written.clone(), 4 * objects));
        let stored: usize = node.segment_keys().iter().map(|key| node.sim.store.objects[key].len()).sum();
        assert_eq!(stored < written.len(), is_smaller);
        let files = node.sim.machine.disk.image(Path::new("/data/t-0"));
        assert!(
            files.iter().all(|(path, bytes)| bytes.is_empty() || !path.to_string_lossy().contains(".log"))
        );
        node.append(1);
        assert_eq!(node.read()[..written.len()], written);
    }
}

#[test]
fn local_retention_by_size_keeps_the_newest_bytes() {
    let mut node = Tiered::new(PLAIN, &[("local.retention.ms", "-2"), ("local.retention.bytes", "1000")]);
    node.append(10);
    node.pass(TIERING_MS);
    assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12], (0, 12)));
}

#[test]
fn timestamps_in_the_future_keep_segments_on_the_disk_and_cause_one_warning() {
    let mut node = Tiered::new(PLAIN, &[("message.timestamp.after.max.ms", "172800000")]);
    node.tier(3);
    let batch = batch_at(node.sim.now.wall_ms + DAY_MS, BatchOptions::default(), &["tomorrow"]);
    let response = node.call(9, &produce("t", &[(0, batch)]));
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    node.append(4);
    node.pass(TIERING_MS);
    assert_eq!((node.segments(), node.starts()), (vec![0, 6], (0, 6)));
    let log = node.log();
    assert_eq!(log.matches("t-0 has records with timestamps in the future").count(), 1, "{log}");
}

#[test]
fn an_open_transaction_delays_the_copies() {
    let mut node = Tiered::new(PLAIN, &[]);
    node.append(3);
    node.send(
        0,
        BatchOptions {
            producer_id: 7,
            producer_epoch: 0,
            base_sequence: 0,
            transactional: true,
            ..Default::default()
        },
    );
    node.append(6);
    node.pass(TIERING_MS);
    assert_eq!((node.segments(), node.starts()), (vec![0], (0, 6)));
    assert!(failures_after(&mut node.sim, 16 * 60_000).is_empty());
    assert_fails(&mut node.sim, 20 * 60_000, "uploads: the segment of t-0 at offset 6 has not been copied");
    node.call(1, &marker(("t", 0), (7, 0), true));
    node.pass(TIERING_MS);
    assert_eq!(node.starts(), (0, 21));
    assert!(failures_after(&mut node.sim, 20 * 60_000).is_empty());
}

#[test]
fn a_segment_is_copied_when_it_has_either_lag() {
    let mut node = Tiered::new(PLAIN, &[("remote.copy.lag.ms", "8000"), ("remote.copy.lag.bytes", "1500")]);
    node.append(10);
    node.pass(6_000);
    assert_eq!(node.segments(), [0], "only the first one has enough bytes after it");
    node.pass(3_500);
    assert_eq!(node.segments(), [0, 6, 12]);
}

#[test]
fn with_the_largest_lag_segments_are_copied_when_local_retention_ends() {
    let mut node = Tiered::new(PLAIN, &[("remote.copy.lag.ms", "-1")]);
    node.append(10);
    node.pass(9_000);
    assert!(node.segments().is_empty());
    node.pass(TIERING_MS);
    assert_eq!(node.starts(), (0, 20));
}

#[test]
fn copies_keep_to_their_quota() {
    let mut node = Tiered::new(&[URL, ("remote.log.manager.copy.max.bytes.per.second", "200")], &[]);
    node.append(10);
    // A segment takes about four seconds.
    for (ms, count) in [(3_000, 1), (4_000, 2), (4_000, 3)] {
        node.pass(ms);
        assert_eq!(node.segments().len(), count);
    }
}

#[test]
fn without_copies_remote_records_are_still_read_and_expire() {
    let (mut node, _) = Tiered::with_remote_records(PLAIN);
    node.configure(&[("remote.log.copy.disable", "true"), ("local.retention.ms", "-2")]);
    node.append(10);
    node.pass(TIERING_MS);
    assert_eq!((node.segments().len(), node.starts(), node.read().len()), (4, (0, 20), 20 * 279));
    node.configure(&[("retention.ms", "25000")]);
    node.pass(3_000);
    assert_eq!((node.segments(), node.starts()), (vec![], (20, 20)));
    node.pass(TIERING_MS);
    assert_eq!(node.starts(), (40, 40));
}

#[test]
fn an_existing_topic_can_be_tiered() {
    let mut node = Tiered::new(PLAIN, &[("remote.storage.enable", "false")]);
    node.append(10);
    node.pass(TIERING_MS);
    assert_eq!((node.segments(), node.starts()), (vec![], (0, 0)));
    node.configure(&[("remote.storage.enable", "true")]);
    let written = node.tier(0);
    assert_eq!(node.read(), written);
}
