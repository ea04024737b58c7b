//! The group's protocol, the records of both topics and the signatures equal those that Java's classes have written.

use serde_json::Value;

use crate::configs::{ConfigRecord, Restart};
use crate::group::{Assignment, Metadata};
use crate::job::Job;
use crate::signature::Algorithm;
use crate::statuses::StatusRecord;

/// The names and values of one kind.
fn recorded(kind: &str) -> Vec<(&'static str, &'static str)> {
    include_str!("java.txt")
        .lines()
        .filter_map(|line| line.strip_prefix(kind)?.trim_start().split_once(' '))
        .collect()
}

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

fn json(text: &str) -> Value {
    serde_json::from_str(text).unwrap()
}

#[test]
fn assignments_and_metadata_have_javas_bytes() {
    let base = Assignment {
        leader_id: "m".into(),
        leader_url: "http://l:1/".into(),
        config_version: 7,
        ..Assignment::default()
    };
    let assigned =
        [Job::connector("a-1"), Job::task("a-1", 0), Job::task("a-1", 2), Job::connector("ä")].into();
    let full = Assignment { assigned, revoked: [Job::task("b", 1)].into(), delay_ms: 500, ..base.clone() };
    let java = recorded("assignment");
    for (index, assignment) in [full.clone(), Assignment { has_failed: true, ..base }].into_iter().enumerate()
    {
        assert_eq!(assignment.encode(), bytes(java[index].1));
        assert_eq!(Assignment::decode(&bytes(java[index].1)), Some(assignment));
    }
    let java = recorded("metadata");
    for (index, (config_version, current)) in [(-1, None), (9, Some(full))].into_iter().enumerate() {
        let (metadata, java) =
            (Metadata { url: "http://w:2/".into(), config_version, current }, bytes(java[index].1));
        assert_eq!(metadata.encode(), java);
        assert_eq!(Metadata::decode(&java), Some(metadata));
        assert!((0..java.len()).all(|length| Metadata::decode(&java[..length]).is_none()));
    }
}

#[test]
fn records_are_written_as_they_were_read() {
    let (configs, statuses) = (recorded("config"), recorded("status"));
    assert_eq!((configs.len(), statuses.len()), (8, 3));
    let mut records = Vec::new();
    for (key, value) in configs {
        let record = ConfigRecord::decode(key, Some(value.as_bytes())).unwrap();
        assert_eq!((&*record.key(), json(&record.value().unwrap())), (key, json(value)));
        records.push(record);
    }
    assert!(records.contains(&ConfigRecord::Restart(
        "a-1".into(),
        Restart { includes_tasks: true, is_only_failed: false }
    )));
    for (key, value) in statuses {
        let record = StatusRecord::decode(key, Some(value.as_bytes())).unwrap();
        assert_eq!((&*record.key(), json(&record.value().unwrap())), (key, json(value)));
    }
}

#[test]
fn signatures_and_sizes_of_keys_are_javas() {
    assert_eq!(recorded("signature").len(), 4);
    for (name, expected) in recorded("signature") {
        let algorithm = Algorithm::named(name).unwrap();
        let signature = algorithm.sign(&[1, 2, 3], b"[]");
        assert_eq!(format!("{}:{signature}", algorithm.key_bytes()), expected);
        assert!(
            algorithm.verifies(&[1, 2, 3], b"[]", &signature)
                && !algorithm.verifies(&[1, 2, 4], b"[]", &signature)
        );
    }
}
