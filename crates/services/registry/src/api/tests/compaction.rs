//! Random calls: a compacted topic gives the same registry as the full one, and an id never changes its schema.

use std::collections::HashMap;

use klamm_base::rng::{Rng, SeededRng};
use serde_json::{Value, json};

use super::registry::{Registry, record, referring, with};

const SEEDS: u64 = 16;
const SUBJECTS: [&str; 4] = ["a", "ab", ":.c:a", ":.c:b"];
const SCOPES: [&str; 7] = ["a", "ab", ":.c:a", ":.c:b", "", ":.c:", ":.__GLOBAL:"];

fn pick<T: Copy>(rng: &mut SeededRng, items: &[T]) -> T {
    items[rng.below(items.len() as u64) as usize]
}

fn random_call(rng: &mut SeededRng, with_imports: bool) -> (String, Value) {
    let (subject, scope, version) = (pick(rng, &SUBJECTS), pick(rng, &SCOPES), pick(rng, &[1, 2, 3, -1]));
    let schema = record(pick(rng, &[&[][..], &["x"], &["y"], &["x", "y"], &["y", "z"], &["x", "y", "z"]]));
    let (flag, register) = (pick(rng, &[true, false]), format!("POST /subjects/{subject}/versions"));
    let mode = pick(rng, &["READWRITE", "READWRITE", if with_imports { "IMPORT" } else { "READONLY" }]);
    match rng.below(16) {
        0..4 => (register, schema),
        4 => (register, referring("Outer", pick(rng, &["a", ":.c:a"]), version)),
        5 | 6 => (register, with(with(schema, "id", rng.below(12)), "version", version)),
        7 | 8 => (format!("DELETE /subjects/{subject}/versions/{version}?permanent={flag}"), Value::Null),
        9..12 => (format!("DELETE /subjects/{subject}?permanent={flag}"), Value::Null),
        12 => (format!("PUT /config/{scope}"), json!({"compatibility": pick(rng, &["NONE", "FORWARD"])})),
        13 | 14 => (format!("PUT /mode/{scope}?force={flag}"), json!({"mode": mode})),
        _ if flag => (format!("DELETE /{}/{scope}", pick(rng, &["config", "mode"])), Value::Null),
        _ => ("DELETE /contexts/c".into(), Value::Null),
    }
}

/// Everything that clients can see, and the ids that they would get next.
fn observed(registry: &mut Registry) -> Vec<Value> {
    let mut targets = vec!["/schemas?subjectPrefix=:*:&deleted=true".to_owned(), "/contexts".to_owned()];
    targets.extend(SCOPES.iter().flat_map(|scope| [format!("/config/{scope}"), format!("/mode/{scope}")]));
    targets
        .extend(SUBJECTS.map(|subject| format!("/subjects/{subject}/versions/1/referencedby?deleted=true")));
    targets.extend((1..4).map(|id| format!("/schemas/ids/{id}/versions?deleted=true")));
    let highest_ids = [".", ".c"].map(|context| Value::from(registry.state.highest_id(context)));
    targets
        .iter()
        .map(|target| registry.call(&format!("GET {target}"), &Value::Null))
        .chain(highest_ids)
        .collect()
}

#[test]
fn compaction_changes_nothing() {
    for seed in 0..SEEDS {
        let (mut rng, mut registry) = (SeededRng::new(seed), Registry::default());
        for step in 1..=150 {
            let (line, body) = random_call(&mut rng, true);
            registry.send(&line, body.to_string().as_bytes());
            if step % 15 == 0 {
                let expected = observed(&mut registry);
                let part = rng.below(registry.topic.len() as u64 + 1) as usize;
                assert_eq!(observed(&mut registry.restarted(part)), expected, "seed {seed}, step {step}");
                assert_eq!(observed(&mut registry.compacted()), expected, "seed {seed}, step {step}");
            }
        }
        assert!(registry.topic.len() > 20, "seed {seed}");
    }
}

#[test]
fn an_id_never_gets_another_schema() {
    for seed in 0..SEEDS {
        let (mut rng, mut registry) = (SeededRng::new(seed), Registry::default());
        let mut schemas = HashMap::new();
        for _ in 0..150 {
            let (line, body) = random_call(&mut rng, false);
            let response = registry.send(&line, body.to_string().as_bytes());
            if let Some(id) =
                serde_json::from_slice::<Value>(&response.body).unwrap_or_default()["id"].as_i64()
            {
                let first =
                    schemas.entry((line.contains(":.c:"), id)).or_insert_with(|| body["schema"].clone());
                assert_eq!(*first, body["schema"], "seed {seed}, id {id}");
            }
            if rng.below(4) == 0 {
                registry = registry.compacted();
            }
        }
        assert!(!schemas.is_empty(), "seed {seed}");
    }
}
