//! Compares with the files in `golden`, which `interop/connect/runtime/Golden.java` has written with Kafka 4.4.0.

use bytes::Bytes;
use klamm_connect_api::{Fields, Value};
use serde_json::Value as Json;

use super::harness::properties;
use super::plugins::plugins;
use super::validation::distributed;
use crate::offsets::{file, json};

const OFFSETS: &[u8] = include_bytes!("data/offsets.bin");

#[test]
fn offsets_and_their_file_equal_javas() {
    let partition =
        Fields::default().with("z", "a\"\\/\u{8}\t\n\u{c}\r\u{1f}\u{7f}ü\u{2028}😀").with("a", -3);
    let offset = Fields::default()
        .with("long", i64::MAX)
        .with("double", 1e21)
        .with("float", 0.1_f32)
        .with("nan", f64::NAN)
        .with("flag", true)
        .with("null", Value::Null)
        .with("bytes", Bytes::from_static(&[0xfb, 0xff]));
    let entries = [(json::key("näme", &partition).unwrap(), json::value(&offset).unwrap())];
    assert_eq!(file::decode(OFFSETS).unwrap(), entries);
    assert_eq!(file::encode(&entries), OFFSETS);
    let loaded = json::partition_of(&entries[0].0, "näme").unwrap();
    assert_eq!(json::fields(&loaded).unwrap(), Some(partition));
}

#[test]
fn removed_offsets_are_left_out_and_a_cut_file_is_refused() {
    let entries = file::decode(include_bytes!("data/many-offsets.bin")).unwrap();
    assert_eq!(entries.len(), 20);
    assert_eq!(file::decode(&file::encode(&entries)), Some(entries));
    assert_eq!(file::decode(&file::encode(&[])), Some(Vec::new()));
    assert!((0..OFFSETS.len()).all(|length| file::decode(&OFFSETS[..length]).is_none()));
}

#[test]
fn rows_and_messages_equal_javas() {
    for line in include_str!("data/validation.jsonl").lines() {
        let line =
            line.replace("could not be found.", "could not be found. Klamm cannot load Java plug-ins.");
        let case: Json = serde_json::from_str(&line).unwrap();
        let config = properties(case["config"].as_str().unwrap());
        let ours = crate::check(&distributed(""), &plugins(), &config).unwrap().to_json();
        assert_eq!(
            (&ours["error_count"], &ours["groups"]),
            (&case["error_count"], &case["groups"]),
            "{config:?}"
        );
        let mut rows = ours["configs"].as_array().unwrap().iter();
        for javas in case["configs"].as_array().unwrap() {
            let name = &javas["value"]["name"];
            let row = rows
                .find(|row| row["value"]["name"] == *name)
                .unwrap_or_else(|| panic!("the place of {name}"));
            for (part, fields) in javas.as_object().unwrap() {
                for (field, expected) in fields.as_object().unwrap() {
                    assert_eq!(row[part].get(field), Some(expected), "{field} of {name} in {config:?}");
                }
            }
        }
    }
}
