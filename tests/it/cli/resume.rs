//! Imports and replays that fail halfway, and continue as their messages advise.

use crate::harness::Dev;

fn advice<'a>(stderr: &'a str, start: &str) -> &'a str {
    stderr.find(start).and_then(|at| stderr[at..].lines().next()).unwrap_or_else(|| panic!("{stderr}"))
}

fn sorted_keys(dev: &Dev, topic: &str) -> Vec<u32> {
    let text = dev.ok(&format!("record consume {topic} --format '%k '"));
    let mut keys: Vec<u32> = text.split_whitespace().map(|key| key.parse().expect("a number")).collect();
    keys.sort_unstable();
    keys
}

#[test]
fn an_import_continues_without_repeating_records() {
    let dev = Dev::start();
    // The second list of ranges needs a file.
    for (count, start) in [(6, "--skip 1"), (900, "--skip @")] {
        dev.ok(&format!("topic create t{count} -p 1"));
        let run = |partitions: u32, skip: &str| {
            let record =
                |key| format!(r#"{{"key":"{key}","value":"","partition":{}}}"#, key % 3 / partitions);
            dev.file("in.json", format!("[{}]", Vec::from_iter((0..count).map(record)).join(",")));
            let mut command = dev.command(&format!("record produce t{count} -f in.json --input json {skip}"));
            let output = command.env("TMPDIR", dev.home()).output().expect("the command runs");
            String::from_utf8(output.stderr).expect("text")
        };
        // Each run corrects the partitions of another third of the records.
        let first = run(1, "");
        let second = run(2, advice(&first, start));
        assert!(!run(3, advice(&second, start)).contains("--skip"));
        assert_eq!(sorted_keys(&dev, &format!("t{count}")), Vec::from_iter(0..count));
    }
    assert!(dev.fails("record produce t6 -f in.json --skip 0:1").contains("expected a range"));
}

#[test]
fn a_replay_continues_without_repeating_records() {
    let dev = Dev::start();
    dev.ok("topic create source -p 2");
    dev.ok("topic create target -p 2");
    for (key, size) in [1, 1, 5000, 1, 1, 1].into_iter().enumerate() {
        dev.ok(&format!("record produce source {} -k {key} -p {}", "x".repeat(size), key % 2));
    }
    for (topic, copies) in [("target", 1), ("source", 2)] {
        dev.ok(&format!("config set topic {topic} max.message.bytes=1000"));
        let failure = dev.fails(&format!("record replay source {topic} --yes"));
        dev.ok(&format!("config set topic {topic} max.message.bytes=100000"));
        dev.ok(&format!("{} --yes", advice(&failure, "record replay")));
        assert_eq!(sorted_keys(&dev, topic), Vec::from_iter((0..6 * copies).map(|index| index / copies)));
    }
    let limited = "record replay source source --keep-timestamps --limit 4 --skip 0:0-1 --yes";
    assert!(dev.fails(limited).contains("would count towards --limit"));
}
