//! Restores from a copy of the store, from one with missing objects, and with several secrets.

use std::path::{Path, PathBuf};

use klamm_client::{Config, KafkaProducer, ProducerRecord};
use serde_json::json;
use tempfile::TempDir;

use super::mistakes::{ALL, records};
use super::{cluster, cluster_on, files, restore_line, restore_with_losses, wait_for_backup};
use crate::harness::Dev;

/// Writes a record that becomes a chunk, together with those in the tail.
fn write_chunk(dev: &Dev, store: &Path) {
    assert_eq!(dev.run_with_input("record produce orders", "v".repeat(300_000)).status, 0);
    wait_for_backup(dev, store);
}

fn chunks(store: &Path) -> Vec<PathBuf> {
    files(store).into_keys().filter(|path| path.extension().is_some_and(|it| it == "batches")).collect()
}

fn offsets(dev: &Dev) -> String {
    dev.ok("record consume orders --format '%o '")
}

#[test]
fn a_slow_copy_has_the_records_of_its_listing() {
    let [store, copy] = [(); 2].map(|()| TempDir::new().unwrap());
    let (store, copy) = (store.path(), copy.path());
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    write_chunk(&dev, store);
    dev.ok("record produce orders tail");
    dev.ok("group reset billing --topic orders:0 --to-offset 1 --yes");
    wait_for_backup(&dev, store);
    let (listed, before) = (files(store), records(&dev, "orders"));
    write_chunk(&dev, store);
    for path in listed.keys() {
        let to = copy.join(path.strip_prefix(store).unwrap());
        std::fs::create_dir_all(to.parent().unwrap()).unwrap();
        std::fs::copy(path, to).unwrap();
    }

    // The newest points were replaced, and know of a later record.
    let new = cluster(copy, ALL);
    let outcome = restore_with_losses(&new, &format!("{} --yes --take-over", restore_line(&new, copy)));
    assert!(records(&new, "orders") == before && outcome["recovery_point_ms"].is_u64(), "{outcome}");
    assert_eq!(super::committed(&new, "billing"), 1);
}

#[test]
fn a_missing_chunk_is_a_named_gap_unless_an_earlier_head_has_its_records() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, &format!("{ALL} --override message.max.bytes=2000000"));
    dev.ok("topic create orders");
    for _ in 0..3 {
        dev.ok("record produce orders tail");
        wait_for_backup(&dev, store);
        write_chunk(&dev, store);
    }
    drop(dev);
    std::fs::remove_file(&chunks(store)[1]).unwrap();

    let new = cluster(store, ALL);
    let outcome = restore_with_losses(&new, &format!("{} --yes --take-over", restore_line(&new, store)));
    assert_eq!(outcome["topics"][0]["partitions"][0]["gaps"], json!([[3, 3]]));
    assert_eq!(offsets(&new), "0 1 2 4 5 ");
    let omitted = outcome["not_restored"].to_string();
    assert!(
        omitted.contains("message.max.bytes=2000000") && omitted.matches("server.properties").count() == 1,
        "{omitted}"
    );
}

/// Commits offset 0, aborts 2, and commits 4. `settle` is called after each record and each marker.
async fn write_transactions(dev: &Dev, value_bytes: usize, settle: impl Fn()) {
    let config = Config::from_file(dev.dir().join("client.properties")).unwrap().set("transactional.id", "a");
    let mut producer = KafkaProducer::<str, str>::new(&config).unwrap();
    producer.init_transactions().await.unwrap();
    for commits in [true, false, true] {
        producer.begin_transaction().unwrap();
        producer
            .send(ProducerRecord::new("orders").partition(0).value(&*"v".repeat(value_bytes)))
            .await
            .unwrap();
        settle();
        if commits { producer.commit_transaction().await } else { producer.abort_transaction().await }
            .unwrap();
        dev.until("transaction list --open -o name", str::is_empty);
        settle();
    }
}

fn committed_offsets(dev: &Dev) -> String {
    dev.ok("record consume orders --committed --format '%o '")
}

#[tokio::test]
async fn a_missing_chunk_does_not_commit_aborted_records() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    // Each record becomes a chunk, together with the marker before it.
    let written = std::cell::Cell::new(0_usize);
    write_transactions(&dev, 300_000, || {
        written.set(written.get() + 1);
        crate::process::eventually("the record is saved", || {
            chunks(store).len() >= written.get().div_ceil(2)
        });
    })
    .await;
    wait_for_backup(&dev, store);
    drop(dev);
    let heads = Vec::from_iter(
        files(store).into_keys().filter(|path| path.extension().is_some_and(|it| it == "head")),
    );
    for path in heads[..heads.len() - 1].iter().chain(chunks(store).last()) {
        std::fs::remove_file(path).unwrap();
    }

    let new = cluster(store, ALL);
    let outcome = restore_with_losses(&new, &format!("{} --yes --take-over", restore_line(&new, store)));
    let partition = &outcome["topics"][0]["partitions"][0];
    assert_eq!(json!([partition["gaps"], partition["aborted_transactions"]]), json!([[[3, 4]], 1]));
    assert_eq!([committed_offsets(&new), offsets(&new)], ["0 ", "0 2 "]);
}

#[tokio::test]
async fn a_gap_grows_if_its_open_transactions_need_more_offsets() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    // The records of a tiered topic are not encrypted.
    dev.ok("topic create orders -c remote.storage.enable=true");
    assert_eq!(dev.run_with_input("user create ann --password-stdin", "a-password").status, 0);
    let mut open = Vec::new();
    for id in ["a", "b"] {
        let config = Config::from_file(dev.dir().join("client.properties")).unwrap();
        let mut producer = KafkaProducer::<str, str>::new(&config.set("transactional.id", id)).unwrap();
        producer.init_transactions().await.unwrap();
        producer.begin_transaction().unwrap();
        producer.send(ProducerRecord::new("orders").partition(0).value(&*"v".repeat(150_000))).await.unwrap();
        open.push(producer);
    }
    crate::process::eventually("both records are in a chunk", || chunks(store).len() == 1);
    assert_eq!(dev.run_with_input("record produce orders", "v".repeat(300_000)).status, 0);
    crate::process::eventually("the third is in the next", || chunks(store).len() == 2);
    dev.ok("record produce orders replaced");
    dev.ok("record produce orders kept");
    for producer in &mut open {
        producer.commit_transaction().await.unwrap();
    }
    dev.until("transaction list --open -o name", str::is_empty);
    wait_for_backup(&dev, store);
    drop(dev);
    std::fs::remove_file(&chunks(store)[1]).unwrap();

    let new = cluster(store, ALL);
    // A run without the secret of the users is not finished, so the next one reports its losses again.
    let first = new.fails(&format!("restore --from '{}' --yes --take-over", store.display()));
    assert!(first.contains("the offsets 3 to 3 of orders-0 are left out"), "{first}");
    let outcome = restore_with_losses(&new, &format!("{} --yes --take-over", restore_line(&new, store)));
    assert_eq!(outcome["topics"][0]["partitions"][0]["gaps"], json!([[2, 2], [3, 3]]), "{outcome}");
    assert_eq!([committed_offsets(&new), offsets(&new)], ["4 ", "0 1 4 "]);
}

#[tokio::test]
async fn a_second_run_continues_after_an_abort_at_a_gap() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    let mut open = super::write(&dev, "a", &"v".repeat(300_000)).await;
    crate::process::eventually("the record is in a chunk", || chunks(store).len() == 1);
    open.abort_transaction().await.unwrap();
    dev.until("transaction list --open -o name", str::is_empty);
    for _ in 0..3 {
        write_chunk(&dev, store);
    }
    drop(dev);
    let heads = files(store).into_keys().filter(|path| path.extension().is_some_and(|it| it == "head"));
    let chunks = chunks(store);
    for path in heads.rev().skip(1).chain([chunks[1].clone()]) {
        std::fs::remove_file(path).unwrap();
    }
    // The first run stops at the damaged chunk, after its abort and before any later record.
    let intact = std::fs::read(&chunks[3]).unwrap();
    std::fs::write(&chunks[3], vec![0; intact.len()]).unwrap();
    let new = cluster(store, ALL);
    let restore = format!("{} --yes --take-over", restore_line(&new, store));
    new.fails(&restore);
    assert_eq!(new.json("topic describe orders")["partitions"][0]["end_offset"], 2);

    std::fs::write(&chunks[3], intact).unwrap();
    restore_with_losses(&new, &restore);
    assert_eq!([committed_offsets(&new), offsets(&new)], ["3 4 ", "0 3 4 "]);
}

/// Starts a cluster whose store has a segment for each offset of [`write_transactions`].
async fn tier_transactions(store: &Path) -> Dev {
    let dev = cluster(store, &ALL.replace("topics=all", "topics=none"));
    dev.ok("topic create orders -c remote.storage.enable=true -c internal.segment.bytes=1000");
    // Each batch has its own segment, because a record and a marker do not fit into one.
    write_transactions(&dev, 900, || ()).await;
    assert_eq!(dev.run_with_input("record produce orders", "v".repeat(900)).status, 0);
    super::wait_for(store, r#""endOffset":5,"#);
    super::wait_for(store, r#""name":"orders""#);
    dev
}

fn remove_segment(store: &Path, start: i64) {
    let name = format!("/{start:020}-");
    for path in files(store).into_keys().filter(|path| path.to_string_lossy().contains(&name)) {
        std::fs::remove_file(path).unwrap();
    }
}

#[tokio::test]
async fn a_missing_segment_does_not_commit_aborted_records() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    drop(tier_transactions(store).await);
    remove_segment(store, 3);

    let new = cluster(store, "");
    let restore = restore_line(&new, store);
    let refusal = new.fails(&format!("{restore} --read-only --dir . -- /bin/true"));
    assert!(refusal.contains("orders-0 at offset 3, where a transaction is open"), "{refusal}");
    let outcome = restore_with_losses(&new, &format!("{restore} --yes --take-over"));
    assert_eq!(outcome["topics"][0]["copy_of"], "orders", "{outcome}");
    assert_eq!(committed_offsets(&new), "0 4 ");
}

#[tokio::test]
async fn a_repair_refuses_segments_whose_abort_is_missing() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = tier_transactions(store).await;
    dev.ok("config set topic orders local.retention.ms=1 --yes");
    crate::process::eventually("the disk lacks the transactions", || {
        !files(dev.dir()).keys().any(|path| path.ends_with("orders-0/00000000000000000005.log"))
    });
    dev.ok("topic delete __remote_log_metadata --yes");
    let lists = || files(store).into_keys().filter(|path| path.ends_with("cluster.json")).count();
    crate::process::eventually("the new catalogue has a backup", || lists() == 2);
    remove_segment(store, 3);

    let restore = format!("{} --yes", restore_line(&dev, store));
    let refusal = dev.fails(&restore);
    assert!(
        refusal.contains("nothing has changed") && refusal.contains("--topic orders --as NAME"),
        "{refusal}"
    );
    restore_with_losses(&dev, &format!("{restore} --topic orders --as NAME"));
    assert!(dev.ok("record consume NAME --committed --format '%o '").starts_with("0 4 "));
}

#[test]
fn a_time_before_a_change_of_the_secret_needs_the_old_one() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders");
    dev.ok("record produce orders first");
    wait_for_backup(&dev, store);
    let at = super::now_ms();
    let dev = cluster_on(
        dev.into_dir(),
        store,
        &format!("{ALL} --override klamm.remote.backup.secret=another-secret"),
    );
    dev.ok("record produce orders second");
    dev.file("new", "\u{feff}another-secret\r\n\r\n");
    dev.file("both", format!("another-secret\n{}", super::SECRET));
    let restore = format!("restore --from '{}' --topic orders", store.display());
    dev.until(&format!("{restore} --secret-file both --as now --dry-run -o json"), |text| {
        text.contains(r#""last_offset": 1"#)
    });

    dev.ok(&format!("{restore} --secret-file new --as now --yes"));
    let refusal = dev.fails(&format!("{restore} --secret-file new --as then --at {at} --yes"));
    assert!(refusal.contains("nothing has changed") && refusal.contains("--secret-file"), "{refusal}");
    dev.ok(&format!("{restore} --secret-file both --as then --at {at} --yes"));
    assert_eq!([records(&dev, "then").len(), records(&dev, "now").len()], [1, 2]);
}

#[test]
fn an_earlier_head_has_the_records_of_a_segment_that_the_copy_lacks() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, ALL);
    dev.ok("topic create orders -c remote.storage.enable=true");
    dev.ok("record produce orders first");
    wait_for_backup(&dev, store);
    dev.ok("config set topic orders segment.ms=1 --yes");
    dev.ok("record produce orders second");
    super::wait_for(store, r#""start":1,"#);
    wait_for_backup(&dev, store);
    drop(dev);
    let segments = files(store).into_keys().filter(|path| path.to_string_lossy().contains("/orders-"));
    segments.for_each(|path| std::fs::remove_file(path).unwrap());

    let new = cluster(store, ALL);
    new.ok(&format!("{} --yes --take-over", restore_line(&new, store)));
    assert_eq!(offsets(&new), "0 1 ");
}

#[test]
fn a_topic_that_the_store_lacks_fails_a_rehearsal_and_leaves_the_others_their_point() {
    let store = TempDir::new().unwrap();
    let store = store.path();
    let dev = cluster(store, "--override klamm.remote.backup.topics=all");
    for topic in ["orders", "lost"] {
        dev.ok(&format!("topic create {topic}"));
        dev.ok(&format!("record produce {topic} first"));
    }
    let (id, written_ms) = (dev.json("topic describe lost")["id"].take(), super::now_ms());
    wait_for_backup(&dev, store);
    drop(dev);
    for (path, content) in files(store) {
        let time =
            serde_json::from_slice::<serde_json::Value>(&content).unwrap_or_default()["time_ms"].as_u64();
        let name = path.to_string_lossy();
        if name.contains(id.as_str().unwrap()) || (name.contains("/point") && time <= Some(written_ms)) {
            std::fs::remove_file(&path).unwrap();
        }
    }

    let new = cluster(store, "--override klamm.remote.backup.interval.ms=0");
    let restore = restore_line(&new, store);
    assert!(
        new.fails(&format!("{restore} --read-only --dir . -- /bin/true"))
            .contains("no recovery point for lost")
    );
    let outcome = restore_with_losses(&new, &format!("{restore} --yes --take-over"));
    assert!(
        outcome["recovery_point_ms"].is_u64() && outcome["topics_without_point"] == json!(["lost"]),
        "{outcome}"
    );
}
