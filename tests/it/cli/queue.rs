//! `klamm group` and `klamm doctor` with share groups.

use std::time::Duration;

use klamm_client::{Acknowledgement, Bytes, Config, ConsumerRecord, ShareConsumer};
use serde_json::{Value, json};

use super::group::has_row;
use crate::harness::Dev;
use crate::process::PATIENCE;

/// A share group that begins at the start of a topic with this number of records.
pub fn queue(records: usize) -> Dev {
    let dev = Dev::start();
    dev.ok("topic create mails -p 1");
    assert_eq!(dev.run_with_input("record produce mails", "x\n".repeat(records)).status, 0);
    dev.ok("group reset mailers --share --to earliest --topic mails --yes");
    dev
}

/// A member that has locked this number of records.
pub async fn member(dev: &Dev, count: usize) -> (ShareConsumer, Vec<ConsumerRecord<Bytes, Bytes>>) {
    let config = Config::new(&dev.address).set("group.id", "mailers").set("client.id", "worker");
    let config =
        config.set("share.acknowledgement.mode", "explicit").set("share.acquire.mode", "record_limit");
    let (mut consumer, mut records) =
        (ShareConsumer::new(&config.set("max.poll.records", 1)).unwrap(), Vec::new());
    consumer.subscribe(["mails"]).unwrap();
    while records.len() < count {
        records.push(tokio::time::timeout(PATIENCE, consumer.recv()).await.unwrap().unwrap());
    }
    (consumer, records)
}

/// The warnings of `klamm doctor` about share groups.
pub fn warnings(dev: &Dev) -> Vec<String> {
    let report = dev.json("--timeout 30s doctor");
    let checks = Vec::from_iter(
        report["checks"].as_array().unwrap().iter().filter(|check| check["name"] == "share groups"),
    );
    assert!(!checks.is_empty(), "{report}");
    let evidence = |check: &Value| check["evidence"].as_str().unwrap().to_owned();
    checks.into_iter().filter(|check| check["verdict"] != "ok").map(evidence).collect()
}

#[tokio::test]
async fn a_share_group_is_described_reset_and_deleted() {
    let dev = queue(10);
    assert!(has_row(&dev.ok("group list --kind share"), "mailers share share Empty 0 10 mails"));
    dev.ok("config set group mailers share.record.lock.duration.ms=1m");
    let (mut consumer, records) = member(&dev, 3).await;
    consumer.acknowledge(&records[1], Acknowledgement::Reject).unwrap();
    consumer.commit().await.unwrap();
    let described =
        dev.until("group describe mailers", |text| has_row(text, "Dead 1") && has_row(text, "Lag 9"));
    for row in ["Locked 2", "worker 127.0.0.1 mails:0", "share.record.lock.duration.ms 60000 (1 minute)"] {
        assert!(has_row(&described, row), "{row}\n{described}");
    }
    let partition = dev.json("group describe mailers")["topics"][0]["partitions"][0].take();
    assert_eq!((&partition["offset"], &partition["records"]["locked"]), (&json!(0), &json!(2)));
    assert_eq!(dev.json("group list")["items"][0]["members"], 1);
    for change in ["reset mailers --to latest", "delete-offsets mailers --topic mails", "delete mailers"] {
        assert!(dev.fails(&format!("group {change} --yes")).contains("has 1 member"));
    }
    assert_eq!(warnings(&dev), [""; 0]);

    consumer.close().await.unwrap();
    dev.ok("group reset mailers --to-offset 6 --yes");
    assert_eq!(dev.json("group describe mailers")["lag"], 4);
    dev.ok("group delete-offsets mailers --topic mails --yes");
    assert_eq!(dev.json("group describe mailers")["topics"], json!([]));
    dev.ok("group delete mailers --yes");
    dev.ok("group reset readers --to latest --topic mails --yes");
    assert!(dev.fails("group reset readers --share --to latest --yes").contains("is not a share group"));
}

#[tokio::test]
async fn a_blocked_partition_is_named_with_its_limit() {
    let dev = queue(150);
    dev.ok("config set group mailers klamm.share.lookahead.records=100 klamm.share.delay.ms=1h");
    let (mut consumer, _) = member(&dev, 0).await;
    let waiting = async {
        while dev.json("group list")["items"][0]["topics"][0]["blocked"] != 1 {
            // A partition is blocked once records follow those that the leader has read ahead.
            assert_eq!(dev.run_with_input("record produce mails", "later\n").status, 0);
            assert_eq!(consumer.poll(Duration::from_millis(100)).await.unwrap(), []);
        }
    };
    tokio::time::timeout(PATIENCE, waiting).await.unwrap();
    let blocked = "by the limit on klamm.share.lookahead.records; offset 0 is the oldest unfinished one";
    dev.until("--timeout 30s doctor", |text| {
        text.contains("mails-0 is blocked for mailers") && text.contains(blocked)
    });
    assert!(dev.run("group describe mailers").stderr.contains(blocked));
}

#[test]
fn a_delay_beyond_the_retention_is_a_warning() {
    let dev = queue(1);
    dev.ok("config set topic mails retention.ms=1h");
    dev.ok("config set group mailers klamm.share.delay.ms=2h");
    assert_eq!(
        warnings(&dev),
        ["records of mailers can wait 2h (klamm.share.delay.ms), but mails keeps them for 1h"]
    );
}

#[test]
fn a_dead_letter_topic_that_cannot_be_used_is_a_warning() {
    let dev = queue(1);
    let unusable = |why: &str| [format!("dead letters of mailers cannot be written: {why}")];
    dev.ok("config set group mailers errors.deadletterqueue.copy.record.enable=true");
    dev.ok("config set group mailers errors.deadletterqueue.topic.name=dead");
    assert_eq!(warnings(&dev), unusable("dead does not begin with \"dlq.\""));
    dev.ok("config set group mailers errors.deadletterqueue.topic.name=dlq.mails");
    assert_eq!(warnings(&dev), unusable("dlq.mails does not exist"));
    dev.ok("topic create dlq.mails -p 1");
    assert_eq!(warnings(&dev), unusable("dlq.mails does not allow dead letters"));
    dev.ok("config set topic dlq.mails errors.deadletterqueue.group.enable=true");
    assert_eq!(warnings(&dev), [""; 0]);
    dev.ok("config set group mailers errors.deadletterqueue.copy.record.enable=false");
    assert!(warnings(&dev)[0].contains("lack the key, the value and the headers"));
}

#[test]
fn a_late_schedule_and_its_pending_letter_are_warnings() {
    let dev = queue(0);
    dev.ok("config set group mailers klamm.share.schedule.enable=true");
    assert_eq!(warnings(&dev), [""; 0]);
    dev.ok("config set topic mails retention.ms=1h --yes");
    dev.ok("config set group mailers errors.deadletterqueue.topic.name=dlq.absent");
    let tomorrow = klamm_client_core::runtime::now_ms() + 86_400_000;
    dev.ok(&format!("record produce mails x --header klamm.deliver.at={tomorrow}"));
    dev.until("group describe mailers", |text| has_row(text, "Pending dead letters 1"));
    let found = warnings(&dev).join("\n");
    assert!(found.contains("a time beyond the retention") && found.contains("letters for 1 job"), "{found}");
    let preview = dev.run("group reset mailers --to latest --dry-run").stderr;
    assert!(preview.contains("would discard 1 dead letter"), "{preview}");
}
