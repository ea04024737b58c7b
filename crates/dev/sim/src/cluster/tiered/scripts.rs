//! Scripts with leaders that disagree about the remote segments of one partition.

use klamm_base::Mono;
use klamm_base::rng::SeededRng;
use klamm_metadata::image::PartitionRegistration;
use klamm_records::BatchOptions;

use super::committed::Folder;
use super::{BACKUP_INTERVAL, Configs};
use crate::cluster::member::CONTROLLER;
use crate::cluster::network::{Delays, End};
use crate::cluster::streams::TOPIC;
use crate::cluster::{Cluster, requests};
use crate::store::{Mishap, URL};

impl Cluster {
    /// Three brokers with the partition, and a fourth one that has the only replica of the metadata topic.
    fn with_partition(seed: u64, configs: Configs<'_>) -> Cluster {
        let is_shown = std::env::var_os("KLAMM_SIM_EVENTS").is_some();
        let mut cluster =
            Cluster::with_store(4, &[URL, (BACKUP_INTERVAL, "0")], SeededRng::new(seed), is_shown);
        cluster.network.delays = Delays::default();
        cluster.recover();
        let mut create = requests::create(klamm_remote::METADATA_TOPIC, -1, -1, None);
        create.topics[0].assignments = vec![klamm_wire::create_topics::CreatableReplicaAssignment {
            partition_index: 0,
            broker_ids: vec![5],
        }];
        cluster.call_until("", 7, create, |response| response.topics[0].error_code == 0);
        cluster.create_tiered(1, &[&[("local.retention.bytes", "0")], configs].concat());
        cluster.reassign(0, vec![2, 3, 4]);
        cluster.run_until(|it| it.the_partition().replicas == [2, 3, 4] && it.the_partition().isr.len() == 3);
        cluster
    }

    fn the_partition(&self) -> PartitionRegistration {
        let topic = self.images.newest().and_then(|image| image.topics.by_name(TOPIC)).expect("created");
        PartitionRegistration::clone(topic.partition(0).expect("the only partition"))
    }

    /// Appends a batch for each key.
    fn append(&mut self, keys: std::ops::Range<u64>) {
        for key in keys {
            let request = requests::produce(TOPIC, 0, requests::batch(BatchOptions::default(), key..=key));
            self.call_until(TOPIC, 9, request, |it| it.responses[0].partition_responses[0].error_code == 0);
        }
    }

    /// Also waits until the leader has the records only in the store.
    fn tier(&mut self, keys: std::ops::Range<u64>) {
        self.append(keys);
        self.run_until(|cluster| cluster.has_no_records(cluster.the_partition().leader));
    }

    fn has_no_records(&self, id: i32) -> bool {
        Folder::newest_batches(&Folder::all(&self.machines[&id], &format!("{TOPIC}-0"))).is_empty()
    }

    /// The keys of all records from offset 0 on.
    fn read_keys(&mut self) -> Vec<u64> {
        let mut keys = Vec::new();
        loop {
            let request = requests::fetch(TOPIC, 0, keys.len() as i64, -1);
            let response =
                self.call_until(TOPIC, 11, request, |it| it.responses[0].partitions[0].error_code == 0);
            let data = &response.responses[0].partitions[0];
            keys.extend(requests::values(&data.records).into_values());
            if keys.len() as i64 >= data.high_watermark {
                return keys;
            }
        }
    }

    fn switch_off(&mut self, id: i32) {
        self.machine(id).kill();
        self.process_ended(id);
        self.machine(id).start_at = Mono::NEVER;
    }

    fn switch_on(&mut self, id: i32) {
        self.machine(id).start_at = self.now.mono;
    }
}

#[test]
fn after_an_unclean_election_the_remote_segments_of_the_old_leader_are_not_read() {
    for seed in 1..3 {
        let mut cluster = Cluster::with_partition(seed, &[("unclean.leader.election.enable", "true")]);
        cluster.tier(0..10);
        let old = cluster.the_partition().leader;
        let others: Vec<i32> = [2, 3, 4].into_iter().filter(|id| *id != old).collect();
        others.iter().for_each(|id| cluster.switch_off(*id));
        cluster.run_until(|cluster| cluster.the_partition().isr == [old]);
        cluster.tier(100..130);
        cluster.switch_off(old);
        cluster.switch_on(others[0]);
        cluster.run_until(|cluster| cluster.the_partition().leader == others[0]);
        cluster.tier(200..215);
        let expected = Vec::from_iter((0..10).chain(200..215));
        assert_eq!(cluster.read_keys(), expected);
        // The old leader has no local records that it could truncate.
        [old, others[1]].into_iter().for_each(|id| cluster.switch_on(id));
        cluster.run_until(|cluster| cluster.the_partition().isr.len() == 3);
        cluster.run_for(1_000);
        cluster.switch_off(others[1]);
        cluster.run_until(|cluster| cluster.the_partition().isr.len() == 2);
        cluster.switch_off(others[0]);
        cluster.run_until(|cluster| cluster.the_partition().leader == old);
        assert_eq!(cluster.read_keys(), expected);
    }
}

#[test]
fn a_blank_replica_that_was_once_caught_up_continues_at_the_remote_end_after_an_unclean_election() {
    let mut cluster = Cluster::with_partition(1, &[("unclean.leader.election.enable", "true")]);
    // The followers learn that the partition is empty.
    cluster.run_for(1_000);
    let old = cluster.the_partition().leader;
    let others: Vec<i32> = [2, 3, 4].into_iter().filter(|id| *id != old).collect();
    let blank = others[0];
    // Its process keeps running, because a new one would not remember that.
    for peer in [old, CONTROLLER] {
        cluster.network.cut(End::Node(blank), End::Node(peer), Mono::NEVER);
        cluster.network.cut(End::Node(peer), End::Node(blank), Mono::NEVER);
    }
    cluster.switch_off(others[1]);
    cluster.run_until(|cluster| cluster.the_partition().isr == [old]);
    cluster.tier(0..10);
    cluster.switch_off(old);
    cluster.network.restore_links();
    cluster.run_until(|cluster| cluster.the_partition().leader == blank);
    cluster.append(10..11);
    assert_eq!(cluster.read_keys(), Vec::from_iter(0..11));
}

/// Invariant 74.
#[test]
fn a_former_leader_without_the_controller_deletes_nothing_by_its_old_retention() {
    let mut cluster = Cluster::with_partition(1, &[]);
    cluster.tier(0..20);
    let old = cluster.the_partition().leader;
    // The records expire in an hour, by the clocks of all brokers.
    cluster.configure_tiered(old, &[("retention.ms", "3600000")]);
    cluster.run_for(500);
    cluster.network.cut(End::Node(old), End::Node(CONTROLLER), Mono::NEVER);
    cluster.network.cut(End::Node(CONTROLLER), End::Node(old), Mono::NEVER);
    cluster.run_until(|cluster| ![old, -1].contains(&cluster.the_partition().leader));
    cluster.configure_tiered(cluster.the_partition().leader, &[("retention.ms", "-1")]);
    cluster.run_for(2_000);
    let objects = cluster.store.objects.len();
    cluster.machines.values_mut().for_each(|machine| machine.skip_wall_clock(7_200_000));
    cluster.run_for(5_000);
    assert_eq!((cluster.store.counts.deletes, cluster.store.objects.len()), (0, objects));
    cluster.recover();
    assert_eq!(cluster.read_keys(), Vec::from_iter(0..20));
}

/// Invariant 74.
#[test]
fn the_unfinished_upload_of_another_leader_is_deleted_only_when_it_is_replaced() {
    let mut cluster = Cluster::with_partition(1, &[]);
    let old = cluster.the_partition().leader;
    cluster.store.faults.spares_owners = true;
    cluster.store.faults.always = Some(Mishap::Outage);
    cluster.append(0..10);
    cluster.run_for(1_000);
    cluster.switch_off(old);
    cluster.run_until(|cluster| ![old, -1].contains(&cluster.the_partition().leader));
    cluster.run_for(1_000);
    cluster.skip_grace_period();
    cluster.run_for(1_000);
    assert_eq!(cluster.store.counts.deletes, 0, "no segment has these records yet");
    cluster.store.faults.always = None;
    cluster.tier(10..11);
    cluster.run_until(|cluster| cluster.store.counts.deletes > 0);
    assert_eq!(cluster.read_keys(), Vec::from_iter(0..11));
}

/// Invariant 18.
#[test]
fn a_follower_that_begins_after_remote_segments_keeps_its_log_start_in_a_crash() {
    let mut cluster = Cluster::with_partition(1, &[]);
    let follower = if cluster.the_partition().leader == 4 { 3 } else { 4 };
    cluster.switch_off(follower);
    cluster.tier(0..20);
    let request = requests::delete_records(TOPIC, 0, 7);
    cluster.call_until(TOPIC, 2, request, |it| it.topics[0].partitions[0].error_code == 0);
    let log = |cluster: &Cluster| {
        let topics = cluster.machines[&follower].node()?.metrics(0).topics;
        topics.into_iter().find(|topic| &*topic.name == TOPIC)?.partitions[0].log
    };
    cluster.switch_on(follower);
    cluster.run_until(|cluster| log(cluster).is_some_and(|log| log.log_end == 20));
    cluster.switch_off(follower);
    cluster.switch_on(follower);
    cluster.run_until(|cluster| log(cluster).is_some());
    assert_eq!(log(&cluster).map(|log| (log.log_start, log.log_end, log.size_bytes)), Some((7, 20, 0)));
}
