//! Registrations, lookups and compatibility.

use serde_json::json;

use super::registry::{NEW_FIELDS, Registry, SCHEMA_BYTES_MAX, record, referring, with};

#[test]
fn equal_schemas_share_an_id() {
    let mut registry = Registry::default();
    assert_eq!(registry.ok("POST /subjects/a/versions", &record(&["x", "y"])), json!({"id": 1}));
    assert_eq!(registry.register("a", &record(&["x"])), 2);
    assert_eq!(registry.register("b", &record(&["x"])), 2);
    let spaced = record(&["x", "y"])["schema"].as_str().expect("text").replace(',', " ,\r\n ");
    assert_eq!(registry.register("a", &json!({"schema": spaced})), 1);
    assert_eq!(registry.topic.len(), 3);

    let text = record(&["x"])["schema"].take();
    let latest = json!({"subject": "a", "version": 2, "id": 2, "schema": text});
    for version in ["2", "latest", "-1"] {
        assert_eq!(registry.get(&format!("/subjects/a/versions/{version}")), latest);
    }
    assert_eq!(registry.ok("POST /subjects/a", &record(&["x"])), latest);
    assert_eq!(registry.get("/schemas/ids/2?fetchMaxId=true"), json!({"schema": text, "maxId": 2}));
    for line in ["GET /schemas/ids/2/schema", "GET /subjects/a/versions/2/schema"] {
        assert_eq!(registry.send(line, b"").body, text.as_str().expect("text"));
    }
    assert_eq!(registry.get("/schemas/ids/2/subjects"), json!(["a", "b"]));
    assert_eq!(registry.get("/schemas/ids/2/versions?offset=1"), json!([{"subject": "b", "version": 1}]));
    assert_eq!(registry.get("/schemas/ids/2?includeSubjects=true")["subjects"], json!(["a", "b"]));
    assert_eq!(registry.state.subjects_of(2), ["a", "b"]);
}

#[test]
fn missing_things_have_their_own_codes() {
    let mut registry = Registry::default();
    registry.register("a", &record(&[]));
    assert_eq!(registry.fails("GET /subjects/b/versions", 40401), "Subject 'b' not found.");
    assert_eq!(registry.fails("GET /subjects/a/versions/2", 40402), "Version 2 not found.");
    for target in ["ids/2", "ids/-1/versions", "guids/x", "guids/00000000-0000-0000-0000-000000000000/ids"] {
        registry.fails(&format!("GET /schemas/{target}"), 40403);
    }
    registry.refuses("POST /subjects/b", &record(&[]), 40401);
    registry.refuses("POST /subjects/a", &record(&["x"]), 40403);
    registry.refuses("POST /compatibility/subjects/a/versions/2", &record(&[]), 40402);
    for version in ["0", "-2", "first", "2147483648"] {
        registry.fails(&format!("GET /subjects/a/versions/{version}"), 42202);
    }
}

#[test]
fn invalid_schemas_are_refused_with_the_cause() {
    let mut registry = Registry::default();
    registry.ok("PUT /config/a", &json!({"validateNewSchemas": true}));
    let large = "x".repeat(SCHEMA_BYTES_MAX);
    for (body, code, cause) in [
        (json!({}), 42201, "Empty schema"),
        (json!({"schema": {"type": "int"}}), 42201, "'schema' must be a string"),
        (json!({"schema": "\"integer\""}), 42201, "integer"),
        (json!({"schema": "{}", "schemaType": "XML"}), 42201, "XML"),
        (json!({"schema": "message {", "schemaType": "PROTOBUF"}), 42201, "PROTOBUF"),
        (
            json!({"schema": "message A { optional int32 a = 1; reserved 1; }", "schemaType": "PROTOBUF"}),
            42201,
            "reserved",
        ),
        (record(&["not valid"]), 42201, "not valid"),
        (referring("Outer", "rows", 1), 42201, "subject \"rows\" and version 1"),
        (
            with(record(&[]), "references", json!([{"name": "a"}])),
            42201,
            "'subject' is missing in a reference",
        ),
        (record(&[&large]), 42209, "schema.registry.schema.max.bytes is 2000"),
        (with(record(&[]), "metadata", json!({"properties": {"a": large}})), 42209, "too large"),
    ] {
        let message = registry.refuses("POST /subjects/a/versions", &body, code);
        assert!(message.contains(cause), "{message}");
    }
    for subject in ["a%0Ab", "__GLOBAL", ":.c:", ":.__GLOBAL:a", ":*:a", "__highest_schema_id"] {
        registry.refuses(&format!("POST /subjects/{subject}/versions"), &record(&[]), 42208);
    }
}

#[test]
fn defaults_are_validated_on_request() {
    let mut registry = Registry::default();
    let text = r#"{"type":"record","name":"R","fields":[{"name":"x","type":"int","default":"null"}]}"#;
    let body = json!({"schema": text});
    registry.refuses("POST /subjects/a/versions?normalize=true", &body, 42201);
    registry.register("a", &body);
    registry.ok("PUT /config", &json!({"validateNewSchemas": true}));
    assert_eq!(registry.register("a", &body), 1);
    registry.refuses("POST /subjects/b/versions", &body, 42201);
    registry.ok("PUT /config", &json!({"validateNewSchemas": false}));
    registry.register("b", &record(&["not-valid"]));
}

#[test]
fn each_level_checks_its_directions_and_versions() {
    // The versions have the fields `a b` and `b c`. A reader needs all its fields from the writer.
    let candidates = [&["b"][..], &["c"], &["a", "b", "c"], &["b", "c", "d"], &["c", "b"], &["d"]];
    for (level, expected) in [
        ("NONE", "++++++"),
        ("BACKWARD", "++--+-"),
        ("BACKWARD_TRANSITIVE", "+-----"),
        ("FORWARD", "--+++-"),
        ("FORWARD_TRANSITIVE", "--+---"),
        ("FULL", "----+-"),
        ("FULL_TRANSITIVE", "------"),
    ] {
        for (fields, sign) in candidates.iter().zip(expected.chars()) {
            let mut registry = Registry::default();
            registry.set_level("s", "none");
            registry.register("s", &record(&["a", "b"]));
            registry.register("s", &record(&["b", "c"]));
            registry.set_level("s", level);
            let checked = registry.ok("POST /compatibility/subjects/s/versions", &record(fields));
            assert_eq!(checked, json!({"is_compatible": sign == '+'}), "{level} {fields:?}");
            let registered = registry.call("POST /subjects/s/versions", &record(fields));
            assert_eq!(registered["error_code"] == 409, sign == '-', "{level} {fields:?}");
        }
    }
}

#[test]
fn reasons_name_field_and_version() {
    let mut registry = Registry::default();
    registry.register("s", &record(&["speed", "lane"]));
    registry.register("s", &record(&["speed"]));
    let both = record(&["lane", "speed"]);
    let message = registry.refuses("POST /subjects/s/versions", &both, 409);
    for part in
        ["subject \"s\"", "lane", "new schema", "{oldSchemaVersion: 2}", "{compatibility: 'BACKWARD'}"]
    {
        assert!(message.contains(part), "{message}");
    }
    let checked = registry.ok("POST /compatibility/subjects/s/versions/latest?verbose=true", &both);
    assert!(message.contains(checked["messages"][0].as_str().expect("a reason")));
    let checked = registry.ok("POST /compatibility/subjects/s/versions/1?verbose=true", &both);
    assert_eq!(checked, json!({"is_compatible": true, "messages": []}));
    registry.refuses("POST /subjects/s/versions", &json!({"schema": "{}", "schemaType": "JSON"}), 409);
}

#[test]
fn normalization_ignores_the_order_of_keys() {
    let mut registry = Registry::default();
    let first = json!({"schemaType": "JSON", "schema": r#"{"type":"string","title":"t","minLength":1}"#});
    let second = json!({"schemaType": "JSON", "schema": r#"{"title":"t","type":"string","minLength":1}"#});
    assert_eq!(registry.register("plain", &first), 1);
    assert_eq!(registry.ok("POST /subjects/plain", &second)["id"], 1);
    assert_eq!(registry.ok("POST /subjects/plain/versions?normalize=true", &second)["id"], 1);
    assert_eq!(registry.register("plain", &second), 2);
    assert_eq!(registry.ok("POST /subjects/a/versions?normalize=True", &first)["id"], 3);
    registry.ok("PUT /config", &json!({"normalize": true}));
    assert_eq!(registry.register("b", &second), 3);
}

#[test]
fn references_are_followed_through_several_levels() {
    let mut registry = Registry::default();
    registry.register("rows", &record(&["x"]));
    registry.register("middle", &referring("Middle", "rows", -1));
    assert_eq!(registry.get("/schemas/ids/2"), referring("Middle", "rows", 1));
    let top = json!({
        "schema": r#"["Middle","Row"]"#,
        "references": [{"name": "Middle", "subject": "middle", "version": 1}],
    });
    assert_eq!(registry.register("top", &top), 3);
    assert_eq!(registry.get("/subjects/rows/versions/1/referencedby"), json!([2]));
    assert_eq!(registry.get("/subjects/top/versions/latest/referencedby"), json!([]));
    registry.register(
        "rows",
        &json!({"schema": r#"{"type":"record","name":"Row","fields":[
        {"name":"x","type":"long"}]}"#}),
    );
    registry.register("middle", &referring("Middle", "rows", 2));
    registry.register("rows", &record(&[]));
    assert_eq!(registry.get("/subjects/middle/versions"), json!([1, 2]));
}

#[test]
fn the_size_of_all_references_is_limited() {
    let mut registry = Registry::default();
    registry.register("r", &record(&[&"x".repeat(SCHEMA_BYTES_MAX - 100)]));
    let references: Vec<_> = (0..40).map(|n| json!({"name": n, "subject": "r", "version": 1})).collect();
    let message =
        registry.refuses("POST /subjects/s/versions", &with(record(&[]), "references", references), 42209);
    assert!(message.contains("32 times schema.registry.schema.max.bytes"), "{message}");
}

#[test]
fn protobuf_is_found_by_its_descriptor() {
    let mut registry = Registry::default();
    let text = "syntax = \"proto3\"; package p; message A { B b = 1; } message B { int32 x = 1; }";
    registry.register("s", &json!({"schemaType": "PROTOBUF", "schema": text}));
    let serialized = registry.get("/schemas/ids/1?format=serialized");
    assert!(klamm_base::base64::decode(serialized["schema"].as_str().expect("text")).is_some());
    assert_eq!(registry.register("s", &serialized), 1);
    assert_eq!(
        registry.ok("POST /subjects/s?format=serialized", &serialized)["schema"],
        serialized["schema"]
    );
}

#[test]
fn new_clients_get_guids() {
    let mut registry = Registry { fields: NEW_FIELDS, ..Registry::default() };
    // The output of md5sum for the text.
    let (text, guid) = ("\"string\"", "095d71cf-1255-6b9d-5e33-0ad575b3df5d");
    let registered = registry.ok("POST /subjects/a/versions", &json!({"schema": text}));
    assert_eq!(
        registered,
        json!({"id": 1, "version": 1, "guid": guid, "schemaType": "AVRO", "schema": text})
    );
    assert_eq!(registry.get("/schemas/ids/1"), {
        json!({"subject": "a", "version": 1, "guid": guid, "schemaType": "AVRO", "schema": text, "deleted": false})
    });
    registry.register(":.c:a", &record(&[]));
    registry.register(":.c:b", &json!({"schema": text}));
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}"))["schema"], text);
    let ids = json!([{"context": ".", "id": 1}, {"context": ".c", "id": 2}]);
    assert_eq!(registry.get(&format!("/schemas/guids/{guid}/ids")), ids);
}

#[test]
fn lists_have_filters_and_pages() {
    let mut registry = Registry::default();
    for subject in ["b1", "a2", "a1", ":.c:a3"] {
        registry.register(subject, &record(&["x"]));
        registry.register(subject, &record(&[]));
    }
    for (query, expected) in [
        ("", json!([":.c:a3", "a1", "a2", "b1"])),
        ("offset=1&limit=2", json!(["a1", "a2"])),
        ("offset=3&limit=-1", json!(["b1"])),
        ("offset=9", json!([])),
        ("subjectPrefix=", json!(["a1", "a2", "b1"])),
        ("subject=b", json!(["b1"])),
        ("deleted_only=true", json!([])),
        ("subjectPrefix=a", json!(["a1", "a2"])),
        ("subjectPrefix=%3A*%3Aa", json!([":.c:a3", "a1", "a2"])),
        ("subjectPrefix=:.c:", json!([":.c:a3"])),
    ] {
        assert_eq!(registry.get(&format!("/subjects?{query}")), expected, "{query}");
    }
    assert_eq!(registry.get("/schemas").as_array().expect("a list").len(), 6);
    let page = registry.get("/schemas?subjectPrefix=a&latestOnly=true&offset=1");
    assert_eq!(page, json!([registry.get("/subjects/a2/versions/2")]));
    assert_eq!(registry.get("/subjects/a1/versions?limit=1"), json!([1]));
    assert!(registry.fails("GET /subjects?limit=many", 400).contains("'limit'"));
}
