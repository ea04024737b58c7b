//! Schemas that Avro or Connect cannot express, and limits.

use klamm_connect_api::{Bytes, Decimal, Field, Schema, SchemaBuilder, Struct, Type, Value};

use super::decoder;
use crate::avro::{Encoder, Options};

fn record(name: &str, fields: Vec<Field>) -> Schema {
    SchemaBuilder::new(Type::Struct(fields)).named(name).build()
}

fn refusal(schema: &Schema) -> String {
    Encoder::new(Some(schema), &Options::default()).err().unwrap().message
}

fn refusal_of_text(text: &str) -> String {
    decoder(text, Options::default()).err().unwrap().message
}

#[test]
fn invalid_names_are_refused_or_scrubbed() {
    let schema = record("my-db.1st", vec![Field::new("a b/é", Schema::required(Type::Boolean))]);
    assert!(refusal(&schema).contains("scrub.invalid.names=true"));
    let options = Options { scrubs_names: true, has_connect_metadata: false, ..Options::default() };
    let expected = r#"{"type":"record","name":"x1st","namespace":"my_db","fields":[{"name":"a_b_2F_C3_A9","type":"boolean"}]}"#;
    assert_eq!(Encoder::new(Some(&schema), &options).unwrap().schema_text(), expected);
}

#[test]
fn different_types_with_one_name_are_refused() {
    let part = |name, kind| Field::new(name, record("Part", vec![Field::new("x", Schema::required(kind))]));
    assert!(
        refusal(&record("Whole", vec![part("a", Type::Int32), part("b", Type::String)]))
            .contains("two different types")
    );
}

#[test]
fn fixed_decimals_of_a_second_size_are_bytes() {
    let fixed =
        |name, size| Field::new(name, SchemaBuilder::decimal(2).with_parameter("connect.fixed.size", size));
    let (schema, mut out) = (record("Prices", vec![fixed("a", "2"), fixed("b", "3")]), Vec::new());
    let prices = Struct::new(schema.clone(), vec![Decimal::new(7, 2).into(); 2]);
    Encoder::new(Some(&schema), &Options::default()).unwrap().encode(&mut out, &prices.into()).unwrap();
    assert_eq!(out, [0, 7, 2, 7]);
}

#[test]
fn records_that_contain_each_other_are_read_as_maps() {
    let text = r#"{"type":"record","name":"A","fields":[{"name":"day","type":{"type":"int","logicalType":"date"}},
        {"name":"b","type":["null",{"type":"record","name":"B","fields":[
            {"name":"all","type":{"type":"array","items":"A"}},{"name":"next","type":["null","B"]}]}]}]}"#;
    let data = decoder(text, Options::default()).unwrap().decode(&[2, 2, 0, 2, 2, 4, 0, 0, 0]).unwrap();
    assert_eq!(data.schema, None);
    assert_eq!(data.value.to_string(), "{day=1, b={all=[], next={all=[{day=2, b=null}], next=null}}}");
}

#[test]
fn the_depth_of_a_recursive_value_is_limited() {
    let text = r#"{"type":"record","name":"a.List","fields":[{"name":"next","type":["null","List"]}]}"#;
    let list = decoder(text, Options::default()).unwrap();
    assert!(list.decode(&[&[2_u8; 100][..], &[0]].concat()).is_ok());
    assert!(list.decode(&[2; 10_000]).unwrap_err().message.ends_with("200 levels deep"));
}

#[test]
fn null_in_a_field_with_a_default_is_written_on_request_and_always_read() {
    let credit = SchemaBuilder::new(Type::Int32).optional().with_default(Value::Int32(100));
    let schema = record("Account", vec![Field::new("credit", credit)]);
    for (keeps_null, expected) in [(true, Value::Null), (false, Value::Int32(100))] {
        let encoder = Encoder::new(Some(&schema), &Options { keeps_null, ..Options::default() }).unwrap();
        let mut out = Vec::new();
        encoder.encode(&mut out, &Struct::new(schema.clone(), vec![Value::Null]).into()).unwrap();
        let read = decoder(encoder.schema_text(), Options::default()).unwrap().decode(&out).unwrap();
        assert_eq!(read.value.get_without_default("credit"), Some(&expected));
    }
}

#[test]
fn shared_parts_cannot_make_a_schema_arbitrarily_large() {
    let double = |inner, level| {
        format!(
            r#"{{"type":"record","name":"R{}","fields":[{{"name":"a","type":{inner}}},{{"name":"b","type":"R{level}"}}]}}"#,
            level + 1
        )
    };
    let text = (0..40).fold(r#"{"type":"fixed","name":"R0","size":0}"#.to_owned(), double);
    assert!(refusal_of_text(&text).contains("more than 100000 parts"));
    let deep = (0..101).fold(Schema::required(Type::Int8), |inner, _| Schema::required(Type::Array(inner)));
    assert!(refusal(&deep).contains("100 levels"));
}

#[test]
fn a_few_bytes_cannot_be_arbitrarily_many_values() {
    let empty = decoder(
        r#"{"type":"array","items":{"type":"record","name":"Empty","fields":[]}}"#,
        Options::default(),
    )
    .unwrap();
    assert!(empty.decode(b"\xfe\xff\xff\xff\x0f\0").unwrap_err().message.contains("values for each byte"));
    let anything =
        decoder(Encoder::new(None, &Options::default()).unwrap().schema_text(), Options::default()).unwrap();
    assert!(
        anything
            .decode(&b"\0\0\0\0\0\0\0\x02\x02".repeat(10_000))
            .unwrap_err()
            .message
            .contains("100 levels")
    );
}

#[test]
fn a_decimal_of_a_fixed_size_is_read_and_extended_by_its_sign() {
    let money = decoder(
        r#"{"type":"fixed","name":"Money","size":3,"logicalType":"decimal","precision":6,"scale":2}"#,
        Options::default(),
    );
    let data = money.unwrap().decode(b"\xff\xff\xfe").unwrap();
    assert_eq!(data.value, Value::Decimal(Decimal::new(-2, 2)));
    let fixed = data.schema.unwrap();
    let (encoder, mut out) = (Encoder::new(Some(&fixed), &Options::default()).unwrap(), Vec::new());
    encoder.encode(&mut out, &data.value).unwrap();
    assert_eq!(out, b"\xff\xff\xfe");
    assert!(encoder.encode(&mut out, &Decimal::new(1 << 30, 2).into()).is_err());
    assert!(encoder.encode(&mut out, &Bytes::from_static(b"abc").into()).is_err());
}

#[test]
fn the_default_of_a_branch_never_replaces_the_value_of_another() {
    let number = SchemaBuilder::new(Type::Int32).optional().with_default(Value::Int32(7));
    let branches = vec![Field::new("int", number), Field::new("string", Schema::optional(Type::String))];
    let union = record("io.confluent.connect.avro.Union", branches);
    let written = |text: Value| {
        let (encoder, mut out) = (Encoder::new(Some(&union), &Options::default()).unwrap(), Vec::new());
        encoder.encode(&mut out, &Struct::new(union.clone(), vec![Value::Null, text]).into()).unwrap();
        out
    };
    assert_eq!(written("a".into()), b"\x02\x02a");
    assert_eq!(written(Value::Null), b"\0\x0e");
}

#[test]
fn the_unused_branches_of_unions_count_as_values() {
    let branches =
        Vec::from_iter((0..500).map(|number| format!(r#"{{"type":"fixed","name":"F{number}","size":0}}"#)));
    let text = format!(r#"{{"type":"array","items":[{}]}}"#, branches.join(","));
    let unions = decoder(&text, Options::default()).unwrap();
    assert!(unions.decode(&[&b"\xc8\x01"[..], &[0; 101]].concat()).is_ok());
    let many = [&b"\xd0\x0f"[..], &[0; 1001]].concat();
    assert!(unions.decode(&many).err().unwrap().message.contains("values for each byte"));
}

#[test]
fn defaults_inside_defaults_count_as_parts_of_the_schema() {
    let text = |count: usize| {
        let fields =
            Vec::from_iter((0..400).map(|number| format!(r#"{{"name":"f{number}","type":["null","int"]}}"#)));
        let inner = format!(r#"{{"type":"record","name":"Inner","fields":[{}]}}"#, fields.join(","));
        let default = vec!["{}"; count].join(",");
        format!(r#"{{"type":"array","items":{inner},"connect.default":[{default}]}}"#)
    };
    assert!(
        decoder(&text(2), Options::default())
            .unwrap()
            .decode(b"\0")
            .unwrap()
            .schema
            .unwrap()
            .default
            .is_some()
    );
    assert!(refusal_of_text(&text(400)).contains("more than 100000 parts"));
}
