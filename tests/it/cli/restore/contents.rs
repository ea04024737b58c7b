//! What comes back besides segments.

use std::process::Command;

use tempfile::TempDir;

use super::{SECRET, cluster, committed, has, records, restore_line, wait_for_backup};
use crate::harness::Shell;

const PASSWORD: &str = "the-password-of-ann";

#[test]
fn records_without_segments_log_starts_users_and_quotas_come_back() {
    let store = TempDir::new().unwrap();
    let old = cluster(store.path(), "--override log.cleaner.backoff.ms=50");
    let consume = |topic| format!("record consume {topic} --format '%o=%v '");
    old.ok("topic create table -c cleanup.policy=compact -c segment.ms=1 -c min.cleanable.dirty.ratio=0");
    for (key, value) in [("a", "one"), ("b", "two"), ("b", "three"), ("c", "four")] {
        old.ok(&format!("record produce table {value} --key {key}"));
    }
    let compacted = old.until(&consume("table"), |text| text == "0=one 2=three 3=four ");
    let created = old.run_with_input("user create ann --password-stdin --mechanism scram-sha-512", PASSWORD);
    assert_eq!(created.status, 0, "{created:?}");
    old.ok("quota set --user ann --producer-byte-rate 1MB");
    // The backup begins with the first tiered topic, so it has the gap that compaction has left.
    old.ok("topic create slow -c remote.storage.enable=true");
    for value in ["one", "two", "three", "four"] {
        old.ok(&format!("record produce slow {value}"));
    }
    old.ok("topic delete-records slow -p 0 --before 2 --yes");
    // A recovery point does not wait for a log start, but for this record, which is saved with it.
    old.ok("record produce slow five");
    wait_for_backup(&old, store.path());
    drop(old);
    assert!(![SECRET, PASSWORD, "stored_key"].iter().any(|text| has(store.path(), text)));

    let new = cluster(store.path(), "");
    new.ok(&format!("{} --yes --take-over", restore_line(&new, store.path())));
    assert_eq!(new.ok(&consume("slow")), "2=three 3=four 4=five ");
    assert_eq!(new.ok(&consume("table")), compacted);
    new.until("quota list", |text| text.contains("ann"));
    let file = new.dir().join("app.properties");
    let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    let login = format!(r#"sasl.jaas.config={module} required username="ann" password="{PASSWORD}";"#);
    let ann = Shell::new().with_flags(["-b", &new.address, "--command-config", file.to_str().unwrap()]);
    ann.with_flags(["-X", "sasl.mechanism=SCRAM-SHA-512", "-X", &login]).until("topic list", |_| true);
}

/// The store has a segment, a plain head, an encrypted head, a user and a group, in the first format with points.
#[test]
fn a_store_of_an_earlier_version_is_restored() {
    let store = TempDir::new().unwrap();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/earlier/data/aa3c549/store.tar.gz");
    assert!(Command::new("tar").args(["-xzf", archive, "-C"]).arg(store.path()).status().unwrap().success());
    let new = cluster(store.path(), "");
    let outcome =
        new.json(&format!("{} --yes --take-over", restore_line(&new, store.path())))["outcome"].take();
    assert!(outcome["recovery_point_ms"].is_i64() && outcome["users"] == 1, "{outcome}");
    assert!(outcome["not_restored"].to_string().contains("the progress of share groups"), "{outcome}");
    assert_eq!(records(&new), "0=first 1=second ");
    assert_eq!(new.ok("record consume table --format %k=%v"), "a=one");
    assert_eq!(committed(&new, "behind"), 1);
}
