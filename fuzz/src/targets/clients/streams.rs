//! What Streams reads from Kafka: changelogs, the topics between its tasks, and the text of its commits.
//!
//! One topology has each kind of store and internal topic. The seeds are the records that it writes.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use bytes::Bytes;
use klamm_base::base64;
use klamm_streams::{
    Builder, Headers, JoinWindow, Record, Session, Sessions, TestDriver, Topic, Topology, Windowed, Windows,
};
use klamm_streams_task::Plan;
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::{NodeKind, Restored, TopicId, TopicKind};

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

pub const CHANGELOGS: Part = Part::new("changelogs", changelog, changelog_seeds);
pub const TOPICS: Part = Part::new("internal topics", topics, topic_seeds).with_memory_mib(16);
pub const COMMITS: Part = Part::new("commits", commit, commit_seeds);

/// Maximum number of records in one input.
const RECORDS_MAX: usize = 16;

static TOPOLOGY: LazyLock<Topology> = LazyLock::new(|| {
    let app = Builder::new();
    let topic = Topic::<Bytes, Bytes>::new;
    let size = Duration::from_millis(100);
    let joined =
        app.stream(&topic("left")).outer_join("join", app.stream(&topic("right")), JoinWindow::within(size));
    joined.for_each(|_, _| {});
    let windows = app.stream(&topic("clicks")).window(Windows::tumbling(size));
    windows.count("windows").changes().for_each(|_, _| {});
    let sessions = app.stream(&topic("visits")).sessions(Sessions::gap(size)).final_results();
    sessions.count("sessions").changes().for_each(|_, _| {});
    let cities = app.table("cities", &topic("cities"));
    let foreign =
        app.table("users", &topic("users")).join_foreign("foreign", cities, |_, city: &Bytes| city.clone());
    foreign.changes().for_each(|_, _| {});
    let groups = app.table("members", &topic("members")).group_by(|_, group| (Bytes::new(), group));
    groups.count("groups").changes().for_each(|_, _| {});
    app.stream(&Topic::<Windowed<Bytes>, Session<Bytes>>::new("times")).for_each(|_, _| {});
    app.build().expect("a valid topology")
});

static PLAN: LazyLock<Arc<Plan>> = LazyLock::new(|| TestDriver::new(TOPOLOGY.clone()).plan());

/// The name in the driver, whose application is called `test`.
fn name_of(topic: TopicId) -> String {
    let topic = &PLAN.topics[topic.0];
    if topic.kind == TopicKind::External { topic.name.clone() } else { format!("test-{}", topic.name) }
}

/// The topics that tasks read.
fn sources() -> Vec<TopicId> {
    let source = |kind| if let NodeKind::Source(topic) = kind { Some(topic) } else { None };
    PLAN.nodes.iter().filter_map(|node| source(node.kind)).collect()
}

/// The key and the value of a record are the same after a store has restored them and logged them again.
fn changelog(mut input: Input<'_>) -> Accepted {
    let store = &PLAN.stores[usize::from(input.byte()) % PLAN.stores.len()];
    let restore = |logged: &[u8]| {
        let mut restored = Restored::default();
        store.layout.restore(logged, 7, &mut restored).ok().map(|()| restored.key)
    };
    let local = restore(input.piece())?;
    if store.expiry.is_some() {
        store.layout.time(&local);
    }
    let mut logged = Vec::new();
    assert!(store.layout.logged_key(&local, &mut logged));
    assert_eq!(restore(&logged), Some(local), "{}", store.name);
    let bytes = Bytes::copy_from_slice(input.rest());
    let value = store.values.decode("changelog", &bytes, &Headers::default()).ok()?;
    let mut written = Vec::new();
    store.values.encode("changelog", &*value, &mut written).expect("a value that was read");
    assert_eq!(written, bytes, "{}", store.name);
    Some(())
}

/// Records go to any topic that a task reads. The application stops at a bad record, or can restore what it has stored.
fn topics(mut input: Input<'_>) -> Accepted {
    let sources = sources();
    let mut driver = TestDriver::new(TOPOLOGY.clone());
    for _ in 0..RECORDS_MAX {
        if input.is_empty() {
            break;
        }
        let topic = name_of(input.pick(&sources));
        let timestamp_ms = 10 * i64::from(input.byte());
        let key = Bytes::copy_from_slice(input.piece());
        let value = Bytes::copy_from_slice(input.piece());
        driver.send_bytes(&topic, Record::new(Some(key), Some(value), timestamp_ms)).ok()?;
    }
    driver.commit().ok()?;
    driver.crash_and_restore().expect("the changelogs can be restored");
    Some(())
}

/// A decoded value stays the same when it is encoded and decoded again.
/// The length is limited, because long names are replaced by hashes.
fn commit(mut input: Input<'_>) -> Accepted {
    let metadata = Metadata::decode(&base64::encode(input.up_to(1000)))?;
    assert_eq!(Metadata::decode(&metadata.encode()), Some(metadata));
    Some(())
}

/// A driver that has processed two records of each input topic.
fn exercised() -> TestDriver {
    let mut driver = TestDriver::new(TOPOLOGY.clone()).without_cache();
    let name = Bytes::from_static(b"a name with room for two times");
    for timestamp_ms in [0, 500] {
        for topic in sources().into_iter().filter(|topic| PLAN.topics[topic.0].kind == TopicKind::External) {
            // The right side of the join has another key, so that records wait for a partner.
            let key = if name_of(topic) == "right" { name.slice(1..) } else { name.clone() };
            let record = Record::new(Some(key), Some(name.clone()), timestamp_ms);
            driver.send_bytes(&name_of(topic), record).expect("a valid record");
        }
        driver.commit().expect("a commit");
    }
    driver
}

/// An input for each record of the topics that has a value. `encode` gets the index of the topic, the key and the value.
fn seeds_of_topics(topics: &[TopicId], encode: fn(u8, &[u8], &[u8]) -> Vec<u8>) -> Vec<Vec<u8>> {
    let mut driver = exercised();
    let mut seeds = Vec::new();
    for (index, topic) in (0..).zip(topics) {
        for record in driver.take_bytes(&name_of(*topic)).expect("a topic of the topology") {
            seeds.extend(record.key.zip(record.value).map(|(key, value)| encode(index, &key, &value)));
        }
    }
    seeds
}

fn changelog_seeds() -> Vec<Vec<u8>> {
    let changelogs = Vec::from_iter(PLAN.stores.iter().map(|store| store.log.topic()));
    seeds_of_topics(&changelogs, |store, key, value| seed(&[store], &[key], value))
}

fn topic_seeds() -> Vec<Vec<u8>> {
    seeds_of_topics(&sources(), |topic, key, value| seed(&[topic, 1], &[key, value], b""))
}

fn commit_seeds() -> Vec<Vec<u8>> {
    let marked = Metadata { partition_time: 7, marks: vec![("klamm.join:j".to_owned(), 9)] };
    [Metadata::default(), marked].iter().filter_map(|metadata| base64::decode(&metadata.encode())).collect()
}
