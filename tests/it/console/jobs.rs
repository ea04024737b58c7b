//! The jobs and dead letters of share groups, and the rights that they need.

use serde_json::{Value, json};

use crate::harness::Dev;
use crate::process::eventually;

/// Grants `app` an operation on a resource such as `--topic mails`.
fn allow(dev: &Dev, operation: &str, resource: &str) {
    let start = ["kafka-acls", "--add", "--allow-principal", "User:app", "--operation", operation];
    dev.tool(&Vec::from_iter(start.into_iter().chain(resource.split(' '))), "");
}

/// A share group whose jobs wait for an hour, with one job for each key.
fn delayed(dev: &Dev, keys: &[&str]) {
    dev.api().post("/topics", json!({"name": "mails", "partitions": 1})).ok();
    let reset = json!({"to": "earliest", "topics": [{"topic": "mails"}], "share": true});
    dev.api().post("/groups/mailers/reset", reset).ok();
    dev.tool(
        &["kafka-configs", "--alter", "--group", "mailers", "--add-config", "klamm.share.delay.ms=3600000"],
        "",
    );
    let lines: String = keys.iter().map(|key| format!("{key}\tx\n")).collect();
    dev.tool(&["kafka-console-producer", "--topic", "mails", "--reader-property", "parse.key=true"], &lines);
    let listed = || dev.api().get("/groups/mailers/jobs").ok()["items"].as_array().unwrap().len();
    eventually("the leader has read the jobs", || listed() == keys.len());
}

#[test]
fn only_the_previewed_jobs_are_changed() {
    let dev = Dev::start();
    let api = dev.api();
    delayed(&dev, &["a", "b", "a"]);
    assert_eq!(api.get("/groups/mailers").ok()["records"]["backlog"]["scheduled"], 3);
    let preview = api.post("/groups/mailers/cancel?dry_run=true", json!({"key": "a"})).ok();
    assert!(preview["command"].as_str().unwrap().starts_with("klamm group cancel mailers --key a -b"));
    assert_eq!(preview["outcome"]["jobs"][1]["record"]["key"]["text"], "a");
    let previewed = json!([{"topic": "mails", "partition": 0, "offset": 0}]);
    let cancelled = api.post("/groups/mailers/cancel", json!({"key": "a", "previewed": previewed})).ok();
    assert_eq!(cancelled["outcome"]["changed"], 1);
    assert_eq!(api.post("/groups/mailers/run-now", json!({"offsets": "2"})).ok()["outcome"]["changed"], 1);
    assert_eq!(api.get("/groups/mailers/jobs?states=due").ok()["items"][0]["offset"], 2);

    api.post("/groups/mailers/cancel", json!({"all": true, "keys": "b"})).fault(400);
    api.post("/groups/mailers/cancel", Value::Null).fault(400);
    api.get("/groups/mailers/jobs?limit=501").fault(400);
    api.get("/groups/mailers/dead-letters").fault(404);
}

#[test]
fn contents_and_changes_need_their_permissions() {
    let dev = Dev::with("--secure");
    let app = dev.api_of("app");
    delayed(&dev, &["secret"]);
    app.get("/groups/mailers/jobs").fault(403);
    allow(&dev, "Describe", "--group mailers --topic mails");
    eventually("the jobs are listed", || {
        app.get("/groups/mailers/jobs").text().contains("scheduled\",\"time")
    });
    let list = app.get("/groups/mailers/jobs").ok();
    assert_eq!(
        (&list["items"][0]["record"], &list["missing"][0]["fault"]["kind"]),
        (&Value::Null, &json!("forbidden"))
    );
    app.get("/groups/mailers/jobs?key=secret").fault(403);
    app.post("/groups/mailers/cancel?dry_run=true", json!({"all": true})).fault(403);

    allow(&dev, "Read", "--group mailers --topic mails");
    eventually("the key is shown", || app.get("/groups/mailers/jobs").text().contains("secret"));
    assert_eq!(app.post("/groups/mailers/cancel", json!({"all": true})).ok()["outcome"]["changed"], 1);
}

#[test]
fn a_redrive_needs_only_the_documented_permissions() {
    let dev = Dev::with("--secure");
    let app = dev.api_of("app");
    delayed(&dev, &["a"]);
    dev.api()
        .post(
            "/topics",
            json!({"name": "dlq.mails", "config": {"errors.deadletterqueue.group.enable": "true"}}),
        )
        .ok();
    dev.tool(
        &[
            "kafka-configs",
            "--alter",
            "--group",
            "mailers",
            "--add-config",
            "errors.deadletterqueue.topic.name=dlq.mails",
        ],
        "",
    );
    dev.api().post("/groups/mailers/run-now", json!({"all": true})).ok();
    dev.tool(
        &[
            "kafka-console-share-consumer",
            "--topic",
            "mails",
            "--group",
            "mailers",
            "--max-messages",
            "1",
            "--reject",
        ],
        "",
    );
    allow(&dev, "Describe", "--group mailers");
    allow(&dev, "DescribeConfigs", "--group mailers");
    allow(&dev, "Read", "--topic mails --topic dlq.mails");
    app.get("/groups/mailers/dead-letters").fault(403);
    let progress = "--topic dlq.mails.redrives";
    allow(&dev, "Read", progress);
    eventually("the letter is listed", || {
        app.get("/groups/mailers/dead-letters").text().contains("\"sent\":1")
    });

    let redrive = || app.post("/groups/mailers/redrive", Value::Null);
    for (lacking, operation, resource) in [
        ("cannot write to topic mails", "Write", "--topic mails"),
        ("Create on the topic", "Create", progress),
        ("transactional id klamm-redrive-mailers", "Write", "--transactional-id klamm-redrive-mailers"),
        ("cannot write to topic dlq.mails.redrives", "Write", progress),
    ] {
        eventually(lacking, || redrive().text().contains(lacking));
        allow(&dev, operation, resource);
    }
    eventually("the job is sent", || redrive().text().contains("\"sent\":1"));
    assert_eq!(app.get("/groups/mailers/dead-letters").ok()["letters"], json!([]));
}
