//! `klamm record`

use std::io::Write;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::harness::{Dev, Shell};
use crate::process::Node;

fn lines(shell: &Shell, arguments: &str) -> Vec<Value> {
    let output = shell.ok(&format!("-o json record consume {arguments}"));
    output.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn records_are_selected_and_formatted() {
    let dev = Dev::start();
    dev.ok("topic create orders --partitions 3 --config retention.ms=-1");
    let line = |n: i64| json!({"key": format!("k{}", n % 10), "value": {"n": n}, "timestamp": 1_000_000_000_000 + n});
    let input: String = (0..3000).map(|n| format!("{}\r\n", line(n))).collect();
    let ran = dev.run_with_input(
        "record produce orders --input json --compression zstd",
        format!("\u{feff}{input}\n"),
    );
    assert_eq!((ran.status, &*ran.stdout), (0, "Produced 3000 records to orders.\n"), "{ran:?}");

    let numbers = |arguments: &str| -> Vec<i64> {
        let output = dev.ok(&format!(r"record consume orders --format %v\n {arguments}"));
        output
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap()["n"].as_i64().unwrap())
            .collect()
    };
    assert_eq!(numbers(""), Vec::from_iter(0..3000));
    assert_eq!(numbers("--from -3"), [2997, 2998, 2999]);
    assert_eq!(numbers("--from -2 --key k4"), [2984, 2994]);
    assert_eq!(numbers("--from 2001-09-09T01:46:42.5Z --limit 2"), [2500, 2501]);
    assert_eq!(numbers("--filter '-key:k1 value.n<3'"), [0, 2]);
    assert!(numbers("--from end").is_empty());
    assert_eq!(
        dev.ok(r"record consume orders --partition 1 --from 7 -n 1 --format %t/%p/%o/%K%%"),
        "orders/1/7/2%"
    );
    assert!(dev.ok("record consume orders -n 1").ends_with(":0  k0  {\"n\":0}\n"));

    assert!(dev.fails("record consume orders --partition 3").contains("has no partition 3"));
    assert!(dev.fails("record consume typo").contains("does not exist"));
    assert!(dev.fails("record produce typo x").contains("does not exist"));
    assert_eq!(dev.ok("-o name topic list"), "orders\n");
}

#[test]
fn a_copy_through_json_lines_has_the_same_bytes() {
    let dev = Dev::start();
    dev.ok("topic create original --partitions 2");
    dev.ok("topic create copy --partitions 2");
    let all_bytes: Vec<u8> = (0..=255).collect();
    dev.file("bytes", &all_bytes);
    dev.ok("record produce original --input whole --file bytes --key ff00 --key-encoding hex --partition 1");
    dev.ok("record produce original --tombstone --key '' -H a=1 -H a=2 -H none --partition 1");
    dev.ok("record produce original '\x1b[2J' --partition 0");
    assert!(dev.ok("record produce original unsent --dry-run").starts_with("Would produce"));

    let exported = dev.ok("-o json record consume original");
    assert_eq!(dev.run_with_input("record produce copy", &exported).status, 0);
    assert_eq!(dev.ok("-o json record consume copy"), exported.replace("original", "copy"));
    let tombstone = &lines(&dev, "copy --filter value=null")[0];
    let headers =
        json!([{"name": "a", "value": "1"}, {"name": "a", "value": "2"}, {"name": "none", "value": null}]);
    assert_eq!((&tombstone["key"], &tombstone["headers"]), (&json!(""), &headers));
    let raw = dev.command("record consume copy --key ff00 --key-encoding hex --format %v").output().unwrap();
    assert_eq!(raw.stdout, all_bytes);
    assert!(dev.ok("record consume copy --partition 0").ends_with("  null  \\u{1b}[2J\n"));
}

#[test]
fn failed_lines_are_counted_and_the_others_are_produced() {
    let dev = Dev::start();
    dev.ok("topic create t --partitions 1");
    let large = json!({"value": "x".repeat(2 << 20)});
    let input = format!("{{\"value\":1}}\nbroken\n{large}\n{{\"value\":2,\"partition\":5}}\n{{\"value\":3}}");
    let dry = dev.run_with_input("-o json record produce t --input json --dry-run", &input);
    assert_eq!((dry.status, lines(&dev, "t").len()), (1, 0));
    let ran = dev.run_with_input("record produce t --input json", &input);
    assert_eq!((ran.status, &*ran.stdout), (1, "Produced 2 records to t.\n"), "{ran:?}");
    for part in
        ["line 2: invalid JSON", "line 3:", "line 4: topic t has no partition 5", "3 of 5 records failed"]
    {
        assert!(ran.stderr.contains(part), "{part}: {}", ran.stderr);
    }
    assert_eq!(dev.ok("record consume t --format %v"), "13");
}

#[test]
fn a_follower_gets_each_line_while_the_input_is_still_open() {
    let dev = Dev::start();
    dev.ok("topic create t --partitions 2");
    dev.ok("record produce t old");
    let mut follower = Node::spawn(&mut dev.command(r"record consume t --follow --limit 3 --format %k/%v\n"));
    follower.line_with("/old");
    let mut producer = dev
        .command("record produce t --key-separator :")
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let mut input = producer.stdin.take().unwrap();
    for (line, printed) in [("a:b:c", "a/b:c"), ("d:", "d/")] {
        writeln!(input, "{line}").unwrap();
        follower.line_with(printed);
    }
    drop(input);
    assert!(producer.wait().unwrap().success() && follower.wait().0.success());
}
