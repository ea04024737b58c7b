//! Whole configurations that Kafka 4.4.0 accepts or refuses, with its messages.

use klamm_config::Properties;
use klamm_settings::{Settings, SettingsFindings};

const CASES: &str = include_str!("../data/kafka-4.4.0-rules.tsv");

/// Intended differences: the case and Klamm's result.
const DELIBERATE: &[(&str, &str)] = &[
    (
        "log.cleaner.threads=0",
        "! requirement failed: log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.",
    ),
    ("create.topic.policy.class.name=foo.Bar", "="),
    // Kafka formats the root directory, and writes the log into the working directory.
    (
        "metadata.log.dir=",
        "! metadata.log.dir is empty. Remove the line to use the first of log.dirs, or set the directory that contains \
         __cluster_metadata-0.",
    ),
    (
        "listeners=PLAINTEXT://:99999,CONTROLLER://:9093",
        "! Error creating broker listeners from '[PLAINTEXT://:99999, CONTROLLER://:9093]': port out of range in PLAINTEXT://:99999",
    ),
    (
        "listeners=PLAINTEXT://:-1,CONTROLLER://:9093",
        "! Error creating broker listeners from '[PLAINTEXT://:-1, CONTROLLER://:9093]': port out of range in PLAINTEXT://:-1",
    ),
    // Hexadecimal floats are not supported.
    (
        "log.cleaner.min.cleanable.ratio=0x1p-1",
        "! Invalid value 0x1p-1 for configuration log.cleaner.min.cleanable.ratio: Not a number of type DOUBLE",
    ),
];

fn properties_of(case: &str) -> Properties {
    let base = [
        ("process.roles", "broker,controller"),
        ("node.id", "1"),
        ("controller.quorum.voters", "1@localhost:9093"),
        ("controller.listener.names", "CONTROLLER"),
        ("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093"),
    ];
    let mut properties: Properties = base.map(|(name, value)| (name.to_string(), value.to_string())).into();
    for pair in case.split(";;") {
        match (pair.strip_prefix('-'), pair.split_once('=')) {
            (Some(name), _) => drop(properties.remove(name)),
            (None, Some((name, value))) => drop(properties.insert(name.to_string(), value.to_string())),
            (None, None) => panic!("{case}"),
        }
    }
    properties
}

#[test]
fn every_configuration_is_accepted_or_refused_as_by_kafka() {
    let mut different = Vec::new();
    let mut deliberate = 0;
    for line in CASES.lines() {
        let (case, outcome) = line.split_once('\t').expect("case and outcome");
        let expected = match DELIBERATE.iter().find(|(named, _)| *named == case) {
            Some((_, result)) => {
                deliberate += 1;
                result.to_string()
            }
            None => outcome.to_string(),
        };
        let ours = match Settings::for_tool(&properties_of(case)) {
            Ok(_) => "=".to_string(),
            Err(fault) => format!("! {}", fault.java_message()),
        };
        if ours != expected {
            different.push(format!("{case}\n  klamm {ours}\n  kafka {expected}"));
        }
    }
    assert!(different.is_empty(), "{} differ:\n{}", different.len(), different.join("\n"));
    assert_eq!(deliberate, DELIBERATE.len(), "a deliberate difference is no longer among the cases");
}

/// The findings of a configuration contain the reason why a start fails, and none if it succeeds.
#[test]
fn the_findings_agree_with_a_start() {
    for (case, _) in CASES.lines().filter_map(|line| line.split_once('\t')) {
        let properties = properties_of(case);
        let refused = SettingsFindings::of(&properties, &[]).refused;
        assert_eq!(refused.first(), Settings::from_properties(&properties, &[]).err().as_ref(), "{case}");
    }
}
