//! A client finds its schema although another registry has stored a different text for it.

use serde_json::{Value, json};

use super::registry::{Registry, with};

fn body(kind: &str, text: &str) -> Value {
    json!({"schemaType": kind, "schema": text.replace('\'', "\"")})
}

/// A request with a message in proto2 that has these members.
fn message(members: &str) -> Value {
    let head = "syntax = 'proto2'; import 'confluent/meta.proto';";
    body("PROTOBUF", &format!("{head} message Order {{ {members} }}"))
}

fn with_options(options: &str) -> Value {
    message(&format!("optional string state = 1 [{options}];"))
}

/// A registry whose subject `s` has these versions. Their ids begin at 11.
fn inheriting(versions: &[&Value]) -> Registry {
    let mut registry = Registry::default();
    for (version, stored) in (1..).zip(versions) {
        let key = json!({"keytype": "SCHEMA", "subject": "s", "version": version, "magic": 1});
        registry.receive(&key.to_string(), &with((*stored).clone(), "id", 10 + version).to_string());
    }
    registry
}

#[track_caller]
fn assert_found(sent: &Value, stored: &Value, query: &str) {
    let mut registry = inheriting(&[stored]);
    assert_eq!(registry.call(&format!("POST /subjects/s{query}"), sent)["id"], 11, "{sent}");
    assert_eq!(registry.call(&format!("POST /subjects/s/versions{query}"), sent)["id"], 11, "{sent}");
    assert_eq!(registry.topic.len(), 1, "{sent}");
}

#[test]
fn repeated_fields_of_an_option_are_found_as_a_list() {
    for (sent, stored) in [
        ("(r) = {in: 'open', in: 'paid'}", "(r) = {in: ['open', 'paid']}"),
        ("(r) = {in: 'a', min: -1, in: ['b c', 'd']}", "(r) = {in: ['a', 'b c', 'd'], min: -1}"),
        ("(r) = {m {x: 1 x: 2}; m <x: 3>}", "(r) = {m: [{x: [1, 2]}, {x: 3}]}"),
        ("(r).text = {[a.b]: X, [a.b]: Y}", "(r).text = {[a.b]: [X, Y]}"),
        ("(confluent.field_meta) = {tags: 'a', tags: 'b'}", "(confluent.field_meta) = {tags: ['a', 'b']}"),
        ("(confluent.field_meta) = {tags: ['a']}", "(confluent.field_meta) = {tags: 'a'}"),
    ] {
        for query in ["", "?normalize=true"] {
            assert_found(&with_options(sent), &with_options(stored), query);
        }
    }
}

#[test]
fn an_invalid_schema_is_found_with_a_rewritten_option() {
    let invalid = |value| message(&format!("enum A {{ X = 0; }} enum B {{ X = 0 [(r) = {value}]; }}"));
    assert_found(&invalid("{in: 1, in: 2}"), &invalid("{in: [1, 2]}"), "");
}

#[test]
fn groups_are_found_after_the_other_fields() {
    let sent =
        message("optional group G = 1 {} optional int32 y = 2; oneof o { group H = 3 {} int32 z = 4; }");
    let stored =
        message("optional int32 y = 2; oneof o { int32 z = 4; group H = 3 {} } optional group G = 1 {}");
    assert_found(&sent, &stored, "");
}

fn limited(maximum: &str) -> Value {
    body("JSON", &format!("{{'type':'number','maximum':{maximum}}}"))
}

#[test]
fn numbers_in_a_json_schema_are_compared_by_their_values() {
    for (sent, stored) in
        [("100.0", "1E+2"), ("1e3", "1000.0"), ("1.50", "1.5"), ("-0.0000001", "-1E-7"), ("0.0", "0")]
    {
        assert_found(&limited(sent), &limited(stored), "");
    }
    assert_found(&limited("1e3"), &body("JSON", "{'maximum':1000.0,'type':'number'}"), "");
}

#[test]
fn avro_is_found_with_other_spellings_of_names_types_and_numbers() {
    let sent = "{'type':'record','name':'a.R','fields':[{'name':'x','type':{'type':'double'},'default':1e3,'order':'ascending'},\
                {'name':'next','type':['null','a.R'],'doc':'\\u00e9\\/'}]}";
    let stored = "{'type':'record','name':'R','namespace':'a','fields':[{'name':'x','type':'double','default':1000.0},\
                  {'name':'next','type':['null','R'],'doc':'é/'}]}";
    assert_found(&body("AVRO", sent), &body("AVRO", stored), "");
    assert_found(&body("AVRO", stored), &body("AVRO", sent), "");
}

#[test]
fn schemas_with_another_meaning_are_not_found() {
    for (sent, stored) in [
        (with_options("(r) = {in: 'a', in: 'b'}"), with_options("(r) = {in: ['b', 'a']}")),
        (with_options("(r) = {m {x: 1} m {y: 2}}"), with_options("(r) = {m {x: 1, y: 2}}")),
        (with_options("(r) = {m {x: 1} y: 2}"), with_options("(r) = {m {x: 1, y: 2}}")),
        (with_options("(r) = {in: 1}"), with_options("(r) = {in: '1'}")),
        (limited("10"), limited("1.0")),
        (limited("-1"), limited("1")),
        (limited("9007199254740993"), limited("9007199254740992")),
    ] {
        inheriting(&[&stored]).refuses("POST /subjects/s", &sent, 40403);
    }
}

#[test]
fn versions_that_differ_only_in_spelling_keep_their_own_ids() {
    for (first, second) in [
        (with_options("(r) = {in: [1, 2]}"), with_options("(r) = {in: 1, in: 2}")),
        (limited("1E+2"), limited("100.0")),
        (body("AVRO", "{'type': 'int'}"), body("AVRO", "'int'")),
        (message("optional int32 a = 1;"), message("optional  int32  a=1;")),
    ] {
        let mut registry = inheriting(&[&first, &second]);
        assert_eq!(registry.register("s", &first), 11);
        assert_eq!(registry.register("s", &second), 12);
    }
}
