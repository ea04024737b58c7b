//! Offsets of groups and metrics between two real brokers, after the events that the simulation has.

use std::collections::BTreeMap;

use klamm_client_core::admin::records::delete_records;
use klamm_connect_api::{Batch, Connector, Receipt, Source, TopicPartition};

use super::between_brokers::{commit, committed, copy_with_syncs, next_checkpoint};
use super::worker::{Worker, eventually};
use crate::checkpoint::MirrorCheckpoint;
use crate::source::MirrorSource;

const OFTEN: [(&str, &str); 3] = [
    ("emit.checkpoints.interval.seconds", "0"),
    ("sync.group.offsets.enabled", "true"),
    ("sync.group.offsets.interval.seconds", "0"),
];

/// Polls until the group has this offset in the target cluster.
async fn wait_for_commit(worker: &Worker, task: &mut MirrorCheckpoint, group: &str, offset: i64) {
    let synced = async || {
        worker.step(task).await.expect("a poll");
        committed(&worker.target, group).await.filter(|committed| *committed == offset)
    };
    eventually("the group's offset", synced).await;
}

#[tokio::test]
#[ignore = "needs the brokers that KLAMM_TEST_BOOTSTRAP and KLAMM_TEST_BOOTSTRAP_OTHER name"]
async fn a_group_begins_at_the_first_record_of_a_new_copy_that_is_longer_than_the_old_one() {
    let worker = Worker::new("stale");
    let ((topic, copy), (group, _)) = (worker.topic("t"), worker.topic("g"));
    copy_with_syncs(&worker, &topic, &[]).await;
    commit(&worker.source, &group, &topic, 200).await;
    let mut task: MirrorCheckpoint = worker.start(&OFTEN[..1]).await;
    assert_eq!(next_checkpoint(&worker, &mut task).await, (200, 102));
    drop(task);
    worker.target.create_again(&copy).await;
    worker.target.write(&copy, 300..700).await;
    delete_records(&worker.target.cluster, &BTreeMap::from([(TopicPartition::new(&*copy, 0), 7)])).await;
    task = worker.start(&OFTEN).await;
    assert_eq!(next_checkpoint(&worker, &mut task).await, (200, 0));
    wait_for_commit(&worker, &mut task, &group, 7).await;
}

#[tokio::test]
#[ignore = "needs the brokers that KLAMM_TEST_BOOTSTRAP and KLAMM_TEST_BOOTSTRAP_OTHER name"]
async fn the_last_record_of_a_zombie_moves_no_group() {
    let worker = Worker::new("zombie");
    let ((topic, copy), (group, _)) = (worker.topic("t"), worker.topic("g"));
    worker.source.create(&topic, 1, &[]).await;
    worker.source.write(&topic, 0..1).await;
    let (mut zombie, mut batch) = (worker.start::<MirrorSource>(&[]).await, Batch::default());
    while batch.records.is_empty() {
        zombie.poll(&mut batch).await.expect("a poll");
    }
    worker.source.write(&topic, 1..300).await;
    let mut successor: MirrorSource = worker.start(&[]).await;
    worker.copy(&mut successor, 300).await;
    successor.close().await;
    worker.target.write(&copy, 0..1).await;
    zombie
        .delivered(&[Receipt { token: batch.tracked[0].1, partition: 0, offset: 300 }])
        .await
        .expect("applied");
    zombie.close().await;
    commit(&worker.source, &group, &topic, 150).await;
    assert_eq!(next_checkpoint(&worker, &mut worker.start(&OFTEN).await).await, (150, 102));
}

#[tokio::test]
#[ignore = "needs the brokers that KLAMM_TEST_BOOTSTRAP and KLAMM_TEST_BOOTSTRAP_OTHER name"]
async fn the_lag_grows_while_a_task_does_not_poll_and_checkpoints_have_a_latency() {
    let worker = Worker::new("metrics");
    let ((topic, _), (group, _)) = (worker.topic("t"), worker.topic("g"));
    let reaches = async |name: &str, is_wanted: fn(f64) -> bool| {
        let has = || worker.metrics.samples().iter().any(|it| it.name.ends_with(name) && is_wanted(it.value));
        eventually(name, async || has().then_some(())).await;
    };
    worker.source.create(&topic, 1, &[]).await;
    worker.source.write(&topic, 0..10).await;
    let mut task: MirrorSource = worker.start(&[]).await;
    worker.copy(&mut task, 10).await;
    reaches("_record_count", |count| count == 10.0).await;
    worker.source.write(&topic, 10..35).await;
    reaches("_lag_records", |lag| lag == 25.0).await;
    commit(&worker.source, &group, &topic, 10).await;
    let mut checkpoints: MirrorCheckpoint = worker.start(&[]).await;
    assert_eq!(next_checkpoint(&worker, &mut checkpoints).await, (10, 10));
    reaches("checkpointconnector_checkpoint_latency_ms_max", |latency| latency >= 0.0).await;
}
