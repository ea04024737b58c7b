//! Browsing, searching, following and producing records.

use std::collections::BTreeSet;

use klamm_client_core::producer::NewRecord;
use klamm_client_core::{Compression, CompressionType, Producer, ProducerOptions};
use serde_json::{Value, json};

use crate::console::cluster::kill;
use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::eventually;

const EPOCH: i64 = 1_000_000_000_000;

/// Without retention, because the timestamps are old.
fn create(api: &Api, mut topic: Value) {
    topic["config"] = json!({"retention.ms": "-1"});
    api.post("/topics", topic).ok();
}

fn produce(api: &Api, topic: &str, partition: i32, value: &str) {
    let record = json!({"partition": partition, "value": {"text": value}});
    eventually("the record is produced", || {
        api.post(&format!("/topics/{topic}/records"), record.clone()).status == 200
    });
}

fn with_producer(dev: &Dev, options: ProducerOptions, run: impl AsyncFnOnce(&mut Producer)) {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let mut producer = Producer::start(dev.cluster(), options);
        run(&mut producer).await;
        producer.flush().await;
        assert!(producer.take_failure().is_none());
    });
}

/// Record `n` of topic `t`, which has three partitions.
fn numbered(n: i64) -> NewRecord {
    let (key, value) = (Some(format!("k{}", n % 100).into()), Some(n.to_string().into()));
    let (partition, timestamp_ms) = (Some((n % 3) as i32), Some(EPOCH + n));
    NewRecord { topic: "t".into(), partition, key, value, timestamp_ms, ..NewRecord::default() }
}

fn texts(page: &Value) -> Vec<String> {
    let records = page["records"].as_array().unwrap().iter();
    records.map(|record| record["value"]["text"].as_str().unwrap().to_owned()).collect()
}

/// Follows the cursors of one side to its end, beginning with the cursor of this page.
fn beyond(api: &Api, query: &str, mut page: Value, side: &str) -> Vec<String> {
    let mut all = Vec::new();
    while page[side]["remaining"] != 0 {
        let cursor = page[side]["cursor"].as_str().unwrap();
        page = api.get(&format!("/topics/t/records?{query}&cursor={cursor}")).ok();
        all.extend(texts(&page));
    }
    all
}

fn numbers(api: &Api, query: &str) -> Vec<i64> {
    let first = api.get(&format!("/topics/t/records?{query}")).ok();
    let side = if query.contains("order=oldest") { "newer" } else { "older" };
    let all = [texts(&first), beyond(api, query, first, side)].concat();
    all.iter().map(|text| text.parse().unwrap()).collect()
}

#[test]
fn pages_have_no_gaps_or_repeats() {
    let dev = Dev::start();
    let api = dev.api();
    create(&api, json!({"name": "t", "partitions": 3}));
    let compression = Compression::of(CompressionType::Lz4);
    let options = ProducerOptions { transactional_id: Some("x".into()), compression, ..Default::default() };
    with_producer(&dev, options, async |producer| {
        producer.init_transactions().await.unwrap();
        for hundred in 0..9 {
            producer.begin_transaction().unwrap();
            for n in hundred * 100..hundred * 100 + 100 {
                producer.send(numbered(n)).await.unwrap();
            }
            producer.flush().await;
            if hundred % 3 == 2 {
                producer.abort_transaction().await
            } else {
                producer.commit_transaction().await
            }
            .unwrap();
        }
    });
    api.post("/topics/t/delete-records", json!({"before": 10})).ok();

    let all = Vec::from_iter(30..900);
    let committed: Vec<i64> = all.iter().copied().filter(|n| n / 100 % 3 != 2).collect();
    let reversed = |numbers: &[i64]| Vec::from_iter(numbers.iter().rev().copied());
    for limit in [17, 500] {
        assert_eq!(numbers(&api, &format!("limit={limit}")), reversed(&all));
        assert_eq!(numbers(&api, &format!("limit={limit}&order=oldest")), all);
        assert_eq!(numbers(&api, &format!("limit={limit}&committed=true")), reversed(&committed));
        assert_eq!(numbers(&api, &format!("limit={limit}&committed=true&order=oldest")), committed);
    }
    assert_eq!(numbers(&api, &format!("time={}", EPOCH + 33)), [33, 32, 31, 30]);
    // Times within the first transaction, because brokers also find its markers, which have the present time.
    assert_eq!(numbers(&api, &format!("time={}&order=oldest", EPOCH + 95)), Vec::from_iter(95..900));
    assert_eq!(numbers(&api, "partitions=1&offset=11"), [34, 31]);
    assert_eq!(numbers(&api, "filter=value%3E895+-key:k98&limit=1"), [899, 897, 896]);
    let by_key = BTreeSet::from_iter(numbers(&api, "key=k7&limit=2"));
    assert_eq!(by_key, (107..900).step_by(100).collect());

    let query = format!("time={}&order=oldest", EPOCH + 80);
    let middle = api.get(&format!("/topics/t/records?{query}")).ok();
    assert_eq!(beyond(&api, &query, middle, "older"), Vec::from_iter((30..80).rev().map(|n| n.to_string())));
    assert_eq!(api.get("/topics/t/download?committed=true").text().lines().count(), committed.len());
    for target in
        ["/topics/typo/records", "/topics/typo/tail", "/topics/t/records/0/9", "/topics/t/records/3/10"]
    {
        api.get(target).fault(404);
    }
    for query in ["cursor=x", "filter=%22", "key=x&key_encoding=hex", "offset=1&time=1"] {
        api.get(&format!("/topics/t/records?{query}")).fault(400);
    }
    assert_eq!(
        (api.get("/topics").ok()["total"].clone(), api.get("/groups").ok()["total"].clone()),
        (json!(1), json!(0))
    );
}

#[test]
fn schemas_encode_and_decode_and_other_bytes_fall_back() {
    let dev = Dev::start();
    let api = dev.api();
    create(&api, json!({"name": "t", "partitions": 1}));
    let avro = r#"{"type":"record","name":"A","fields":[{"name":"id","type":["null","long"]}]}"#;
    let protobuf = r#"syntax = "proto3"; message First { bool on = 1; } message Second { string city = 1; }"#;
    for (subject, format, text) in
        [("a", "avro", avro), ("p", "protobuf", protobuf), ("j", "json", r#"{"type":"array"}"#)]
    {
        api.post(&format!("/schemas/{subject}/versions"), json!({"format": format, "text": text})).ok();
    }
    let values = [
        (json!({"text": r#"{"id":{"long":9007199254740993}}"#, "subject": "a"}), "avro"),
        (json!({"text": r#"{"city":"Köln"}"#, "subject": "p", "message": "Second"}), "protobuf"),
        (json!({"text": "[1.10]", "subject": "j"}), "json_schema"),
        (json!({"text": "0000000001ffffff", "encoding": "hex"}), "hex"),
        (json!({"text": "007fffffff00", "encoding": "hex"}), "hex"),
    ];
    for (offset, (value, format)) in values.iter().enumerate() {
        api.post("/topics/t/records?dry_run=true", json!({"value": value})).ok();
        assert_eq!(api.post("/topics/t/records", json!({"value": value})).ok()["outcome"]["offset"], offset);
        let shown = &api.get(&format!("/topics/t/records/0/{offset}")).ok()["value"];
        assert_eq!((&shown["format"], &shown["text"]), (&json!(format), &value["text"]));
        assert_eq!(shown["note"].is_string(), *format == "hex", "{shown}");
    }
    for (filter, offset) in [("value.id=9007199254740993", 0), ("K%C3%96LN", 1)] {
        let found = &api.get(&format!("/topics/t/records?filter={filter}")).ok()["records"];
        assert_eq!((found.as_array().unwrap().len(), &found[0]["offset"]), (1, &json!(offset)));
    }
    api.post("/topics/t/records", json!({"value": {"text": "{}", "subject": "j"}})).fault(400);
    let raw = api.get("/topics/t/records/0/4/value");
    assert_eq!(
        (&*raw.body, raw.field("content-type")),
        (&b"\0\x7f\xff\xff\xff\0"[..], Some("application/octet-stream"))
    );
    assert!(raw.field("content-disposition").unwrap().starts_with("attachment"));
    api.get("/topics/t/records/0/4/key").fault(404);
}

#[test]
fn a_tail_accounts_for_every_record_when_it_skips() {
    let dev = Dev::start();
    let api = dev.api();
    create(&api, json!({"name": "t", "partitions": 3}));
    let cursor = api.events("/topics/t/tail").next().unwrap().1["cursor"].clone();
    with_producer(&dev, ProducerOptions::default(), async |producer| {
        for n in 0..3000 {
            producer.send(NewRecord { value: Some(vec![b'x'; 10_000].into()), ..numbered(n) }).await.unwrap();
        }
    });
    let mut updates = api.events(&format!("/topics/t/tail?cursor={}", cursor.as_str().unwrap()));
    let (mut shown, mut skipped) = (0, 0);
    while shown + skipped < 3000 {
        let (_, update) = updates.next().unwrap();
        shown += texts(&update).len() as u64;
        skipped += update["skipped"].as_u64().unwrap();
    }
    assert!(shown + skipped == 3000 && (1..100).contains(&shown), "{shown} shown, {skipped} skipped");
    produce(&api, "t", 1, "calm");
    assert_eq!(texts(&updates.next().unwrap().1), ["calm"]);
    api.delete("/topics/t").ok();
    assert_eq!(updates.find(|(kind, _)| kind == "fault").unwrap().1["kind"], "not_found");
}

#[test]
fn a_dead_node_leaves_partial_pages_and_does_not_end_a_tail() {
    let dev = Dev::with("--nodes 3");
    let api = dev.api();
    create(&api, json!({"name": "t", "partitions": 3, "replication_factor": 1}));
    create(&api, json!({"name": "safe", "partitions": 3, "replication_factor": 3}));
    for partition in 0..3 {
        produce(&api, "t", partition, "0");
        produce(&api, "safe", partition, "old");
    }
    let mut tail = api.events("/topics/safe/tail?filter=new");
    assert_eq!(tail.next().unwrap().1["missing"], json!([]));
    api.post("/topics/safe/partitions", json!({"total": 4})).ok();
    produce(&api, "safe", 3, "new 3");

    kill(&dev, 3);
    let page = api.get("/topics/t/records").ok();
    assert!(page["missing"][0]["what"].as_str().unwrap().starts_with("partition "), "{page}");
    assert_eq!(numbers(&api, ""), [0, 0]);
    api.get("/topics/t/download").fault(503);

    (0..3).for_each(|partition| produce(&api, "safe", partition, &format!("new {partition}")));
    let mut seen = BTreeSet::new();
    while seen.len() < 4 {
        seen.extend(texts(&tail.next().unwrap().1));
    }
    assert_eq!(Vec::from_iter(seen), ["new 0", "new 1", "new 2", "new 3"]);
}

#[test]
fn reading_and_writing_need_their_permissions() {
    let dev = Dev::with("--secure");
    let (admin, app) = (dev.api(), dev.api_of("app"));
    create(&admin, json!({"name": "t", "partitions": 1}));
    produce(&admin, "t", 0, "secret");
    let allow = |operation| {
        dev.tool(
            &[
                "kafka-acls",
                "--add",
                "--allow-principal",
                "User:app",
                "--topic",
                "t",
                "--operation",
                operation,
            ],
            "",
        );
    };
    app.get("/topics/t/records").fault(403);
    allow("Describe");
    eventually("the topic is visible", || app.get("/topics/t").status == 200);
    for target in ["records", "records/0/0", "records/0/0/value", "download"] {
        assert!(app.get(&format!("/topics/t/{target}")).fault(403)["remedy"].to_string().contains("Read"));
    }
    assert_eq!(app.events("/topics/t/tail").nth(1).unwrap().1["kind"], "forbidden");
    allow("Read");
    eventually("the record is readable", || app.get("/topics/t/records").text().contains("secret"));
    app.post("/topics/t/records?dry_run=true", json!({"value": {"text": "x"}})).fault(403);
}

#[test]
fn a_failed_import_names_the_command_for_the_rest() {
    let dev = Dev::start();
    let api = dev.api();
    api.post("/topics", json!({"name": "t", "partitions": 2, "config": {"max.message.bytes": "1000"}})).ok();
    let record = |partition, size| json!({"partition": partition, "value": "x".repeat(size)});
    let file = json!([record(0, 1), record(1, 5000), record(0, 1)]).to_string();
    let body = json!({"file": klamm_base::base64::encode(file.as_bytes()), "input": "json"});
    let fault = api.post("/topics/t/import", body).text();
    assert!(fault.contains("klamm record produce t --file FILE --input json --skip 1,3"), "{fault}");
}
