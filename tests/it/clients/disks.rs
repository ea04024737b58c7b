//! Records on their way between threads and disks: replicas that change their log directory, and reads from the disk.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use klamm_client_core::producer::{NewRecord, Producer, ProducerOptions};
use klamm_wire::AlterReplicaLogDirsRequest;
use klamm_wire::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirTopic};

use super::{cluster, create, dev, read_all};
use crate::process::{Node, PATIENCE, klamm};

const MOVES: usize = 40;

fn record(value: String) -> NewRecord {
    NewRecord { topic: "t".to_owned(), value: Some(value.into()), ..NewRecord::default() }
}

#[tokio::test]
async fn producers_without_retries_lose_nothing_while_a_replica_moves() {
    let home = tempfile::tempdir().expect("a folder");
    let dirs = ["a", "b"].map(|name| home.path().join(name));
    let setting = format!("log.dirs={},{}", dirs[0].display(), dirs[1].display());
    let node =
        Node::start(klamm().args(["dev", "--port", "0", "--override", &setting, "--dir"]).arg(home.path()));
    let (admin, is_done) = (cluster(node.port), std::cell::Cell::new(false));
    create(&admin, "t", 1).await;
    let produce = async |name: &str| {
        let options = ProducerOptions {
            idempotent: false,
            retries: 0,
            linger: Duration::ZERO,
            ..ProducerOptions::default()
        };
        let (producer, mut written) = (Producer::start(cluster(node.port), options), Vec::new());
        while !is_done.get() {
            let value = format!("{name}{}", written.len());
            let delivered =
                producer.send(record(value.clone())).await.expect("queued").await.expect("acknowledged");
            written.push((delivered.offset, value));
        }
        written
    };
    let moves = async {
        for target in dirs.iter().cycle().take(MOVES) {
            let topics = vec![AlterReplicaLogDirTopic { name: "t".to_owned(), partitions: vec![0] }];
            let request = AlterReplicaLogDirsRequest {
                dirs: vec![AlterReplicaLogDir { path: target.display().to_string(), topics }],
                ..Default::default()
            };
            let end = Instant::now() + PATIENCE;
            while !target.join("t-0").exists() {
                assert!(Instant::now() < end, "not moved to {}", target.display());
                admin.send_to_node(1, &request).await.expect("an answer");
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            while dirs.iter().all(|dir| dir.join("t-0").exists()) {
                assert!(Instant::now() < end, "the old replica stays");
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        }
        is_done.set(true);
    };
    // The topic must be known, and led, before a request that is not repeated.
    Producer::start(admin.clone(), ProducerOptions::default())
        .send(record("first".into()))
        .await
        .expect("queued")
        .await
        .expect("acknowledged");
    let (a, b, c, ()) = tokio::join!(produce("a"), produce("b"), produce("c"), moves);
    let written = [a, b, c].concat();
    let stored = read_all(&admin, "t", 1, written.len() + 1).await;
    let stored: BTreeMap<_, _> = stored.into_iter().map(|record| (record.offset, record.value)).collect();
    assert_eq!(stored.len(), written.len() + 1);
    for (offset, value) in written {
        assert_eq!(stored[&offset].as_deref(), Some(value.as_bytes()), "offset {offset}");
    }
}

#[tokio::test]
async fn large_values_are_read_back_after_they_have_left_the_page_cache() {
    let (dir, node) = dev();
    let cluster = cluster(node.port);
    create(&cluster, "t", 1).await;
    let values: Vec<String> =
        (0..40).map(|number| format!("{number:02}").repeat(1 + number * 3_000)).collect();
    let producer = Producer::start(
        cluster.clone(),
        ProducerOptions { batch_size: 500_000, ..ProducerOptions::default() },
    );
    for value in &values {
        producer.send(record(value.clone())).await.expect("queued");
    }
    producer.flush().await;
    let segment = dir.path().join("data/t-0/00000000000000000000.log");
    std::fs::File::open(&segment).and_then(|file| file.sync_data()).expect("a segment");
    let mut evict = std::process::Command::new("dd");
    evict
        .arg(format!("if={}", segment.display()))
        .args(["iflag=nocache", "count=0"])
        .output()
        .expect("dd runs");
    let read = read_all(&cluster, "t", 1, values.len()).await;
    assert!(
        read.iter()
            .map(|record| record.value.as_deref())
            .eq(values.iter().map(|value| Some(value.as_bytes())))
    );
}
