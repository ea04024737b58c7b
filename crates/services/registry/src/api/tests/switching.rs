//! What worked with Confluent's registry still works.

use serde_json::{Value, json};

use super::registry::{Registry, record, referring, with};

fn json_schema(schema: &Value) -> Value {
    json!({"schemaType": "JSON", "schema": schema.to_string()})
}

fn protobuf(text: &str) -> Value {
    json!({"schemaType": "PROTOBUF", "schema": format!("syntax = \"proto3\";\n{text}")})
}

fn stored(subject: &str, id: usize, body: &Value) -> (String, String) {
    let key = json!({"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1});
    let value = with(with(with(body.clone(), "subject", subject), "version", 1), "id", id);
    (key.to_string(), value.to_string())
}

#[test]
fn a_schema_with_references_is_found_with_their_types_written_out() {
    let mut registry = Registry::default();
    registry.register("row", &record(&["x"]));
    let id = registry.register("outer", &referring("Outer", "row", 1));
    let resolved = registry.get("/subjects/outer/versions/1?format=resolved")["schema"].take();
    assert!(resolved.as_str().is_some_and(|text| text.contains(r#""name":"x""#)), "{resolved}");
    let written_out = json!({"schema": resolved});
    assert_eq!(registry.ok("POST /subjects/outer", &written_out)["id"], id);
    assert_eq!(registry.register("outer", &written_out), id);
    registry.denied = Some("row");
    registry.fails("GET /subjects/outer/versions/1?format=resolved", 40301);
}

#[test]
fn references_are_written_out_in_the_context_of_the_subject() {
    let mut registry = Registry::default();
    let texts = [(":.a:", "x"), (":.b:", "y")].map(|(context, field)| {
        registry.register(&format!("{context}row"), &record(&[field]));
        registry.register(&format!("{context}s"), &referring("Outer", "row", 1));
        json!({"schema": registry.get(&format!("/subjects/{context}s/versions/1?format=resolved"))["schema"]})
    });
    registry.ok("POST /subjects/:.a:s", &texts[0]);
    registry.refuses("POST /subjects/:.b:s", &texts[0], 40403);
    registry.ok("POST /subjects/:.b:s", &texts[1]);
}

#[test]
fn known_types_and_patterns_of_java_may_be_in_references() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/public", &json!({"compatibilityPolicy": "EXACT"}));
    let uses = protobuf(r#"import "ref"; message M { google.protobuf.Timestamp at = 1; }"#);
    let patterns =
        json!({"pattern": r"^[\w-\.]+\Q.\E\_\p{XDigit}\Z", "patternProperties": {r"\Aa\p{Alpha}": {}}});
    for (subject, referenced, body) in [
        ("copy", protobuf("package google.protobuf; message Timestamp { int64 seconds = 1; }"), uses.clone()),
        ("public", protobuf(r#"import public "google/protobuf/timestamp.proto";"#), uses),
        ("patterns", json_schema(&patterns), json_schema(&json!({"$ref": "ref"}))),
    ] {
        registry.register(&format!("{subject}-ref"), &referenced);
        let references = json!([{"name": "ref", "subject": format!("{subject}-ref"), "version": 1}]);
        registry.register(subject, &with(body, "references", references));
    }
}

#[test]
fn stored_schemas_are_found_although_the_parsers_refuse_them() {
    let mut registry = Registry::default();
    let bodies = [
        json_schema(&json!({"required": ["a", "a"], "examples": 1, "pattern": r"^[\w-\.]\p{Alpha}\z"})),
        json_schema(&json!({"properties": {"a": {"type": "no type"}}})),
        protobuf("enum A { NONE = 0; }\nenum B { NONE = 0; }"),
    ];
    for (id, body) in (1..).zip(bodies) {
        let (key, value) = stored(&format!("s{id}"), id, &body);
        registry.receive(&key, &value);
        let spaced = with(body.clone(), "schema", format!(" {}\n", body["schema"].as_str().expect("text")));
        assert_eq!(registry.ok(&format!("POST /subjects/s{id}"), &spaced)["id"], id);
        assert_eq!(registry.register(&format!("s{id}"), &spaced), id);
    }
}

#[test]
fn the_first_schema_of_an_id_wins() {
    let mut registry = Registry::default();
    let first = stored("a", 1, &record(&["x"]));
    registry.receive(&first.0, &first.1);
    for (key, value) in ["a", "b"].map(|subject| stored(subject, 1, &record(&["y"]))) {
        assert!(registry.state.replay(key.as_bytes(), Some(value.as_bytes())).is_err());
    }
    assert_eq!(registry.get("/schemas/ids/1")["schema"], record(&["x"])["schema"]);
}

#[test]
fn the_policy_decides_which_changes_are_accepted() {
    let object = |properties: Value| json_schema(&json!({"type": "object", "properties": properties}));
    let (text, untyped) = (json!({"type": "string"}), json!({"properties": {"a": {"type": "string"}}}));
    // Whether EXACT, STRICT and LENIENT accept the change.
    let changes = [
        (
            protobuf("message M { int32 a = 1; }"),
            protobuf("message M { repeated int32 a = 1; }"),
            [false, true, true],
        ),
        (json_schema(&untyped), object(json!({"a": text})), [false, true, true]),
        (object(json!({"a": text})), object(json!({"a": text, "b": text})), [false, false, true]),
        (object(json!({"a": text})), object(json!({"a": {"type": "integer"}})), [false; 3]),
    ];
    for (old, new, expected) in changes {
        let verdicts = ["EXACT", "STRICT", "LENIENT"].map(|policy| {
            let mut registry = Registry::default();
            registry.ok("PUT /config/s", &json!({"compatibilityPolicy": policy}));
            registry.register("s", &old);
            registry.call("POST /subjects/s/versions", &new)["id"].is_number()
        });
        assert_eq!(verdicts, expected, "{new}");
    }
    Registry::default().refuses("PUT /config", &json!({"compatibilityPolicy": "LOOSE"}), 42203);
}

#[test]
fn settings_survive_a_soft_delete_and_a_subject_with_one_inherits_none() {
    let mut registry = Registry::default();
    registry.set_level("", "NONE");
    registry.ok("PUT /config/s", &json!({"normalize": true}));
    registry.register("s", &record(&["x"]));
    registry.refuses("POST /subjects/s/versions", &record(&["y"]), 409);
    registry.delete("/subjects/s");
    assert_eq!(registry.get("/config/s")["normalize"], true);
    registry.delete("/subjects/s?permanent=true");
    registry.fails("GET /config/s", 40408);
}

#[test]
fn the_global_config_is_removed_under_both_of_its_keys() {
    let mut registry = Registry::default();
    registry.set_level("", "NONE");
    registry.delete("/config");
    let keys = |has_value| {
        registry.topic.iter().filter(move |(_, value)| value.is_some() == has_value).map(|(key, _)| &key[..])
    };
    let (own, other) =
        (&br#"{"keytype":"CONFIG","magic":0}"#[..], &br#"{"keytype":"CONFIG","subject":null,"magic":0}"#[..]);
    assert!(keys(true).eq([own]) && keys(false).any(|key| key == own) && keys(false).any(|key| key == other));
}

#[test]
fn a_subject_is_found_in_another_context_and_its_first_schema_is_compatible() {
    let mut registry = Registry::default();
    assert_eq!(
        registry.ok("POST /compatibility/subjects/s/versions/latest", &record(&[]))["is_compatible"],
        true
    );
    registry.register(":.c:s", &record(&[]));
    assert_eq!(registry.get("/subjects/s/versions/1")["subject"], ":.c:s");
    registry.denied = Some(":.c:");
    registry.fails("GET /subjects/s/versions/1", 40401);
}
