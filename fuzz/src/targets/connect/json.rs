//! `JsonConverter`, `SimpleHeaderConverter`, and the converters of strings and numbers.

use std::sync::LazyLock;

use bytes::Bytes;
use klamm_connect_api::plugin::Factory;
use klamm_connect_api::{ConvertFault, Converter, FailureKind, Plugins, Role, SchemaAndValue, Value};

use crate::input::{Input, seed};
use crate::parts::{Accepted, Part};

/// Defaults of schemas may stand for 200,000 values.
pub const JSON: Part = Part::new("JSON", json, json_seeds).with_memory_mib(256);
pub const HEADERS: Part = Part::new("headers", header, || recorded_texts("SimpleHeaderConverter").collect());
pub const SIMPLE: Part = Part::new("strings and numbers", simple, simple_seeds);

static PLUGINS: LazyLock<Plugins> = LazyLock::new(|| klamm_connect_converters::register(Plugins::default()));

const JSON_SETTINGS: [&str; 4] = [
    "",
    "schemas.enable=false",
    "decimal.format=NUMERIC\nreplace.null.with.default=false",
    "schemas.cache.size=1",
];
const SIMPLE_CONVERTERS: [(&str, &str); 7] = [
    ("StringConverter", ""),
    ("StringConverter", "converter.encoding=UTF-16"),
    ("StringConverter", "converter.encoding=ISO-8859-1"),
    ("LongConverter", ""),
    ("DoubleConverter", ""),
    ("ShortConverter", ""),
    ("BooleanConverter", ""),
];

/// The converter whose class ends with `name`.
pub fn converter(name: &str, settings: &str) -> Box<dyn Converter> {
    let class = PLUGINS.classes().iter().find(|class| class.name.ends_with(name)).expect("a known class");
    let Factory::Converter { make, roles } = class.factory else { panic!("{name} is not a converter") };
    let role = if roles.contains(&Role::Value) { Role::Value } else { Role::Header };
    make(&super::settings(class.settings, settings).expect("valid settings"), role).expect("a converter")
}

/// No bytes may stop a task that tolerates bad records.
fn unless_bad<T>(result: Result<T, ConvertFault>) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(ConvertFault::Failed(failure)) if failure.kind == FailureKind::BadRecord => None,
        Err(other) => panic!("{other:?} is not a bad record"),
    }
}

pub fn decode(converter: &mut dyn Converter, bytes: &[u8]) -> Option<SchemaAndValue> {
    unless_bad(converter.decode("topic", Some(&Bytes::copy_from_slice(bytes))))
}

/// `None` also for null.
fn encode(converter: &mut dyn Converter, data: &SchemaAndValue) -> Option<Vec<u8>> {
    let mut out = Vec::new();
    unless_bad(converter.encode("topic", data, &mut out))?.then_some(out)
}

fn rewritten(converter: &mut dyn Converter, bytes: &[u8]) -> Option<Vec<u8>> {
    let data = decode(converter, bytes)?;
    encode(converter, &data)
}

/// The result does not depend on the schemas in the caches, and what is written can be read.
fn json(mut input: Input<'_>) -> Accepted {
    let settings = input.pick(&JSON_SETTINGS);
    let earlier = input.piece();
    let text = input.rest();
    let used = &mut *converter("JsonConverter", settings);
    rewritten(used, earlier);
    let written = rewritten(used, text);
    assert!(rewritten(used, text) == written, "the second time differs");
    assert!(
        rewritten(&mut *converter("JsonConverter", settings), text) == written,
        "a new converter differs"
    );
    let written = written?;
    assert!(decode(used, &written).is_some(), "{}", written.escape_ascii());
    Some(())
}

/// The text that is written is bounded, and strings and integers stay as they are.
fn header(input: Input<'_>) -> Accepted {
    let text = input.rest();
    let header = &mut *converter("SimpleHeaderConverter", "");
    let data = decode(header, text)?;
    let written = encode(header, &data).unwrap_or_default();
    assert!(written.len() <= 12 * text.len() + 24);
    match &data.value {
        // As in Java, only the spaces before an invalid array or map are kept.
        Value::String(string) if string.chars().all(|character| character <= ' ') => {}
        Value::String(_) if str::from_utf8(text).is_ok() => assert_eq!(written, text),
        value if value.as_i64().is_some() => assert_eq!(decode(header, &written).as_ref(), Some(&data)),
        _ => {}
    }
    Some(())
}

/// Bytes that were written are written the same again.
fn simple(mut input: Input<'_>) -> Accepted {
    let (name, settings) = input.pick(&SIMPLE_CONVERTERS);
    let converter = &mut *converter(name, settings);
    let written = rewritten(converter, input.rest())?;
    assert_eq!(rewritten(converter, &written), Some(written));
    Some(())
}

/// A recording has each byte as the character with its number.
pub fn recorded_bytes(case: &serde_json::Value) -> Option<Vec<u8>> {
    Some(case["bytes"].as_str()?.chars().map(|character| character as u8).collect())
}

/// The texts that a class of Java has written or read.
fn recorded_texts(class: &str) -> impl Iterator<Item = Vec<u8>> {
    let cases = super::recorded("converters/src/tests/kafka-4.4.0.jsonl").into_iter();
    let own = cases.filter(move |case| case["class"].as_str().is_some_and(|name| name.ends_with(class)));
    own.filter_map(|case| recorded_bytes(&case))
}

fn json_seeds() -> Vec<Vec<u8>> {
    let earlier = br#"{"schema":{"type":"int8"},"payload":1}"#;
    let of_text = |text: Vec<u8>| seed(&[u8::from(!text.starts_with(br#"{"schema""#))], &[earlier], &text);
    recorded_texts("JsonConverter").map(of_text).collect()
}

fn simple_seeds() -> Vec<Vec<u8>> {
    let eight = b"\xfe\xff\0a\xd8\x3d\xde\0";
    let values: [&[u8]; SIMPLE_CONVERTERS.len()] =
        [b"a\xc3\xa4", eight, b"\xe4", eight, eight, b"\0\x07", b"\x01"];
    (0..).zip(values).map(|(index, value)| seed(&[index], &[], value)).collect()
}
