//! Settings, caches and limits of `JsonConverter`.

use klamm_connect_api::{FailureKind, Role, SchemaAndValue, Value};

use super::{converter, converter_for, decode, encode};
use crate::json::{Options, write_value};

const SCHEMALESS: &[(&str, &str)] = &[("schemas.enable", "false")];

fn envelope(name: usize, payload: &str) -> String {
    let schema = format!(
        r#"{{"type":"struct","fields":[{{"type":"int32","optional":false,"field":"f{name}"}}],"optional":false}}"#
    );
    format!(r#"{{"schema":{schema},"payload":{payload}}}"#)
}

#[test]
fn records_keep_their_schemas_when_more_alternate_than_are_cached() {
    for size in ["0", "3", "1000"] {
        let json = &mut *converter("JsonConverter", &[("schemas.cache.size", size)]);
        for name in (0..200).map(|step| step * step % 41) {
            let text = envelope(name, &format!(r#"{{"f{name}":{name}}}"#));
            let data = decode(json, &text).unwrap();
            assert_eq!(encode(json, &data), Ok(Some(text.into_bytes())));
        }
    }
}

#[test]
fn records_with_one_text_of_a_schema_share_it() {
    let json = &mut *converter("JsonConverter", &[]);
    let [first, _, again] =
        [1, 2, 1].map(|name| decode(json, envelope(name, r#"{"f1":1,"f2":2}"#)).unwrap().schema.unwrap());
    assert!(std::ptr::eq(&*first, &*again));
}

#[test]
fn what_follows_a_known_schema_is_still_checked() {
    let json = &mut *converter("JsonConverter", &[]);
    decode(json, envelope(1, r#"{"f1":1}"#)).unwrap();
    assert!(decode(json, envelope(1, "{")).unwrap_err().starts_with("invalid JSON at byte"));
    assert!(decode(json, envelope(1, r#"{},"other":1"#)).unwrap_err().contains("set schemas.enable=false"));
    assert_eq!(
        decode(json, envelope(1, "{}")).unwrap_err(),
        "field f1: Invalid null value for required INT32 field"
    );
    assert_eq!(decode(json, envelope(1, r#"7,"schema":null"#)), Ok(SchemaAndValue::schemaless(7_i64)));
}

#[test]
fn values_have_at_most_1000_levels() {
    let json = &mut *converter("JsonConverter", SCHEMALESS);
    for (open, close) in [("[", "]"), (r#"{"a":"#, "}")] {
        let nested = |depth: usize| format!("{}1{}", open.repeat(depth), close.repeat(depth));
        let data = decode(json, nested(1000)).unwrap();
        assert_eq!(encode(json, &data), Ok(Some(nested(1000).into_bytes())));
        assert!(
            encode(json, &SchemaAndValue::schemaless(Value::Array(vec![data.value])))
                .unwrap_err()
                .contains("1000 levels")
        );
        for depth in [1001, 100_000] {
            assert!(decode(json, nested(depth)).unwrap_err().contains("1000 levels"));
        }
    }
}

#[test]
fn schemas_have_at_most_100_levels() {
    let json = &mut *converter("JsonConverter", &[]);
    let nested = |depth: usize| {
        let schema = format!(
            r#"{}{{"type":"int8"}}{}"#,
            r#"{"type":"array","items":"#.repeat(depth),
            "}".repeat(depth)
        );
        format!(r#"{{"schema":{schema},"payload":{}1{}}}"#, "[".repeat(depth), "]".repeat(depth))
    };
    let data = decode(json, nested(100)).unwrap();
    let written = encode(json, &data).unwrap().unwrap();
    assert_eq!(decode(json, written), Ok(data));
    assert!(decode(json, nested(101)).unwrap_err().contains("100 levels"));
}

#[test]
fn an_invalid_configured_schema_is_fatal() {
    for text in ["{", r#"{"type":"int"}"#] {
        let failure = converter_for(Role::Value, "JsonConverter", &[("schema.content", text)]).err().unwrap();
        assert!(
            failure.kind == FailureKind::Fatal && failure.message.starts_with("schema.content is invalid"),
            "{failure}"
        );
    }
}

#[test]
fn numbers_have_the_digits_of_java() {
    let numbers = [
        (1_048_576_f32 + 0.25).into(),
        f32::from_bits(1).into(),
        f64::from_bits(1).into(),
        2e23_f64.into(),
        0.001_f64.into(),
        1e7_f64.into(),
        100_f64.into(),
        Value::Null,
    ];
    let mut out = Vec::new();
    write_value(&mut out, &SchemaAndValue::schemaless(Value::Array(numbers.into())), &Options::default())
        .unwrap();
    assert_eq!(str::from_utf8(&out), Ok("[1048576.2,1.4E-45,4.9E-324,2.0E23,0.001,1.0E7,100.0,null]"));
}

#[test]
fn defaults_inside_defaults_cannot_exhaust_the_memory() {
    let nested = |levels: usize| {
        let array = |items| format!(r#"{{"type":"array","items":{items},"default":[null,null]}}"#);
        let schema = (0..levels).fold(r#"{"type":"int8","default":1}"#.to_owned(), |items, _| array(items));
        decode(&mut *converter("JsonConverter", &[]), format!(r#"{{"schema":{schema},"payload":null}}"#))
    };
    assert_eq!(nested(2).unwrap().value.to_string(), "[[1, 1], [1, 1]]");
    assert!(nested(18).unwrap_err().contains("more than 8 values for each byte"));
}

#[test]
fn members_of_a_wide_struct_are_found_in_any_order() {
    let fields: Vec<String> = (0..300).map(|n| format!(r#"{{"type":"int32","field":"f{n}"}}"#)).collect();
    let members: Vec<String> = (0..400).rev().map(|n| format!(r#""f{n}":{n}"#)).collect();
    let (fields, members) = (fields.join(","), members.join(","));
    let text = format!(r#"{{"schema":{{"type":"struct","fields":[{fields}]}},"payload":{{{members}}}}}"#);
    let data = decode(&mut *converter("JsonConverter", &[]), text).unwrap();
    assert!((0..300).all(|n| data.value.get(&format!("f{n}")) == Some(&Value::Int32(n))));
}

#[test]
fn null_is_read_as_null_unless_the_default_is_requested() {
    let schema = r#"{"type":"struct","fields":[{"type":"int32","optional":true,"default":7,"field":"a"}]}"#;
    let read = |settings: &[(&str, &str)], payload: &str| {
        let text = format!(r#"{{"schema":{schema},"payload":{payload}}}"#);
        decode(&mut *converter("JsonConverter", settings), text).unwrap().value.to_string()
    };
    assert_eq!(read(&[], r#"{"a":null}"#), "Struct{}");
    assert_eq!(read(&[], "{}"), "Struct{a=7}");
    assert_eq!(read(&[("replace.null.with.default", "true")], r#"{"a":null}"#), "Struct{a=7}");
}

#[test]
fn a_scalar_is_read_unchanged_or_refused() {
    let json = &mut *converter("JsonConverter", &[]);
    for (kind, payload, expected) in [
        ("int8", "-128", Some("-128")),
        ("int8", "128", None),
        ("int32", "1.0e3", Some("1000")),
        ("int32", "1.5", None),
        ("int32", r#""12""#, None),
        ("int64", "9223372036854775807", Some("9223372036854775807")),
        ("int64", "9223372036854775808", None),
        ("float", "1e39", None),
        ("float", r#""NaN""#, Some("NaN")),
        ("double", r#""-Infinity""#, Some("-Infinity")),
        ("double", "-0.0", Some("-0.0")),
        ("boolean", "1", None),
        ("string", "1", None),
        ("string", r#""\ud83d""#, None),
        ("string", r#""\ud83d\ude00""#, Some("\u{1f600}")),
    ] {
        let text = format!(r#"{{"schema":{{"type":"{kind}","optional":true}},"payload":{payload}}}"#);
        let found = decode(json, text).ok().map(|data| data.value.to_string());
        assert_eq!(found.as_deref(), expected, "{kind} {payload}");
    }
}

#[test]
fn an_integer_beyond_64_bits_keeps_its_digits_without_a_schema() {
    let json = &mut *converter("JsonConverter", SCHEMALESS);
    let text = "[9223372036854775808,-9223372036854775809]";
    let data = decode(json, text).unwrap();
    assert_eq!(encode(json, &data).unwrap().unwrap(), text.as_bytes());
}
