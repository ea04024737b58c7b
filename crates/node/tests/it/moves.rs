//! AlterReplicaLogDirs: partitions that move to another log directory.

use klamm_sim::calls::{create_topic, delete_topic, produce_to, read_all};
use klamm_sim::{Client, SimNode};
use klamm_wire::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use klamm_wire::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, ApiKey};

use crate::directories::{THREE, folders, three};

/// Error code of each partition.
fn alter(sim: &mut SimNode, client: &mut Client, path: &str, partitions: &[i32]) -> Vec<i16> {
    let topics = vec![AlterReplicaLogDirTopic { name: "t".to_owned(), partitions: partitions.to_vec() }];
    let request =
        AlterReplicaLogDirsRequest { dirs: vec![AlterReplicaLogDir { path: path.to_owned(), topics }] };
    let response: AlterReplicaLogDirsResponse = client.call(sim, ApiKey::AlterReplicaLogDirs, 2, &request);
    response.results.iter().flat_map(|topic| &topic.partitions).map(|it| it.error_code).collect()
}

/// Partitions 0 to 2 of `t` in `/data`, `/two` and `/three`, with a record each.
fn filled() -> (SimNode, Client) {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    for partition in 0..3 {
        assert_eq!(produce_to(&mut sim, &mut client, "t", partition, &["a"]), 0);
    }
    (sim, client)
}

/// Lets the background thread work at each of the next `steps` deadlines.
fn work(sim: &mut SimNode, steps: u32) {
    for _ in 0..steps {
        sim.background();
        sim.advance(1);
    }
}

/// Partitions in a directory, without directories that wait for their deletion.
fn live(sim: &SimNode, dir: &str) -> Vec<String> {
    folders(sim, dir).into_iter().filter(|name| name.len() == 3).collect()
}

fn check_moved(sim: &mut SimNode, client: &mut Client) {
    assert_eq!((live(sim, "/two"), live(sim, "/three")), (vec![], vec!["t-1".to_owned(), "t-2".to_owned()]));
    assert_eq!(read_all(sim, client, "t", 1), (0, vec![(0, "a".to_owned())]));
}

#[test]
fn a_partition_moves_with_its_records() {
    let (mut sim, mut client) = filled();
    assert_eq!(alter(&mut sim, &mut client, "/three", &[1, 2, 7]), [0, 0, 3]);
    assert_eq!(alter(&mut sim, &mut client, "/four", &[1]), [57]);
    work(&mut sim, 20);
    check_moved(&mut sim, &mut client);
    sim.stop();
    sim.start().expect("starts");
    check_moved(&mut sim, &mut client);
    assert_eq!(produce_to(&mut sim, &mut client, "t", 1, &["b"]), 0);
}

#[test]
fn a_move_begins_again_after_a_kill() {
    let (mut sim, mut client) = filled();
    // The rate is so low that only the first step is done.
    sim.stop();
    sim.set_overrides(&[THREE, ("replica.alter.log.dirs.io.max.bytes.per.second", "1")]);
    sim.start().expect("starts");
    assert_eq!(alter(&mut sim, &mut client, "/three", &[1]), [0]);
    work(&mut sim, 1);
    assert!(folders(&sim, "/three").iter().any(|name| name.ends_with("-future")));
    sim.kill();
    sim.set_overrides(&[THREE]);
    sim.start().expect("starts");
    work(&mut sim, 20);
    check_moved(&mut sim, &mut client);
}

#[test]
fn a_directory_chosen_before_the_topic_exists_gets_the_partition() {
    let mut sim = three(1);
    sim.start().expect("starts");
    let mut client = Client::new(&sim);
    assert_eq!(alter(&mut sim, &mut client, "/two", &[0, -1]), [3, 3]);
    assert_eq!(alter(&mut sim, &mut client, "/three", &[0, 1]), [3, 3], "the last directory counts");
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    let places = |sim: &SimNode| ["/data", "/two", "/three"].map(|dir| live(sim, dir));
    assert_eq!(places(&sim), [vec!["t-2"], vec![], vec!["t-0", "t-1"]]);
    // This applies once: a new topic of this name is created in the directory with the most free space.
    delete_topic(&mut sim, &mut client, "t");
    create_topic(&mut sim, &mut client, "t", 3, &[]);
    assert_eq!(places(&sim), [["t-0"], ["t-1"], ["t-2"]]);
}
