//! Everything that deletes remote segments.

use klamm_base::ErrorCode;
use klamm_remote::METADATA_TOPIC;
use klamm_sim::calls::{create_topic, delete_topic};
use klamm_sim::store::{LATE_MS, Mishap};

use super::{GRACE_MS, LOCAL, PLAIN, TIERING_MS, TOPIC, Tiered};

#[test]
fn remote_segments_expire_by_their_age() {
    let mut node = Tiered::new(PLAIN, &[("retention.ms", "40000")]);
    node.tier(6);
    node.tier(3);
    assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12], (0, 18)));
    node.pass(12_000);
    assert_eq!((node.segments(), node.starts()), (vec![12], (12, 18)));
    assert_eq!(node.fetch(11).error_code, ErrorCode::OffsetOutOfRange.code());
    node.pass(TIERING_MS);
    assert_eq!((node.sim.store.objects.len(), node.starts()), (0, (18, 18)));
    node.pass(GRACE_MS);
    assert_eq!(node.events(), 3 * 4, "each segment has had all four states");
}

#[test]
fn retention_by_size_counts_segments_in_both_tiers_once() {
    let mut node = Tiered::new(PLAIN, &[("retention.bytes", "2790")]);
    node.append(10);
    node.pass(5_000);
    assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12], (0, 0)));
    node.pass(TIERING_MS);
    node.append(2);
    node.pass(2_000);
    assert_eq!(node.starts(), (0, 20), "the excess is smaller than a segment");
    node.append(1);
    node.pass(2_000);
    assert_eq!((node.segments(), node.starts()), (vec![6, 12, 18], (6, 20)));
}

#[test]
fn delete_records_deletes_the_segments_below_the_new_start() {
    for layout in [PLAIN, LOCAL] {
        let (mut node, written) = Tiered::with_remote_records(layout);
        node.delete_records(9);
        assert_eq!(node.fetch(8).error_code, ErrorCode::OffsetOutOfRange.code());
        node.pass(2_000);
        assert_eq!((node.segments(), node.starts()), (vec![6, 12, 18], (9, 20)));
        assert_eq!(node.read(), written[4 * 279..]);
        node.append(2);
        node.delete_records(22);
        node.pass(2_000);
        assert_eq!((node.sim.store.objects.len(), node.starts()), (0, (22, 22)));
        let written = node.tier(1);
        assert_eq!(node.read(), written);
    }
}

#[test]
fn switching_off_gives_up_the_remote_records_and_tiering_can_begin_again() {
    for pause_ms in [0, 2_000, GRACE_MS] {
        let (mut node, _) = Tiered::with_remote_records(PLAIN);
        node.append(7);
        node.pass(2_000);
        assert_eq!((node.segments().len(), node.starts()), (6, (0, 20)));
        node.configure(&[("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")]);
        node.pass(pause_ms);
        assert_eq!(node.starts(), (20, 20));
        assert!(pause_ms == 0 || node.sim.store.objects.is_empty());
        node.configure(&[("remote.storage.enable", "true")]);
        let written = node.tier(1);
        node.pass(GRACE_MS);
        assert_eq!((node.segments().first(), node.starts()), (Some(&20), (20, 36)));
        assert_eq!(node.read(), written);
    }
}

#[test]
fn the_segments_of_a_deleted_topic_are_deleted_and_not_those_of_its_successor() {
    let (mut node, _) = Tiered::with_remote_records(PLAIN);
    delete_topic(&mut node.sim, &mut node.client, "t");
    create_topic(&mut node.sim, &mut node.client, "t", 1, TOPIC);
    node.pass(1_000);
    assert_eq!(node.sim.store.objects.len(), 0);
    let written = node.tier(4);
    node.pass(2 * GRACE_MS);
    assert_eq!((node.segments(), node.read()), (vec![0, 6], written));
}

#[test]
fn the_segments_of_a_deleted_topic_are_deleted_when_the_store_works_again() {
    for restarts in [false, true] {
        let (mut node, _) = Tiered::with_remote_records(PLAIN);
        node.sim.store.faults.always = Some(Mishap::Outage);
        delete_topic(&mut node.sim, &mut node.client, "t");
        node.pass(5_000);
        assert!(node.log().contains("cannot delete remote segments of t-0"));
        if restarts {
            node.sim.kill();
            node.start();
        }
        node.sim.store.faults.always = None;
        assert_eq!(node.segments().len(), 4);
        node.pass(if restarts { 190_000 } else { 2_000 });
        assert_eq!(node.sim.store.objects.len(), 0);
    }
}

#[test]
fn an_object_that_lands_after_its_deletion_is_deleted_again() {
    let mut node = Tiered::new(PLAIN, &[]);
    node.sim.store.faults.always = Some(Mishap::LatePut);
    node.append(4);
    node.pass(5_000);
    node.sim.store.faults.always = None;
    delete_topic(&mut node.sim, &mut node.client, "t");
    node.pass(1_000);
    assert!(node.sim.store.counts.deletes > 0);
    node.pass(LATE_MS);
    assert_eq!(node.segments(), [0]);
    node.pass(GRACE_MS);
    assert_eq!(node.sim.store.objects.len(), 0);
}

#[test]
fn an_abandoned_upload_that_cannot_be_deleted_stops_no_copies() {
    let mut node = Tiered::new(PLAIN, &[]);
    node.sim.store.faults.spares_owners = true;
    node.sim.store.faults.always = Some(Mishap::Outage);
    node.append(4);
    node.pass(2_000);
    node.sim.store.faults.always = Some(Mishap::RefusedDelete);
    node.configure(&[("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")]);
    node.pass(2_000);
    node.configure(&[("remote.storage.enable", "true")]);
    let written = node.tier(1);
    node.sim.store.faults.always = None;
    node.pass(2 * GRACE_MS);
    assert_eq!((node.segments(), node.read()), (vec![0, 6], written));
}

#[test]
fn an_empty_metadata_topic_deletes_nothing_and_raises_no_log_start() {
    let (mut node, _) = Tiered::with_remote_records(PLAIN);
    delete_topic(&mut node.sim, &mut node.client, METADATA_TOPIC);
    node.append(4);
    node.pass(2 * GRACE_MS);
    assert_eq!((node.segments(), node.starts()), (vec![0, 6, 12, 18, 20, 26], (0, 28)));
    assert_eq!(node.fetch(0).error_code, ErrorCode::ReplicaNotAvailable.code());
    assert!(node.log().contains("offsets 0 to 19 of t-0 are not on this disk"));
    // As the log line advises.
    node.delete_records(20);
    assert_eq!(node.read().len(), 4 * 279);
}
