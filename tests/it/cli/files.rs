//! Records that are exported, imported and replayed, and what the commands say about inputs with two meanings.

use serde_json::json;

use super::transaction::open_transaction;
use crate::harness::Dev;

#[tokio::test]
async fn copies_have_only_committed_records() {
    let dev = Dev::start();
    dev.ok("topic create copy");
    open_transaction(&dev, "a").await.commit_transaction().await.unwrap();
    open_transaction(&dev, "a").await.abort_transaction().await.unwrap();
    let _open = open_transaction(&dev, "a").await;
    dev.until("-o json record consume orders --uncommitted", |lines| lines.lines().count() == 3);
    let export = dev.run("-o json record consume orders");
    assert!(export.stdout.lines().count() == 1 && export.stderr.contains("open transaction"), "{export:?}");
    assert_eq!(dev.ok("record consume orders --csv").lines().count(), 2);
    let outcome = dev.json("record replay orders copy --yes")["outcome"].take();
    assert!(outcome["records"] == 1 && outcome["warnings"][0].is_string(), "{outcome}");
}

#[test]
fn csv_keeps_formulas_as_text_and_is_read_back() {
    let dev = Dev::start();
    ["a", "b", "c"].iter().for_each(|topic| _ = dev.ok(&format!("topic create {topic} -c retention.ms=-1")));
    for record in ["=1+1 -k '' -H a=1", "--tombstone -k @k", "'' ", "ff00 --encoding hex", "'a;\"b\"\r\n'"] {
        dev.ok(&format!("record produce a {record}"));
    }
    let csv = dev.ok("record consume a --csv");
    assert!(
        csv.starts_with("\u{feff}partition,") && csv.contains(",'=1+1,") && csv.contains(",'@k,"),
        "{csv}"
    );
    assert_eq!(dev.run_with_input("record produce b", csv).status, 0);
    let records = |topic| {
        dev.ok(&format!("-o json record consume {topic}")).replace(&format!(r#"{{"topic":"{topic}""#), "")
    };
    assert_eq!(records("a"), records("b"));

    dev.file("t.csv", "id;total;note\r\n7;1.50;=A1\r\n");
    assert!(dev.run("record produce c -f t.csv --dry-run").stderr.contains("--input csv"));
    dev.ok("record produce c -f t.csv --key-column id --numbers total");
    let columns = dev.ok("record consume c --csv --columns key,total,value.note,header.none");
    assert!(columns.ends_with("Z,7,1.50,'=A1,\r\n"), "{columns}");
    assert!(dev.ok("record consume c --columns total").ends_with("  0:0  total=1.50\n"));
}

#[test]
fn a_replay_takes_the_records_between_two_times() {
    let dev = Dev::start();
    ["a", "b"].iter().for_each(|topic| _ = dev.ok(&format!("topic create {topic} -p 2 -c retention.ms=-1")));
    let line = |n: i64| {
        format!("{}\n", json!({"value": n, "partition": n % 2, "timestamp": 1_000_000_000_000 + n * 1000}))
    };
    dev.run_with_input("record produce a --input json", (0..10).map(line).collect::<String>());
    let range = "--from @1000000002 --until 2001-09-09T01:46:47Z";
    assert_eq!(dev.ok(&format!("topic consume a {range} --format %v")), "23456");
    assert_eq!(dev.ok("topic consume a -o -2 --until 1000000005 -p 0 --format %v"), "24");
    let replay = format!("record replay a b {range} --filter 'value != 4' --keep-timestamps");
    assert!(dev.fails(&replay).contains(&format!("This changes the cluster at {}", dev.address)));
    dev.ok(&format!("{replay} --yes"));
    assert_eq!(dev.ok("record consume b --format %p%v,"), "02,13,15,06,");
    let stderr = |arguments: &str| dev.run(&format!("record consume a {arguments}")).stderr;
    assert!(stderr("--filter total>1").contains(r#"read as: the record contains "total>1""#));
    assert!(
        stderr("--from 1000000002").contains("a time is written as") && stderr("-g g").contains("--group g")
    );
}

#[test]
fn logical_types_are_readable() {
    let dev = Dev::start();
    dev.ok("topic create pay");
    let amount = json!(["null", {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}]);
    let at = json!({"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"});
    let fields = json!([{"name": "amount", "type": amount}, {"name": "at", "type": at}]);
    dev.file("s.avsc", json!({"type": "record", "name": "P", "fields": fields}).to_string());
    dev.ok("schema register pay-value s.avsc");
    let stored = json!({"amount": {"bytes": "{["}, "at": 86_400_000_000_i64});
    assert_eq!(dev.run(&format!("record produce pay {stored} --subject pay-value")).stderr, "");
    for filter in ["value.amount > 315.7", "value.at >= 1970-01-02", "value.at = 86400000000"] {
        let shown = dev.ok(&format!("record consume pay --filter '{filter}' --columns amount,at"));
        assert!(shown.ends_with("amount=315.79  at=1970-01-02T00:00:00.000000\n"), "{filter}: {shown}");
    }
    let line = dev.json("record consume pay");
    assert_eq!(
        (&line["value_decoded"], &line["value_readable"]["amount"]["bytes"]),
        (&stored, &json!(315.79))
    );
}

#[test]
fn plain_text_is_refused_unless_it_is_usual_or_asked_for() {
    let dev = Dev::start();
    dev.ok("topic create pay");
    dev.file("s.avsc", r#""long""#);
    dev.ok("schema register pay-value s.avsc");
    let expect = |status, words: &str| {
        for ran in [dev.run("record produce pay 1"), dev.run_with_input("record produce pay", "1\n2\n")] {
            assert_eq!((ran.status, ran.stderr.matches(words).count()), (status, 1), "{ran:?}");
        }
    };
    let advice = "--subject pay-value, or allow plain bytes with --plain";
    expect(1, advice);
    let deleted = "{\"key\":\"k\",\"value\":\"1\"}\n{\"key\":\"k\",\"value\":null}\n";
    let refused = dev.run_with_input("record produce pay --input json", deleted);
    assert!(
        refused.stdout.starts_with("Produced 0 records") && refused.stderr.contains(advice),
        "{refused:?}"
    );
    dev.ok("record produce pay 1 --plain");
    expect(0, "warning: The value is not encoded");
    dev.ok("record produce pay 1 --subject pay-value");
    assert_eq!(dev.run_with_input("record produce pay --plain", "1\n").stderr, "");
    dev.ok("record produce pay --key k --tombstone");
    expect(1, advice);
}

#[test]
fn plain_text_gets_a_warning_if_the_registry_does_not_answer() {
    let dev = Dev::with("--registry-port off");
    dev.ok("topic create pay");
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let ran = dev.run(&format!("--registry http://{} record produce pay x", silent.local_addr().unwrap()));
    assert_eq!(ran.status, 0, "{ran:?}");
    assert!(ran.stderr.contains("not known whether the value needs a schema"), "{ran:?}");
    assert!(!ran.stderr.contains("whether the key"), "{ran:?}");
}

#[test]
fn a_tombstone_goes_to_the_partition_of_its_key() {
    let dev = Dev::start();
    dev.ok("topic create t -p 6 -c cleanup.policy=compact");
    for partition in 0..6 {
        dev.ok(&format!("record produce t v -k k -p {partition}"));
        let outcome = dev.json("record produce t --tombstone -k k")["outcome"].take();
        assert_eq!((&outcome["partition"], &outcome["warnings"]), (&json!(partition), &json!([])));
    }
    assert!(dev.run("record produce t --tombstone -k k").stderr.contains("No partition has a value"));
}

#[test]
fn offsets_are_copied_and_a_lag_without_all_commits_is_a_lower_bound() {
    let dev = Dev::start();
    dev.ok("topic create orders -p 2");
    (0..2).for_each(|partition| {
        _ = dev.run_with_input(&format!("record produce orders -p {partition}"), "a\nb\nc\n")
    });
    dev.ok("group reset billing --topic orders:0 --to-offset 1 --yes");
    dev.ok("group reset copy --to-group billing --yes");
    let group = dev.json("group describe copy");
    assert_eq!(
        (&group["lag"], &group["uncommitted"], &group["is_lag_partial"]),
        (&json!(2), &json!(3), &json!(true))
    );
    assert_eq!(dev.ok("group list").matches(">=2").count(), 2);
    assert!(
        dev.fails("group reset copy --to-group billing -t orders --yes").contains("no offset in orders-1")
    );
    let commits =
        dev.ok("record consume __consumer_offsets --filter key.group=copy --columns key.type,offset");
    assert!(commits.ends_with("key.type=OffsetCommit  offset=1\n"), "{commits}");

    assert!(dev.fails("group describe biling").contains("Did you mean billing?"));
    assert!(dev.fails("record consume odrers").contains("Did you mean orders?"));
    assert!(dev.fails("topic list -X security.protocl=SSL").contains("Did you mean security.protocol?"));
    dev.ok("topic create orders --if-not-exists");
    dev.ok("topic delete none --if-exists");
    for line in ["topic create few -c min.insync.replicas=2", "config set topic orders min.insync.replicas=2"]
    {
        assert!(dev.run(line).stderr.contains("the number of replicas is 1"), "{line}");
    }
}
