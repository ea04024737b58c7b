//! An id keeps its schema after a second writer has used it, and stays taken after its records are gone.

use serde_json::{Value, json};

use super::registry::{Registry, record, with};

fn first() -> Value {
    record(&["x"])
}

fn second() -> Value {
    record(&["y"])
}

fn key(subject: &str) -> String {
    format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":1,"magic":1}}"#)
}

/// Another writer stores the second schema with the id 1.
fn misuse_id(registry: &mut Registry, key: &str, is_deleted: bool) {
    let value = with(with(second(), "id", 1), "deleted", is_deleted);
    registry.offer(key.to_owned().into(), Some(value.to_string().into()));
}

/// Writes the repairs, as the writer does.
fn repair(registry: &mut Registry) {
    for _ in 0..10 {
        let Some(repair) = registry.state.repair() else { return };
        repair.records.into_iter().for_each(|(key, value)| registry.append(key, value));
    }
    panic!("the repairs do not end");
}

/// Checks the registry, and those that start after compaction has reached each of the records.
#[track_caller]
fn assert_lasts(registry: &mut Registry, expected: &[(&str, &Value)]) {
    let versions = |registry: &mut Registry| {
        let listed = registry.get("/schemas?deleted=true");
        let pair = |version: &Value| json!([version["subject"], version["schema"]]);
        Vec::from_iter(listed.as_array().into_iter().flatten().map(pair))
    };
    let expected = Vec::from_iter(expected.iter().map(|(subject, body)| json!([subject, body["schema"]])));
    assert_eq!(versions(registry), expected);
    for count in 0..=registry.topic.len() {
        assert_eq!(versions(&mut registry.restarted_skipping(count)), expected, "compacted up to {count}");
    }
}

#[test]
fn a_second_schema_in_the_same_version_does_not_survive_compaction() {
    let other_spelling = r#"{"subject":"a","version":1,"magic":1,"keytype":"SCHEMA"}"#.to_owned();
    for keys in [vec![key("a")], vec![other_spelling], vec![key("a"), key("b")], vec![key("c")]] {
        let mut registry = Registry::default();
        registry.register("a", &first());
        registry.register("b", &first());
        registry.register("c", &record(&[]));
        keys.iter().for_each(|key| misuse_id(&mut registry, key, false));
        repair(&mut registry);
        assert_lasts(&mut registry, &[("a", &first()), ("b", &first()), ("c", &record(&[]))]);
    }
}

#[test]
fn a_deletion_with_a_second_schema_deletes_the_first() {
    let mut registry = Registry::default();
    registry.register("a", &first());
    misuse_id(&mut registry, &key("a"), true);
    repair(&mut registry);
    assert_lasts(&mut registry, &[("a", &first())]);
    assert_eq!(registry.compacted().get("/subjects"), json!([]));
}

#[test]
fn a_second_schema_in_another_subject_prevents_deletions_that_would_remove_it() {
    let mut registry = Registry::default();
    registry.register("a", &first());
    misuse_id(&mut registry, &key("b"), false);
    assert!(registry.state.repair().is_none());
    assert_lasts(&mut registry, &[("a", &first())]);
    let refusal = registry.fails("DELETE /subjects/a/versions/1", 42205);
    assert!(refusal.contains(&key("b")), "{refusal}");
    // This rewrites no version.
    registry.delete("/subjects/a");
    registry.fails("DELETE /subjects/a?permanent=true", 42205);
    assert!(registry.topic.iter().all(|(_, value)| value.is_some()));
    assert_lasts(&mut registry, &[("a", &first())]);

    registry.append(key("b").into(), None);
    assert_eq!(registry.delete("/subjects/a?permanent=true"), json!([1]));
}

#[test]
fn a_second_schema_prevents_an_import_that_would_remove_it() {
    let mut registry = Registry::default();
    let imported = with(with(first(), "id", 1), "version", 1);
    registry.set_mode("a", "IMPORT");
    registry.register("a", &imported);
    misuse_id(&mut registry, &key("b"), false);
    registry.delete("/subjects/a");
    registry.refuses("POST /subjects/a/versions", &imported, 42205);
    assert!(registry.topic.iter().all(|(_, value)| value.is_some()));
}

#[test]
fn a_second_schema_stays_when_another_registry_has_removed_the_first() {
    let mut registry = Registry::default();
    registry.register("a", &first());
    misuse_id(&mut registry, &key("b"), false);
    registry.append(key("a").into(), None);
    repair(&mut registry);
    assert_lasts(&mut registry, &[("b", &second())]);
    assert_eq!(registry.compacted().get("/subjects"), json!(["b"]));
    assert_eq!(registry.compacted().register("c", &record(&[])), 2);
}

#[test]
fn a_writer_notices_that_another_product_has_taken_its_id() {
    let mut unaware = Registry::default();
    unaware.register("a", &first());
    assert!(!unaware.state.contradicts(&unaware.topic));

    let mut registry = Registry::default();
    misuse_id(&mut registry, &key("b"), false);
    unaware.topic.iter().cloned().for_each(|(key, value)| registry.offer(key, value));
    assert!(registry.state.contradicts(&unaware.topic));
    assert_eq!(registry.register("a", &first()), 2);
    assert_lasts(&mut registry, &[("a", &first()), ("b", &second())]);
}

#[test]
fn ids_stay_taken_after_the_topic_is_lost() {
    let mut old = Registry::default();
    old.register("a", &first());
    old.register("b", &second());
    old.register(":.c:a", &first());
    assert!(old.state.repair().is_none());
    let mut new = Registry { state: old.state.after_loss(), ..Registry::default() };
    repair(&mut new);

    let mut restarted = new.compacted();
    assert_eq!(restarted.register("b", &second()), 3);
    assert_eq!(restarted.register(":.c:b", &second()), 2);
    restarted.set_mode("a", "IMPORT");
    assert_eq!(restarted.register("a", &with(first(), "id", 1)), 1);
}
