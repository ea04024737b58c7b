//! Two clusters with the same topic id and catalogue on one store.

use klamm_base::Uuid;
use klamm_base::rng::SeededRng;
use klamm_remote::backup::owner::Owner;
use klamm_remote::backup::writer::Writer;
use klamm_remote::{Layout, StoreRequest};
use klamm_sim::Client;
use klamm_sim::calls::delete_topic;
use klamm_sim::store::Mishap;

use super::{BACKUP, BROKER, TIERING_MS, Tiered, URL, merged};

/// Everything that makes an owner delete all segments.
const DELETIONS: [fn(&mut Tiered); 4] = [
    |node| node.configure(&[("retention.ms", "10000")]),
    |node| node.delete_records(20),
    |node| node.configure(&[("remote.storage.enable", "false"), ("remote.log.delete.on.disable", "true")]),
    |node| delete_topic(&mut node.sim, &mut node.client, "t"),
];

/// Checks that a cluster reads the segments, and neither adds nor deletes one.
fn check_changes_nothing(node: &mut Tiered, written: &[u8], delete: fn(&mut Tiered)) {
    let segments = |node: &Tiered| {
        Vec::from_iter(node.sim.store.objects.clone().into_iter().filter(|(key, _)| key.starts_with("t-")))
    };
    let before = segments(node);
    node.append(4);
    node.pass(TIERING_MS);
    assert_eq!((node.starts(), &node.read()[..written.len()]), ((0, 20), written));
    delete(node);
    node.pass(TIERING_MS);
    assert_eq!((before.len(), segments(node)), (12, before));
}

#[test]
fn a_read_only_cluster_writes_nothing_and_the_owner_still_deletes() {
    for delete in DELETIONS {
        let (mut owner, written) = Tiered::with_remote_records(&[URL, BACKUP]);
        let mut sim = owner.sim.another_process();
        sim.machine.disk = owner.sim.machine.disk.fork();
        sim.set_overrides(&merged(BROKER, &[URL, BACKUP, ("klamm.remote.storage.read.only", "true")]));
        sim.store.objects = std::mem::take(&mut owner.sim.store.objects);
        sim.start().unwrap_or_else(|fault| panic!("{fault}"));
        let mut reader = Tiered { client: Client::new(&sim), sim };
        check_changes_nothing(&mut reader, &written, delete);
        assert_eq!((reader.sim.store.counts.puts, reader.sim.store.counts.deletes), (0, 0));
        owner.sim.store.objects = std::mem::take(&mut reader.sim.store.objects);
        delete(&mut owner);
        owner.pass(5_000);
        assert!(!owner.segments().is_empty(), "they stay for the window");
        owner.sim.now.wall_ms += 86_400_000;
        owner.pass(5_000);
        assert!(owner.segments().is_empty());
    }
}

#[test]
fn a_former_owner_changes_no_segment_after_a_transfer() {
    for delete in DELETIONS {
        let (mut node, written) = Tiered::with_remote_records(&[URL, BACKUP]);
        let layout = Layout::new(node.sim.machine.settings.remote.store.as_ref().unwrap());
        let topic_id = node.sim.node().image().topics.by_name("t").unwrap().id;
        let owner =
            Owner { id: Uuid::ONE, cluster_id: node.sim.machine.cluster_id.clone(), is_by_transfer: true };
        let StoreRequest::Put { key, mut content } = owner.put(&layout, topic_id, 0) else {
            panic!("it writes")
        };
        node.sim.store.objects.insert(key, content.next_part(1_000).unwrap().to_vec().into());
        check_changes_nothing(&mut node, &written, delete);
    }
}

/// Both processes work with the same objects, one after the other.
fn pass_together(nodes: [&mut Tiered; 2], seconds: i64) {
    let [first, second] = nodes;
    for _ in 0..seconds {
        first.pass(1_000);
        second.sim.store.objects = std::mem::take(&mut first.sim.store.objects);
        second.pass(1_000);
        first.sim.store.objects = std::mem::take(&mut second.sim.store.objects);
    }
}

#[test]
fn a_copy_of_the_disks_only_reads_while_the_original_runs() {
    for (delete, restarts) in DELETIONS.into_iter().zip([false, true, false, true]) {
        let (mut original, written) =
            Tiered::with_remote_records(&[URL, BACKUP, ("klamm.remote.backup.window.ms", "0")]);
        let mut sim = original.sim.another_process();
        sim.machine.disk = original.sim.machine.disk.fork();
        // Otherwise both would choose the same random ids after their starts.
        sim.rng = SeededRng::new(2);
        original.append(1);
        if restarts {
            original.sim.stop();
            original.start();
        }
        original.pass(if restarts { 1_500 } else { TIERING_MS });
        sim.now = original.sim.now;
        sim.start().unwrap_or_else(|fault| panic!("{fault}"));
        let mut copy = Tiered { client: Client::new(&sim), sim };
        pass_together([&mut original, &mut copy], 9);
        assert!(copy.log().contains("another process writes to the store as this broker"));
        assert!(!original.log().contains("another process"));
        assert_eq!(copy.sim.store.counts.puts, 0);

        // It does not take over while the original is down for some minutes.
        copy.sim.store.objects = original.sim.store.objects.clone();
        copy.pass(300_000);
        // Nor after a long outage, in which the original could not write either.
        copy.sim.store.faults.always = Some(Mishap::Outage);
        copy.pass(3_600_000);
        copy.sim.store.faults.always = None;
        assert_eq!(copy.read(), written);
        copy.append(4);
        delete(&mut copy);
        copy.pass(TIERING_MS);
        assert!(copy.sim.store.objects == original.sim.store.objects);
    }
}

#[test]
fn a_restart_is_not_taken_for_a_copy() {
    let (mut node, _) = Tiered::with_remote_records(&[URL, BACKUP]);
    let lease = |node: &Tiered| {
        let (_, object) =
            node.sim.store.objects.iter().find(|(key, _)| key.ends_with("broker-1.json")).unwrap();
        Writer::decode(object).unwrap().0.process
    };
    let before = lease(&node);
    node.sim.stop();
    node.start();
    node.pass(TIERING_MS);
    assert_ne!(lease(&node), before);
    assert!(!node.log().contains("another process"));
}

/// An original, and a copy of its older disks that has just been started.
fn original_and_copy() -> (Tiered, Tiered) {
    let (mut original, _) =
        Tiered::with_remote_records(&[URL, BACKUP, ("klamm.remote.backup.window.ms", "0")]);
    let mut sim = original.sim.another_process();
    sim.machine.disk = original.sim.machine.disk.fork();
    sim.rng = SeededRng::new(2);
    original.append(1);
    original.pass(TIERING_MS);
    sim.now = original.sim.now;
    sim.store.objects = original.sim.store.objects.clone();
    sim.start().unwrap_or_else(|fault| panic!("{fault}"));
    (original, Tiered { client: Client::new(&sim), sim })
}

#[test]
fn a_suspected_copy_changes_nothing_and_lets_a_restarted_original_go_first() {
    for delete in DELETIONS {
        let (mut original, mut copy) = original_and_copy();
        original.sim.stop();
        copy.pass(1_500);
        delete(&mut copy);
        copy.pass(2_000);
        original.sim.now = copy.sim.now;
        original.start();
        pass_together([&mut original, &mut copy], 20);
        assert!(!original.log().contains("another process"));
        assert_eq!([copy.sim.store.counts.puts, copy.sim.store.counts.deletes], [0, 0]);
    }
}
