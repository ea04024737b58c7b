//! Topics, settings and reassignments.

use serde_json::{Value, json};

use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::eventually;

fn names(api: &Api, query: &str) -> Value {
    let list = api.get(&format!("/topics?{query}")).ok();
    list["items"].as_array().unwrap().iter().map(|topic| topic["name"].clone()).collect()
}

#[test]
fn topics_are_searched_sorted_and_paged() {
    let dev = Dev::start();
    let api = dev.api();
    for (name, partitions) in [("t10", 1), ("t9", 3), ("T2", 2), ("_t", 1)] {
        api.post("/topics", json!({"name": name, "partitions": partitions})).ok();
    }
    dev.tool(&["kafka-console-producer", "--topic", "t10"], "a\nb\n");
    assert_eq!(names(&api, ""), json!(["T2", "t9", "t10"]));
    assert_eq!(names(&api, "search=_T&internal=true"), json!(["_t"]));
    assert_eq!(names(&api, "sort=partitions&descending=true&offset=1&limit=1"), json!(["T2"]));
    assert_eq!(names(&api, "sort=size&descending=true"), json!(["t10", "T2", "t9"]));
    assert_eq!(names(&api, "unhealthy=true"), json!([]));
    let list = api.get("/topics?search=t1").ok();
    assert_eq!(
        (&list["total"], &list["items"][0]["records"], &list["missing"]),
        (&json!(1), &json!(2), &json!([]))
    );
    api.get("/topics?sort=age").fault(400);
    assert_eq!(api.get("/topics/other").fault(404)["message"], "topic other does not exist");
}

#[test]
fn dry_runs_say_what_would_be_lost() {
    let dev = Dev::start();
    let api = dev.api();
    api.post("/topics", json!({"name": "orders"})).ok();
    dev.tool(&["kafka-console-producer", "--topic", "orders"], "a\nb\nc\n");
    let dry = |method, path: &str, body| {
        api.send(method, &format!("{path}?dry_run=true"), body).ok()["outcome"].clone()
    };
    assert_eq!(dry("DELETE", "/topics/orders", Value::Null)["topic"]["records"], 3);
    assert_eq!(dry("POST", "/topics/orders/delete-records", json!({"before": 2}))["records"], 2);
    assert_eq!(dry("POST", "/topics/orders/partitions", json!({"total": 4}))["after"], 4);
    let retention =
        |value: &str| dry("PATCH", "/configs/topic/orders", json!({"values": {"retention.ms": value}}));
    assert_eq!(retention("6d")["warnings"], json!([]));
    eventually("all records would expire", || retention("0")["warnings"].to_string().contains("now: 3."));

    let topic = &api.get("/topics/orders").ok()["topic"];
    assert_eq!((&topic["partitions"], &topic["records"]), (&json!(1), &json!(3)));
    assert_eq!(api.get("/configs/topic/orders?search=retention.ms&changed=true").ok()["items"], json!([]));
    api.send("PATCH", "/configs/topic/orders", json!({"values": {"cleanup.policy": "compact"}})).ok();
    api.post("/topics/orders/delete-records?dry_run=true", json!({})).fault(409);
}

#[test]
fn a_user_sees_and_changes_only_what_the_acls_allow() {
    let dev = Dev::with("--secure");
    let (admin, app) = (dev.api(), dev.api_of("app"));
    for name in ["orders", "salaries"] {
        admin.post("/topics", json!({"name": name})).ok();
    }
    dev.tool(
        &["kafka-acls", "--add", "--allow-principal", "User:app", "--operation", "Read", "--topic", "orders"],
        "",
    );
    eventually("the permitted topic is listed", || names(&app, "") == json!(["orders"]));
    let orders = app.get("/topics/orders").ok();
    assert_eq!((&orders["topic"]["records"], &orders["topic"]["size_bytes"]), (&json!(0), &Value::Null));
    assert_eq!(orders["missing"][0]["fault"]["kind"], "forbidden");

    for (method, path, body, permission) in [
        ("GET", "/topics/salaries", Value::Null, "Describe on the topic"),
        ("GET", "/configs/topic/orders", Value::Null, "DescribeConfigs on the topic"),
        ("GET", "/configs/broker/default", Value::Null, "DescribeConfigs on the cluster"),
        ("GET", "/reassignments", Value::Null, "Describe on the cluster"),
        ("POST", "/topics", json!({"name": "new"}), "Create on the topic"),
        ("DELETE", "/topics/orders", Value::Null, "Delete on the topic"),
        ("POST", "/topics/orders/delete-records", json!({}), "Delete on the topic"),
        ("POST", "/topics/orders/partitions", json!({"total": 2}), "Alter on the topic"),
        ("POST", "/elections", json!({}), "Alter on the cluster"),
        ("POST", "/reassignments", json!({"topics": ["orders"], "replicas": [1]}), "Alter on the cluster"),
    ] {
        for query in if method == "GET" { &[""][..] } else { &["?dry_run=true", ""] } {
            let fault = app.send(method, &format!("{path}{query}"), body.clone()).fault(403);
            assert_eq!(
                fault["remedy"],
                format!("The user needs the permission {permission}."),
                "{path}{query}"
            );
        }
    }
}
