//! Tiered logs that are opened again, moved, or have lost files.

use std::path::Path;

use klamm_base::{ErrorCode, TopicIdPartition, Uuid};
use klamm_log::Disk;
use klamm_log::disk::sim::Faults;
use klamm_log::files::log_files::{read_file, write_file};
use klamm_node::StartFault;
use klamm_records::BatchOptions;
use klamm_remote::METADATA_TOPIC;
use klamm_remote::catalogue::snapshot::Snapshot;
use klamm_sim::SimNode;
use klamm_sim::calls::{create_topic, delete_records};
use klamm_wire::AlterReplicaLogDirsRequest;
use klamm_wire::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirTopic};

use super::{BROKER, LATEST, PLAIN, TIERING_MS, Tiered, URL, merged};
use crate::directories::{THREE, folders, three};

fn idempotent(base_sequence: i32) -> BatchOptions {
    BatchOptions { producer_id: 7, producer_epoch: 0, base_sequence, ..BatchOptions::default() }
}

/// Checks that the log knows the batch that `idempotent(0)` has sent to offset 0.
fn check_producer(node: &mut Tiered) {
    assert_eq!(node.send(0, idempotent(0)), (ErrorCode::None, 0));
    assert_eq!(node.send(0, idempotent(4)).0, ErrorCode::OutOfOrderSequenceNumber);
}

fn remove_files(node: &Tiered, is_removed: impl Fn(&Path) -> bool) {
    let disk = &node.sim.machine.disk;
    let files = disk.image(Path::new("/data/t-0")).into_keys();
    files.filter(|path| is_removed(path)).for_each(|path| disk.remove_file(&path).unwrap());
}

#[test]
fn the_log_start_and_the_producers_survive_every_end_of_the_process() {
    for end in [SimNode::stop, SimNode::kill, SimNode::power_cut] {
        let mut node = Tiered::new(PLAIN, &[]);
        node.send(0, idempotent(0));
        let written = node.tier(9);
        for start in [0, 8] {
            node.delete_records(start);
            end(&mut node.sim);
            node.start();
            assert_eq!(node.starts(), (start, 20));
            node.pass(3_000);
            assert_eq!(
                (node.starts(), node.read()),
                ((start, 20), written[start as usize / 2 * 279..].to_vec())
            );
            check_producer(&mut node);
        }
        assert_eq!(node.segments(), [6, 12, 18], "nothing is copied twice");
    }
}

#[test]
fn a_start_continues_after_the_snapshot_of_the_catalogue_unless_later_records_are_lost() {
    let mut node = Tiered::new(PLAIN, &[]);
    let written = node.tier(60);
    // Only the snapshot has these records now.
    delete_records(&mut node.sim, &mut node.client, METADATA_TOPIC, 0, 30);
    node.sim.kill();
    node.start();
    node.pass(1_000);
    assert_eq!(node.read(), written);
    assert_eq!(node.log().matches("has lost offsets 0 to 29").count(), 1);
    create_topic(&mut node.sim, &mut node.client, "klamm-remote-catalogue", 1, &[]);
    // These records are lost before the next start reads them, and could have deleted any segment.
    delete_records(&mut node.sim, &mut node.client, METADATA_TOPIC, 0, 40);
    node.sim.kill();
    node.start();
    node.pass(1_000);
    assert_eq!(node.fetch(0).error_code, ErrorCode::ReplicaNotAvailable.code());
    assert!(node.log().contains("has lost offsets"));
}

#[test]
fn a_snapshot_that_is_damaged_or_does_not_fit_the_topic_is_not_used() {
    type Change = fn(Snapshot) -> Vec<u8>;
    let cases: [(Change, &str); 4] = [
        (|it| it.encode()[..30].to_vec(), "catalogue-0.snapshot is incomplete"),
        (|it| Snapshot { position: 1_000, ..it }.encode(), "has lost offsets"),
        (|it| Snapshot { last_epoch: 9, ..it }.encode(), "has a later leader epoch"),
        (|it| Snapshot { of: TopicIdPartition { topic_id: Uuid([7; 16]), ..it.of }, ..it }.encode(), ""),
    ];
    for (change, logged) in cases {
        let mut node = Tiered::new(PLAIN, &[]);
        let written = node.tier(60);
        node.sim.stop();
        let (disk, path) = (&node.sim.machine.disk, Path::new("/data/klamm-remote-catalogue-0.snapshot"));
        let snapshot = Snapshot::decode(&read_file(disk, path, 1 << 20).unwrap().unwrap()).unwrap();
        write_file(disk, path, &change(Snapshot { catalogue: Default::default(), ..snapshot }), true)
            .unwrap();
        node.start();
        node.pass(1_000);
        assert_eq!(node.read(), written, "{logged}");
        assert!(node.log().contains(logged), "{logged}");
    }
}

#[test]
fn a_full_disk_delays_the_snapshot_and_is_logged_once() {
    let mut node = Tiered::new(PLAIN, &[]);
    node.tier(60);
    node.sim.stop();
    let (disk, path) = (node.sim.machine.disk.clone(), Path::new("/data/klamm-remote-catalogue-0.snapshot"));
    let exists = || read_file(&disk, path, 1 << 20).unwrap().is_some();
    disk.remove_file(path).unwrap();
    disk.set_faults(Faults { space_left: Some(1 << 29), ..Faults::default() });
    node.start();
    node.pass(5_000);
    assert_eq!((node.log().matches("is written while /data is full").count(), exists()), (1, false));
    disk.set_faults(Faults::default());
    node.pass(5_000);
    assert!(exists());
}

#[test]
fn a_snapshot_on_a_disk_that_hangs_is_given_up() {
    // The first directory has only the snapshot.
    let dirs =
        [URL, ("log.dirs", "/two,/data"), ("metadata.log.dir", "/data"), ("cordoned.log.dirs", "/two")];
    let mut sim = three(1);
    sim.set_overrides(&merged(BROKER, &dirs));
    sim.start().expect("starts");
    let mut node = Tiered::on(sim, &[]);
    let written = node.tier(60);
    node.sim.stop();
    node.sim.machine.hanging = Some(0);
    node.start();
    let line = "/two/klamm-remote-catalogue-0.snapshot was not read within 10000 ms";
    node.pass(5_000);
    assert!(!node.log().contains(line));
    node.pass(7_000);
    assert_eq!(node.log().matches(line).count(), 1);
    assert_eq!(node.read(), written);
}

#[test]
fn a_power_cut_at_any_time_loses_no_record() {
    for tenths in (0..140).step_by(7) {
        let mut node = Tiered::new(PLAIN, &[("klamm.durability", "commit")]);
        node.sim.store.faults.delay_max_ms = 100;
        node.append(10);
        let written = node.read();
        node.pass(100 * tenths);
        node.sim.power_cut();
        node.start();
        node.sim.store.faults.delay_max_ms = 0;
        node.tier(0);
        assert_eq!(node.read(), written);
    }
}

#[test]
fn a_start_without_the_store_is_refused_and_changes_nothing() {
    let (mut node, written) = Tiered::with_remote_records(PLAIN);
    node.sim.stop();
    node.sim.set_overrides(&[]);
    assert!(matches!(node.sim.start(), Err(StartFault::Tiered(_))));
    node.sim.set_overrides(&merged(BROKER, PLAIN));
    node.start();
    assert_eq!((node.starts(), node.read()), ((0, 20), written));
}

#[test]
fn lost_leader_epochs_are_taken_from_the_remote_segments() {
    for local_batches in [0, 1] {
        let (mut node, _) = Tiered::with_remote_records(PLAIN);
        node.sim.stop();
        node.start();
        node.tier(4);
        node.append(local_batches);
        let written = node.read();
        node.sim.stop();
        remove_files(&node, |path| path.ends_with("leader-epoch-checkpoint"));
        node.start();
        node.pass(2_000);
        assert_eq!((node.starts(), node.read()), ((0, 28), written));
    }
}

#[test]
fn a_replica_that_has_lost_its_folder_continues_at_the_remote_end() {
    let mut node = Tiered::new(PLAIN, &[]);
    node.send(0, idempotent(0));
    let written = node.tier(9);
    node.append(1);
    node.sim.stop();
    remove_files(&node, |_| true);
    node.sim.machine.disk.remove_dir(Path::new("/data/t-0")).unwrap();
    node.sim.store.faults.always = Some(klamm_sim::store::Mishap::Outage);
    node.start();
    node.pass(2_000);
    assert_eq!(node.send(0, BatchOptions::default()).0, ErrorCode::NotLeaderOrFollower, "{}", node.log());
    node.sim.store.faults.always = None;
    node.pass(2_000);
    assert!(node.log().contains("the leader of t-0 has no records, so it continues after offsets 0 to 19"));
    assert_eq!((node.starts(), node.offset(LATEST), node.read()), ((0, 20), 20, written));
    check_producer(&mut node);
    let written = node.tier(1);
    assert_eq!((written.len(), node.read()), (11 * 279, written));
}

/// A node with three log directories, whose partition has the records from 3 to 19 in the store, and two on the disk.
fn before_move() -> (Tiered, Vec<u8>) {
    let mut sim = three(1);
    sim.set_overrides(&merged(BROKER, &[URL, THREE]));
    sim.start().expect("starts");
    let mut node = Tiered::on(sim, &[]);
    node.send(0, idempotent(0));
    node.tier(9);
    node.delete_records(3);
    node.append(1);
    let written = node.read();
    (node, written)
}

fn move_request() -> AlterReplicaLogDirsRequest {
    let topics = vec![AlterReplicaLogDirTopic { name: "t".to_owned(), partitions: vec![0] }];
    AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir { path: "/three".to_owned(), topics }],
        ..Default::default()
    }
}

#[test]
fn a_move_between_log_directories_copies_only_the_local_records() {
    let (mut node, written) = before_move();
    node.call(2, &move_request());
    node.pass(2_000);
    assert!(folders(&node.sim, "/three").contains(&"t-0".to_owned()));
    assert_eq!((node.starts(), node.read()), ((3, 20), written.clone()));
    check_producer(&mut node);
    node.sim.kill();
    node.start();
    node.pass(TIERING_MS);
    assert_eq!((node.starts(), node.read()), ((3, 22), written));
}

#[test]
fn a_crash_at_any_point_of_a_move_keeps_the_log_start() {
    let (mut node, _) = before_move();
    node.sim.machine.disk.record_crashes();
    node.call(2, &move_request());
    node.pass(100);
    let crashes = node.sim.machine.disk.take_crashes();
    assert!(crashes.len() > 20);
    for disk in crashes {
        disk.kill();
        let overrides = merged(BROKER, &[URL, THREE]);
        let mut sim = SimNode::on(disk, 1, &overrides, &node.sim.machine.cluster_id);
        sim.start().unwrap_or_else(|fault| panic!("{fault}"));
        let mut after = Tiered { client: klamm_sim::Client::new(&sim), sim };
        assert_eq!((after.starts().0, after.offset(LATEST)), (3, 22));
    }
}
