//! The overview, the history of nodes, and their logs.

use std::process::Command;

use serde_json::{Value, json};

use crate::console::harness::Api;
use crate::harness::Dev;
use crate::process::eventually;

/// One field of each item of a list.
fn each(list: &Value, field: &str) -> Value {
    list.as_array().unwrap().iter().map(|item| item[field].clone()).collect()
}

/// Waits for exactly these problems, and returns the overview. The disk of the machine may be full.
fn overview_with(api: &Api, codes: &[&str]) -> Value {
    let mut overview = Value::Null;
    eventually(&format!("the problems are {codes:?}"), || {
        overview = api.get("/cluster").ok();
        let found = overview["problems"].as_array().unwrap().iter().map(|it| it["code"].as_str().unwrap());
        // These depend on the machine's disk, and on how long the test has taken.
        let varying = ["disk_nearly_full", "controller_failing", "replication_failing"];
        found.filter(|code| !varying.contains(code)).eq(codes.iter().copied())
    });
    overview
}

pub fn kill(dev: &Dev, id: i32) {
    let mut find = Command::new("pgrep");
    find.arg("-f").arg(dev.data_file(&format!("{id}.properties")));
    let pid = String::from_utf8(find.output().unwrap().stdout).unwrap();
    assert!(Command::new("kill").args(["-KILL", pid.trim()]).status().unwrap().success());
}

#[test]
fn a_node_has_sampled_its_traffic_before_the_first_request() {
    let dev = Dev::start();
    dev.tool(&["kafka-console-producer", "--topic", "orders"], &"record\n".repeat(50));
    let api = dev.api();
    let local = api.get("/local/history").ok();
    let records = each(&local["traffic"], "records_in");
    assert_eq!((&records[0], records.as_array().unwrap().last()), (&json!(0), Some(&json!(50))));
    let history = api.get("/cluster/history?node=1").ok();
    assert!(
        history["throughput"]["bytes_in"].as_array().unwrap().iter().any(|rate| rate != 0.0),
        "{history}"
    );
    assert!(history["nodes"][0]["disks"][0]["samples"][0]["used_bytes"].is_u64(), "{history}");

    let overview = overview_with(&api, &[]);
    assert_eq!((&overview["topics"], &overview["missing"]), (&json!(1), &json!([])));
    assert_eq!(overview["directories"][0]["forecast"]["trend"], "unknown");
    assert_eq!(api.get("/nodes/1").ok()["directories"][0]["largest_topics"][0]["name"], "orders");
    assert!(api.get("/nodes/1").ok().get("backup").unwrap().is_null());
    assert!(api.get("/topics/orders").ok().get("remote_size_bytes").unwrap().is_null());
    let activity = api.get("/nodes/1/activity").ok();
    assert!(each(&activity["requests"], "api").as_array().unwrap().contains(&json!("Produce")), "{activity}");
    for target in ["/nodes/2", "/nodes/2/activity", "/cluster/history?node=2"] {
        assert_eq!(api.get(target).fault(404)["message"], "there is no broker 2");
    }

    let started = api.get("/local/logs?search=server+STARTED&level=info").ok();
    assert_eq!(each(&started["lines"], "logger"), json!(["kafka.server.KafkaRaftServer"]));
    for query in [format!("after={}", started["next"]), "level=warn".to_owned()] {
        assert_eq!(api.get(&format!("/local/logs?search=server+started&{query}")).ok()["lines"], json!([]));
    }
}

#[test]
fn the_overview_follows_the_loss_of_a_node_and_of_the_quorum() {
    let quick = ["broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500"];
    let dev = Dev::with_arguments(&["--nodes", "3", "--override", quick[0], "--override", quick[1]]);
    let api = dev.api();
    for (topic, min_isr) in [("lenient", "min.insync.replicas=2"), ("strict", "min.insync.replicas=3")] {
        dev.tool(
            &[
                "kafka-topics",
                "--create",
                "--topic",
                topic,
                "--replica-assignment",
                "1:2:3",
                "--config",
                min_isr,
            ],
            "",
        );
    }
    assert_eq!(each(&overview_with(&api, &[])["nodes"], "is_controller"), json!([true, true, true]));
    eventually("all nodes are sampled", || api.get("/cluster/history").ok()["missing"] == json!([]));
    assert_eq!(api.get("/nodes/3/activity").ok()["node_id"], 3);
    assert_eq!(each(&api.get("/cluster/consoles").ok(), "url"), json!(dev.consoles[1..]));

    kill(&dev, 3);
    let overview = overview_with(&api, &["under_min_isr", "node_down", "no_spare_voter", "under_replicated"]);
    assert_eq!(each(&overview["nodes"], "state"), json!(["running", "running", "fenced"]));
    assert_eq!(overview["partitions"]["under_min_isr"]["first_topics"], json!(["strict"]));
    let missing = || each(&api.get("/cluster/history").ok()["missing"], "what");
    eventually("the history lacks node 3", || missing() == json!(["broker 3"]));

    kill(&dev, 2);
    let problems = ["no_controller", "under_min_isr", "node_unreachable", "node_down", "under_replicated"];
    assert_eq!(overview_with(&api, &problems)["verdict"], "critical");
    // The unanswered requests for the controller block no others.
    assert_eq!(api.get("/nodes/1").ok()["missing"], json!([]));
}

#[test]
fn the_views_of_the_node_need_permissions_on_the_cluster() {
    let dev = Dev::with("--secure --nodes 2");
    let app = dev.api_of("app");
    let figures = ["/cluster/history", "/local/history", "/local/activity", "/nodes/1/activity"];
    for target in figures.into_iter().chain(["/nodes/2/activity", "/local/logs"]) {
        app.get(target).fault(403);
    }
    let overview = app.get("/cluster").ok();
    assert_eq!(
        each(&overview["missing"], "what"),
        json!(["the quorum", "log directories", "the health of the brokers"])
    );
    assert_eq!((&overview["verdict"], &overview["directories"]), (&json!("healthy"), &json!([])));

    let allow = |operation| {
        dev.tool(
            &["kafka-acls", "--add", "--allow-principal", "User:app", "--cluster", "--operation", operation],
            "",
        )
    };
    allow("Describe");
    eventually("Describe opens the figures", || figures.iter().all(|target| app.get(target).status == 200));
    assert_eq!(app.get("/cluster/history").ok()["missing"][0]["fault"]["kind"], "forbidden");
    assert!(app.get("/local/logs").fault(403)["remedy"].as_str().unwrap().contains("DescribeConfigs"));
    allow("DescribeConfigs");
    eventually("DescribeConfigs opens the log", || app.get("/local/logs").status == 200);
    eventually("the other console accepts the user", || app.get("/nodes/2/activity").status == 200);
}
