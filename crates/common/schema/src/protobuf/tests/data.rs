//! Records and their JSON.

use super::{parse, proto3, serialized};
use crate::{Protobuf, Schema};

#[test]
fn json_is_converted_in_both_directions() {
    let schema = proto3(
        "import 'google/protobuf/timestamp.proto';
         message A { int64 truck_id = 1; string name = 2; optional bool on = 3; google.protobuf.Timestamp at = 4; }",
    );
    assert_eq!(schema.encode(r#"{"truck_id": 150}"#).unwrap(), [0, 8, 150, 1]);
    assert_eq!(schema.decode(&[0, 8, 150, 1]).unwrap(), r#"{"truckId":"150","name":""}"#);
    let json = r#"{"truckId":"-1","name":"é","on":false,"at":"2024-01-02T03:04:05Z"}"#;
    assert_eq!(schema.decode(&schema.encode(json).unwrap()).unwrap(), json);
}

#[test]
fn defaults_of_proto2_are_printed_and_not_written() {
    let schema = parse(
        "message A { optional int32 a = 1 [default = 5]; optional A next = 2; oneof o { bool b = 3; } }",
    );
    assert_eq!(schema.encode(r#"{"next": {}}"#).unwrap(), [0, 18, 0]);
    assert_eq!(schema.decode(&[0, 18, 0]).unwrap(), r#"{"a":5,"next":{"a":5}}"#);
    let long = "x".repeat(1 << 16);
    let schema =
        parse(&format!("message A {{ optional bytes a = 1 [default = '{long}']; repeated A more = 2; }}"));
    assert!(
        schema
            .decode(&[vec![0], [18, 0].repeat(5000)].concat())
            .unwrap_err()
            .0
            .contains("its JSON has more than")
    );
}

#[test]
fn maps_are_sorted() {
    let schema = proto3("import 'google/protobuf/struct.proto';
         message A { double z = 1; map<string, A> m = 2; map<int32, bool> n = 3; google.protobuf.Struct s = 4; }");
    let entries = |keys: &str, value: &str| {
        keys.chars().map(|key| format!("\"{key}\":{value}")).collect::<Vec<_>>().join(",")
    };
    let json = |keys| {
        let inner = format!(r#"{{"z":0.0,"m":{{}},"n":{{{}}},"s":{{{0}}}}}"#, entries(keys, "true"));
        format!(r#"{{"z":1.5,"m":{{{}}},"n":{{}}}}"#, entries(keys, &inner))
    };
    let payload = schema.encode(&json("35142")).unwrap();
    assert_eq!(payload, schema.encode(&json("12345")).unwrap());
    assert_eq!(schema.decode(&payload).unwrap(), json("12345"));
}

#[test]
fn invalid_data_is_refused() {
    let schema = parse("message A { required int32 id = 1; repeated A more = 2; }");
    let refusal = |json| schema.encode(json).unwrap_err().0;
    assert!(refusal(r#"{"id": 1, "other": 1}"#).contains("'other'"));
    assert!(refusal(r#"{"id": 1, "more": [{}]}"#).contains("the required field 'A.id' is missing"));
    assert!(refusal(r#"{"id": 1} x"#).contains("trailing characters"));
    assert!(refusal(&r#"{"more":["#.repeat(10_000)).contains("recursion limit"));
    let refusal = |payload: &[u8]| schema.decode(payload).unwrap_err().0;
    assert!(refusal(&[0]).contains("'A.id' is missing") && refusal(&[0, 8]).contains("no valid 'A'"));
    assert!(refusal(&[2, 2]).contains("no message with the indexes [1]"));
    for payload in [&[][..], &[1], &[4, 0], &[2, 1], &[254, 255, 255, 255, 15]] {
        assert!(refusal(payload).contains("valid message indexes"));
    }
}

#[test]
fn any_inside_of_any_has_a_limit() {
    use prost::Message;
    let schema = proto3("import 'google/protobuf/any.proto'; message A { google.protobuf.Any any = 1; }");
    let mut value = Vec::new();
    for _ in 0..2000 {
        let any = prost_reflect::prost_types::Any { type_url: "type.googleapis.com/A".into(), value };
        value = [vec![10], any.encode_length_delimited_to_vec()].concat();
    }
    assert!(schema.decode(&[vec![0], value].concat()).unwrap_err().0.contains("more than 100 levels"));
}

fn indexes(schema: &Schema, name: &str) -> Vec<u8> {
    schema.protobuf().unwrap().message_indexes(name).unwrap()
}

#[test]
fn messages_are_chosen_by_name_and_by_indexes() {
    let schema =
        proto3("package p; message A { message B {} } message C { message D {} message E { int32 n = 1; } }");
    assert_eq!(
        ["p.A", "p.A.B", "p.C"].map(|name| indexes(&schema, name)),
        [vec![0], vec![4, 0, 0], vec![2, 2]]
    );
    let nested = schema.with_message("p.C.E").unwrap();
    assert_eq!(nested.name().unwrap(), "p.C.E");
    assert_eq!(nested.encode(r#"{"n":1}"#).unwrap(), [4, 2, 2, 8, 1]);
    assert_eq!(schema.decode(&[4, 2, 2, 8, 1]).unwrap(), r#"{"n":1}"#);
    assert_eq!(Protobuf::split_indexes(&[4, 2, 2, 8, 1]).unwrap(), (vec![1, 1], &[8, 1][..]));
    assert_eq!(schema.with_message("C").unwrap_err().0, "the schema has no message 'C'; it has [p.A, p.C]");
}

#[test]
fn indexes_count_the_entries_of_maps_only_where_they_are_written() {
    let text = proto3("message A { map<string, string> m = 1; message B {} }");
    let written = proto3(
        "message A {
           repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; }
           message B {}
         }",
    );
    for (schema, expected) in [(text, [4, 0, 0]), (written, [4, 0, 2])] {
        assert_eq!(indexes(&schema, "A.B"), expected);
        assert_eq!(indexes(&parse(parse(&serialized(&schema)).canonical()), "A.B"), expected);
    }
}

/// Without its feature `float_roundtrip`, serde_json reads this number as a neighbouring double.
#[test]
fn a_double_is_encoded_exactly() {
    let payload = proto3("message A { double x = 1; }").encode(r#"{"x": 94.52706955539223}"#).unwrap();
    assert_eq!(payload[2..], 94.527_069_555_392_23_f64.to_le_bytes());
}
