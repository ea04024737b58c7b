//! `klamm topic`, `klamm config get|set|unset` and `klamm reassignment`.

use serde_json::{Value, json};

use crate::harness::Dev;

fn produce(dev: &Dev, topic: &str, lines: &str) {
    let mut producer = crate::process::klamm();
    producer.args(["kafka-console-producer", "--bootstrap-server", &dev.address, "--topic", topic]);
    let ran = crate::harness::Ran::of(&mut producer, lines.as_bytes());
    assert_eq!(ran.status, 0, "{ran:?}");
}

fn replicas(dev: &Dev, topic: &str) -> Vec<Vec<i64>> {
    let described = dev.json(&format!("topic describe {topic}"));
    let brokers = |partition: &Value| {
        partition["replicas"]
            .as_array()
            .unwrap()
            .iter()
            .map(|replica| replica["broker"].as_i64().unwrap())
            .collect()
    };
    described["partitions"].as_array().unwrap().iter().map(brokers).collect()
}

#[test]
fn a_topic_is_created_changed_and_deleted() {
    let dev = Dev::start();
    assert!(
        dev.ok("topic create orders --dry-run").starts_with("Would create topic orders with 1 partition")
    );
    assert_eq!(dev.ok("topic list -o name"), "");
    dev.ok("topic create orders -c retention.ms=2d");
    assert!(dev.fails("topic create orders").contains("already exists"));
    assert!(dev.fails("topic create other -c retention.sm=1").contains("Did you mean retention.ms?"));
    produce(&dev, "orders", "a\nb\nc\n");

    assert!(dev.fails("topic delete-records orders --before 2").contains("--yes"));
    assert!(dev.fails("topic delete-records orders --before 4 -y").contains("after the end offset, 3"));
    assert!(dev.ok("topic delete-records orders --before 2 -y").starts_with("Deleted 2 records"));
    assert!(
        dev.run("topic add-partitions orders --total 3 -y").stderr.contains("keys get another partition")
    );
    dev.ok("topic create copy --like orders");
    let described = dev.ok("topic describe copy");
    assert!(described.contains("Partitions  3") && described.contains("172800000 (2 days)"), "{described}");
    assert_eq!(dev.ok("topic list --sort records -o name"), "orders\ncopy\n");
    assert_eq!(dev.json("topic list ORD")["items"][0]["records"], 1);

    assert!(dev.fails("topic delete copy typo -y").contains("topic typo does not exist"));
    assert_eq!(dev.ok("topic delete orders copy -y -o name"), "copy\norders\n");
    assert_eq!(dev.ok("topic list -o name"), "");
}

#[test]
fn settings_show_their_origin_and_default() {
    let dev = Dev::with("--override log.retention.hours=24");
    let get = |what: &str| dev.json(&format!("config get {what}"))["items"][0].clone();
    dev.ok("topic create orders");
    assert_eq!(get("topic orders retention.ms")["origin"], "file");
    dev.ok("config set topic orders retention.ms=90m");
    let set = get("topic orders retention.ms");
    assert_eq!(set["value"], json!({"text": "5400000", "readable": "1.5 hours"}));
    assert_eq!(set["default"]["readable"], "1 day");
    assert!(dev.ok("config unset topic orders retention.ms").contains("86400000 (1 day)"));

    dev.file("all.properties", "\u{feff}message.max.bytes = 2MiB\r\n");
    dev.ok("config set broker default --file all.properties");
    let inherited = get("topic orders max.message.bytes");
    assert_eq!((&inherited["origin"], &inherited["value"]["text"]), (&json!("cluster"), &json!("2097152")));
    assert_eq!(get("broker default message.max.bytes")["changed"], true);
    assert_eq!(get("broker 1 message.max.bytes")["changed"], false);

    dev.ok("config set group billing consumer.session.timeout.ms=50s");
    assert_eq!(get("group billing consumer.session.timeout.ms")["origin"], "group");
    dev.ok("config set logger 1 root=warn");
    assert_eq!(get("logger 1 root")["value"]["text"], "WARN");
    assert!(dev.fails("config set broker 1 node.id=7").contains("node.id"));
    assert!(dev.fails("config get broker 7").contains("broker 7"));
    assert!(dev.fails("config get topic orders retention").contains("no setting retention"));
}

#[test]
fn replicas_are_moved_throttled_and_cancelled() {
    let dev = Dev::with("--nodes 3");
    dev.ok("topic create orders -p 3 -r 1");
    dev.ok("reassignment start orders -r 2 --wait --throttle 100MB");
    assert!(replicas(&dev, "orders").iter().all(|brokers| brokers.len() == 2));
    assert!(dev.fails("reassignment start orders -r 4").contains("available brokers is 3"));
    dev.ok("reassignment start orders --exclude 3 --wait");
    dev.until("topic describe orders -o json", |described| !described.contains("\"broker\": 3"));
    dev.until("reassignment list -o json", |list| list.contains("\"throttles\": []"));

    for replicas in ["1,2", "2,1"] {
        dev.ok(&format!("reassignment start orders -p 0 --replicas {replicas} --wait"));
        dev.ok("topic elect-leaders orders");
        dev.until("topic describe orders -o json", |described| {
            serde_json::from_str::<Value>(described).unwrap()["partitions"][0]["leader"].as_i64()
                == replicas[..1].parse().ok()
        });
    }

    dev.ok("topic create large -r 1");
    produce(&dev, "large", &format!("{}\n", "x".repeat(500_000)).repeat(20));
    let before = replicas(&dev, "large");
    dev.ok("reassignment start large -r 2 --throttle 1kB");
    let list = dev.json("reassignment list");
    assert_eq!((&list["total"], &list["items"][0]["from"]), (&json!(1), &json!(before[0])));
    assert!(dev.fails("reassignment start large -r 3").contains("large-0 is being reassigned"));
    dev.ok("reassignment cancel large");
    dev.until("topic list large", |list| list.contains("healthy"));
    assert!(dev.ok("reassignment unthrottle").contains("2 brokers and 1 topic"));
    assert_eq!(replicas(&dev, "large"), before);
}
