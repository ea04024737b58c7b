//! Damaged copies of the texts that Java has written: JSON and headers.

use klamm_connect_api::{Converter, Value};
use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;
use serde_json::Value as Json;

use super::notation::bytes;
use super::{converter, decode, encode};
use crate::charset::utf8;

/// The recorded texts of a class.
fn texts(class: &str) -> Vec<Vec<u8>> {
    let cases = include_str!("kafka-4.4.0.jsonl").lines().filter(|line| line.contains(class));
    cases.filter_map(|line| bytes(&serde_json::from_str::<Json>(line).unwrap()["bytes"])).collect()
}

/// `None` if the text is refused, or its value is.
fn rewritten(json: &mut dyn Converter, text: &[u8]) -> Option<Vec<u8>> {
    let data = decode(json, text).ok()?;
    encode(json, &data).ok()?
}

#[test]
fn damaged_json_does_not_depend_on_caches_and_is_written_as_valid_json_randomized() {
    let (texts, mut accepted) = (texts("JsonConverter"), 0);
    for has_schemas in ["true", "false"] {
        let make = || converter("JsonConverter", &[("schemas.enable", has_schemas)]);
        let used = &mut *make();
        for seed in seeds(0..3000) {
            let mut mutator = Mutator::new(seed);
            let (valid, other) = (mutator.pick(&texts), mutator.pick(&texts));
            let text = mutator.mutated(valid, other);
            rewritten(used, valid);
            let shown = |json: &mut dyn Converter| format!("{:?}", decode(json, &text));
            assert_eq!(shown(used), shown(&mut *make()), "{}", text.escape_ascii());
            // The first two passes can change a value: null is written as its default, which a map may have as a key.
            let Some(first) = rewritten(used, &text) else { continue };
            assert!(decode(used, &first).is_ok(), "{}", first.escape_ascii());
            let Some(second) = rewritten(used, &first) else { continue };
            assert!(rewritten(used, &second).as_ref() == Some(&second), "{}", second.escape_ascii());
            accepted += 1;
        }
    }
    assert!(accepted > 300, "{accepted}");
}

#[test]
fn damaged_headers_are_always_read_and_strings_stay_unchanged_randomized() {
    let (texts, header) = (texts("SimpleHeaderConverter"), &mut *converter("SimpleHeaderConverter", &[]));
    for seed in seeds(0..10_000) {
        let mut mutator = Mutator::new(seed);
        let (valid, other) = (mutator.pick(&texts), mutator.pick(&texts));
        let text = mutator.mutated(valid, other);
        let data = decode(header, &text).unwrap();
        let written = encode(header, &data).unwrap().unwrap_or_default();
        assert!(written.len() <= 12 * text.len() + 24, "{}", text.escape_ascii());
        match &data.value {
            Value::String(string) if string.chars().all(|character| character <= ' ') => {}
            Value::String(_) => assert_eq!(written, utf8(&text).as_bytes()),
            value if value.as_i64().is_some() => assert_eq!(decode(header, written).as_ref(), Ok(&data)),
            _ => {}
        }
    }
}
