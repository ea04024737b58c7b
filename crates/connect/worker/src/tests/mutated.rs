//! Damaged copies of what Java's workers write to the group and to the topics.

use klamm_testing::mutation::Mutator;
use klamm_testing::random::seeds;

use crate::configs::{ConfigRecord, ConfigState};
use crate::group::{Assignment, Metadata};
use crate::statuses::StatusRecord;

/// The names and values of one kind.
fn recorded(kind: &str) -> Vec<(&'static str, &'static str)> {
    let lines = include_str!("java.txt").lines();
    lines.filter_map(|line| line.strip_prefix(kind)?.trim_start().split_once(' ')).collect()
}

/// One of `records`, with a damaged key or a damaged value, or as a tombstone.
fn damaged(records: &[(&str, &str)], mutator: &mut Mutator) -> (String, Option<Vec<u8>>) {
    let ((key, value), (other_key, other_value)) = (*mutator.pick(records), *mutator.pick(records));
    match *mutator.pick(&["key", "value", "value", "tombstone", "nothing"]) {
        "key" => (mutator.mutated_text(key, other_key), Some(value.into())),
        "value" => (key.to_owned(), Some(mutator.mutated(value.as_bytes(), other_value.as_bytes()))),
        "tombstone" => (key.to_owned(), None),
        _ => (key.to_owned(), Some(value.into())),
    }
}

#[test]
fn damaged_messages_of_the_group_are_refused_or_can_be_written_again_randomized() {
    let bytes = |(_, hex): (&str, &str)| -> Vec<u8> {
        (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
    };
    let valid = Vec::from_iter(recorded("assignment").into_iter().chain(recorded("metadata")).map(bytes));
    let mut accepted = 0;
    for seed in seeds(0..5000) {
        let mut mutator = Mutator::new(seed);
        let (message, other) = (mutator.pick(&valid), mutator.pick(&valid));
        let bytes = mutator.mutated(message, other);
        if let Some(assignment) = Assignment::decode(&bytes) {
            assert!(assignment.encode().len() <= bytes.len());
            assert_eq!(Assignment::decode(&assignment.encode()), Some(assignment));
            accepted += 1;
        }
        if let Some(metadata) = Metadata::decode(&bytes) {
            assert!(metadata.encode().len() <= bytes.len());
            assert_eq!(Metadata::decode(&metadata.encode()), Some(metadata));
            accepted += 1;
        }
    }
    assert!(accepted > 250, "{accepted}");
}

#[test]
fn damaged_configs_are_ignored_or_can_be_written_again_and_replayed_randomized() {
    let mut records = recorded("config");
    records.extend([("task-a-1-0", r#"{"properties":{}}"#), ("commit-a-1", r#"{"tasks":1}"#)]);
    for seed in seeds(0..200) {
        let (mut mutator, mut state) = (Mutator::new(seed), ConfigState::default());
        for offset in 0..50 {
            let (key, value) = damaged(&records, &mut mutator);
            let record = ConfigRecord::decode(&key, value.as_deref());
            if let Some(own) = &record {
                assert_eq!(
                    ConfigRecord::decode(&own.key(), own.value().as_deref().map(str::as_bytes)),
                    record
                );
            }
            state.replay(offset, record);
            assert!(state.jobs().len() <= offset as usize + 1);
            assert!(state.jobs().iter().all(|job| state.version_of(job).is_some()));
        }
    }
}

#[test]
fn damaged_statuses_are_ignored_or_can_be_written_again_randomized() {
    let records = recorded("status");
    for seed in seeds(0..3000) {
        let (key, value) = damaged(&records, &mut Mutator::new(seed));
        let Some(record) = StatusRecord::decode(&key, value.as_deref()) else { continue };
        let again = StatusRecord::decode(&record.key(), record.value().as_deref().map(str::as_bytes));
        assert_eq!(again, Some(record));
    }
}
