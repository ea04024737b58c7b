//! `klamm group jobs`, `cancel`, `run-now` and `unlock`.

use serde_json::{Value, json};

use super::group::has_row;
use super::queue::{member, queue, warnings};
use crate::harness::Dev;

const HOUR_MS: i64 = 3_600_000;

/// A group that obeys schedules, with a job for each key and value of `klamm.deliver.at`.
fn scheduled(jobs: &[(String, String)]) -> Dev {
    let dev = queue(0);
    dev.ok("config set group mailers klamm.share.schedule.enable=true");
    let line = |(key, time): &(String, String)| {
        format!("{}\n", json!({"key": key, "value": "remind", "headers": {"klamm.deliver.at": time}}))
    };
    let lines: String = jobs.iter().map(line).collect();
    assert_eq!(dev.run_with_input("record produce mails --input json", lines).status, 0);
    wait_for(&dev, "--state due,scheduled,held --limit 20000", jobs.len());
    dev
}

fn in_hours(key: &str, hours: i64) -> (String, String) {
    (key.to_owned(), (klamm_client_core::runtime::now_ms() + hours * HOUR_MS).to_string())
}

fn wait_for(dev: &Dev, flags: &str, count: usize) {
    dev.until(&format!("-o name group jobs mailers {flags}"), |names| names.lines().count() == count);
}

fn offsets(dev: &Dev, flags: &str) -> Value {
    let list = dev.json(&format!("group jobs mailers {flags}"));
    list["items"].as_array().unwrap().iter().map(|job| job["offset"].clone()).collect()
}

#[test]
fn scheduled_jobs_are_listed_cancelled_and_started() {
    let held = ("\u{1b}[2J".to_owned(), "tomorrow".to_owned());
    let dev = scheduled(&[in_hours("a", 5), in_hours("b", 1), in_hours("a", 3), in_hours("c", -1), held]);
    assert_eq!(offsets(&dev, ""), json!([1, 2, 0]));
    assert_eq!(offsets(&dev, "--from +2h --until +4h"), json!([2]));
    assert_eq!(offsets(&dev, "--key c"), json!([3]));
    assert_eq!(offsets(&dev, "--key a --limit 1"), json!([2]));
    let table = dev.ok("group jobs mailers --state held");
    assert!(table.contains("remind") && !table.contains('\u{1b}'), "{table}");
    let described = dev.ok("group describe mailers");
    for row in ["Due 1", "Scheduled 3", "Held 1", "Pending dead letters 0"] {
        assert!(has_row(&described, row), "{row}\n{described}");
    }
    assert_eq!(warnings(&dev), ["mailers holds 1 job of mails-0 without a valid klamm.deliver.at"]);

    assert!(dev.fails("group cancel mailers --yes").contains("no jobs are chosen"));
    assert!(dev.fails("group cancel mailers --filter '' --yes").contains("the filter is empty"));
    assert!(dev.fails("group cancel mailers --key a").contains("needs a confirmation"));
    assert!(dev.ok("group cancel mailers --key a --dry-run").contains("Would cancel 2 jobs"));
    assert_eq!(dev.ok("-o name group cancel mailers --key a --yes"), "mails-0@2\nmails-0@0\n");
    for flag in ["--dry-run", "--yes"] {
        let ran = dev.run(&format!("-o json group run-now mailers --offset 0,1,4,99 {flag}"));
        let outcome = serde_json::from_str::<Value>(&ran.stdout).unwrap()["outcome"].take();
        let outcomes =
            Value::from_iter(outcome["jobs"].as_array().unwrap().iter().map(|it| it["outcome"].clone()));
        assert_eq!((ran.status, outcomes), (1, json!(["finished", "done", "done", "unknown"])), "{flag}");
    }
    wait_for(&dev, "--state due", 3);
    assert_eq!(offsets(&dev, ""), json!([]));
}

#[test]
fn more_jobs_than_fit_into_a_request_are_cancelled() {
    let dev = scheduled(&Vec::from_iter((0..10_500).map(|n| in_hours("k", 1 + n % 7))));
    assert!(dev.run("group jobs mailers").stderr.contains("only the first 100 jobs"));
    assert_eq!(dev.json("group cancel mailers --all --yes")["outcome"]["changed"], 10_500);
    assert_eq!(offsets(&dev, "--key k"), json!([]));
}

#[tokio::test]
async fn a_locked_job_is_cancelled_only_after_its_lock_has_ended() {
    let dev = queue(1);
    let (_consumer, _records) = member(&dev, 1).await;
    assert_eq!(offsets(&dev, "--state locked"), json!([0]));
    assert!(dev.fails("group cancel mailers --all --yes").contains("1 job is locked by a worker"));
    assert!(dev.ok("group unlock mailers --all --yes").contains("Unlocked 1 job"));
}

#[test]
fn a_shift_counts_from_the_first_unfinished_offset() {
    let dev = queue(10);
    wait_for(&dev, "--state due", 10);
    dev.ok("group cancel mailers --offset 0-2,5 --yes");
    let reset = dev.json("group reset mailers --shift 1 --yes")["outcome"]["partitions"][0].take();
    assert_eq!((&reset["from"], &reset["to"]), (&json!(3), &json!(4)));
}

#[test]
fn wrong_selections_are_refused() {
    let dev = queue(1);
    dev.ok("topic create others -p 2");
    dev.ok("group reset mailers --to earliest --topic others --yes");
    dev.ok("group reset readers --to latest --topic mails --yes");
    for (line, cause) in [
        ("jobs readers", "is not a share group"),
        ("jobs mailers --topic absent", "does not read topic absent"),
        ("jobs mailers --partition 2", "does not read partition 2"),
        ("cancel mailers --offset 0 --yes", "offsets belong to one partition"),
        ("cancel mailers --topic mails --offset '' --yes", "is not a list of offsets"),
        ("cancel mailers --topic mails --offset 0-9999999999 --yes", "offsets are named"),
        ("redrive mailers --yes", "has no dead-letter topic"),
    ] {
        assert!(dev.fails(&format!("group {line}")).contains(cause), "{line}");
    }
    assert_eq!(dev.run("group jobs mailers --until 2h").status, 2);
}
