//! Verdicts on pairs of schemas.

use super::{parse, parse_with, proto3};
use crate::Schema;

fn kinds(reader: &Schema, writer: &Schema) -> String {
    reader.incompatibilities(writer).iter().map(|found| found.kind).collect::<Vec<_>>().join(" ")
}

/// The writer's fields, the reader's fields, and the kinds of incompatibilities.
const FIELDS: &[(&str, &str, &str)] = &[
    ("int32 a = 1;", "string b = 2;", ""),
    ("int32 a = 1;", "optional uint64 renamed = 1;", ""),
    ("bool a = 1;", "E a = 1;", ""),
    ("string a = 1;", "repeated bytes a = 1;", ""),
    ("repeated B a = 1;", "B a = 1;", ""),
    ("sint32 a = 1; fixed32 b = 2; fixed64 c = 3;", "sint64 a = 1; sfixed32 b = 2; sfixed64 c = 3;", ""),
    ("int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED"),
    ("float a = 1;", "double a = 1;", "FIELD_SCALAR_KIND_CHANGED"),
    ("float a = 1;", "fixed32 a = 1;", "FIELD_SCALAR_KIND_CHANGED"),
    ("B a = 1;", "bytes a = 1;", "FIELD_KIND_CHANGED"),
    ("B a = 1;", "A a = 1;", "FIELD_NAMED_TYPE_CHANGED"),
    ("repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"),
    ("message N {} enum F { X = 0; }", "", "MESSAGE_REMOVED"),
    ("map<string, int32> a = 1;", "", ""),
    ("map<string, int32> a = 1;", "map<string, int64> renamed = 1;", ""),
    ("map<string, int32> a = 1;", "repeated P a = 1; message P { string k = 1; int32 v = 2; }", ""),
    ("map<string, int32> a = 1;", "map<int32, int32> a = 1;", "FIELD_SCALAR_KIND_CHANGED"),
    (
        "map<string, int32> a = 1;",
        "repeated P a = 1; message P { string k = 1; int32 v = 3; }",
        "FIELD_NAMED_TYPE_CHANGED",
    ),
    ("map<string, A> a = 1;", "map<string, B> a = 1;", "FIELD_NAMED_TYPE_CHANGED"),
    ("int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""),
    ("oneof o { int32 a = 1; int32 b = 2; }", "int32 a = 1; int32 b = 2;", ""),
    ("oneof o { int32 a = 1; int32 b = 2; }", "oneof renamed { int32 a = 1; int32 b = 2; }", ""),
    ("oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED"),
    ("int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }", "MULTIPLE_FIELDS_MOVED_TO_ONEOF"),
    (
        "oneof o { int32 a = 1; } int32 b = 2;",
        "oneof o { int32 a = 1; int32 b = 2; }",
        "FIELD_MOVED_TO_EXISTING_ONEOF",
    ),
];

#[test]
fn changes_of_fields() {
    let schema = |fields| proto3(&format!("message A {{ {fields} }} message B {{}} enum E {{ Z = 0; }}"));
    for (writer, reader, expected) in FIELDS {
        assert_eq!(kinds(&schema(reader), &schema(writer)), *expected, "from {writer} to {reader}");
    }
}

#[test]
fn required_fields() {
    let [none, optional, required] = ["", "optional int32 a = 1;", "required int32 a = 1;"]
        .map(|field| parse(&format!("message A {{ {field} }}")));
    assert_eq!(kinds(&required, &none), "REQUIRED_FIELD_ADDED");
    assert_eq!(kinds(&required, &optional), "REQUIRED_FIELD_ADDED");
    assert_eq!(kinds(&none, &required), "REQUIRED_FIELD_REMOVED");
    assert_eq!(kinds(&optional, &required), "");
}

#[test]
fn another_package_is_reported_once() {
    let schema = |package| proto3(&format!("package {package}; message A {{ A next = 1; }}"));
    assert_eq!(kinds(&schema("a"), &schema("b.c")), "PACKAGE_CHANGED");
}

#[test]
fn a_change_in_a_reference_names_message_and_field() {
    let schema = |id_type| {
        let reference = format!("syntax = 'proto3'; package base; message Id {{ {id_type} value = 3; }}");
        parse_with("import 'id'; message A { optional base.Id id = 1; }", &[("id", &reference)]).unwrap()
    };
    let found = schema("string").incompatibilities(&schema("repeated int64"));
    let expected = "the field 'value' (number 3) of the message 'base.Id' is 'string' in the reader's schema and \
                    'repeated int64' in the writer's schema";
    assert_eq!((found.len(), found[0].path.as_str(), found[0].description.as_str()), (1, "#/Id/3", expected));
}

#[test]
fn a_long_chain_of_messages_needs_no_stack() {
    let links: String = (0..1000).map(|i| format!("message M{i} {{ M{} next = 1; }}", i + 1)).collect();
    let schema = |last| proto3(&format!("{links} message M1000 {{ {last} value = 1; }}"));
    assert_eq!(kinds(&schema("string"), &schema("int32")), "FIELD_SCALAR_KIND_CHANGED");
}
