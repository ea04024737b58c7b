//! Starts and stops, and the files that they leave.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::rng::SeededRng;
use klamm_log::{Disk, LogDir, MetaProperties};
use klamm_metadata::VersionedRecord;
use klamm_metadata::batch::{Stamp, encode_data};
use klamm_metadata::records::ConfigRecord;
use klamm_node::{Node, NodeOptions, Phase, StartFault, Workers};
use klamm_records::BatchHeader;
use klamm_sim::Script;
use klamm_sim::calls::{create_topic, produce_to, read_all};
use klamm_sim::machine::DIR;
use klamm_sim::requests::{batch, fetch, produce, records};
use klamm_sim::{Client, SimNode};

#[test]
fn everything_survives_a_stop_a_kill_and_a_start() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    script.sim.start().expect("starts after a stop");
    script.produce(&produce("t", &[(0, batch(&["b"]))]));
    script.sim.kill();
    script.sim.start().expect("starts after a kill");
    let response = script.fetch(&fetch("t", &[(0, 0)]));
    assert_eq!(records(&response.responses[0].partitions[0].records), [(0, "a".into()), (1, "b".into())]);
}

#[test]
fn a_stop_writes_the_marker_and_a_start_removes_it() {
    let mut sim = SimNode::started(1, &[]);
    let marker = Path::new(DIR).join(".kafka_cleanshutdown");
    assert!(!sim.machine.disk.image(Path::new(DIR)).contains_key(&marker));
    sim.stop();
    assert!(sim.machine.disk.image(Path::new(DIR)).contains_key(&marker));
    sim.start().expect("starts");
    assert!(!sim.machine.disk.image(Path::new(DIR)).contains_key(&marker));
}

/// Opens a node on the disk of `sim`, and stops it when `is_ready`.
fn open_and_stop(sim: &mut SimNode, is_ready: impl Fn(&Node) -> bool) {
    sim.machine.start(SeededRng::new(7), sim.now).unwrap_or_else(|fault| panic!("{fault}"));
    let node = sim.node().clone();
    while !is_ready(&node) {
        assert!(node.phase() < Phase::Unfencing, "the node starts");
        node.advance(sim.now);
        sim.write();
        node.background_turn(sim.now);
        sim.now.mono = node.next_deadline().max(sim.now.mono);
    }
    sim.machine.stop(sim.now).unwrap_or_else(|fault| panic!("{fault}"));
}

/// The checkpoints and the clean-shutdown marker.
fn offset_files(sim: &SimNode) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = sim.machine.disk.image(Path::new(DIR));
    files.retain(|path, _| path.to_string_lossy().contains("-checkpoint") || path.ends_with(MARKER));
    files.retain(|path, _| path.parent() == Some(Path::new(DIR)));
    files
}

const MARKER: &str = ".kafka_cleanshutdown";

/// As when the controller does not respond: a start has removed the marker, and knows no partition yet.
#[test]
fn a_stop_before_the_logs_are_open_leaves_marker_and_checkpoints() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    let files = offset_files(&script.sim);
    assert_eq!(files.len(), 4, "{:?}", Vec::from_iter(files.keys()));
    open_and_stop(&mut script.sim, |_| true);
    assert_eq!(offset_files(&script.sim), files);
}

#[test]
fn a_broker_with_a_tiered_topic_is_refused_and_leaves_its_files_to_kafka() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    let files = offset_files(&script.sim);
    // The record that another controller writes; without a store, this one refuses the setting.
    let log = Path::new(DIR).join("__cluster_metadata-0/00000000000000000000.log");
    script.sim.machine.disk.corrupt(&log, |bytes| {
        let (mut position, mut stamp) = (0, Stamp { base_offset: 0, epoch: 0, append_time_ms: 0 });
        while let Ok(header) = BatchHeader::parse(&bytes[position..]) {
            position += header.size_in_bytes();
            (stamp.base_offset, stamp.epoch) = (header.last_offset() + 1, header.partition_leader_epoch);
        }
        let (name, value) = ("remote.storage.enable".into(), Some("true".into()));
        let record = ConfigRecord { resource_type: 2, resource_name: "t".into(), name, value };
        bytes.extend(encode_data(stamp, &[VersionedRecord::new(record, 0)]));
    });
    assert!(matches!(fault_of(&script.sim), StartFault::Tiered(_)));
    // The marker has the epoch of the last registration.
    let after = offset_files(&script.sim);
    assert!(files.iter().all(|(path, bytes)| after[path] == *bytes || path.ends_with(MARKER)));
}

#[test]
fn a_broker_that_cannot_open_its_logs_leaves_no_marker() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    let files = offset_files(&script.sim);
    let metadata = Path::new(DIR).join("t-0/partition.metadata");
    script.sim.machine.disk.corrupt(&metadata, |bytes| {
        *bytes = format!("version: 0\ntopic_id: {}", "?".repeat(22)).into_bytes();
    });
    open_and_stop(&mut script.sim, |node| node.take_start_fault().is_some());
    let after = offset_files(&script.sim);
    assert!(!after.keys().any(|path| path.ends_with(MARKER)));
    assert!(after.iter().all(|(path, bytes)| files[path] == *bytes), "the checkpoints are the same");
}

#[test]
fn the_broker_serves_after_a_minute_without_requests() {
    let mut script = Script::with_topic("t", 1);
    script.sim.advance(60_000);
    script.sim.background();
    let response = script.produce(&produce("t", &[(0, batch(&["a"]))]));
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[test]
fn checkpoints_are_written_periodically() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a", "b"]))]));
    script.sim.advance(120_000);
    script.sim.background();
    let image = script.sim.machine.disk.image(Path::new(DIR));
    let text = String::from_utf8(image[&Path::new(DIR).join("replication-offset-checkpoint")].clone());
    assert_eq!(text.as_deref(), Ok("0\n1\nt 0 2\n"));
}

#[test]
fn a_deleted_topic_is_removed_and_a_new_one_of_its_name_is_empty() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.delete_topic("t");
    let directories = |sim: &SimNode| {
        let image = sim.machine.disk.image(Path::new(DIR));
        image.keys().filter(|path| path.to_string_lossy().contains("/t-0")).count()
    };
    assert!(directories(&script.sim) > 0, "renamed, not removed yet");
    script.sim.advance(61_000);
    script.sim.background();
    assert_eq!(directories(&script.sim), 0);
    create_topic(&mut script.sim, &mut script.client, "t", 1, &[]);
    let response = script.produce(&produce("t", &[(0, batch(&["b"]))]));
    assert_eq!(response.responses[0].partition_responses[0].base_offset, 0);
}

#[test]
fn leader_epochs_grow_by_two_with_each_start() {
    let mut script = Script::with_topic("t", 1);
    for _ in 0..2 {
        script.produce(&produce("t", &[(0, batch(&["a"]))]));
        script.sim.kill();
        script.sim.start().expect("starts");
    }
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    let image = script.sim.machine.disk.image(Path::new(DIR));
    let text = String::from_utf8(image[&Path::new(DIR).join("t-0/leader-epoch-checkpoint")].clone());
    assert_eq!(text.as_deref(), Ok("0\n3\n0 0\n2 1\n4 2\n"));
}

#[test]
fn a_directory_of_another_topic_id_is_set_aside_and_kept() {
    let mut script = Script::with_topic("t", 1);
    script.produce(&produce("t", &[(0, batch(&["a"]))]));
    script.sim.stop();
    let other = klamm_base::Uuid([9; 16]);
    script.sim.machine.disk.corrupt(&Path::new(DIR).join("t-0/partition.metadata"), |bytes| {
        *bytes = format!("version: 0\ntopic_id: {other}").into_bytes();
    });
    script.sim.start().expect("starts");
    let image = script.sim.machine.disk.image(Path::new(DIR));
    let stray = image.keys().find(|path| path.to_string_lossy().contains("-stray/00000000000000000000.log"));
    assert!(stray.is_some_and(|path| !image[path].is_empty()), "the records are still there");
    let response = script.produce(&produce("t", &[(0, batch(&["b"]))]));
    assert_eq!(response.responses[0].partition_responses[0].base_offset, 0);
}

/// The fault of a start on the disk of `sim`.
pub fn fault_of(sim: &SimNode) -> StartFault {
    match sim.another_process().start() {
        Err(fault) => fault,
        Ok(()) => panic!("the node starts"),
    }
}

#[test]
fn each_refused_start_has_its_own_fault() {
    let sim = SimNode::started(1, &[]);
    assert!(matches!(fault_of(&sim), StartFault::Locked { .. }));

    let sim = SimNode::new(1, &[("node.id", "2"), ("controller.quorum.voters", "2@localhost:9093")]);
    let fault = fault_of(&sim);
    assert!(matches!(fault, StartFault::WrongNodeId { configured: 2, found: 1, .. }), "{fault}");

    let sim = SimNode::new(1, &[("log.dirs", "/data,/other")]);
    assert!(matches!(fault_of(&sim), StartFault::Unformatted { dir } if dir == Path::new("/other")));

    let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
    let other = MetaProperties {
        version: 1,
        cluster_id: Some("another".to_owned()),
        node_id: Some(1),
        directory_id: Some(klamm_base::Uuid([7; 16])),
    };
    let dir = LogDir::open(disk, "/other").expect("free");
    dir.write_meta_properties(&other, 0).expect("written");
    drop(dir);
    assert!(matches!(fault_of(&sim), StartFault::WrongClusterId { found, .. } if found == "another"));

    let sim = SimNode::new(1, &[]);
    let meta_properties = Path::new(DIR).join("meta.properties");
    sim.machine.disk.corrupt(&meta_properties, |bytes| bytes.truncate(10));
    assert!(matches!(fault_of(&sim), StartFault::Unidentified { .. }));
    sim.machine.disk.corrupt(&meta_properties, |bytes| *bytes = b"version=1\ndirectory.id=no id\n".to_vec());
    assert!(matches!(fault_of(&sim), StartFault::Unreadable { .. }));
}

#[test]
fn a_failed_start_unlocks_the_directories() {
    let mut sim = SimNode::new(1, &[("log.dirs", "/data,/other")]);
    assert!(matches!(fault_of(&sim), StartFault::Unformatted { .. }));
    sim.set_overrides(&[]);
    sim.start().expect("the lock was given back");
}

/// Real threads, in the requested number.
struct Threads;

impl Workers for Threads {
    fn run(&self, threads: usize, work: &(dyn Fn() + Sync)) {
        assert_eq!(threads, 3);
        std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    }
}

#[test]
fn several_threads_open_all_logs() {
    let mut sim = SimNode::started(1, &[("num.recovery.threads.per.data.dir", "3")]);
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 60, &[]);
    for partition in 0..60 {
        assert_eq!(produce_to(&mut sim, &mut client, "t", partition, &["a"]), 0);
    }
    sim.kill();
    let options = NodeOptions {
        audit: Default::default(),
        disk: Arc::new(sim.machine.disk.clone()),
        settings: sim.machine.settings.clone(),
        rng: Box::new(SeededRng::new(1)),
        workers: Box::new(Threads),
        clock: Box::new(sim.machine.clock()),
        now: sim.now,
    };
    let node = Node::open(options).unwrap_or_else(|fault| panic!("{fault}"));
    node.stop(sim.now).expect("stops");
    drop(node);
    sim.start().expect("starts");
    for partition in 0..60 {
        assert_eq!(read_all(&mut sim, &mut client, "t", partition), (0, vec![(0, "a".to_owned())]));
    }
}
