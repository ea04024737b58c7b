//! Repairs of a running cluster.

use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use super::mistakes::ALL;
use super::{cluster_on, files, has, tiered_orders, wait_for, wait_for_backup};
use crate::harness::Dev;
use crate::process::eventually;

fn restore(dev: &Dev, store: &Path, options: &str) {
    dev.ok(&format!("{} --yes {options}", super::restore_line(dev, store)));
}

fn values(dev: &Dev, topic: &str) -> String {
    dev.ok(&format!("record consume {topic} --format '%o=%v '"))
}

#[test]
fn older_disks_get_the_newer_records_topics_and_quotas() {
    let [store, disks, copy] = [(); 3].map(|()| TempDir::new().unwrap());
    let store = store.path();
    let night = cluster_on(disks, store, "");
    night.ok("topic create slow -c remote.storage.enable=true");
    night.ok("record produce slow night");
    let disks = night.into_dir();
    assert!(
        Command::new("cp").arg("-a").arg(disks.path().join(".")).arg(copy.path()).status().unwrap().success()
    );
    let day = cluster_on(disks, store, "");
    day.ok("record produce slow day");
    day.ok("topic create wide");
    day.ok("topic create table -c cleanup.policy=compact");
    day.ok("record produce table one --key a");
    day.ok("quota set --user ann --producer-byte-rate 1MB");
    wait_for_backup(&day, store);
    drop(day);

    let restored = cluster_on(copy, store, "");
    wait_for(store, r#""released":false"#);
    restore(&restored, store, "--exclude wide");
    assert_eq!([values(&restored, "slow"), values(&restored, "table")], ["0=night 1=day ", "0=one "]);
    restored.until("quota list", |text| text.contains("ann"));
    assert!(has(store, r#""released":false"#), "the backup keeps the excluded topic");
    restore(&restored, store, "--exclude wide --discard-rest");
    restored.ok("topic create afterwards");
    wait_for(store, "afterwards");
}

#[test]
fn records_that_older_disks_have_replaced_come_back_as_the_health_says() {
    let [store, disks, copy] = [(); 3].map(|()| TempDir::new().unwrap());
    let store = store.path();
    let night = cluster_on(disks, store, ALL);
    night.ok("topic create orders");
    night.ok("record produce orders night");
    // The copy must have the id of the backup.
    wait_for_backup(&night, store);
    let disks = night.into_dir();
    assert!(
        Command::new("cp").arg("-a").arg(disks.path().join(".")).arg(copy.path()).status().unwrap().success()
    );
    let day = cluster_on(disks, store, ALL);
    day.ok("record produce orders day");
    wait_for_backup(&day, store);
    drop(day);

    let restored = cluster_on(copy, store, ALL);
    restored.ok("record produce orders early");
    let mut advice = None;
    eventually("the health has advice", || {
        let health = restored.run("cluster health -o json").stdout;
        advice =
            health.split('`').find_map(|part| Some(part.strip_prefix("klamm restore --topic")?.to_owned()));
        advice.is_some()
    });
    restore(&restored, store, &format!("--topic {}", advice.unwrap()));
    assert_eq!(
        [values(&restored, "NAME"), values(&restored, "orders")],
        ["0=night 1=day ", "0=night 1=early "]
    );
}

#[test]
fn the_health_names_unsaved_topics_and_a_catalogue_that_may_lose_records() {
    let store = TempDir::new().unwrap();
    let dev = super::cluster(store.path(), "");
    tiered_orders(&dev, store.path());
    dev.ok("topic create plain");
    dev.ok("config set topic __remote_log_metadata retention.ms=7d --yes");
    let remedy = "config set topic __remote_log_metadata retention.ms=-1";
    let texts = ["the backup lacks the records of plain", remedy];
    let shown = || texts.map(|text| dev.run("cluster health -o json").stdout.contains(text));
    eventually("the health names both", || shown() == [true; 2]);
    dev.ok(&format!("{remedy} --yes"));
    dev.ok("topic delete plain --yes");
    eventually("the health names neither", || shown() == [false; 2]);
}

#[test]
fn a_deleted_topic_and_a_deleted_catalogue_come_back() {
    let home = TempDir::new().unwrap();
    let store = home.path();
    let dev = super::cluster(store, "");
    tiered_orders(&dev, store);
    let orders = values(&dev, "orders");
    dev.ok("topic create table -c cleanup.policy=compact");
    dev.ok("record produce table one --key a");
    wait_for_backup(&dev, store);
    dev.ok("topic delete table --yes");
    let mut id = None;
    eventually("the list of topics lacks it", || {
        let preview = dev.json(&format!("{} --dry-run", super::restore_line(&dev, store)));
        id = preview["outcome"]["left_out"][0]["id"].as_str().map(str::to_owned);
        id.is_some()
    });
    let options = format!("--topic table --topic-id {}", id.unwrap());
    assert!(
        dev.fails(&format!("{} --topic table --dry-run", super::restore_line(&dev, store)))
            .contains(&options)
    );
    restore(&dev, store, &options);
    assert_eq!(values(&dev, "table"), "0=one ");

    wait_for_backup(&dev, store);
    dev.ok("topic delete __remote_log_metadata --yes");
    let lists = || files(store).into_keys().filter(|path| path.ends_with("cluster.json")).count();
    eventually("the new catalogue has a backup", || lists() == 2);
    restore(&dev, store, "");
    assert_eq!(values(&dev, "orders"), orders);
}
