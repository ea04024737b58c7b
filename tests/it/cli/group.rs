//! `klamm group`

use std::time::Duration;

use klamm_client::{Config, KafkaConsumer, KafkaProducer, ProducerRecord};
use klamm_client_core::{Address, Cluster, ClusterOptions, CoordinatorType};
use klamm_wire::JoinGroupRequest;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use serde_json::json;

use crate::harness::Dev;
use crate::process::PATIENCE;

const SETTINGS: &str = "--override num.partitions=2 --override group.initial.rebalance.delay.ms=0";

/// Ten records in each of two partitions. The timestamp of offset `n` is `n` seconds.
async fn fill(dev: &Dev, topic: &str) {
    let producer = KafkaProducer::<(), ()>::new(&Config::new(&dev.address)).unwrap();
    for n in 0..20 {
        let record = ProducerRecord::new(topic).partition(n % 2).timestamp_ms(i64::from(n / 2) * 1000);
        producer.enqueue(record).await.unwrap();
    }
    producer.close().await.unwrap();
}

/// A static member that has both partitions of `orders`.
async fn member(dev: &Dev, group: &str, protocol: &str) -> KafkaConsumer<(), ()> {
    let config = Config::new(&dev.address).set("group.id", group).set("group.protocol", protocol);
    let config =
        config.set("group.instance.id", "pod-1").set("client.id", "worker").set("enable.auto.commit", false);
    let mut consumer = KafkaConsumer::new(&config).unwrap();
    consumer.subscribe(["orders"]).unwrap();
    let joined = async {
        while consumer.assignment().len() < 2 {
            consumer.poll(Duration::from_millis(10)).await.unwrap();
        }
    };
    tokio::time::timeout(PATIENCE, joined).await.unwrap();
    consumer
}

pub fn has_row(table: &str, row: &str) -> bool {
    table.lines().any(|line| line.split_whitespace().eq(row.split(' ')))
}

#[tokio::test]
async fn offsets_are_reset_in_each_way() {
    let dev = Dev::with(&format!("{SETTINGS} --override log.retention.ms=-1"));
    fill(&dev, "orders").await;
    fill(&dev, "refunds").await;
    let reset = |options: &str| {
        let outcome = dev.json(&format!("group reset g --yes {options}"))["outcome"].take();
        ["read_again", "skipped", "lag"].map(|field| outcome[field].as_i64().unwrap())
    };
    assert!(dev.fails("group reset g --to latest --yes").contains("group g does not exist"));
    assert_eq!(reset("--topic orders --to latest"), [0, 0, 0]);
    assert_eq!(reset("--shift -3"), [6, 0, 6]);
    assert_eq!(reset("--to-time 1970-01-01T00:00:02Z"), [10, 0, 16]);
    assert_eq!(reset("--to-offset 99 --topic orders:1"), [0, 8, 0]);
    assert_eq!(reset("--to earliest --topic refunds --topic orders:0"), [2, 0, 30]);

    let preview = dev.ok("group reset g --to-time now --dry-run");
    assert!(has_row(&preview, "orders 0 0 10 0 10 0") && preview.contains("30 skipped"), "{preview}");
    assert!(dev.fails("group reset g --to latest").contains("--yes"));
    assert!(dev.fails("group reset g --to latest --topic orders:2 --yes").contains("has no partition 2"));
    assert!(has_row(&dev.ok("group list"), "g offsets_only - Empty 0 30 orders,refunds"));

    dev.ok("group delete-offsets g --topic refunds --yes");
    assert_eq!(dev.json("group describe g")["lag"], 10);
    dev.ok("group delete g --yes");
    assert_eq!(dev.json("group list --kind offsets-only")["total"], 0);
}

#[tokio::test]
async fn a_member_prevents_changes_until_it_is_removed() {
    let dev = Dev::with(SETTINGS);
    fill(&dev, "orders").await;
    for protocol in ["classic", "consumer"] {
        let run = |line: &str| dev.run(&line.replace('G', protocol));
        assert_eq!(run("group reset G --topic orders --to-offset 4 --yes").status, 0);
        let consumer = member(&dev, protocol, protocol).await;
        let described = dev.ok(&format!("group describe {protocol}"));
        assert!(has_row(&described, "worker 127.0.0.1 pod-1 12 orders:0,1"), "{described}");
        assert!(has_row(&described, "orders 1 0 4 10 6 pod-1 127.0.0.1"), "{described}");
        let listed = dev.json(&format!("group list --kind {protocol} --topic orders"))["items"][0].take();
        assert_eq!((&listed["members"], &listed["lag"]), (&json!(1), &json!(12)));

        let preview = run("group reset G --to earliest --dry-run");
        assert!(preview.stdout.contains("8 records to read again"), "{preview:?}");
        for refused in [preview, run("group reset G --to earliest --yes"), run("group delete G --yes")] {
            assert!(refused.status == 1 && refused.stderr.contains("has 1 member"), "{refused:?}");
        }
        assert!(run("group delete-offsets G --topic orders --yes").stderr.contains("read topic orders"));

        consumer.close().await.unwrap();
        assert_eq!(run("group remove-member G pod-2").status, 1);
        assert_eq!(run("group remove-member G pod-1").status, 0);
        dev.until(&format!("group describe {protocol}"), |text| has_row(text, "State Empty"));
        assert_eq!(run("group reset G --to earliest --yes").status, 0);
    }
}

#[tokio::test]
async fn members_that_are_not_consumers_are_shown() {
    let dev = Dev::with(SETTINGS);
    let request = JoinGroupRequest {
        group_id: "workers".to_owned(),
        session_timeout_ms: 300_000,
        rebalance_timeout_ms: 300_000,
        protocol_type: "connect".to_owned(),
        protocols: vec![JoinGroupRequestProtocol { name: "sessioned".to_owned(), metadata: "opaque".into() }],
        ..JoinGroupRequest::default()
    };
    let cluster = Cluster::new(ClusterOptions::new(vec![Address::new("localhost", dev.node.port)]));
    // From version 4 on, a member has to join twice.
    let joined =
        cluster.send_to_coordinator_at_most(CoordinatorType::Group, "workers", &request, 3, |joined| {
            joined.error_code
        });
    let member_id = joined.await.unwrap().member_id;
    assert!(has_row(
        &dev.ok("group list --state rebalancing"),
        "workers classic connect CompletingRebalance 1 - -"
    ));
    assert_eq!(dev.json("group describe workers")["members"][0]["member_id"], member_id);
}
