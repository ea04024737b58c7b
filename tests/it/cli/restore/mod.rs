//! `klamm restore`, from the directory of a cluster that was killed and deleted.

mod contents;
mod copies;
mod mistakes;
mod owners;
mod queues;
mod rehearsal;
mod repair;
mod second_run;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use klamm_client::{Config, KafkaProducer, ProducerRecord};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::Dev;
use crate::process::eventually;

const SECRET: &str = "a-secret-of-the-backup-that-is-long-enough";

fn cluster(store: &Path, options: &str) -> Dev {
    cluster_on(TempDir::new().unwrap(), store, options)
}

fn cluster_on(disks: TempDir, store: &Path, options: &str) -> Dev {
    let settings =
        "--override klamm.remote.backup.interval.ms=100 --override auto.create.topics.enable=false";
    let settings = format!("{settings} --override klamm.remote.backup.secret={SECRET}");
    Dev::in_dir(
        disks,
        &format!(
            "--tiered --secure {settings} --override 'klamm.remote.storage.url={}' {options}",
            store.display()
        ),
    )
}

/// Writes a record after the markers of earlier transactions, and leaves its own open.
async fn write(dev: &Dev, id: &str, value: &str) -> KafkaProducer<str, str> {
    dev.until("transaction list --open -o name", str::is_empty);
    let config = Config::from_file(dev.dir().join("client.properties")).unwrap().set("transactional.id", id);
    let mut producer = KafkaProducer::new(&config).unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send(ProducerRecord::new("orders").partition(0).value(value)).await.unwrap();
    producer
}

/// The committed records of partition 0.
fn records(dev: &Dev) -> String {
    dev.ok("record consume orders --partition 0 --committed --format '%o=%v '")
}

/// The command that restores from a store with its secret.
fn restore_line(dev: &Dev, store: &Path) -> String {
    dev.file(
        "old",
        format!("klamm.remote.storage.url={}\nklamm.remote.backup.secret={SECRET}", store.display()),
    );
    "restore --server-properties old".to_owned()
}

/// The objects of a store, without unfinished uploads.
fn files(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match std::fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files(&entry.path())).collect(),
        Err(_) if path.file_name().unwrap().to_string_lossy().starts_with('.') => BTreeMap::new(),
        Err(_) => std::fs::read(path).into_iter().map(|content| (path.to_owned(), content)).collect(),
    }
}

fn has(store: &Path, text: &str) -> bool {
    files(store).values().any(|content| String::from_utf8_lossy(content).contains(text))
}

/// Waits until the files of a store have this text.
fn wait_for(store: &Path, text: &str) {
    eventually(&format!("an object has {text}"), || has(store, text));
}

fn now_ms() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_millis().try_into().unwrap()
}

/// Waits until the store has everything. Settings are saved after the point of a round, so it takes two points.
fn wait_for_backup(dev: &Dev, store: &Path) {
    let preview = format!("{} --dry-run -o json", restore_line(dev, store));
    for _ in 0..2 {
        let began = Some(now_ms());
        dev.until(&preview, |text| {
            serde_json::from_str::<Value>(text).unwrap()["outcome"]["recovery_point_ms"].as_u64() > began
        });
    }
}

/// The files of the recovery points, by their times.
fn points(store: &Path) -> BTreeMap<u64, PathBuf> {
    let all = files(store).into_iter().filter(|(path, _)| path.to_string_lossy().contains("/point-"));
    all.map(|(path, it)| (serde_json::from_slice::<Value>(&it).unwrap()["time_ms"].as_u64().unwrap(), path))
        .collect()
}

/// Creates `orders`, with one record in a remote segment and one after it.
fn tiered_orders(dev: &Dev, store: &Path) {
    dev.ok("topic create orders -c remote.storage.enable=true -c segment.ms=1");
    dev.ok("record produce orders first");
    dev.ok("record produce orders second");
    wait_for(store, r#""endOffset":0,"#);
}

/// Fills a cluster, destroys it, and returns the id of `orders`. The store ends at offset 4, inside a transaction.
async fn lose_cluster(store: &Path) -> Value {
    // Only segments have records, so that the active one is lost.
    let old =
        cluster(store, "--override log.retention.hours=1000 --override klamm.remote.backup.topics=none");
    old.ok(
        "topic create orders -p 2 -c remote.storage.enable=true -c segment.ms=1 -c max.message.bytes=99999",
    );
    old.ok("topic create plain -p 3 -c cleanup.policy=compact");
    old.ok("acl create --principal User:app --operation read --topic orders");
    write(&old, "a", "kept").await.commit_transaction().await.unwrap();
    write(&old, "b", "aborted").await.abort_transaction().await.unwrap();
    let mut last = write(&old, "c", "cut").await;
    // The next record begins a segment, which stays the active one.
    tokio::time::sleep(Duration::from_millis(5)).await;
    last.send(ProducerRecord::new("orders").partition(0).value("lost")).await.unwrap();
    old.ok("config set topic orders segment.ms=86400000 --yes");
    last.commit_transaction().await.unwrap();
    old.until("record consume orders --committed", |text| text.contains("lost"));
    old.ok("group reset behind --topic orders:0 --to-offset 2 --yes");
    old.ok("group reset ahead --topic orders:0 --to-offset 6 --yes");
    for text in [r#""endOffset":4,"#, "86400000", r#""behind""#, r#""ahead""#] {
        wait_for(store, text);
    }
    let id = old.json("topic describe orders")["id"].take();
    let complete_ms = now_ms();
    eventually("a new point is saved", || points(store).keys().any(|ms| *ms > complete_ms));
    drop(old);
    // The segments might cover an earlier point, which has no groups.
    points(store).range(..=complete_ms).for_each(|(_, path)| std::fs::remove_file(path).unwrap());
    let history = files(store).into_keys().filter(|path| path.to_string_lossy().contains("/history/"));
    history.for_each(|path| std::fs::remove_file(path).unwrap());
    id
}

/// Runs a restore whose exit status must say that records are lost, and returns its outcome.
fn restore_with_losses(dev: &Dev, line: &str) -> Value {
    let ran = dev.run(&format!("{line} -o json"));
    assert_eq!(ran.status, 3, "{}{}", ran.stdout, ran.stderr);
    serde_json::from_str::<Value>(&ran.stdout).unwrap()["outcome"].take()
}

fn committed(dev: &Dev, group: &str) -> Value {
    dev.json(&format!("group describe {group}"))["topics"][0]["partitions"][0]["offset"].take()
}

#[tokio::test]
async fn a_lost_cluster_is_restored_from_its_store() {
    let home = TempDir::new().unwrap();
    let store = home.path().join("store");
    std::fs::create_dir(&store).unwrap();
    let id = lose_cluster(&store).await;
    let new = cluster(&store, "--override log.retention.hours=1");
    let restore = restore_line(&new, &store);

    // Its producer makes the broker hold a block of ids that the old cluster has used.
    new.ok("topic create orders");
    new.ok("record produce orders mistake");
    assert!(new.fails(&format!("{restore} --yes")).contains("has a topic orders with another id"));
    new.ok("topic delete orders --yes");
    let preview = new.fails(&restore);
    assert!(preview.contains("Recovery point") && preview.contains("add --yes"), "{preview}");
    assert_eq!(new.ok("topic list -o name"), "");

    let outcome = restore_with_losses(&new, &format!("{restore} --yes"));
    let [first, second] = [0, 1].map(|index| &outcome["topics"][0]["partitions"][index]);
    let found =
        ["first_offset", "last_offset", "lost_offsets", "aborted_transactions"].map(|name| &first[name]);
    assert_eq!((json!(found), &second["last_offset"]), (json!([0, 4, 2, 1]), &Value::Null), "{outcome}");
    assert_eq!(new.json("topic describe orders")["id"], id);
    assert_eq!([committed(&new, "behind"), committed(&new, "ahead")], [2, 5]);
    let setting = |name| new.json(&format!("config get topic {name}"))["items"][0]["value"]["text"].take();
    let settings = ["orders retention.ms", "orders max.message.bytes", "plain cleanup.policy"].map(setting);
    assert_eq!(settings, ["3600000000", "99999", "compact"]);
    new.until("acl list", |text| text.contains("User:app") && text.contains("orders"));

    new.ok("record produce orders again --partition 0");
    write(&new, "a", "later").await.commit_transaction().await.unwrap();
    new.until("record consume orders --committed", |text| text.contains("later"));
    assert_eq!(records(&new), "0=kept 6=again 7=later ");
    let producers = new.json("transaction producers orders --partition 0")["items"].take();
    let is_new = |it: &&Value| it["producer_id"].as_str().unwrap().len() >= "1000000000".len();
    assert_eq!(producers.as_array().unwrap().iter().filter(is_new).count(), 2, "{producers}");

    // A second run leaves the new transaction and the new offset alone.
    let mut open = write(&new, "b", "open").await;
    new.ok("group reset behind --topic orders:0 --to-offset 7 --yes");
    let again = new.json(&format!("{restore} --yes"))["outcome"].take();
    let counts = json!([again["topics"][0]["action"], again["offsets"], again["acls"]]);
    assert_eq!(counts, json!(["resume", 0, 0]), "{again}");
    open.commit_transaction().await.unwrap();
    new.until("record consume orders --committed", |text| text.contains("open"));
    assert_eq!(committed(&new, "behind"), 7);
}

#[tokio::test]
async fn several_backups_need_a_decision_and_expired_segments_stay() {
    let home = TempDir::new().unwrap();
    let store = home.path().join("store");
    std::fs::create_dir(&store).unwrap();
    lose_cluster(&store).await;
    let saved = files(&store).into_keys().find(|path| path.ends_with("cluster.json")).unwrap();
    let first = saved.parent().unwrap();
    let saved = std::fs::read_to_string(first.join("cluster.json")).unwrap();
    let id = "aoZhjIiITIuULlUkNtHOVQ";
    std::fs::create_dir(first.with_file_name(id)).unwrap();
    std::fs::write(first.with_file_name(id).join("cluster.json"), saved.replace("3600000000", "1")).unwrap();
    let (new, restore) = (cluster(&store, ""), format!("restore --from '{}' --yes", store.display()));

    let several = new.fails(&restore);
    assert!(several.contains("backups of several clusters") && several.contains(id), "{several}");
    assert_eq!(new.ok("topic list -o name"), "");
    assert_eq!(new.json(&format!("{restore} --backup {id}"))["outcome"]["held_topics"], json!(["orders"]));
    assert_eq!(records(&new), "0=kept ");
}
