//! Second processes, transactions of other programs, and work that fails again and again.

use std::sync::mpsc;
use std::time::Duration;

use klamm_client::{KafkaConsumer, TopicPartition};
use klamm_client_core::group::{Committed, GroupMetadata};
use klamm_client_core::producer::NewRecord;
use klamm_client_core::{ClusterOptions, Producer, ProducerOptions};
use klamm_streams::{Builder, Phase, Store, TaskPhase, Topic};

use super::harness::{Cluster, INPUT, OUTPUT, PATIENCE, assert_contains, counting, is_logged, wait_for};

fn open_transaction(cluster: &Cluster) -> Producer {
    let address = cluster.client.get("bootstrap.servers").unwrap().parse().unwrap();
    let transactional_id = Some("other".to_owned());
    let options =
        ProducerOptions { transactional_id, transaction_timeout: 2 * PATIENCE, ..Default::default() };
    cluster.run(async {
        let mut producer =
            Producer::start(klamm_client_core::Cluster::new(ClusterOptions::new(vec![address])), options);
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        producer
    })
}

#[test]
fn without_a_streams_group_a_second_process_ends_the_first() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 2), (OUTPUT.name(), 1)]);
    let alone = |name| cluster.config(name).set("group.protocol", "none");
    let first = cluster.start(counting(), &alone("first").set("num.stream.threads", 2));
    cluster.send("input", &[("a", ""), ("d", "")]);
    wait_for(0, || cluster.lag("input"));

    let second = cluster.start(counting(), &alone("second"));
    let error = first.failure().to_string();
    assert!(error.contains("another process"), "{error}");
    cluster.send("input", &[("a", "")]);
    wait_for("a=2 d=1", || cluster.counts("output"));
    second.close();
    cluster.wait_for_empty_group();

    let member = cluster.start(counting(), &cluster.config("first"));
    member.wait_for_tasks(TaskPhase::Running, 2);
    let error = cluster.try_start(counting(), &alone("second")).err().unwrap().to_string();
    assert!(error.contains("members of another kind"), "{error}");
    member.close();
}

#[test]
fn without_a_streams_group_a_start_beside_consumers_is_refused() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 1), (OUTPUT.name(), 1)]);
    cluster.send("input", &[("a", "")]);
    let config = cluster.client.clone().set("group.id", "app").set("group.protocol", "consumer");
    let _consumer = cluster.run(async {
        let mut consumer =
            KafkaConsumer::<String, String>::new(&config.set("auto.offset.reset", "earliest")).unwrap();
        consumer.subscribe(["input"]).unwrap();
        while consumer.poll(Duration::from_millis(100)).await.unwrap().into_iter().next().is_none() {}
        consumer
    });
    let refusal = cluster.refusal(counting(), &cluster.config("only").set("group.protocol", "none"));
    assert_contains(refusal, &["members of another kind"]);
    assert_eq!(cluster.run(cluster.admin.describe_group("app")).unwrap().members.len(), 1);
}

#[test]
fn an_open_commit_delays_only_its_own_task() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 3), (OUTPUT.name(), 1)]);
    let mut producer = open_transaction(&cluster);
    let offset = Committed { offset: 0, leader_epoch: -1, metadata: String::new() };
    let offsets = [(TopicPartition::new("input", 1), offset)].into();
    cluster.run(producer.send_offsets_to_transaction(offsets, GroupMetadata::outside("app"))).unwrap();

    let instance = cluster.start(counting(), &cluster.config("only"));
    instance.wait_for_tasks(TaskPhase::Running, 2);
    cluster.run(producer.abort_transaction()).unwrap();
    instance.wait_for_tasks(TaskPhase::Running, 3);
    instance.close();
}

#[test]
fn a_table_is_restored_from_its_source_with_the_isolation_level_of_its_task() {
    const TABLE: Store<String, String> = Store::new("table");
    let cluster = Cluster::with_topics(&[(INPUT.name(), 1)]);
    let mut producer = open_transaction(&cluster);
    cluster.run(async {
        let (key, value) = (Some("a".into()), Some("aborted".into()));
        let sent =
            producer.send(NewRecord { topic: "input".into(), key, value, ..NewRecord::default() }).await;
        sent.unwrap().await.unwrap();
        producer.abort_transaction().await.unwrap();
    });
    for name in ["first", "second"] {
        let app = Builder::new();
        let _table = app.table(TABLE.restored_from_source(), &INPUT);
        let instance = cluster.start(app.build().unwrap(), &cluster.config(name));
        let reader = instance.read(&TABLE).unwrap();
        wait_for(Some("aborted".to_owned()), || reader.get(&"a".to_owned()).ok()?.value);
        instance.close();
    }
}

#[test]
fn a_restore_from_the_source_reports_records_that_a_new_format_cannot_read() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 1)]);
    cluster.send("input", &[("a", "text")]);
    let (old, new) = (Builder::new(), Builder::new());
    let _texts = old.table(Store::new("reformatted").restored_from_source(), &INPUT);
    let _numbers =
        new.table(Store::new("reformatted").restored_from_source(), &Topic::<String, i64>::new("input"));
    cluster.catch_up(old.build().unwrap(), &cluster.config("old"));
    let instance = cluster.start(new.build().unwrap(), &cluster.config("new"));
    instance.wait_for_tasks(TaskPhase::Running, 1);
    assert!(is_logged(&["WARN", "reformatted is restored without offset 0 of topic input"]));
    instance.close();
}

#[test]
fn a_record_that_always_outlasts_the_membership_stops_the_application() {
    let cluster = Cluster::with_topics(&[(INPUT.name(), 2)]);
    cluster.send("input", &[("a", "")]);
    let (app, (sender, steps)) = (Builder::new(), mpsc::sync_channel(0));
    // The first message says that the record has begun, and the second lets it end.
    app.stream(&INPUT).for_each(move |_, _| (0..2).for_each(|_| sender.send(()).unwrap()));
    let config = cluster.config("only").set("max.poll.interval.ms", 200).set("task.timeout.ms", 0);
    let instance = cluster.start(app.build().unwrap(), &config);
    wait_for(Phase::Stopped, || {
        if steps.try_recv().is_ok() {
            cluster.wait_for_empty_group();
            steps.recv().unwrap();
        }
        instance.phase()
    });
    assert_contains(instance.failure(), &["has failed repeatedly", "task.timeout.ms=0"]);
}
