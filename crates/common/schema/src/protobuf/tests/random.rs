//! Properties of schemas and records that are damaged at random.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use klamm_testing::random::seeds;

use super::text::ALL;
use super::{parse, parse_with, serialized};

struct Random(u64);

impl Random {
    fn below(&mut self, end: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % end
    }

    /// Removes, repeats or replaces up to three items.
    fn damage<T: Clone>(&mut self, items: &[T]) -> Vec<T> {
        let mut damaged = items.to_vec();
        for _ in 0..=self.below(3) {
            let (at, other) = (self.below(damaged.len()), items[self.below(items.len())].clone());
            match self.below(3) {
                0 => drop(damaged.remove(at)),
                1 => damaged.insert(at, other),
                _ => damaged[at] = other,
            }
        }
        damaged
    }
}

/// Asserts that some case is valid. Few damaged descriptors are, so it tries further seeds if the sample has none.
fn for_seeds(case: impl Fn(&mut Random) -> bool) {
    let is_valid = |seed: &u64| case(&mut Random(*seed));
    let valid = seeds(0..100).filter(is_valid).count();
    assert!(valid > 0 || seeds(100..5000).any(|seed| is_valid(&seed)));
}

/// If `text` is valid, each of its forms is the same schema.
fn has_stable_forms(text: &str) -> bool {
    let Ok(schema) = parse_with(text, &[]) else { return false };
    let (again, normalized) = (parse(schema.canonical()), schema.normalized());
    assert_eq!(again.canonical(), schema.canonical(), "{text}");
    let descriptor = parse(&serialized(&schema));
    let compiled = &schema.protobuf().unwrap().compiled;
    if compiled.undeclared.is_empty() && compiled.defect.is_none() {
        assert_eq!(descriptor.normalized(), normalized, "{text}");
    }
    for other in [again, parse(&normalized)] {
        assert_eq!(other.normalized(), normalized, "{text}");
        assert_eq!(
            [descriptor.incompatibilities(&other), other.incompatibilities(&descriptor)],
            [[], []],
            "{text}"
        );
    }
    true
}

#[test]
fn damaged_lines_randomized() {
    let lines: Vec<_> = ALL.lines().collect();
    for_seeds(|random| has_stable_forms(&random.damage(&lines).join("\n")));
}

#[test]
fn damaged_words_randomized() {
    let words: Vec<_> = ALL.split_inclusive([' ', ';', ',']).collect();
    for_seeds(|random| has_stable_forms(&random.damage(&words).concat()));
}

#[test]
fn damaged_descriptors_randomized() {
    let bytes = STANDARD.decode(serialized(&parse(ALL))).unwrap();
    for_seeds(|random| has_stable_forms(&STANDARD.encode(random.damage(&bytes))));
}

#[test]
fn what_is_decoded_can_be_encoded_randomized() {
    let schema = parse(ALL);
    let json = r#"{"id": 7, "remark": "n", "key": "AA==", "ratio": 0.1, "steps": [-1, 2], "itemsByName": {"a": {}},
        "part": [{"price": {"units": 3}}], "card": "c", "[shop.v1.urgent]": true}"#;
    let payload = schema.encode(json).unwrap();
    let value = |json: &str| serde_json::from_str::<serde_json::Value>(json).unwrap();
    for_seeds(|random| {
        let Ok(json) = schema.decode(&random.damage(&payload)) else { return false };
        assert_eq!(value(&schema.decode(&schema.encode(&json).unwrap()).unwrap()), value(&json));
        true
    });
}
