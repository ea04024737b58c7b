//! Schemas that are refused.

use super::{parse, parse_with};

#[track_caller]
fn assert_refused(text: &str, expected: &str) {
    let fault = parse_with(text, &[]).and_then(|schema| schema.check_as_new()).unwrap_err().0;
    assert!(fault.contains(expected), "{fault}");
}

#[test]
fn errors_have_line_and_column() {
    let proto3 = |body: &str| format!("syntax = 'proto3';\nmessage A {{\n  {body}\n}}");
    assert_refused(&proto3("int32 a 1;"), "line 3, column 11: expected '='");
    assert_refused("\nmessage A {\n", "line 2, column 12: expected a message field");
    assert_refused(&proto3("Missing a = 1;"), "line 3, column 3: \"Missing\" is not defined");
    assert_refused(
        &proto3("int32 a = 1; int32 b = 1;"),
        "line 3, column 26: field number '1' is already used",
    );
    assert_refused(
        &proto3("int32 a = 1 [packed = 1];"),
        "line 3, column 16: expected a value of type 'bool'",
    );
    assert_refused(&proto3("reserved 'a'; int32 a = 1;"), "line 3, column 17: 'a' is a reserved name");
    assert_refused(&proto3("string a = 1 [json_name = \"a];"), "line 3, column 29: the string does not end");
    assert_refused(&proto3("int32 ä = 1;"), "line 3, column 9: invalid character 'ä'");
    assert_refused("\nimport 'Cargo.toml';", "line 2, column 1: the import \"Cargo.toml\" is not among");
}

/// Confluent's registry accepts these, so they may be in the topic of schemas.
#[test]
fn only_new_schemas_follow_all_rules() {
    for (declarations, expected) in [
        ("enum E { A = 1; }", "must begin with the value 0"),
        ("enum E { A = 0; B = 0; }", "without the option allow_alias"),
        ("enum E { reserved 0; A = 0; }", "'A' has a reserved number"),
        ("message A { reserved 1; int32 a = 1; }", "'a' has a reserved number"),
        ("message A { extensions 1 to 5; }", "proto3 does not allow"),
        ("import 'unused.proto';", "is not among the references"),
    ] {
        let stored = super::proto3(declarations);
        assert!(stored.check_as_new().unwrap_err().0.contains(expected), "{declarations}");
        assert_eq!(stored.normalized(), stored.canonical());
    }
    let text = "import 'b.proto'; message A { optional B b = 1; }";
    let fault = parse_with(text, &[]).unwrap_err();
    assert_eq!(
        parse_with(text, &[("other.proto", "message B {}")]).unwrap().check_as_new(),
        Err(fault.clone())
    );
    assert_eq!(fault.0, "line 1, column 1: the import \"b.proto\" is not among the references");
}

#[test]
fn rules_of_the_language() {
    assert_refused(" \n", "empty");
    assert_refused("// A comment.", "empty");
    assert_refused("nonsense", "neither a .proto file nor a descriptor");
    assert_refused("enum E {}", "has no values");
    assert_refused("import '../a.proto';", "invalid path in an import");
    assert_refused("option (a) = { b: 1 c };  option (d) = { [ };", "expected ']'");
    assert_refused("option (a) = { b c: - 1 - - };", "no valid message");
    assert_refused("message A { reserved 1 to 5; extensions 5; }", "overlap");
    assert_refused("message A { reserved 5 to 1; }", "ends before it begins");
    assert_refused("message A { repeated string a = 1 [packed = true]; }", "is packed");
    assert_refused("import 'google/type/date.proto'; import 'google/type/date.proto';", "listed twice");
}

/// prost-reflect would panic on each of these.
#[test]
fn declarations_that_break_the_compiler() {
    assert_refused("message A { option map_entry = true; optional int32 key = 1; }", "no valid entry");
    let own_options = "package google.protobuf; option java_package = 5;
        message FileOptions { optional int32 java_package = 1; }";
    assert_refused(own_options, "is a name of google/protobuf/descriptor.proto");
    let same_number = "import 'google/protobuf/descriptor.proto'; message M {}
        extend google.protobuf.FileOptions { repeated M a = 5000; repeated M b = 5000; }";
    assert_refused(same_number, "has the number of another extension");
}

#[test]
fn import_cycles() {
    let fault = parse_with("import 'a';", &[("b", "import 'a';"), ("a", "import 'b';")]).unwrap_err();
    assert!(fault.0.starts_with("in the reference \"b\", line 1, column 1: the import \"a\""), "{fault}");
    assert!(parse_with("import 'a';", &[("a", "import 'a';")]).is_err());
    assert_refused("import 'default';", "cycle");
}

#[test]
fn limits() {
    let nested = |depth| "message A {".repeat(depth) + &"}".repeat(depth);
    assert_eq!(parse(&nested(31)).normalized().matches("message").count(), 31);
    assert_refused(&nested(100_000), "nested more than 48 levels");
    assert_refused(&format!("option a = {{ {} }};", "a <".repeat(100_000)), "nested more than 48 levels");
    assert_refused(&format!("option a = {{ {} }};", "> a <".repeat(100_000)), "expected '}', but found '>'");
    assert_refused(&format!("option {}b = 1;", "(a).".repeat(100_000)), "48 dots");
    assert_refused(&format!("package {};", "a".repeat(2000)), "1024 characters");
    assert_refused(&format!("message A {{ extensions {}1 [a = 1]; }}", "1, ".repeat(20)), "16 ranges");
    assert!(parse_with(&format!("option (a) = {{ {} }};", "a { b } ".repeat(20_000)), &[]).is_err());
    assert_refused(&";".repeat(500_001), "more than 500000 tokens");
    assert_refused(&"A".repeat(3 << 20), "the descriptor has more than");
}
