//! Groups, their lag, and resets.

use std::collections::BTreeMap;

use klamm_client_core::TopicPartition;
use klamm_client_core::admin::groups::alter_offsets;
use serde_json::{Value, json};

use crate::harness::Dev;
use crate::process::eventually;

/// Appends records to a topic with one partition.
fn produce(dev: &Dev, topic: &str, count: usize) {
    dev.tool(&["kafka-console-producer", "--topic", topic], &"x\n".repeat(count));
}

/// Commits (group, topic, offset) for partition 0.
fn commit(dev: &Dev, commits: &[(&str, &str, i64)]) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let cluster = dev.cluster();
    for (group, topic, offset) in commits {
        let offsets = BTreeMap::from([(TopicPartition::new(*topic, 0), *offset)]);
        let codes = runtime.block_on(alter_offsets(&cluster, group, &offsets)).unwrap();
        assert!(codes.values().all(|code| code.is_none()), "{codes:?}");
    }
}

fn column(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

#[test]
fn more_groups_than_fit_into_a_request_are_sorted_by_lag() {
    let dev = Dev::start();
    produce(&dev, "orders", 600);
    produce(&dev, "refunds", 1000);
    let ids = Vec::from_iter((0..600).map(|n| format!("g{n}")));
    commit(&dev, &Vec::from_iter(ids.iter().zip(0..).map(|(id, offset)| (id.as_str(), "orders", offset))));
    commit(&dev, &[("g599", "refunds", 0)]);
    let list = |query: &str| dev.api().get(&format!("/groups?{query}")).ok();

    let all = list("kind=offsets_only");
    assert_eq!((&all["total"], &all["missing"]), (&json!(600), &json!([])));
    assert_eq!(column(&all["items"], "lag"), Value::from_iter((2..=600).rev().chain([1001])));
    assert_eq!(column(&list("sort=lag&descending=true&limit=2")["items"], "id"), json!(["g599", "g0"]));
    assert_eq!(column(&list("topic=orders&sort=lag&limit=2")["items"], "lag"), json!([1, 2]));
    assert_eq!(column(&list("search=REFUND")["items"], "id"), json!(["g599"]));
}

#[test]
fn any_id_can_be_described_reset_and_deleted() {
    let dev = Dev::start();
    let (api, long) = (dev.api(), "x".repeat(2000));
    produce(&dev, "t", 5);
    for (id, segment) in
        [("", "~"), ("..", "~.."), ("a/b", "a%2Fb"), ("<b>é", "%3Cb%3E%C3%A9"), (&long, &long)]
    {
        let path = format!("/groups/{segment}");
        commit(&dev, &[(id, "t", 2)]);
        let group = api.get(&path).ok();
        assert_eq!(
            (&group["id"], &group["lag"], &group["kind"]),
            (&json!(id), &json!(3), &json!("offsets_only"))
        );
        api.post(&format!("{path}/reset"), json!({"to": "earliest"})).ok();
        api.delete(&format!("{path}?dry_run=true")).ok();
        assert_eq!(api.get(&path).ok()["lag"], 5);
        api.delete(&path).ok();
        api.get(&path).fault(404);
    }
}

#[test]
fn a_reset_sets_what_was_previewed() {
    let dev = Dev::start();
    let api = dev.api();
    produce(&dev, "t", 10);
    commit(&dev, &[("g", "t", 4)]);
    let preview = api.post("/groups/g/reset?dry_run=true", json!({"to": "latest"})).ok();
    assert!(
        preview["command"].as_str().unwrap().starts_with("klamm group reset g --to latest -b localhost:")
    );
    assert_eq!((&preview["outcome"]["skipped"], &preview["outcome"]["read_again"]), (&json!(6), &json!(0)));

    produce(&dev, "t", 3);
    let previewed =
        json!({"to": "latest", "previewed": [{"topic": "t", "partition": 0, "from": 4, "to": 10}]});
    assert_eq!(api.post("/groups/g/reset", previewed.clone()).ok()["outcome"]["skipped"], 6);
    assert_eq!(api.get("/groups/g").ok()["lag"], 3);
    assert_eq!(
        api.post("/groups/g/reset", previewed).fault(409)["message"],
        "the offset of t-0 has changed since the preview"
    );
}

#[test]
fn requests_are_the_samples_of_the_history() {
    let dev = Dev::start();
    let api = dev.api();
    produce(&dev, "t", 100);
    commit(&dev, &[("g", "t", 0)]);
    let history = || api.get("/groups/g").ok()["history"].take();
    assert_eq!(history()["total"], json!([100]));
    commit(&dev, &[("g", "t", 60)]);
    eventually("the lag falls", || history()["trend"]["direction"] == "falling");
    let found = history();
    assert_eq!((&found["total"][0], &found["total"][1]), (&json!(100), &json!(40)));
    assert_eq!(found["topics"]["t"], found["total"]);
    assert!(found["trend"]["catch_up_s"].as_f64().unwrap() > 0.0);
    assert_eq!(api.get("/groups?topic=t").ok()["items"][0]["trend"]["direction"], "falling");

    api.delete("/groups/g").ok();
    commit(&dev, &[("g", "t", 500)]);
    assert_eq!(history()["total"], json!([0]));
    assert_eq!(api.get("/groups/g").ok()["topics"][0]["partitions"][0]["outside"], "after_end");
}

#[test]
fn a_user_sees_and_changes_only_what_the_acls_allow() {
    let dev = Dev::with("--secure");
    let allow = |operation, resource, name| {
        dev.tool(
            &[
                "kafka-acls",
                "--add",
                "--allow-principal",
                "User:app",
                "--operation",
                operation,
                resource,
                name,
            ],
            "",
        );
    };
    ["open", "secret"].into_iter().for_each(|topic| produce(&dev, topic, 10));
    commit(&dev, &[("mine", "open", 7), ("mine", "secret", 0), ("other", "open", 0)]);
    allow("Describe", "--topic", "open");
    allow("Describe", "--group", "mine");
    assert_eq!(dev.api().get("/groups/mine").ok()["lag"], 13);

    let app = dev.api_of("app");
    eventually("the ACLs apply", || app.get("/groups/mine").status == 200);
    let list = app.get("/groups").ok();
    assert_eq!((column(&list["items"], "id"), column(&list["items"], "lag")), (json!(["mine"]), json!([3])));
    assert!(!app.get("/groups/mine").text().contains("secret"));
    app.get("/groups/other").fault(403);
    app.delete("/groups/mine?dry_run=true").fault(403);
    let reset = |query: &str| app.post(&format!("/groups/mine/reset{query}"), json!({"to": "latest"}));
    assert_eq!(reset("?dry_run=true").ok()["outcome"]["obstacle"]["kind"], "forbidden");

    allow("Read", "--group", "mine");
    eventually("the group may be read", || reset("?dry_run=true").ok()["outcome"]["obstacle"].is_null());
    assert_eq!(reset("").fault(403)["remedy"], "The user needs the permission Read on the topic.");
    assert_eq!(dev.api().get("/groups/mine").ok()["lag"], 13);
}
