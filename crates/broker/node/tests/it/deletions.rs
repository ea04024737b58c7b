//! Topics that go and come again under the same name, with a crash at any point between: nothing of the old one is ever
//! seen in the new one, nothing acknowledged of the new one is lost, and nothing of the old one stays for ever.

use std::path::Path;

use klamm_log::disk::sim::{Loss, SimDisk};
use klamm_sim::calls::{create_topic, delete_records, delete_topic, produce_to, read_all};
use klamm_sim::{Client, SimNode};

use crate::directories::{THREE, folders, three};

/// Acknowledgements mean "on the disk", and rolls come soon.
const SYNCED: [(&str, &str); 2] = [("flush.messages", "1"), ("internal.segment.bytes", "300")];

/// What is known when a crash comes.
#[derive(Clone, Copy)]
enum Phase {
    /// The old topic with two records stands.
    Old,
    /// Its deletion was asked for, not answered yet.
    Deleting,
    Deleted,
    /// The new one was asked for, not answered yet.
    Creating,
    /// It stands with this many acknowledged records; one more may be on its way.
    New(usize),
}

fn start_on(disk: SimDisk, like: &SimNode) -> (SimNode, Client) {
    let mut sim = SimNode::new(9, &[THREE, ("metadata.max.idle.interval.ms", "20000")]);
    sim.machine.disk = disk;
    sim.now = like.now;
    sim.start().expect("starts after a power cut");
    let client = Client::new(&sim);
    (sim, client)
}

/// Starts on what a crash has left, and looks.
fn check(disk: SimDisk, like: &SimNode, phase: Phase, at: &str) {
    let (mut sim, mut client) = start_on(disk, like);
    let (error, records) = read_all(&mut sim, &mut client, "t", 0);
    let is_old = records.iter().any(|(_, value)| value.starts_with("old"));
    let is_new = records.iter().any(|(_, value)| value.starts_with("new"));
    assert!(!(is_old && is_new), "{at}: {records:?}");
    match phase {
        Phase::Old => assert_eq!(records.len(), 2, "{at}"),
        Phase::Deleting => assert!(error != 0 || records.len() == 2, "{at}: {records:?}"),
        Phase::Deleted => assert_ne!(error, 0, "{at}"),
        Phase::Creating => assert!(error != 0 || records.is_empty(), "{at}: {records:?}"),
        Phase::New(acknowledged) => {
            assert!(error == 0 && !is_old, "{at}: {error} {records:?}");
            assert!(records.len() >= acknowledged, "{at}: {} of {acknowledged}", records.len());
        }
    }
    // Deleted topics are removed, even after an interruption.
    sim.advance(61_000);
    sim.background();
    let all = ["/data", "/two", "/three"].map(|dir| folders(&sim, dir)).concat();
    assert!(!all.iter().any(|name| name.ends_with("-delete")), "{at}: {all:?}");
}

#[test]
fn a_crash_does_not_mix_a_deleted_topic_with_a_new_one_of_the_same_name() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 1, &SYNCED);
    for value in ["old 0", "old 1"] {
        assert_eq!(produce_to(&mut sim, &mut client, "t", 0, &[value]), 0);
    }
    // The old offsets are in every checkpoint.
    sim.background();
    sim.advance(61_000);
    sim.background();
    sim.machine.disk.record_crashes();
    let mut points = 0;
    let mut crash = |sim: &SimNode, while_doing: Phase, done: Phase| {
        let crashes = sim.machine.disk.take_crashes();
        let last = crashes.len();
        for (at, disk) in crashes.into_iter().enumerate() {
            let loss = [Loss::Everything, Loss::Names, Loss::Mixed][at % 3];
            disk.power_cut_losing(loss, at as u64);
            check(disk, sim, while_doing, &format!("{at} of {last}, {loss:?}"));
            points += 1;
        }
        let disk = sim.machine.disk.fork();
        disk.power_cut_losing(Loss::Everything, 1);
        check(disk, sim, done, "afterwards");
    };
    crash(&sim, Phase::Old, Phase::Old);
    delete_topic(&mut sim, &mut client, "t");
    crash(&sim, Phase::Deleting, Phase::Deleted);
    create_topic(&mut sim, &mut client, "t", 1, &SYNCED);
    crash(&sim, Phase::Creating, Phase::New(0));
    for round in 0..4 {
        assert_eq!(produce_to(&mut sim, &mut client, "t", 0, &[&format!("new {round}")]), 0);
        sim.background();
        crash(&sim, Phase::New(round), Phase::New(round + 1));
    }
    sim.advance(61_000);
    sim.background();
    crash(&sim, Phase::New(4), Phase::New(4));
    assert!(points > 100, "{points} points");
    assert!(
        sim.machine
            .disk
            .image(Path::new("/data"))
            .keys()
            .any(|path| path.ends_with("t-0/partition.metadata"))
    );
}

#[test]
fn many_folders_are_deleted_one_after_the_other() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 100, &[]);
    delete_topic(&mut sim, &mut client, "t");
    let left = |sim: &SimNode| {
        let all = ["/data", "/two", "/three"].map(|dir| folders(sim, dir)).concat();
        all.iter().filter(|name| name.ends_with("-delete")).count()
    };
    assert_eq!(left(&sim), 100);
    let mut seen = Vec::new();
    for wait_ms in [60_000, 10, 9, 1] {
        sim.advance(wait_ms);
        sim.background();
        seen.push(left(&sim));
    }
    assert_eq!(seen, [90, 80, 80, 70]);
}

#[test]
fn a_stop_removes_deleted_topics_before_deleted_segments() {
    let mut sim = SimNode::started(1, &[]);
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "trimmed", 20, &SYNCED);
    create_topic(&mut sim, &mut client, "t", 1, &[]);
    for partition in 0..20 {
        for _ in 0..2 {
            assert_eq!(produce_to(&mut sim, &mut client, "trimmed", partition, &[&"x".repeat(150)]), 0);
        }
        assert_eq!(delete_records(&mut sim, &mut client, "trimmed", partition, 1), 1);
    }
    let count = |sim: &SimNode, suffix: &str| {
        let files = sim.machine.disk.image(Path::new("/data"));
        files.keys().filter(|path| path.to_string_lossy().contains(suffix)).count()
    };
    sim.advance(31_000);
    sim.background();
    delete_topic(&mut sim, &mut client, "t");
    sim.stop();
    assert!(count(&sim, ".log.deleted") > 0 && count(&sim, "-delete/") == 0);
}
