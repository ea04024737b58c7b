//! The control API. No test waits after a call, because its effect must hold when it returns.

use std::net::TcpStream;

use serde_json::json;

use super::harness::{TestCluster, request};

const PARTITION: &str = "/topics/orders/partitions/0";

#[test]
fn a_leader_leaves_and_returns_in_each_way() {
    let dev = TestCluster::start(&["--nodes", "3"]);
    dev.post("/topics/orders");
    for (leave, state, come_back) in
        [("kill", "killed", "start"), ("stop", "stopped", "restart"), ("pause", "paused", "resume")]
    {
        // The loss of the active controller also needs an election.
        let id = dev.get("/controller")["id"].clone();
        assert_eq!(dev.post(&format!("{PARTITION}/leader/{id}"))["leader"], id);
        dev.client(&format!("record produce orders {leave}"));
        assert_eq!(dev.post(&format!("/nodes/{id}/{leave}"))["state"], state);
        let partition = dev.get(PARTITION);
        assert!(partition["leader"].is_number() && partition["leader"] != id, "{leave}: {partition}");
        assert_eq!(dev.call("POST", &format!("{PARTITION}/leader/{id}")).0, 409);
        assert_eq!(dev.post(&format!("/nodes/{id}/{come_back}"))["state"], "running");
        assert_eq!(dev.get(PARTITION)["isr"], json!([1, 2, 3]));
    }
    let records = dev.client("record consume orders");
    assert!(["kill", "stop", "pause"].iter().all(|value| records.contains(value)), "{records}");
}

#[test]
fn a_single_node_keeps_its_port_and_its_records() {
    let dev = TestCluster::start(&[]);
    dev.post("/topics/orders");
    dev.client("record produce orders tea");
    let steps = [
        ("kill", false),
        ("kill", false),
        ("start", true),
        ("restart", true),
        ("pause", true),
        ("stop", false),
        ("start", true),
    ];
    for (action, is_listening) in steps {
        dev.post(&format!("/nodes/1/{action}"));
        assert_eq!(TcpStream::connect(dev.field("bootstrap_servers")).is_ok(), is_listening, "{action}");
    }
    assert!(dev.client("record consume orders").contains("tea"));
    assert_eq!(dev.call("GET", "/logs").1.matches("Kafka Server started").count(), 4);
}

#[test]
fn a_cluster_returns_node_by_node_after_all_were_killed() {
    let dev = TestCluster::start(&["--nodes", "3"]);
    dev.post("/topics/orders");
    dev.client("record produce orders tea");
    for action in ["kill?wait=false", "start"] {
        for id in 1..=3 {
            dev.post(&format!("/nodes/{id}/{action}"));
        }
    }
    assert_eq!(dev.get(PARTITION)["isr"], json!([1, 2, 3]));
    assert!(dev.client("record consume orders").contains("tea"));
}

#[test]
fn a_leader_moves_to_a_node_without_a_replica() {
    let dev = TestCluster::start(&["--nodes", "2"]);
    dev.post("/topics/orders?partitions=1&replicas=1");
    dev.client("record produce orders tea");
    for id in [1, 2, 2] {
        let expected = json!({ "leader": id, "replicas": [id], "isr": [id] });
        assert_eq!(dev.post(&format!("{PARTITION}/leader/{id}")), expected);
    }
    assert!(dev.client("record consume orders").contains("tea"));
    dev.post("/nodes/2/kill");
    assert!(dev.get(PARTITION)["leader"].is_null());
    assert_eq!(dev.call("POST", &format!("{PARTITION}/leader/1")).0, 409);
    dev.post("/nodes/2/start");
    dev.post("/nodes/1/kill");
    assert!(dev.call("POST", "/nodes/2/stop").1.contains("majority of the controllers"));
}

#[test]
fn wrong_requests_are_explained_and_change_nothing() {
    let dev = TestCluster::start(&[]);
    for (method, path, expected, cause) in [
        ("POST", "/nodes/2/kill", 404, "the nodes are 1"),
        ("POST", "/nodes/1/crash", 404, "the actions are"),
        ("GET", "/nodes/1/kill", 404, "no route GET"),
        ("POST", "/nodes/1/kill?wait=no", 400, "wait cannot be no"),
        ("POST", "/nodes/1/kill?force=true", 400, "unknown parameter force"),
        ("POST", "/topics/orders?replicas=2", 409, "replication factor"),
        ("POST", "/topics/orders/partitions/0/leader/1", 404, "no partition 0 of a topic orders"),
    ] {
        let (status, text) = dev.call(method, path);
        assert!(status == expected && text.contains(cause), "{path}: {status} {text}");
    }
    let (without_key, _) = dev.field("control_url").rsplit_once('/').expect("a key");
    assert_eq!(request("POST", &format!("{without_key}/nodes/1/kill")).0, 403);
    assert_eq!(dev.get(""), dev.description);
}
