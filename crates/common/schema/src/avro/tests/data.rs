//! Data in the JSON encoding and in the binary encoding.

use super::{avro, doubling, json, record};

#[test]
fn values_have_the_bytes_and_the_json_of_java() {
    let cases: [(&str, &str, &[u8]); 12] = [
        ("'long'", "-65", &[0x81, 0x01]),
        ("{'type':'int','logicalType':'date'}", "3", &[6]),
        ("'float'", "0.1", &0.1f32.to_le_bytes()),
        ("'double'", "1.0E7", &1e7f64.to_le_bytes()),
        ("'double'", "'-Infinity'", &f64::NEG_INFINITY.to_le_bytes()),
        ("'string'", "'é'", &[4, 0xc3, 0xa9]),
        ("'bytes'", "'é\\u0001'", &[0xe9, 1]),
        ("['null','bytes']", "{'bytes':'é'}", &[2, 2, 0xe9]),
        ("['int','null']", "null", &[2]),
        ("[{'type':'enum','name':'a.E','symbols':['A','B']}]", "{'a.E':'B'}", &[0, 2]),
        (
            "{'type':'map','values':{'type':'array','items':'boolean'}}",
            "{'k':[true],'l':[]}",
            b"\x04\x02k\x02\x01\0\x02l\0\0",
        ),
        (&record("{'name':'a','type':{'type':'fixed','name':'F','size':2}}"), "{'a':'xy'}", b"xy"),
    ];
    for (schema, value, bytes) in cases {
        assert_eq!(avro(schema).encode(&json(value)).unwrap(), bytes, "{schema}");
        assert_eq!(avro(schema).decode(bytes).unwrap(), json(value));
    }
}

#[test]
fn fields_have_any_order_and_may_be_left_to_their_defaults() {
    let schema = avro(&record("{'name':'a','type':'int'},{'name':'b','type':['null','int'],'default':2}"));
    assert_eq!(schema.encode(r#"{"b":null,"a":1.0}"#).unwrap(), [2, 0]);
    assert_eq!(schema.encode(r#"{"a":1}"#).unwrap(), [2, 2, 4]);
}

#[test]
fn faults_in_json_name_the_field() {
    let schema = avro(&record("{'name':'a','type':{'type':'array','items':['null','int']}}"));
    for (value, fault) in [
        ("{'a':[null,1]}", "field 'a.1': expected null or {\"int\": ...}, found 1"),
        ("{'a':[{'int':2147483648}]}", "field 'a.0': expected int, found 2147483648"),
        ("{}", "field 'a': it is missing and has no default"),
        ("{'a':[],'b':1}", "field 'b': the schema has no such field"),
        ("[]", "expected the record R, found an array"),
    ] {
        assert_eq!(schema.encode(&json(value)).unwrap_err().0, fault);
    }
}

#[test]
fn blocks_may_have_sizes() {
    assert_eq!(avro("{'type':'array','items':'int'}").decode(&[3, 4, 2, 4, 2, 6, 0]).unwrap(), "[1,2,3]");
}

#[test]
fn counts_lengths_and_depth_are_not_trusted() {
    let huge = [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f];
    let cases: [(&str, &[u8], &str); 7] = [
        ("{'type':'array','items':'null'}", &huge, "expands to more than"),
        (&doubling(60, ""), &[120], "expands to more than"),
        ("{'type':'array','items':'int'}", &huge, "ends too early"),
        ("'string'", &huge, "ends too early"),
        ("'string'", &[1], "-1 is not a length"),
        ("['int']", &[2], "no type of the union at position 1"),
        (&record("{'name':'a','type':'R'}"), &[], "more than 200 levels deep"),
    ];
    for (schema, bytes, cause) in cases {
        let schema = avro(schema);
        assert!(schema.decode(bytes).unwrap_err().0.contains(cause), "{cause}");
        assert!(schema.resolve_avro(&schema, bytes).unwrap_err().0.contains(cause), "{cause}");
    }
}

#[test]
fn resolution_reorders_drops_promotes_and_fills_in() {
    let writer = avro(&record(
        "{'name':'a','type':'int'},{'name':'dropped','type':{'type':'array','items':'string'}},\
         {'name':'e','type':{'type':'enum','name':'E','symbols':['X','Y']}}",
    ));
    let reader = avro(&record(
        "{'name':'e','type':{'type':'enum','name':'E','symbols':['X','Z'],'default':'Z'}},\
         {'name':'new','type':'string','default':'n'},{'name':'b','aliases':['a'],'type':['null','double']}",
    ));
    let written = writer.encode(&json("{'a':7,'dropped':['s'],'e':'Y'}")).unwrap();
    let read = reader.decode(&writer.resolve_avro(&reader, &written).unwrap()).unwrap();
    assert_eq!(read, json("{'e':'Z','new':'n','b':{'double':7.0}}"));
}
