//! Compacted topics.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use klamm_client_core::producer::NewRecord;
use klamm_connect_api::FailureKind;

use super::site::{Site, value};
use crate::tests::harness::PATIENCE;
use crate::{Follower, InternalTopic, OnRecord};

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn reading_to_the_end_waits_for_an_open_transaction() {
    let (site, seen) = (Site::new("follow"), Arc::new(Mutex::new(Vec::new())));
    let (config, own) = (site.config(""), seen.clone());
    let on_record: OnRecord = Box::new(move |record| own.lock().unwrap().push(value(&record)));
    let follower = Follower::start(&config, InternalTopic::Configs, true, on_record).await.unwrap();
    let mut producer = config.producer("test", Some(&site.name)).unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    let (topic, key) = (follower.topic().to_owned(), Some("k".into()));
    let record = NewRecord { topic, key, value: Some("aborted".into()), ..NewRecord::default() };
    producer.send(record).await.unwrap().await.unwrap();
    drop(follower.write(vec![("k".into(), Some("first".into()))]));
    follower.write(vec![("k".into(), None)]).await.unwrap();
    let early = follower.read_to_end(Duration::from_millis(200)).await;
    assert_eq!(early.unwrap_err().kind, FailureKind::Transient);
    producer.abort_transaction().await.unwrap();
    follower.read_to_end(PATIENCE).await.unwrap();
    assert_eq!(*seen.lock().unwrap(), ["first", "null"]);
    assert_eq!(follower.position(), 4);
    Follower::start(&config, InternalTopic::Configs, false, Box::new(drop)).await.unwrap();
}

#[tokio::test]
#[ignore = "needs the broker that KLAMM_TEST_BOOTSTRAP names"]
async fn missing_and_unsuitable_topics_are_refused() {
    let site = Site::new("unsuitable");
    site.create(&format!("{}-config", site.name), 2).await;
    site.create(&format!("{}-status", site.name), 2).await;
    for (topic, cause) in [
        (InternalTopic::Configs, "found 2 partitions"),
        (InternalTopic::Statuses, "cleanup.policy=delete"),
        (InternalTopic::Offsets, "does not exist"),
    ] {
        let failure = Follower::start(&site.config(""), topic, false, Box::new(drop)).await.err().unwrap();
        assert!(failure.kind == FailureKind::Fatal && failure.message.contains(cause), "{failure}");
    }
}
