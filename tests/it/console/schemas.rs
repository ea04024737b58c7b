//! The subjects of the node's registry.

use crate::harness::Dev;
use serde_json::json;

#[test]
fn the_registry_applies_the_rights_of_the_user() {
    let dev = Dev::with("--secure");
    let (admin, app) = (dev.api(), dev.api_of("app"));
    for (subject, text) in
        [("open-value", "\"int\""), ("open-value", "\"long\""), ("closed-value", "\"int\"")]
    {
        admin.post(&format!("/schemas/{subject}/versions"), json!({"text": text})).ok();
    }
    let topic = json!([{"type": "topic", "name": "open"}]);
    admin
        .post("/acls", json!({"acls": {"principals": ["app"], "resources": topic, "operations": ["read"]}}))
        .ok();
    let listed = app.get("/schemas").ok();
    assert_eq!((&listed["total"], &listed["items"][0]["topic"]), (&json!(1), &json!("open")));
    assert_eq!(app.get("/schemas/open-value?version=1").ok()["schema"]["text"], "\"int\"");
    assert_eq!(
        app.get("/schemas/open-value/diff").ok()["lines"][1],
        json!({"kind": "added", "text": "\"long\""})
    );
    app.get("/schemas/closed-value").fault(403);
    app.post("/schemas/open-value/versions?dry_run=true", json!({"text": "\"string\""})).fault(409);
    app.post("/schemas/open-value/versions", json!({"text": "\"double\""})).fault(403);
    app.delete("/schemas/open-value").fault(403);
    app.send("PUT", "/registry/compatibility", json!({"level": "none"})).fault(403);

    admin.send("PUT", "/schemas/open-value/compatibility", json!({})).fault(400);
    admin.send("PUT", "/schemas/open-value/compatibility", json!({"level": "full"})).ok();
    assert_eq!(admin.get("/schemas?search=open").ok()["items"][0]["compatibility"], "full");
    assert_eq!(admin.delete("/schemas/open-value/versions/2").ok()["outcome"]["versions"], json!([2]));
    assert_eq!(admin.get("/schemas/open-value").ok()["schema"]["version"], 1);
}

#[test]
fn a_node_without_registry_and_authorizer_names_their_settings() {
    let dev = Dev::with("--registry-port off");
    for (target, setting) in
        [("/schemas", "klamm.schema.registry.listeners"), ("/acls", "authorizer.class.name")]
    {
        let answer = dev.api().get(target);
        assert!(
            answer.text().contains("\"unsupported\"") && answer.text().contains(setting),
            "{}",
            answer.text()
        );
    }
}
