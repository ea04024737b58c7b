//! Sinks with their groups and dead letters.

use klamm_base::TopicPartition;
use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_connect_api::Properties;
use serde_json::json;

use super::site::{Site, numbers, value};
use crate::State::*;
use crate::tests::harness::*;
use crate::tests::plugins::journal;
use crate::{OffsetsFault, Target};

fn sink(site: &Site, lines: &str) -> Properties {
    properties(&format!("connector.class=Collect\ntopics={}\n{lines}", site.name))
}

fn at(site: &Site, offset: i64) -> String {
    format!(
        "[{{offset:{{kafka_offset:{offset}}},partition:{{kafka_partition:0,kafka_topic:{}}}}}]",
        site.name
    )
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn bad_records_go_to_the_dead_letter_queue_but_an_outage_skips_none() {
    let site = Site::new("letters");
    let (name, mut harness) = (&site.name, site.worker("").await);
    site.create(name, 1).await;
    site.write(1, &["a"]).await;
    let lines = format!(
        "script=transient@a\nerrors.tolerance=all\nerrors.deadletterqueue.topic.name={name}-dead
        errors.deadletterqueue.topic.replication.factor=1\nerrors.deadletterqueue.context.headers.enable=true
        transforms=a\ntransforms.a.type=RegexRouter\ntransforms.a.regex=\ntransforms.a.replacement=other"
    );
    harness.start_task(id(name, 0), &sink(&site, &lines), None);
    harness.expect(&[Running, Restarting, Running]).await;
    site.write(1, &["!b", "reject", "c"]).await;
    noted(name, "wrote other c").await;
    harness.worker.stop_all().await;
    assert_eq!(journal(name, "wrote other"), ["a", "c"]);
    assert_eq!(harness.offsets(name, &sink(&site, "")).await, at(&site, 4));
    let letters = site.read(&format!("{name}-dead"), "reject").await;
    assert_eq!(letters.iter().map(value).collect::<Vec<_>>(), ["!b", "reject"]);
    let header = |(key, value): &(bytes::Bytes, Option<bytes::Bytes>)| {
        format!("{}={}", key.escape_ascii(), value.as_ref().unwrap().escape_ascii())
            .replace("__connect.errors", "")
    };
    assert_eq!(
        letters[0].headers.iter().map(header).collect::<Vec<_>>().join(" "),
        format!(
            "own=header .topic={name} .partition=0 .offset=1 .connector.name={name} .task.id=0 .stage=VALUE_CONVERTER \
             .class.name=test.TextConverter .exception.class.name=org.apache.kafka.connect.errors.DataException \
             .exception.message=!b is bad .exception.stacktrace=org.apache.kafka.connect.errors.DataException: !b is bad\\n"
        )
    );
    assert_eq!(header(&letters[1].headers[6]), ".stage=TASK_PUT");
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_record_that_is_not_skipped_is_not_committed() {
    let refused = "errors.tolerance=all\nerrors.deadletterqueue.topic.name=small-letters
        errors.deadletterqueue.topic.replication.factor=1\nproducer.override.max.request.size=10";
    for (test, bad, lines) in [("stop", "!b", ""), ("ignored", "reject", ""), ("letter", "!b", refused)] {
        let site = Site::new(test);
        let (name, mut harness, config) = (&site.name, site.worker("").await, sink(&site, lines));
        site.create(name, 1).await;
        site.write(1, &["a"]).await;
        harness.start_task(id(name, 0), &config, None);
        while harness.offsets(name, &config).await != at(&site, 1) {}
        site.write(1, &[bad, "c"]).await;
        let trace = harness.expect(&[Running, Failed]).await;
        assert!(
            trace.starts_with(&format!("the record in topic {name}, partition 0, offset 1: ")),
            "{trace}"
        );
        assert_eq!(harness.offsets(name, &config).await, at(&site, 1));
    }
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_sink_chooses_its_start_and_is_committed_up_to_a_bad_record() {
    let site = Site::new("seek");
    let (name, mut harness) = (&site.name, site.worker("offset.flush.interval.ms=600000").await);
    let config = sink(&site, "script=seek@2,keeps");
    site.create(name, 1).await;
    site.write(1, &["a", "b"]).await;
    harness.start_task(id(name, 0), &config, None);
    while harness.offsets(name, &config).await != at(&site, 2) {}
    harness.worker.set_target(name, Target::Paused);
    harness.expect(&[Running, Paused]).await;
    let group =
        committed_offsets(&site.config("").cluster("test").unwrap(), &format!("connect-{name}")).await;
    assert_eq!(group.unwrap().into_values().next().unwrap().metadata, "plan");
    site.write(1, &["c", "d", "!e", "f"]).await;
    assert!(journal(name, "put").is_empty());
    harness.worker.set_target(name, Target::Started);
    harness.expect(&[Running, Failed]).await;
    assert_eq!(journal(name, &format!("wrote {name}")), ["c", "d"]);
    assert_eq!(harness.offsets(name, &config).await, at(&site, 4));
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn rebalances_flush_and_commit_with_each_protocol() {
    let classic = "consumer.override.heartbeat.interval.ms=100\nconsumer.override.partition.assignment.strategy=\
                   org.apache.kafka.clients.consumer";
    let run = async |test: &str, protocol: String| {
        let site = Site::new(test);
        let (name, harness) = (&site.name, site.worker("offset.flush.interval.ms=600000").await);
        let config = properties(&format!(
            "connector.class=Collect\nscript=slow@revoked\ntopics.regex={name}|other\\d\n{protocol}"
        ));
        site.create(name, 4).await;
        let deliver = async |first: i32| {
            site.write(4, &numbers(first..first + 8)).await;
            until("all records", || journal(name, "put").len() >= first as usize + 8).await;
        };
        harness.start_task(id(name, 0), &config, None);
        deliver(0).await;
        harness.start_task(id(name, 1), &config, None);
        noted(name, "assigned 1 2").await;
        deliver(8).await;
        harness.worker.stop_task(&id(name, 0)).await;
        deliver(16).await;
        harness.worker.stop_all().await;
        let mut written: Vec<i32> =
            journal(name, &format!("wrote {name}")).iter().map(|it| it.parse().unwrap()).collect();
        written.sort_unstable();
        assert_eq!((written, journal(name, "put").len()), ((0..24).collect(), 24), "{test}");
    };
    tokio::join!(
        run("eager", format!("{classic}.RangeAssignor")),
        run("cooperative", format!("{classic}.CooperativeStickyAssignor")),
        run("consumer", "consumer.override.group.protocol=consumer".to_owned()),
    );
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn offsets_of_a_sink_change_only_without_tasks() {
    let site = Site::new("altered");
    let (name, harness, config) = (&site.name, site.worker("").await, sink(&site, ""));
    site.create(name, 1).await;
    site.write(1, &["a", "b"]).await;
    let alter = |offset| {
        let change = json!({"partition": {"kafka_topic": name, "kafka_partition": "0"}, "offset": offset});
        harness.worker.modify_offsets(name, config.clone(), Some(json!({"offsets": [change]})))
    };
    let reset = || harness.worker.modify_offsets(name, config.clone(), None);
    reset().await.unwrap();
    assert!(matches!(alter(json!({"kafka_offset": "x"})).await, Err(OffsetsFault::BadRequest(_))));
    alter(json!({"kafka_offset": 1})).await.unwrap();
    harness.start_task(id(name, 0), &config, None);
    noted(name, "put b").await;
    assert_eq!(journal(name, "put"), ["b"]);
    for refused in [reset().await, alter(json!({"kafka_offset": 0})).await, alter(json!(null)).await] {
        assert!(refused.unwrap_err().to_string().contains("haven't stopped completely"));
    }
    harness.worker.stop_all().await;
    alter(json!(null)).await.unwrap();
    assert_eq!(harness.offsets(name, &config).await, "[]");
    alter(json!({"kafka_offset": 1})).await.unwrap();
    assert_eq!(reset().await.unwrap(), "The offsets for this connector have been reset successfully");
    assert!(journal(name, "altered").ends_with(&numbers([1, 0])));
    assert_eq!(harness.offsets(name, &config).await, "[]");
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_sink_with_a_pattern_rebalances_before_the_end_of_its_backlog() {
    let site = Site::new("busy");
    let (name, harness) = (&site.name, site.worker("").await);
    let config = properties(&format!(
        "connector.class=Collect\nscript=busy\ntopics.regex={name}\nconsumer.override.max.poll.records=1
        consumer.override.heartbeat.interval.ms=100"
    ));
    site.create(name, 2).await;
    site.write(2, &numbers(0..400)).await;
    harness.start_task(id(name, 0), &config, None);
    until("a record", || !journal(name, "put").is_empty()).await;
    harness.start_task(id(name, 1), &config, None);
    noted(name, "assigned 1 1").await;
    assert!(journal(name, "put").len() < 400);
    harness.worker.stop_all().await;
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_restart_does_not_move_the_start_at_the_latest_offset() {
    let site = Site::new("latest");
    let (name, mut harness) = (&site.name, site.worker("offset.flush.interval.ms=600000").await);
    let config = sink(&site, "script=transient@a\nconsumer.override.auto.offset.reset=latest");
    site.create(name, 1).await;
    site.write(1, &["old"]).await;
    harness.start_task(id(name, 0), &config, None);
    while journal(name, "put").is_empty() {
        site.write(1, &["first"]).await;
    }
    site.write(1, &["a", "b"]).await;
    harness.expect(&[Running, Restarting, Running]).await;
    noted(name, "put b").await;
    let put = journal(name, "put");
    assert!(put.contains(&"a".to_owned()) && !put.contains(&"old".to_owned()), "{put:?}");
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_dead_letter_is_written_before_the_sink_gets_later_records() {
    let site = Site::new("ahead");
    let (name, harness) = (&site.name, site.worker("").await);
    let lines = format!(
        "errors.tolerance=all\nerrors.deadletterqueue.topic.name={name}-dead
        errors.deadletterqueue.topic.replication.factor=1\nproducer.override.linger.ms=2000"
    );
    site.create(name, 1).await;
    site.write(1, &["!a", "b"]).await;
    harness.start_task(id(name, 0), &sink(&site, &lines), None);
    noted(name, "put b").await;
    let (cluster, queue) =
        (site.config("").cluster("test").unwrap(), TopicPartition::new(format!("{name}-dead").as_str(), 0));
    let ends =
        list_offsets(&cluster, &[(queue, OffsetSpec::Latest)].into(), IsolationLevel::ReadUncommitted).await;
    assert_eq!(ends.into_iter().next().unwrap().1.unwrap().offset, 1);
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_sink_gets_no_records_after_its_poll_interval_is_over() {
    let site = Site::new("expelled");
    let (name, mut harness) = (&site.name, site.worker("").await);
    site.create(name, 1).await;
    site.write(1, &["slow"]).await;
    harness.start_task(id(name, 0), &sink(&site, "consumer.override.max.poll.interval.ms=3000"), None);
    assert!(harness.expect(&[Running, Restarting]).await.contains("max.poll.interval.ms"));
    noted(name, "put slow").await;
    assert_eq!((journal(name, "assigned").len(), journal(name, "put").len()), (2, 1));
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn an_abandoned_sink_leaves_its_group_without_a_flush() {
    let site = Site::new("abandoned");
    let (name, harness) = (&site.name, site.worker("offset.flush.interval.ms=600000").await);
    let config = sink(&site, "consumer.override.session.timeout.ms=200000");
    site.create(name, 1).await;
    site.write(1, &["a"]).await;
    harness.start_task(id(name, 0), &config, None);
    noted(name, "put a").await;
    harness.worker.abandon_all();
    harness.worker.stop_all().await;
    harness.start_task(id(name, 0), &config, None);
    until("the record again", || journal(name, "put").len() == 2).await;
    assert!(journal(name, "wrote").is_empty());
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_sink_commits_shortly_before_the_end_of_its_lease() {
    let site = Site::new("ending");
    let (name, harness) = (&site.name, site.worker("offset.flush.interval.ms=600000").await);
    site.create(name, 1).await;
    site.write(1, &["a"]).await;
    harness.start_task(id(name, 0), &sink(&site, ""), None);
    noted(name, "put a").await;
    until("a flush", || {
        harness.worker.set_lease(std::time::Duration::from_secs(2));
        !journal(name, "wrote").is_empty()
    })
    .await;
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn a_bad_record_stops_only_its_topic() {
    let (good, bad) = (Site::new("going"), Site::new("stopped"));
    let (name, mut harness) = (&good.name, good.worker("").await);
    let config = sink(&good, &format!("topics={name},{}", bad.name));
    for site in [&good, &bad] {
        site.create(&site.name, 1).await;
    }
    good.write(1, &["a"]).await;
    bad.write(1, &["x", "!y", "z"]).await;
    harness.start_task(id(name, 0), &config, None);
    let trace = harness.expect(&[Running, Failed]).await;
    assert!(trace.contains("offset 1") && trace.ends_with("its other topics go on"), "{trace}");
    good.write(1, &["b"]).await;
    noted(name, &format!("wrote {name} b")).await;
    harness.worker.stop_all().await;
    assert_eq!(journal(name, &format!("wrote {name}")), ["a", "b"]);
    assert_eq!(journal(name, &format!("wrote {}", bad.name)), ["x"]);
    assert!(harness.offsets(name, &config).await.contains(at(&bad, 1).trim_matches(['[', ']'])));
}
