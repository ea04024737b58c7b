//! Settings and limits of the converters for strings, headers and bytes.

use klamm_connect_api::{Role, SchemaAndValue, Value};

use super::{converter, converter_for, decode, encode};

#[test]
fn other_character_sets_are_refused_with_the_name_of_the_setting() {
    for name in ["converter.encoding", "value.serializer.encoding"] {
        let failure = converter_for(Role::Key, "StringConverter", &[(name, "Shift_JIS")]).err().unwrap();
        assert!(failure.message.contains(name) && failure.message.contains("support"), "{failure}");
    }
}

#[test]
fn a_header_with_more_than_100_levels_stays_bytes() {
    let header = &mut *converter("SimpleHeaderConverter", &[]);
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    assert_eq!(decode(header, nested(100)).unwrap().value.to_string(), nested(100));
    for depth in [101, 100_000] {
        assert_eq!(decode(header, nested(depth)).unwrap().value, Value::Bytes(nested(depth).into()));
    }
}

#[test]
fn a_header_stays_text_unless_its_guessed_value_is_written_the_same() {
    let header = &mut *converter("SimpleHeaderConverter", &[]);
    for text in
        ["007", "1,2", "555-12-345", "2024-02-30", "null", "1e2000000000", "1e-2000000000", "0e2000000000"]
    {
        assert_eq!(decode(header, text).unwrap().value, Value::from(text));
    }
    assert_eq!(decode(header, "7").unwrap().value, Value::Int8(7));
    assert_eq!(decode(header, "1969-12-31").unwrap().value, Value::from("1969-12-31"));
    assert_eq!(decode(header, b"\xff").unwrap().value, Value::Bytes(vec![0xff_u8].into()));
}

#[test]
fn binary_data_stays_unchanged_and_other_values_need_the_delegate() {
    let settings = [
        ("delegate.converter.type", "org.apache.kafka.connect.json.JsonConverter"),
        ("delegate.converter.type.schemas.enable", "false"),
    ];
    let binary = &mut *converter("BinaryDataConverter", &settings);
    let bytes = decode(binary, b"\xff").unwrap();
    let text = SchemaAndValue::schemaless("a");
    assert_eq!(encode(binary, &bytes), Ok(Some(vec![0xff])));
    assert_eq!(encode(binary, &text), Ok(Some(b"\"a\"".to_vec())));
    assert_eq!(encode(binary, &SchemaAndValue::NULL), Ok(None));
    assert!(converter("ByteBufferConverter", &[]).encode("t", &text, &mut Vec::new()).is_err());
}
