//! Offsets that another worker has stored with another order of their partition's fields.

use klamm_client_core::producer::NewRecord;
use klamm_client_core::producer::partitioner::partition_for_key;
use serde_json::json;

use super::site::{Site, numbers};
use super::sources::{EXACTLY_ONCE, source};
use crate::State::*;
use crate::tests::harness::*;
use crate::tests::plugins::journal;

/// The key with which the source stores its offset, and one of the same partition in another log.
fn keys(site: &Site) -> [String; 2] {
    let name = &site.name;
    let own = format!(r#"["{name}",{{"table":"t","id":1}}]"#);
    let mut other = format!(r#"["{name}",{{"id":1,"table":"t"}}]"#);
    let log_of = |key: &str| partition_for_key(key.as_bytes(), 3);
    while log_of(&other) == log_of(&own) {
        other.push(' ');
    }
    [own, other]
}

/// Stores an offset as a Java worker does whose clock shows this time.
async fn store(site: &Site, key: &str, number: i32, timestamp_ms: i64) {
    let record = NewRecord {
        topic: format!("{}-offset", site.name),
        partition: Some(partition_for_key(key.as_bytes(), 3)),
        key: Some(key.to_owned().into()),
        value: Some(json!({"n": number}).to_string().into()),
        timestamp_ms: Some(timestamp_ms),
        ..NewRecord::default()
    };
    let producer = site.config("").producer("test", None).unwrap();
    producer.send(record).await.unwrap().await.unwrap();
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn workers_take_turns_although_the_clock_of_one_is_behind() {
    for (test, worker) in [("behind", ""), ("behind-once", EXACTLY_ONCE)] {
        let site = Site::new(test);
        let [_, other] = keys(&site);
        for first in [0, 10, 20] {
            let harness = site.worker(worker).await;
            let last = first + 2;
            harness.start_task(id(&site.name, 0), &source(&site, &format!("count={last}")), None);
            noted(&site.name, &format!("committed {last}")).await;
            harness.worker.stop_all().await;
            store(&site, &other, first + 10, 1).await;
        }
        assert_eq!(journal(&site.name, "open"), numbers([0, 10, 20]));
    }
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn two_offsets_of_other_workers_stop_a_task_until_one_is_set() {
    let site = Site::new("ambiguous");
    let name = &site.name;
    let mut harness = site.worker("").await;
    let [own, other] = keys(&site);
    store(&site, &own, 7, 2).await;
    store(&site, &other, 4, 1).await;
    let config = source(&site, "count=9");
    harness.start_task(id(name, 0), &config, None);
    let trace = harness.expect(&[Failed]).await;
    assert!(trace.contains(r#"{"n":4} or {"n":7}"#) && trace.contains("set-offset"), "{trace}");
    assert_eq!(harness.offsets(name, &config).await.matches("offset").count(), 2);
    harness.worker.stop_all().await;
    let request = json!({"offsets": [{"partition": {"table": "t", "id": 1}, "offset": {"n": 4}}]});
    harness.worker.modify_offsets(name, config.clone(), Some(request)).await.unwrap();
    let successor = site.worker("").await;
    successor.start_task(id(name, 0), &config, None);
    noted(name, "open 4").await;
}
