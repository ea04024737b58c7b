//! Several log directories: where partitions are, what the metadata says about it, and directories in the wrong place.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_log::disk::OpenMode;
use klamm_log::{Disk, LogDir, MetaProperties};
use klamm_node::StartFault;
use klamm_sim::calls::{create_topic, delete_topic, produce_to, read_all};
use klamm_sim::{Client, SimNode};

use crate::failing_disks::{fail, leaders};
use crate::restarts::fault_of;

/// Settings of a node with its metadata in `/data` and partitions in all three.
pub const THREE: (&str, &str) = ("log.dirs", "/data,/two,/three");

/// A formatted disk with three directories.
pub fn three(seed: u64) -> SimNode {
    let sim = SimNode::new(seed, &[THREE]);
    format(&sim, "/two", Uuid([2; 16]));
    format(&sim, "/three", Uuid([3; 16]));
    sim
}

pub fn format(sim: &SimNode, dir: &str, id: Uuid) {
    let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
    let properties = MetaProperties {
        version: 1,
        cluster_id: Some(sim.machine.cluster_id.clone()),
        node_id: Some(1),
        directory_id: (!id.is_zero()).then_some(id),
    };
    let dir = LogDir::open(disk.clone(), dir).expect("free");
    dir.write_meta_properties(&properties, 0).expect("written");
    disk.sync_dir(Path::new("/")).expect("synced");
}

/// Names of the directories in a log directory that hold files.
pub fn folders(sim: &SimNode, dir: &str) -> Vec<String> {
    let image = sim.machine.disk.image(Path::new(dir));
    let directory = |path: &PathBuf| {
        let inside = path.strip_prefix(dir).expect("an image holds what lies below");
        let mut parts = inside.components();
        let first = parts.next()?.as_os_str().to_string_lossy().into_owned();
        parts.next().map(|_| first)
    };
    let mut directories: Vec<String> = image.keys().filter_map(directory).collect();
    directories.dedup();
    directories
}

fn places(sim: &SimNode) -> Vec<Vec<String>> {
    let live = |dir| {
        let all = folders(sim, dir).into_iter();
        all.filter(|name| !name.starts_with("__cluster_metadata")).collect()
    };
    ["/data", "/two", "/three"].map(live).into()
}

#[test]
fn new_partitions_are_created_in_the_directory_with_the_fewest() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 4, &[]);
    create_topic(&mut sim, &mut client, "u", 2, &[]);
    let expected = [vec!["t-0", "t-3"], vec!["t-1", "u-0"], vec!["t-2", "u-1"]];
    assert_eq!(places(&sim), expected);
    for partition in 0..4 {
        assert_eq!(produce_to(&mut sim, &mut client, "t", partition, &["a"]), 0);
    }
    sim.stop();
    sim.start().expect("starts");
    assert_eq!(places(&sim), expected);
    sim.kill();
    sim.start().expect("starts after a kill");
    for partition in 0..4 {
        assert_eq!(read_all(&mut sim, &mut client, "t", partition), (0, vec![(0, "a".to_owned())]));
    }
}

#[test]
fn the_metadata_has_the_directory_of_each_replica() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    // A directory is moved by hand while the node is stopped.
    sim.stop();
    copy_folder(&sim, "/two/t-1", "/three/t-1");
    remove_folder(&sim, "/two/t-1");
    sim.start().expect("starts");
    assert_eq!(produce_to(&mut sim, &mut client, "t", 1, &["a"]), 0);
    // The controller only removes both leaders if it knows that both partitions are in the failed directory.
    fail(&mut sim, &mut client, "/three", "t", 2);
    assert_eq!(leaders(&mut sim, &mut client, "t"), [1, -1, -1]);
}

/// Copies the files of a directory, durably.
pub fn copy_folder(sim: &SimNode, from: &str, to: &str) {
    let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
    disk.create_dir(Path::new(to)).expect("made");
    for (path, bytes) in sim.machine.disk.image(Path::new(from)) {
        let path = Path::new(to).join(path.file_name().expect("a file has a name"));
        let file = disk.open(&path, OpenMode::CreateOrTruncate).expect("made");
        file.write_at(&bytes, 0).expect("written");
    }
    disk.file_system(Path::new("/")).expect("opened").expect("supported").sync().expect("synced");
}

pub fn remove_folder(sim: &SimNode, dir: &str) {
    let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
    for path in sim.machine.disk.image(Path::new(dir)).keys() {
        disk.remove_file(path).expect("there");
    }
    disk.remove_dir(Path::new(dir)).expect("empty");
    disk.file_system(Path::new("/")).expect("opened").expect("supported").sync().expect("synced");
}

#[test]
fn of_a_partition_in_two_directories_the_start_takes_the_one_that_the_metadata_names() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    sim.stop();
    // An older copy in a directory before the right one, and another in a later one.
    copy_folder(&sim, "/two/t-1", "/data/t-1");
    copy_folder(&sim, "/two/t-1", "/three/t-1");
    sim.start().expect("starts");
    assert_eq!(produce_to(&mut sim, &mut client, "t", 1, &["a"]), 0);
    assert!(folders(&sim, "/two").contains(&"t-1".to_owned()));
    for dir in ["/data", "/three"] {
        let names = folders(&sim, dir);
        assert!(names.iter().any(|name| name.starts_with("t-1.") && name.ends_with("-stray")), "{names:?}");
    }
    let events: Vec<String> = sim.node().take_log_events().iter().map(ToString::to_string).collect();
    assert!(events.iter().any(|line| line.starts_with("/data/t-1 is renamed to t-1.")), "{events:?}");
}

#[test]
fn a_partition_in_two_directories_of_which_the_metadata_names_neither_is_for_the_operator_to_decide() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    sim.stop();
    copy_folder(&sim, "/two/t-1", "/data/t-1");
    copy_folder(&sim, "/two/t-1", "/three/t-1");
    remove_folder(&sim, "/two/t-1");
    let fault = fault_of(&sim);
    assert!(matches!(&fault, StartFault::PartitionTwice { partition, .. } if partition.partition == 1));
    assert_eq!(fault.to_string(), "partition t-1 is in both /data and /three");
}

#[test]
fn folders_of_topics_that_were_deleted_meanwhile_are_set_aside() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    assert_eq!(produce_to(&mut sim, &mut client, "t", 1, &["a"]), 0);
    sim.stop();
    // The second disk is missing while the topic is deleted and created again.
    sim.set_overrides(&[("log.dirs", "/data,/three")]);
    sim.start().expect("starts without the directory");
    delete_topic(&mut sim, &mut client, "t");
    create_topic(&mut sim, &mut client, "t", 2, &[]);
    assert_eq!(produce_to(&mut sim, &mut client, "t", 1, &["b"]), 0);
    sim.stop();
    sim.set_overrides(&[THREE]);
    sim.start().expect("starts with it again");
    assert_eq!(read_all(&mut sim, &mut client, "t", 1), (0, vec![(0, "b".to_owned())]));
    let strays = folders(&sim, "/two");
    assert_eq!(strays.len(), 1, "{strays:?}");
    assert!(strays[0].starts_with("t-1.") && strays[0].ends_with("-stray"), "{strays:?}");
    let events: Vec<String> = sim.node().take_log_events().iter().map(ToString::to_string).collect();
    assert!(
        events.iter().any(|line| line.starts_with("/two/t-1 belongs to no partition of this broker")),
        "{events:?}"
    );
    // The next start does not change it.
    sim.stop();
    sim.start().expect("starts");
    assert_eq!(folders(&sim, "/two"), strays);
}

/// A running node with one record in the topic `t`.
fn with_one_record() -> SimNode {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 1, &[]);
    assert_eq!(produce_to(&mut sim, &mut client, "t", 0, &["a"]), 0);
    sim
}

fn assert_starts_with_record(sim: &mut SimNode) {
    sim.start().expect("starts");
    let mut client = Client::new(sim);
    assert_eq!(read_all(sim, &mut client, "t", 0), (0, vec![(0, "a".to_owned())]));
}

#[test]
fn a_lost_topic_id_is_restored_after_a_crash() {
    let path = Path::new("/data/t-0/partition.metadata");
    let mut sim = with_one_record();
    sim.advance(10_000);
    sim.background();
    for is_removed in [false, true] {
        sim.kill();
        match is_removed {
            true => sim.machine.disk.remove_file(path).expect("there"),
            false => sim.machine.disk.corrupt(path, Vec::clear),
        }
        assert_starts_with_record(&mut sim);
    }
}

#[test]
fn the_only_controller_refuses_a_metadata_log_that_is_damaged_after_a_crash() {
    let path = Path::new("/data/__cluster_metadata-0/00000000000000000000.log");
    let mut sim = with_one_record();
    sim.kill();
    let whole = sim.machine.disk.image(Path::new("/data"))[path].clone();
    // The length of the first batch, a batch in the middle, and the last one.
    for position in [9, whole.len() / 2, whole.len() - 1] {
        sim.machine.disk.corrupt(path, |bytes| bytes[position] ^= 1);
        assert!(fault_of(&sim).to_string().contains("00000000000000000000.log"), "{position}");
        sim.machine.disk.corrupt(path, |bytes| bytes[position] ^= 1);
    }
    sim.machine.disk.corrupt(&path.with_file_name("partition.metadata"), Vec::clear);
    sim.machine.disk.corrupt(path, |bytes| bytes.truncate(whole.len() / 2));
    assert!(fault_of(&sim).to_string().contains("00000000000000000000.log"));
    sim.machine.disk.corrupt(path, |bytes| *bytes = whole);
    assert_starts_with_record(&mut sim);
}

#[test]
fn missing_leader_epochs_are_rebuilt() {
    let path = Path::new("/data/t-0/leader-epoch-checkpoint");
    let mut sim = with_one_record();
    sim.stop();
    sim.machine.disk.remove_file(path).expect("there");
    assert_starts_with_record(&mut sim);
    sim.stop();
    let epochs = String::from_utf8(sim.machine.disk.image(Path::new("/data"))[path].clone()).expect("text");
    assert_eq!(epochs.lines().nth(2), Some("0 0"));
}

#[test]
fn a_new_folder_without_its_topic_id_is_set_aside() {
    let mut sim = with_one_record();
    sim.kill();
    let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
    disk.remove_file(Path::new("/data/t-0/partition.metadata")).expect("there");
    sim.start().expect("starts");
    assert!(folders(&sim, "/data").iter().any(|name| name.ends_with("-stray")));
}

#[test]
fn a_damaged_topic_id_stops_the_start_with_the_name_of_the_file() {
    let mut sim = with_one_record();
    sim.stop();
    let path = Path::new("/data/t-0/partition.metadata");
    let whole = sim.machine.disk.image(Path::new("/data"))[path].clone();
    let (mut not_text, mut other_id) = (whole.clone(), whole.clone());
    not_text[20] ^= 0x80;
    other_id[25] = if whole[25] == b'A' { b'B' } else { b'A' };
    for damaged in [not_text, other_id, Vec::new(), vec![0; whole.len()]] {
        sim.machine.disk.corrupt(path, |bytes| *bytes = damaged);
        let fault = fault_of(&sim).to_string();
        let line = String::from_utf8_lossy(&whole[11..]);
        assert!(fault.contains("/data/t-0/partition.metadata") && fault.contains(&*line), "{fault}");
    }
    sim.machine.disk.corrupt(path, |bytes| *bytes = whole);
    assert_starts_with_record(&mut sim);
}

#[test]
fn a_log_start_behind_the_end_of_a_complete_log_is_ignored() {
    let mut sim = with_one_record();
    sim.stop();
    let path = Path::new("/data/log-start-offset-checkpoint");
    sim.machine.disk.corrupt(path, |bytes| *bytes = b"0\n1\nt 0 900\n".into());
    for _ in 0..2 {
        assert_starts_with_record(&mut sim);
        sim.power_cut();
    }
}

#[test]
fn a_directory_without_an_id_gets_one_and_keeps_it() {
    let mut sim = SimNode::new(1, &[("log.dirs", "/data,/two")]);
    format(&sim, "/two", Uuid::ZERO);
    let id = |sim: &SimNode| {
        let image = sim.machine.disk.image(Path::new("/two"));
        let text = String::from_utf8_lossy(&image[Path::new("/two/meta.properties")]).into_owned();
        text.lines().find(|line| line.starts_with("directory.id=")).map(str::to_owned)
    };
    sim.start().expect("starts");
    let given = id(&sim);
    assert!(given.is_some());
    sim.power_cut();
    sim.start().expect("starts");
    assert_eq!(id(&sim), given);
}

#[test]
fn contradictory_directories_are_refused_and_nothing_is_written() {
    let refused = |dirs: &str, prepare: fn(&SimNode)| {
        let sim = SimNode::new(1, &[("log.dirs", dirs)]);
        prepare(&sim);
        let before = sim.machine.disk.image(Path::new("/"));
        let fault = fault_of(&sim);
        let mut after = sim.machine.disk.image(Path::new("/"));
        after.retain(|path, _| !path.ends_with(".lock") || before.contains_key(path));
        assert_eq!(after, before, "{fault}");
        fault
    };
    let fault = refused("/data,/absent", |_| {});
    assert!(matches!(fault, StartFault::Unformatted { .. }), "{fault}");
    let fault = refused("/data,/data/", |_| {});
    assert!(matches!(fault, StartFault::NamedTwice { .. }), "{fault}");
    let fault = refused("/data,/two", |sim| {
        format(sim, "/two", Uuid([2; 16]));
        let disk: Arc<dyn Disk> = Arc::new(sim.machine.disk.clone());
        disk.create_dir(Path::new("/two/__cluster_metadata-0")).expect("made");
    });
    assert!(matches!(fault, StartFault::MetadataElsewhere { .. }), "{fault}");
    let fault = refused("/data,/two,/three", |sim| {
        format(sim, "/two", Uuid([2; 16]));
        format(sim, "/three", Uuid([2; 16]));
    });
    assert!(matches!(fault, StartFault::DuplicateDirectoryId { .. }), "{fault}");
}

#[test]
fn metadata_may_have_a_directory_of_its_own() {
    let mut sim = SimNode::new(1, &[("metadata.log.dir", "/data"), ("log.dirs", "/two")]);
    format(&sim, "/two", Uuid([2; 16]));
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 1, &[]);
    sim.stop();
    let has_marker = |dir: &str| {
        let marker = Path::new(dir).join(".kafka_cleanshutdown");
        sim.machine.disk.image(Path::new(dir)).contains_key(&marker)
    };
    assert!(has_marker("/two") && !has_marker("/data"));
    assert_eq!(folders(&sim, "/two"), ["t-0"]);
}

#[test]
fn a_cordoned_directory_gets_no_new_partitions() {
    let mut sim = three(1);
    sim.set_overrides(&[THREE, ("cordoned.log.dirs", "/data,/three")]);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 2, &[]);
    assert_eq!(places(&sim), [vec![], vec!["t-0", "t-1"], vec![]] as [Vec<&str>; 3]);
}

#[test]
fn the_only_controller_does_not_begin_a_new_cluster_over_its_partitions() {
    let klamm_sim::Script { mut sim, .. } = klamm_sim::Script::with_configs("t", 1, &[]);
    sim.kill();
    let disk = sim.machine.disk.clone();
    let files = disk.image(Path::new("/data/__cluster_metadata-0")).into_keys();
    files
        .filter(|file| file.extension().is_some_and(|it| it == "log"))
        .for_each(|file| disk.remove_file(&file).unwrap());
    assert!(fault_of(&sim).to_string().contains("it ends too early"));
    disk.remove_file(Path::new("/data/__cluster_metadata-0/klamm-synced-end")).unwrap();
    let fault = sim.start().expect_err("the topic would be unknown").to_string();
    assert!(fault.contains("although this node has partitions"), "{fault}");
}
