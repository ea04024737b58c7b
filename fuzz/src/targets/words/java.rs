//! Texts that are read as Java reads them: durations, ids, Base64, parts of URLs, and regular expressions.

use klamm_base::{base64, percent};
use klamm_connect_api::Pattern;
use klamm_java::duration::{parse_millis, parse_nanos};
use klamm_java::pattern::in_rust_syntax;
use klamm_java::{java_uuid, kafka_uuid};

use crate::input::{Input, seed, seeds_of};
use crate::parts::{Accepted, Part};

pub const DURATIONS: Part = Part::new("durations", duration, || {
    seeds_of(&[], &["P1DT2H3M4.5S", "pt-0,000000001s", "-P+106751991167300D"])
});
pub const ENCODINGS: Part = Part::new("ids and encodings", encodings, || {
    seeds_of(
        &[],
        &["AQIDBAUGBwgJCgsMDQ4PEA", "AQIDBAUGBwgJCgsMDQ4PEA==", "1-2-3-4-fffffffffffff", "a%20%C3%A4"],
    )
});
pub const PATTERNS: Part = Part::new("Java's patterns", pattern, pattern_seeds).with_memory_mib(512);

/// A minus before the whole changes only the sign.
fn duration(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let nanos = parse_nanos(text).ok()?;
    assert_eq!(parse_millis(text), i64::try_from(nanos.div_euclid(1_000_000)).ok());
    if text.starts_with(['p', 'P']) {
        assert_eq!(parse_nanos(&format!("-{text}")), Ok(-nanos));
    }
    Some(())
}

/// A decoded value stays the same when it is encoded and decoded again.
fn encodings(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    if let Ok(id) = kafka_uuid(text) {
        assert_eq!(kafka_uuid(&id.to_string()), Ok(id));
    }
    if let Some(id) = java_uuid(text) {
        assert_eq!(java_uuid(&id).as_ref(), Some(&id));
    }
    for bytes in [base64::decode_any(text), base64::decode_as_java(text)].into_iter().flatten() {
        assert_eq!(base64::decode(&base64::encode(&bytes)), Some(bytes));
    }
    assert_eq!(percent::decode(&percent::encode(text)).as_deref(), Some(text));
    let lenient = percent::decode_leniently(text);
    assert_eq!(percent::decode(text)?.as_bytes(), lenient);
    Some(())
}

/// The translation is bounded, matching ends, and a quoted text matches itself.
fn pattern(mut input: Input<'_>) -> Accepted {
    let name = input.text().filter(|name| name.len() <= 249)?;
    let text = input.rest_text()?;
    assert!(in_rust_syntax(text).len() <= 32 * text.len());
    if !name.contains(r"\E") {
        let quoted = Pattern::new(&format!(r"\Q{name}\E")).expect("a quoted text");
        assert_eq!(quoted.matches(name), Ok(true), "{name:?}");
    }
    Pattern::new(text).ok()?.matches(name).ok().map(drop)
}

fn pattern_seeds() -> Vec<Vec<u8>> {
    let patterns = [r"(?i)shop\.(?<table>\w+?)[^]\d.]{1,3}", r"(?!x)\p{Alpha}++.\Q.*\E|(a)\1\s\S"];
    patterns.map(|pattern| seed(&[], &[b"shop.orders"], pattern.as_bytes())).into()
}
