//! Rust values through serde.

use std::collections::BTreeMap;
use std::fmt::Debug;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::{avro, json, record};

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Load {
    Empty,
    Full,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "R")]
struct Truck {
    id: i32,
    driver: Option<String>,
    load: Load,
}

const FIELDS: &str = "{'name':'load','type':{'type':'enum','name':'Load','symbols':['Full','Empty']}},\
    {'name':'driver','type':['string','null']},{'name':'id','type':'int'}";

fn truck() -> Truck {
    Truck { id: 7, driver: Some("Ann".into()), load: Load::Full }
}

#[test]
fn a_struct_is_appended_with_defaults_and_read_again() {
    let schema = avro(&record(&format!("{FIELDS},{{'name':'axles','type':'int','default':2}}")));
    let mut out = vec![9];
    schema.serialize_avro(&truck(), &mut out).unwrap();
    let expected = json("{'load':'Full','driver':{'string':'Ann'},'id':7,'axles':2}");
    assert_eq!((out[0], schema.decode(&out[1..]).unwrap()), (9, expected));
    assert_eq!(schema.deserialize_avro(None, &out[1..]), Ok(truck()));
}

#[test]
fn a_struct_of_another_name_reads_with_a_newer_schema() {
    #[derive(Debug, PartialEq, Deserialize)]
    struct Newer {
        id: i64,
        driver: Option<String>,
        load: Load,
        axles: u8,
    }
    let (writer, mut out) = (avro(&record(FIELDS)), Vec::new());
    let reader = avro(&record(&format!("{{'name':'axles','type':'int','default':2}},{FIELDS}")));
    writer.serialize_avro(&truck(), &mut out).unwrap();
    let expected = Newer { id: 7, driver: Some("Ann".into()), load: Load::Full, axles: 2 };
    assert_eq!(writer.deserialize_avro(Some(&reader), &out), Ok(expected));
}

#[test]
fn a_value_that_does_not_fit_appends_nothing() {
    let mut out = vec![9];
    let fault =
        avro(&record(&FIELDS.replace("'int'", "'string'"))).serialize_avro(&truck(), &mut out).unwrap_err();
    assert_eq!(fault.0, "field 'id': expected string, found 7");
    assert_eq!(out, [9]);
}

#[test]
fn numbers_of_any_type_are_written_if_they_fit() {
    let inner = "{'type':'record','name':'I','fields':[{'name':'n','type':['float','int']},{'name':'b','type':'bytes'}]}";
    let schema = avro(&record(&format!("{{'name':'in','type':['null',{inner}]}}")));
    let written = |value| {
        let mut out = Vec::new();
        schema.serialize_avro(&serde_json::json!({"in": value}), &mut out).and_then(|()| schema.decode(&out))
    };
    let expected = json("{'in':{'I':{'n':{'int':7},'b':'A'}}}");
    assert_eq!(written(serde_json::json!({"n": 7u64, "b": [65]})), Ok(expected));
    let fault = written(serde_json::json!({"n": 7, "b": [256]})).unwrap_err();
    assert!(fault.0.starts_with("field 'in.b': expected bytes"), "{fault}");
}

#[test]
fn data_of_a_stored_schema_with_an_invalid_default_is_read() {
    let schema = avro(&record(&FIELDS.replace("'int'", "'int','default':null")));
    let payload = schema.encode(&json("{'load':'Full','driver':{'string':'Ann'},'id':7}")).unwrap();
    assert_eq!(schema.deserialize_avro(None, &payload), Ok(truck()));
}

#[test]
fn plain_bytes_have_no_length() {
    assert_eq!(avro("'bytes'").deserialize_avro(Some(&avro("'string'")), b"ab"), Ok(String::from("ab")));
    assert_eq!(avro("'string'").resolve_avro(&avro("'bytes'"), b"\x04ab").unwrap(), b"ab");
}

/// Checks that `value` is written as the data with the JSON encoding `expected`, and is read again.
#[track_caller]
fn round_trip<T: Debug + PartialEq + Serialize + DeserializeOwned>(schema: &str, value: T, expected: &str) {
    let (schema, mut out) = (avro(schema), Vec::new());
    schema.serialize_avro(&value, &mut out).unwrap();
    assert_eq!(out, schema.encode(&json(expected)).unwrap(), "{value:?}");
    assert_eq!(schema.deserialize_avro(None, &out), Ok(value));
}

#[test]
fn the_rust_type_selects_the_branch_of_a_union() {
    let numbers = "['double','float','long','int']";
    round_trip(numbers, 1u8, "{'int':1}");
    round_trip(numbers, 1u32, "{'long':1}");
    round_trip(numbers, f32::INFINITY, "{'float':'Infinity'}");
    round_trip(numbers, 1f64, "{'double':1}");
    round_trip("['null','boolean','string']", 'é', "{'string':'é'}");
    round_trip("['null','boolean','string']", Some(true), "{'boolean':true}");
    let wide = "{'type':'fixed','name':'org.apache.avro.rust.u64','size':8}";
    round_trip(wide, u64::MAX, "'ÿÿÿÿÿÿÿÿ'");
}

#[test]
fn the_variants_of_an_enum_are_the_branches_of_a_union() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Event {
        Nothing,
        Speed(i32),
        Stop { minutes: i32 },
        Move(i32, i32),
    }
    let stop = "{'type':'record','name':'Stop','fields':[{'name':'minutes','type':'int'}]}";
    let moved =
        "{'type':'record','name':'Move','fields':[{'name':'x','type':'int'},{'name':'y','type':'int'}]}";
    let schema = format!("['null','int',{stop},{moved}]");
    round_trip(&schema, Event::Nothing, "null");
    round_trip(&schema, Event::Speed(5), "{'int':5}");
    round_trip(&schema, Event::Stop { minutes: 2 }, "{'Stop':{'minutes':2}}");
    round_trip(&schema, Event::Move(1, 2), "{'Move':{'x':1,'y':2}}");
}

#[test]
fn collections_tuples_and_wrappers_are_written_and_read() {
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct R(i32);
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Flat {
        b: i32,
        #[serde(flatten)]
        rest: BTreeMap<String, i32>,
    }
    let (a, b) = ("{'name':'a','type':'int'}", "{'name':'b','type':'int'}");
    let (one, list) = (BTreeMap::from([("a".to_owned(), 1)]), "{'type':'array','items':'int'}");
    round_trip(list, Vec::from_iter(0..100), &format!("{:?}", Vec::from_iter(0..100)));
    round_trip(list, Vec::<i32>::new(), "[]");
    round_trip(list, [4], "[4]");
    round_trip("{'type':'map','values':'int'}", one.clone(), "{'a':1}");
    round_trip(&record(a), R(3), "{'a':3}");
    round_trip("'int'", R(3), "3");
    round_trip(&record(&format!("{a},{b}")), (1, 2), "{'a':1,'b':2}");
    round_trip(&record(&format!("{a},{b}")), Flat { b: 2, rest: one }, "{'a':1,'b':2}");
}

#[test]
fn uuids_and_big_decimals_are_read_as_text() {
    let uuid = avro("{'type':'fixed','name':'Id','size':16,'logicalType':'uuid'}");
    let text = String::from("00010203-0405-0607-0809-0a0b0c0d0e0f");
    assert_eq!(uuid.deserialize_avro(None, &Vec::from_iter(0..16)), Ok(text));
    let decimal = avro("{'type':'bytes','logicalType':'big-decimal'}");
    for (payload, text) in [(&[4, 0xfb, 0x1e, 4][..], "-12.50"), (&[2, 5, 6], "0.005"), (&[2, 5, 3], "500")] {
        assert_eq!(decimal.deserialize_avro(None, payload), Ok(serde_json::Value::from(text)));
    }
}

#[test]
fn a_value_that_the_rust_type_refuses_is_named() {
    let schema = avro(&record(&FIELDS.replace("'int'", "'long'")));
    let payload = schema.encode(&json("{'load':'Full','driver':null,'id':5000000000}")).unwrap();
    let fault = schema.deserialize_avro::<Truck>(None, &payload).unwrap_err();
    assert_eq!(fault.0, "field 'id': invalid value: integer `5000000000`, expected i32");
}

#[test]
fn the_deepest_value_fits_into_the_stack() {
    let schema = avro(&record("{'name':'next','type':['null','R']}"));
    let read =
        |levels| schema.deserialize_avro::<serde_json::Value>(None, &[vec![2; levels], vec![0]].concat());
    assert!(read(98).is_ok());
    assert!(read(100).unwrap_err().0.contains("more than 200 levels"));
}

#[test]
fn the_big_decimals_of_a_record_share_a_budget() {
    let schema = avro("{'type':'array','items':{'type':'bytes','logicalType':'big-decimal'}}");
    // Each item is 1 with the scale 100,000.
    let payload =
        |count: u8| [vec![2 * count], [10, 2, 1, 0xc0, 0x9a, 0x0c].repeat(count.into()), vec![0]].concat();
    let read = |count| schema.deserialize_avro::<serde_json::Value>(None, &payload(count));
    assert_eq!(read(2).unwrap()[1].as_str().map(str::len), Some(100_002));
    assert!(read(60).unwrap_err().0.contains("expands to more than"));
}

struct Bytes(&'static [u8]);

impl Serialize for Bytes {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(self.0)
    }
}

fn written(schema: &str, bytes: &'static [u8]) -> Result<Vec<u8>, String> {
    let mut out = Vec::new();
    avro(schema).serialize_avro(&Bytes(bytes), &mut out).map(|()| out).map_err(|fault| fault.0)
}

#[test]
fn a_decimal_without_bytes_is_not_written() {
    let decimal = "{'type':'bytes','logicalType':'decimal','precision':4}";
    assert_eq!(written(decimal, b"").unwrap_err(), "a decimal must have at least one byte");
    assert!(written(&format!("['null',{decimal}]"), b"").is_err());
    assert_eq!(written(&format!("['null',{decimal}]"), &[7]), Ok(vec![2, 2, 7]));
    assert_eq!(written("['null','bytes']", b""), Ok(vec![2, 0]));
}

#[test]
fn bytes_take_the_first_branch_that_fits() {
    let fixed = "{'type':'fixed','name':'F','size':1}";
    assert_eq!(written(&format!("['bytes',{fixed}]"), &[7]), Ok(vec![0, 2, 7]));
    assert_eq!(written(&format!("[{fixed},'bytes']"), &[7]), Ok(vec![0, 7]));
    assert_eq!(written(&format!("[{fixed},'bytes']"), &[7, 8]), Ok(vec![2, 4, 7, 8]));
}
