//! Metadata and rules.

use serde_json::{Value, json};

use super::registry::{Registry, record, with};

fn labelled(fields: &[&str], properties: Value) -> Value {
    with(record(fields), "metadata", json!({"properties": properties}))
}

#[test]
fn metadata_and_rules_are_kept_and_inherited() {
    let mut registry = Registry::default();
    let metadata =
        json!({"tags": {"Row.x": ["PII"]}, "properties": {"owner": "a b"}, "sensitive": ["owner"]});
    let rule =
        json!({"name": "positive", "kind": "CONDITION", "mode": "WRITE", "type": "CEL", "expr": "true"});
    let rules = json!({"domainRules": [with(rule, "disabled", false)]});
    registry
        .register("s", &with(with(record(&["x"]), "metadata", metadata.clone()), "ruleSet", rules.clone()));
    assert_eq!(registry.register("s", &record(&["x"])), 1);
    assert_eq!(registry.ok("POST /subjects/s/versions", &record(&[]))["ruleSet"], rules);
    assert_eq!(registry.register("s", &json!({"metadata": {"properties": {"owner": "c"}}})), 3);

    let mut registry = registry.compacted();
    let found = registry.get("/subjects/s/metadata?key=owner&value=a+b");
    assert_eq!((&found["version"], &found["metadata"], &found["ruleSet"]), (&json!(2), &metadata, &rules));
    assert_eq!(registry.get("/schemas/ids/3")["schema"], record(&[])["schema"]);
    registry.fails("GET /subjects/s/metadata?key=owner&value=d", 40403);
    assert_eq!(registry.get("/schemas?ruleType=CEL&latestOnly=true")[0]["id"], 3);
    assert_eq!(registry.get("/schemas?ruleType=ENCRYPT"), json!([]));
}

#[test]
fn invalid_rules_are_refused() {
    let mut registry = Registry::default();
    let rule = json!({"name": "r", "type": "CEL"});
    for rules in [
        json!({"domainRules": [rule, rule]}),
        json!({"migrationRules": [rule]}),
        json!({"domainRules": [{"name": "r"}]}),
        json!({"enableAt": "NIGHT"}),
    ] {
        registry.refuses("POST /subjects/s/versions", &with(record(&[]), "ruleSet", rules.clone()), 42210);
        registry.refuses("PUT /config", &json!({"defaultRuleSet": rules}), 42210);
    }
}

#[test]
fn configs_add_defaults_and_overrides() {
    let mut registry = Registry::default();
    let config = json!({
        "defaultMetadata": {"properties": {"a": "default", "b": "default"}},
        "overrideMetadata": {"properties": {"c": "override"}},
        "defaultRuleSet": {"domainRules": [{"name": "r", "type": "CEL"}]},
        "overrideRuleSet": {"domainRules": [{"name": "r", "type": "ENCRYPT"}]},
    });
    registry.ok("PUT /config", &config);
    let sent = labelled(&[], json!({"b": "sent", "c": "sent"}));
    registry.register("s", &sent);
    let found = registry.ok("POST /subjects/s", &sent);
    assert_eq!(found["metadata"]["properties"], json!({"a": "default", "b": "sent", "c": "override"}));
    assert_eq!(found["ruleSet"]["domainRules"][0]["type"], "ENCRYPT");
}

#[test]
fn only_versions_of_the_same_group_are_compared() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/s", &json!({"compatibilityGroup": "major"}));
    registry.register("s", &labelled(&["x"], json!({"major": 1})));
    registry.register("s", &labelled(&["y"], json!({"major": 2})));
    let message = registry.refuses("POST /subjects/s/versions", &labelled(&["y"], json!({"major": 1})), 409);
    assert!(message.contains("{oldSchemaVersion: 1}"), "{message}");
}

#[test]
fn a_client_can_name_the_next_version() {
    let mut registry = Registry::default();
    registry.set_level("s", "NONE");
    registry.register("s", &record(&["x"]));
    registry.register("s", &record(&["y"]));
    registry.refuses("POST /subjects/s/versions", &with(record(&["x"]), "version", 4), 42201);
    for _ in 0..2 {
        assert_eq!(registry.register("s", &with(record(&["x"]), "version", 3)), 3);
    }
    assert_eq!(registry.get("/schemas/ids/3")["metadata"], json!({"properties": {"confluent:version": "3"}}));
    assert_eq!(registry.register("s", &record(&["x"])), 3);
    registry.register("s", &record(&["z"]));
    assert_eq!(registry.get("/subjects/s/versions"), json!([1, 2, 3, 4]));
}
