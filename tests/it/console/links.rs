//! Links between two clusters.

use serde_json::{Value, json};

use crate::harness::Dev;
use crate::process::eventually;

/// A source whose topic `orders` has two records, and its address.
fn source() -> (Dev, String) {
    let source = Dev::start();
    source.api().post("/topics", json!({"name": "orders"})).ok();
    source.tool(&["kafka-console-producer", "--topic", "orders"], "a\nb\n");
    let address = source.bootstrap.clone();
    (source, address)
}

#[test]
fn a_link_is_created_changed_verified_promoted_and_deleted() {
    let (_source, address) = source();
    let target = Dev::start();
    let api = target.api();
    let link = json!({"name": "old", "options": {"from": [address], "topics": ["ord.*"]}});
    let tried = api.post("/links?dry_run=true", link.clone()).ok();
    assert!(
        tried["command"]
            .as_str()
            .unwrap()
            .starts_with(&format!("klamm link create old --from {address} --topic 'ord.*'"))
    );
    assert_eq!(tried["outcome"]["preview"]["topics"][0]["offsets"], 2);
    api.get("/links/old").fault(404);
    api.post("/links", link.clone()).ok();
    api.post("/links", link).fault(409);
    eventually("the topic is copied", || api.get("/links/old").ok()["topics"][0]["is_covered"] == true);
    assert_eq!(api.get("/links").ok()["items"][0]["linked_topics"], 1);
    assert_eq!(api.get("/linked-topics").ok(), json!({"orders": "old"}));
    assert_eq!(api.get("/topics/orders").ok()["link"], "old");
    let verified = api.get("/links/old/verification?topics=orders").ok();
    assert_eq!((&verified["is_equal"], &verified["topics"][0]["equal_records"]), (&json!(true), &json!(2)));

    let set = |body| api.send("PATCH", "/links/old", body).ok()["outcome"]["settings"]["rate"].clone();
    assert_eq!(set(json!({"options": {"rate": 1000000}})), 1_000_000);
    assert_eq!(set(json!({"remove": {"rate": true}})), Value::Null);
    api.post("/links/old/pause", json!({})).ok();
    api.post("/links/old/promote", json!({})).fault(409);
    api.post("/links/old/resume", json!({})).ok();
    api.delete("/links/old").fault(409);
    api.post("/links/old/promote", json!({"timeout_ms": 3_600_000})).fault(400);
    assert_eq!(
        api.post("/links/old/failover?dry_run=true", json!({})).ok()["outcome"]["topics"],
        json!(["orders"])
    );
    assert_eq!(api.post("/links/old/promote", json!({"quiet_ms": 0})).ok()["outcome"]["failures"], json!([]));
    api.post("/links/old/resync", json!({"topics": ["orders"]})).fault(409);
    assert_eq!(api.get("/linked-topics").ok(), json!({}));
    api.delete("/links/old").ok();
    assert_eq!(api.get("/links").ok()["items"], json!([]));
}

#[test]
fn the_properties_of_a_client_cannot_name_a_file_of_the_node() {
    let source = Dev::with("--secure");
    let target = Dev::start();
    let address = &source.bootstrap;
    let with_path = std::fs::read_to_string(source.data_file("client.properties")).unwrap();
    let create = |client: String| {
        let link = json!({"name": "old", "options": {"from": [address], "topics": [".*"], "client": client}});
        target.api().post("/links?dry_run=true", link)
    };
    assert!(create(with_path.clone()).fault(400)["message"].as_str().unwrap().contains("a link cannot use"));
    let iam = create("security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM".to_owned());
    assert!(iam.fault(400)["message"].as_str().unwrap().contains("IAM login"));
    let authority = std::fs::read_to_string(source.data_file("ca.pem")).unwrap().replace('\n', "\\n");
    let mut lines = Vec::from_iter(
        with_path.lines().filter(|line| line.starts_with("sasl.") || line.starts_with("security.")),
    );
    let inline = format!("ssl.truststore.type=PEM\nssl.truststore.certificates={authority}");
    lines.push(&inline);
    let tried = create(lines.join("\n"));
    assert!(tried.ok()["command"].as_str().unwrap().contains("--from-config client.properties"));
    assert!(!tried.text().contains(&source.password("admin")));
}
