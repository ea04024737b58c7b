//! `klamm restore`, from the directory of a cluster that was killed and deleted.

use std::path::Path;
use std::time::{Duration, Instant};

use klamm_client::{Config, KafkaProducer, ProducerRecord};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cli::harness::Dev;
use crate::process::PATIENCE;

fn cluster(store: &Path, options: &str) -> Dev {
    let settings =
        "--override klamm.remote.backup.interval.ms=100 --override auto.create.topics.enable=false";
    Dev::with(&format!(
        "--tiered --secure {settings} --override 'klamm.remote.storage.url={}' {options}",
        store.display()
    ))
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

/// Waits until the files of a store have this text.
fn wait_for(store: &Path, text: &str) {
    fn has(path: &Path, text: &str) -> bool {
        let is_upload = path.file_name().unwrap().to_string_lossy().starts_with('.');
        match std::fs::read_dir(path) {
            Ok(entries) => entries.flatten().any(|entry| has(&entry.path(), text)),
            Err(_) => !is_upload && std::fs::read_to_string(path).is_ok_and(|content| content.contains(text)),
        }
    }
    let end = Instant::now() + PATIENCE;
    while !has(store, text) {
        assert!(Instant::now() < end, "no object has {text}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// Fills a cluster, destroys it, and returns the id of `orders`. The store ends at offset 4, inside a transaction.
async fn lose_cluster(store: &Path) -> Value {
    let old = cluster(store, "--override log.retention.hours=1000");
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
    old.json("topic describe orders")["id"].take()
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
    let (new, restore) = (
        cluster(&store, "--override log.retention.hours=1"),
        format!("restore --from '{}'", store.display()),
    );

    // Its producer makes the broker hold a block of ids that the old cluster has used.
    new.ok("topic create orders");
    new.ok("record produce orders mistake");
    assert!(new.fails(&format!("{restore} --yes")).contains("has a topic orders with another id"));
    new.ok("topic delete orders --yes");
    let preview = new.fails(&restore);
    assert!(preview.contains("may still be running") && preview.contains("add --yes"), "{preview}");
    assert_eq!(new.ok("topic list -o name"), "");

    let outcome = new.json(&format!("{restore} --yes"))["outcome"].take();
    let [first, second] = [0, 1].map(|index| &outcome["topics"][0]["partitions"][index]);
    let found =
        ["first_offset", "last_offset", "lost_offsets", "aborted_transactions"].map(|name| &first[name]);
    assert_eq!((json!(found), &second["last_offset"]), (json!([0, 4, 1, 1]), &Value::Null), "{outcome}");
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
    let counts =
        json!([again["topics"][0]["action"], again["topics"][1]["action"], again["offsets"], again["acls"]]);
    assert_eq!(counts, json!(["resume", "keep", 0, 0]), "{again}");
    assert!(again["warnings"].to_string().contains("group behind is ahead of its saved offsets"), "{again}");
    open.commit_transaction().await.unwrap();
    new.until("record consume orders --committed", |text| text.contains("open"));
    assert_eq!(committed(&new, "behind"), 7);
}

#[tokio::test]
async fn several_backups_and_expired_segments_need_a_decision() {
    let home = TempDir::new().unwrap();
    let store = home.path().join("store");
    std::fs::create_dir(&store).unwrap();
    lose_cluster(&store).await;
    let first = std::fs::read_dir(store.join("klamm-backup")).unwrap().next().unwrap().unwrap().path();
    let saved = std::fs::read_to_string(first.join("cluster.json")).unwrap();
    let id = "aoZhjIiITIuULlUkNtHOVQ";
    std::fs::create_dir(first.with_file_name(id)).unwrap();
    std::fs::write(first.with_file_name(id).join("cluster.json"), saved.replace("3600000000", "1")).unwrap();
    let (new, restore) = (cluster(&store, ""), format!("restore --from '{}' --yes", store.display()));

    let several = new.fails(&restore);
    assert!(several.contains("backups of several clusters") && several.contains(id), "{several}");
    let expired = new.fails(&format!("{restore} --backup {id}"));
    assert!(expired.contains("retention deletes segments of orders at once"), "{expired}");
    assert_eq!(new.ok("topic list -o name"), "");
    new.ok(&format!("{restore} --backup {id} --unlimited-retention"));
    assert_eq!(records(&new), "0=kept ");
}
