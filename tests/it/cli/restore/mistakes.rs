//! Mistakes in a running cluster, and restores to the time before them.

use std::collections::BTreeMap;
use std::path::Path;

use klamm_base::rng::{Rng, SeededRng};
use klamm_client::{Config, KafkaConsumer};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{
    cluster, cluster_on, committed, files, has, now_ms, restore_line, tiered_orders, wait_for,
    wait_for_backup,
};
use crate::harness::Dev;

pub const ALL: &str = "--override klamm.remote.backup.topics=all --override log.retention.check.interval.ms=100 \
                       --override log.initial.task.delay.ms=100 --override log.cleaner.backoff.ms=100";

/// Each record with its partition, offset and key, sorted.
pub fn records(dev: &Dev, topic: &str) -> Vec<String> {
    let text = dev.ok(&format!("record consume {topic} --format '%p/%o %k=%v\\n'"));
    let mut lines = Vec::from_iter(text.lines().map(str::to_owned));
    lines.sort();
    lines
}

/// A time at which the store has the present state.
fn saved_time(dev: &Dev, store: &Path) -> u64 {
    wait_for_backup(dev, store);
    now_ms()
}

fn restore(dev: &Dev, store: &Path, options: &str) -> Value {
    dev.json(&format!("{} --yes {options}", restore_line(dev, store)))["outcome"].take()
}

fn setting(dev: &Dev, topic: &str, name: &str) -> Value {
    dev.json(&format!("config get topic {topic} {name}"))["items"][0]["value"]["text"].take()
}

#[test]
fn a_wrong_retention_of_a_tiered_topic_is_undone_beside_it() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    tiered_orders(&dev, store);
    dev.ok("config set topic orders retention.ms=7d --yes");
    dev.ok("group reset billing --topic orders:0 --to-offset 1 --yes");
    let (before, at) = (records(&dev, "orders"), saved_time(&dev, store));
    dev.ok("config set topic orders retention.ms=7 --yes");
    dev.until("record consume orders", str::is_empty);
    wait_for_backup(&dev, store);
    let emptied =
        dev.ok(&format!("{} --topic orders --as empty --dry-run -o json", restore_line(&dev, store)));
    assert!(emptied.contains("empty gets no records"), "{emptied}");
    dev.ok("config set topic orders retention.ms=1d --yes");
    dev.ok("record produce orders later");

    let line = restore_line(&dev, store);
    let window = dev.json("backup describe --server-properties old");
    assert!(
        window["earliest_ms"].as_u64() < Some(at) && window["window_bytes"].as_u64() > Some(0),
        "{window}"
    );
    let changes = window["changes"].as_array().unwrap();
    let place = changes.iter().position(|it| it["what"] == "retention.ms: 604800000 -> 7").unwrap();
    assert!(changes[place + 1]["what"].as_str().unwrap().ends_with("--unlimited-retention"), "{window}");
    assert!(dev.fails(&format!("{line} --topic orders --at {at} --yes")).contains("--as restores it beside"));
    assert!(
        dev.fails(&format!("{line} --topic orders --at 2h --as old --yes"))
            .contains("its earliest one is from")
    );
    for action in ["restore", "fill"] {
        let outcome = restore(&dev, store, &format!("--topic orders --at {at} --as old"));
        assert_eq!(outcome["topics"][0]["action"], action);
        assert_eq!(
            (records(&dev, "old"), setting(&dev, "old", "retention.ms")),
            (before.clone(), "604800000".into())
        );
    }
    assert_eq!(records(&dev, "orders"), ["0/2 =later"]);
    assert_eq!(dev.json("group describe billing")["topics"][0]["name"], "old");
    let other = dev.fails(&format!("{line} --topic orders --at now --as old --yes"));
    assert!(other.contains("other records"), "{other}");
}

#[tokio::test]
async fn a_deleted_topic_comes_back_completely_once_its_consumers_have_stopped() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    tiered_orders(&dev, store);
    dev.ok("topic create returns");
    dev.ok("group reset billing --topic orders:0 --to-offset 1 --yes");
    wait_for_backup(&dev, store);
    let id = dev.json("topic describe orders")["id"].take();
    dev.ok("record produce orders last");
    let before = records(&dev, "orders");
    dev.ok("topic delete orders --yes");
    wait_for(store, r#""final":true"#);
    wait_for_backup(&dev, store);

    let config = Config::from_file(dev.dir().join("client.properties")).unwrap().set("group.id", "billing");
    let mut consumer = KafkaConsumer::<(), String>::new(&config).unwrap();
    consumer.subscribe(["returns"]).unwrap();
    let options = format!("--topic orders --topic-id={}", id.as_str().unwrap());
    while dev.json("group describe billing")["members"].as_array().is_none_or(Vec::is_empty) {
        let _ = tokio::time::timeout(std::time::Duration::from_millis(100), consumer.recv()).await;
    }
    let refusal = dev.fails(&format!("{} --yes {options}", restore_line(&dev, store)));
    assert!(refusal.contains("nothing has changed") && refusal.contains("billing"), "{refusal}");
    assert_eq!(dev.ok("topic list -o name"), "returns\n");
    consumer.close().await.unwrap();

    assert_eq!(restore(&dev, store, &options)["topics"][0]["partitions"][0]["is_final"], true);
    assert_eq!((records(&dev, "orders"), committed(&dev, "billing")), (before, 1.into()));
}

#[test]
fn a_second_run_gives_the_groups_of_a_deleted_topic_their_offsets() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    dev.ok("record produce orders first");
    dev.ok("group reset billing --topic orders:0 --to-offset 1 --yes");
    wait_for_backup(&dev, store);
    let options =
        format!("--topic orders --topic-id={}", dev.json("topic describe orders")["id"].as_str().unwrap());
    dev.ok("topic delete orders --yes");
    dev.until("backup describe --server-properties old", |text| text.contains("deleted"));
    // This user may do all but commit the offsets.
    for acl in
        ["--operation all --cluster", "--operation all --topic '*'", "--operation describe --group '*'"]
    {
        dev.ok(&format!("acl create --principal User:app {acl}"));
    }
    dev.until("acl list", |text| text.contains("group"));
    let app = dev.app();
    let properties = dev.home().join("old");
    let failure =
        app.fails(&format!("restore --server-properties '{}' --yes {options}", properties.display()));
    assert!(failure.contains("cannot restore the offsets of group billing"), "{failure}");
    dev.until("backup describe --server-properties old", |text| text.rfind("created") > text.find("deleted"));
    wait_for_backup(&dev, store);
    restore(&dev, store, &options);
    assert_eq!(committed(&dev, "billing"), 1);
}

#[test]
fn erased_records_are_in_no_object_and_the_others_stay() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    // The records of tiered topics are not encrypted.
    let dev = cluster(store, ALL);
    for topic in ["people", "other", "gone"] {
        dev.ok(&format!("topic create {topic} -p 12 -c remote.storage.enable=true"));
    }
    let write = |topic: &str, value: &str| {
        let lines =
            String::from_iter((0..12).map(|it| format!("{{\"partition\":{it},\"value\":\"{value}\"}}\n")));
        assert_eq!(dev.run_with_input(&format!("record produce {topic} --input json"), lines).status, 0);
    };
    let is_packed = || {
        files(store).iter().any(|(path, it)| {
            path.extension().is_some_and(|it| it == "pack") && String::from_utf8_lossy(it).contains("private")
        })
    };
    while !is_packed() {
        ["people", "gone"].into_iter().for_each(|topic| write(topic, "private"));
        write("other", "public");
        wait_for_backup(&dev, store);
    }
    let (other, at) = (records(&dev, "other"), saved_time(&dev, store));
    dev.ok("topic delete gone --yes");
    dev.ok("topic delete-records people --all --yes");
    write("people", "new");
    let people = records(&dev, "people");
    for topic in ["people", "gone"] {
        assert!(has(store, "private"));
        dev.ok(&format!("backup erase {topic} --server-properties old --yes"));
    }
    assert!(!has(store, "private"));

    let refusal =
        dev.fails(&format!("{} --topic people --at {at} --as old --yes", restore_line(&dev, store)));
    assert!(refusal.contains("were erased"), "{refusal}");
    restore(&dev, store, &format!("--topic other --at {at} --as other-then"));
    wait_for_backup(&dev, store);
    restore(&dev, store, "--topic people --as people-now");
    assert_eq!((records(&dev, "other-then"), records(&dev, "people-now")), (other, people));
}

/// What a restore must bring back. `table` has the last value of each key, because compaction may remove the others.
#[derive(Clone, Debug, Default, PartialEq)]
struct Ledger {
    events: Vec<String>,
    table: BTreeMap<String, String>,
    offset: u64,
}

impl Ledger {
    fn of(dev: &Dev) -> Ledger {
        let text = dev.ok("record consume table --format '%k=%v\\n'");
        let table =
            text.lines().map(|line| line.split_once('=').map(|(a, b)| (a.to_owned(), b.to_owned())).unwrap());
        let group = dev.json("group describe billing");
        let of_table = group["topics"].as_array().unwrap().iter().find(|it| it["name"] == "table").unwrap();
        Ledger {
            events: records(dev, "events"),
            table: table.collect(),
            offset: of_table["partitions"][0]["offset"].as_u64().unwrap(),
        }
    }
}

#[test]
fn a_restore_to_any_time_of_a_history_with_mistakes_equals_its_ledger() {
    const EVENTS: &str = "topic create events -p 10 -c remote.storage.enable=true -c segment.ms=300";
    let store = TempDir::new().unwrap();
    let store = store.path();
    let mut rng = SeededRng::new(97);
    let mut dev = cluster(store, ALL);
    dev.ok(EVENTS);
    dev.ok("topic create table -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0");
    let (mut ledger, mut ends, mut history) = (Ledger::default(), [0; 10], Vec::new());
    for step in 0..10u64 {
        match step % 5 {
            1 => drop(dev.ok("topic delete-records events --all --yes")),
            3 => {
                dev.ok("topic delete events --yes");
                dev.ok(EVENTS);
                ends = [0; 10];
            }
            4 => dev = cluster_on(dev.into_dir(), store, ALL),
            _ => {}
        }
        ledger.events.retain(|_| ![1, 3].contains(&(step % 5)));
        for _ in 0..2 {
            let mut lines = String::new();
            for partition in (0..10).filter(|_| rng.below(5) > 0) {
                lines += &format!("{{\"partition\":{partition},\"value\":\"v{step}\"}}\n");
                ledger.events.push(format!("{partition}/{} =v{step}", ends[partition]));
                ends[partition] += 1;
            }
            assert_eq!(dev.run_with_input("record produce events --input json", lines).status, 0);
        }
        ledger.events.sort();
        let key = format!("k{}", rng.below(3));
        dev.ok(&format!("record produce table v{step} --key {key}"));
        ledger.table.insert(key, format!("v{step}"));
        ledger.offset = rng.below(step + 2);
        dev.ok(&format!("group reset billing --topic table:0 --to-offset {} --yes", ledger.offset));
        history.push((saved_time(&dev, store), ledger.clone()));
    }
    for (at, expected) in history.iter().step_by(2).chain(history.iter().skip(3).take(1)) {
        let new = cluster(store, "--override klamm.remote.backup.interval.ms=0");
        restore(&new, store, &format!("--at {at}"));
        assert_eq!(&Ledger::of(&new), expected, "at {at}");
    }
    let (at, expected) = &history[4];
    let rewound = restore(&dev, store, &format!("--group billing --at {at}"));
    assert_eq!(Ledger::of(&dev), Ledger { offset: expected.offset, ..ledger }, "{rewound}");
}

#[test]
fn a_copy_of_the_cluster_does_not_become_the_source_of_the_original() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    dev.ok("record produce orders first");
    let at = saved_time(&dev, store);
    let copy = cluster(store, ALL);
    restore(&copy, store, &format!("--at {at}"));
    wait_for_backup(&copy, store);
    dev.ok("record produce orders later");
    wait_for_backup(&dev, store);
    restore(&dev, store, "--topic orders --as again");
    assert_eq!([records(&copy, "orders").len(), records(&dev, "again").len()], [1, 2]);
}

#[test]
fn expired_records_stay_until_they_are_released() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders -c retention.ms=1h -c klamm.retention.hold=true");
    dev.file("old.jsonl", format!(r#"{{"value":"old","timestamp":{}}}"#, now_ms() - 7_200_000));
    dev.ok("record produce orders --file old.jsonl --input json");
    wait_for_backup(&dev, store);
    dev.ok("topic create existing");
    let line = format!("{} --topic orders --yes", restore_line(&dev, store));
    let refusal = dev.fails(&format!("{line} --as existing --unlimited-retention"));
    assert!(refusal.contains("other settings"), "{refusal}");
    dev.ok("config set topic existing retention.ms=1h --yes");
    for name in ["existing", "new"] {
        assert_eq!(restore(&dev, store, &format!("--topic orders --as {name}"))["held_topics"][0], name);
    }
    dev.ok(&format!("{line} --as unlimited --unlimited-retention"));
    dev.ok(&format!("{line} --as expiring --allow-expiry"));

    // Retention has visited the other topics when it has emptied the last one.
    dev.until("record consume expiring", str::is_empty);
    assert_eq!(["existing", "new", "unlimited"].map(|topic| records(&dev, topic).len()), [1; 3]);
    dev.until("cluster health -o json", |text| text.contains("klamm backup release"));
    assert!(dev.fails("backup release absent --yes").contains("absent"));
    let warning = dev.run("backup release new --yes").stderr;
    assert!(warning.contains("new has retention.ms=3600000, and so loses up to 1 of"), "{warning}");
    dev.until("record consume new", str::is_empty);
    assert_eq!(dev.json("backup release --yes")["outcome"]["topics"], json!(["existing", "orders"]));
    dev.until("record consume existing", str::is_empty);
    dev.until("cluster health -o json", |text| !text.contains("klamm backup release"));
}

#[test]
fn a_hold_of_the_brokers_is_named_and_not_released() {
    let store = TempDir::new().unwrap();
    let dev = cluster(store.path(), "--override klamm.retention.hold=true");
    dev.ok("topic create orders");
    let outcome = dev.json("backup release --yes")["outcome"].take();
    assert_eq!(outcome["topics"], json!([]));
    assert!(outcome["warnings"][0].as_str().unwrap().starts_with("the brokers have"), "{outcome}");
    dev.until("cluster health -o json", |text| text.contains("the broker has klamm.retention.hold=true"));
}

#[test]
fn deleted_schemas_come_back_while_the_registry_is_stopped() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok(r#"schema register trips-value --text "string""#);
    let at = saved_time(&dev, store);
    dev.ok("topic delete _schemas --yes");

    let dev = cluster_on(dev.into_dir(), store, &format!("{ALL} --registry-port off"));
    dev.run("topic delete _schemas --yes");
    restore(&dev, store, &format!("--topic _schemas --at {at}"));
    let dev = cluster_on(dev.into_dir(), store, ALL);
    dev.until("schema list", |text| text.contains("trips-value"));
}
