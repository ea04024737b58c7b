//! Paths, content types, malformed requests and rights.

use klamm_http::Status;
use serde_json::json;

use super::registry::{Registry, record, referring};

#[test]
fn the_server_describes_itself() {
    let mut registry = Registry::default();
    assert_eq!(registry.get("/"), json!({}));
    assert_eq!(registry.get("/schemas/types/"), json!(["AVRO", "JSON", "PROTOBUF"]));
    assert_eq!(registry.get("/master_available"), json!({"master_available": true}));
    let clusters = json!({"kafka-cluster": "cluster", "schema-registry-cluster": "group"});
    assert_eq!(registry.get("/v1/metadata/id")["scope"]["clusters"], clusters);
    assert_eq!(registry.get("/v1/metadata/version")["version"], env!("CARGO_PKG_VERSION"));
}

#[test]
fn unknown_paths_and_methods_are_refused() {
    let mut registry = Registry::default();
    for line in ["GET /x", "GET /schemas/ids/x", "DELETE /subjects//versions", "GET /config/a/b"] {
        registry.fails(line, 404);
    }
    for line in
        ["GET /subjects/s", "DELETE /subjects/", "POST /config", "GET /compatibility/subjects/s/versions"]
    {
        registry.fails(line, 405);
    }
    registry.fails("GET /subjects/%ff/versions", 400);
    registry.fails("GET /subjects?subjectPrefix=%", 400);
}

#[test]
fn subjects_may_have_any_printable_characters() {
    let mut registry = Registry::default();
    registry.register("a%2Fb%20%22+%5C%F0%9F%98%80", &record(&[]));
    assert_eq!(registry.compacted().get("/subjects"), json!(["a/b \"+\\\u{1f600}"]));
    assert_eq!(
        registry.topic[0].0,
        r#"{"keytype":"SCHEMA","subject":"a/b \"+\\\uD83D\uDE00","version":1,"magic":1}"#
    );
}

#[test]
fn the_content_type_follows_accept() {
    let v1 = "application/vnd.schemaregistry.v1+json";
    for (fields, status, content_type) in [
        ("", Status::Ok, v1),
        ("Accept: text/html, */*;q=0.8\r\n", Status::Ok, v1),
        ("Accept: Application/JSON\r\n", Status::Ok, "application/json"),
        ("Accept: application/*; q=.5, application/json\r\n", Status::Ok, "application/json"),
        ("Accept: text/*, application/json;q=0\r\n", Status::NotAcceptable, v1),
        ("Content-Type: application/json; charset=utf-8\r\n", Status::Ok, v1),
        ("Content-Type: text/plain\r\n", Status::UnsupportedMediaType, v1),
    ] {
        let response = Registry { fields, ..Registry::default() }.send("PUT /mode", br#"{"mode":"IMPORT"}"#);
        assert_eq!((response.status, response.content_type), (status, content_type), "{fields}");
    }
}

#[test]
fn bodies_must_be_json_objects() {
    let mut registry = Registry::default();
    let marked = "\u{feff}{\"schema\":\"\\\"int\\\"\"}";
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let many_values = format!("{{\"schema\":\"\\\"int\\\"\",\"a\":[{}0]}}", "{},".repeat(100_000));
    for (body, status) in [
        (marked.as_bytes(), Status::Ok),
        (&utf16, Status::Ok),
        (b"{\"schema\":", Status::BadRequest),
        (&[b'['; 100_000], Status::BadRequest),
        (many_values.as_bytes(), Status::BadRequest),
        (b"", Status::UnprocessableContent),
        (b"[]", Status::UnprocessableContent),
    ] {
        assert_eq!(registry.send("POST /subjects/s/versions", body).status, status);
    }
}

#[test]
fn subjects_without_rights_cannot_be_reached_indirectly() {
    let mut registry = Registry::default();
    registry.register("secret", &record(&["x"]));
    registry.register("open", &record(&["y"]));
    registry.register("secret2", &record(&["y"]));
    registry.register(":.c:secret", &record(&[]));
    registry.delete("/subjects/:.c:secret");
    registry.ok("PUT /config/alias", &json!({"alias": "secret"}));
    registry.ok("PUT /config/secret-alias", &json!({"alias": "open"}));
    registry.denied = Some("secret");
    assert_eq!(registry.get("/subjects"), json!(["open"]));
    assert_eq!(registry.get("/schemas?aliases=true"), json!([registry.get("/subjects/open/versions/1")]));
    assert_eq!(registry.get("/schemas/ids/2/subjects"), json!(["open"]));
    registry.fails("GET /schemas/ids/1", 40301);
    registry.fails("DELETE /subjects/alias", 40301);
    registry.refuses("POST /subjects/open/versions", &referring("Outer", "secret", 1), 40301);
    registry.refuses("PUT /mode/:.c:", &json!({"mode": "IMPORT"}), 40301);
}

#[test]
fn incompatibilities_name_no_fields_of_subjects_without_rights() {
    let mut registry = Registry::default();
    registry.register("secret", &record(&["salary"]));
    registry.register("open", &referring("Outer", "secret", 1));
    let outer =
        |fields| format!(r#"{{"type":"record","name":"Top","fields":[{{"name":"outer","type":{fields}}}]}}"#);
    let without_salary = r#"{"type":"record","name":"Outer","fields":[{"name":"row","type":{"type":"record","name":"Row","fields":[]}}]}"#;
    registry.register("mine", &json!({"schema": outer(without_salary)}));
    let probe = json!({"schema": outer(r#""Outer""#), "references": [{"name": "Outer", "subject": "open", "version": 1}]});
    for (denied, is_shown) in [(None, true), (Some("secret"), false)] {
        registry.denied = denied;
        for line in
            ["POST /compatibility/subjects/mine/versions/1?verbose=true", "POST /subjects/mine/versions"]
        {
            let response = registry.call(line, &probe).to_string();
            assert_eq!(
                (response.contains("salary"), response.contains("the right to read")),
                (is_shown, !is_shown),
                "{response}"
            );
        }
    }
}
