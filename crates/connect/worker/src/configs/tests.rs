//! Tests of the config topic's records and of their replay.

use klamm_base::rng::{Rng, SeededRng};
use klamm_connect_api::Properties;
use klamm_testing::random::seeds;

use super::record::ConfigRecord::{self, Commit, Connector, Fenced, Target, Task};
use super::state::ConfigState;
use crate::job::Job;
use crate::options::TargetState;

fn config(value: impl ToString) -> Properties {
    Properties::from([("v".to_owned(), value.to_string())])
}

fn name() -> String {
    "a-1".to_owned()
}

fn task(number: u32, config: Properties) -> ConfigRecord {
    Task { connector: name(), task: number, config }
}

fn append(state: &mut ConfigState, records: impl IntoIterator<Item = ConfigRecord>) {
    records.into_iter().for_each(|record| state.replay(state.version.max(0), Some(record)));
}

#[test]
fn tasks_take_effect_with_their_commit() {
    let mut state = ConfigState::default();
    append(&mut state, [Connector(name(), Some(config(1))), task(0, config(2))]);
    assert_eq!((state.jobs().len(), state.jobs_version), (1, 1));
    append(&mut state, [Commit(name(), 1)]);
    assert_eq!((state.version_of(&Job::task("a-1", 0)), state.jobs_version), (Some(3), 3));
    assert!(state.connectors["a-1"].has_tasks(&[config(2)]));

    // Equal tasks must be committed again after an equal configuration too, since compaction removes the
    // earlier one.
    append(&mut state, [Connector(name(), Some(config(1)))]);
    assert!(!state.connectors["a-1"].has_tasks(&[config(2)]));
    append(&mut state, [Connector(name(), Some(config(3)))]);
    assert!(!state.connectors["a-1"].has_tasks(&[config(2)]));
    assert_eq!((state.version_of(&Job::connector("a-1")), state.jobs_version), (Some(5), 3));
}

#[test]
fn incomplete_tasks_do_not_run_and_are_planned_again() {
    let mut state = ConfigState::default();
    let records = [Connector(name(), Some(config(1))), task(1, config(1)), Commit(name(), 2)];
    append(&mut state, records);
    assert_eq!((state.jobs().len(), state.connectors["a-1"].task_count), (1, 2));
    assert!(!state.connectors["a-1"].has_tasks(&[]));
    append(&mut state, ConfigRecord::tasks("a-1", &[config(2), config(3)]));
    assert_eq!(state.connectors["a-1"].tasks, [config(2), config(3)]);
}

#[test]
fn a_new_connector_with_an_old_name_inherits_only_the_producers() {
    let mut state = ConfigState::default();
    append(&mut state, [Target(name(), Some(TargetState::Paused)), Connector(name(), Some(config(1)))]);
    append(&mut state, ConfigRecord::tasks("a-1", &[config(1), config(1)]));
    assert_eq!((state.target("a-1"), state.producers_to_fence("a-1")), (TargetState::Paused, Some(0)));
    append(&mut state, [Fenced(name(), 2)]);
    assert_eq!(state.producers_to_fence("a-1"), None);

    append(&mut state, [Connector(name(), None), Target(name(), None), Connector(name(), Some(config(1)))]);
    assert_eq!((state.target("a-1"), state.jobs().len()), (TargetState::Started, 1));
    append(&mut state, ConfigRecord::tasks("a-1", &[config(1)]));
    assert_eq!(state.producers_to_fence("a-1"), Some(2));
    append(&mut state, [Fenced(name(), 1)]);
    append(&mut state, ConfigRecord::tasks("a-1", &[config(2)]));
    assert_eq!(state.producers_to_fence("a-1"), Some(0));
}

#[test]
fn malformed_records_are_ignored() {
    let malformed = [
        ("commit-a", r#"{"tasks":-1}"#),
        ("task-a", r#"{"properties":{}}"#),
        ("connector-a", "{"),
        ("other", "{}"),
    ];
    for (key, value) in malformed {
        assert_eq!(ConfigRecord::decode(key, Some(value.as_bytes())), None, "{key}");
    }
    let old = ConfigRecord::decode("target-state-a-1", Some(br#"{"state":"PAUSED"}"#));
    assert_eq!(old, Some(Target(name(), Some(TargetState::Paused))));
}

/// What leaders write, some of which crash before a commit.
fn history(rng: &mut SeededRng) -> Vec<ConfigRecord> {
    let mut records = Vec::new();
    for step in 0..rng.below(40) {
        let name = format!("c{}", rng.below(2));
        let tasks = ConfigRecord::tasks(&name, &vec![config(step); rng.below(4) as usize]);
        match rng.below(8) {
            0 => records.extend([Connector(name.clone(), None), Target(name, None)]),
            1 | 2 => records.push(Connector(name, Some(config(step)))),
            3 => records.push(Target(name, Some(TargetState::Paused))),
            4 => records.extend_from_slice(&tasks[..tasks.len() - 1]),
            _ => records.extend(tasks),
        }
    }
    records
}

#[test]
fn compaction_keeps_the_connectors_and_never_mixes_tasks_randomized() {
    for seed in seeds(0..500) {
        let mut rng = SeededRng::new(seed);
        let records = history(&mut rng);
        let cleaned = &records[..rng.below(records.len() as u64 + 1) as usize];
        let (mut whole, mut compacted) = (ConfigState::default(), ConfigState::default());
        for (offset, record) in records.iter().enumerate() {
            let decoded = ConfigRecord::decode(&record.key(), record.value().as_deref().map(str::as_bytes));
            assert_eq!(decoded.as_ref(), Some(record));
            whole.replay(offset as i64, decoded.clone());
            if cleaned.iter().skip(offset + 1).all(|later| later.key() != record.key()) {
                compacted.replay(offset as i64, decoded);
            }
        }
        assert_eq!(whole.version, compacted.version);
        assert!(whole.connectors.keys().eq(compacted.connectors.keys()));
        for (name, connector) in &compacted.connectors {
            let original = &whole.connectors[name];
            assert_eq!((&connector.config, compacted.target(name)), (&original.config, whole.target(name)));
            assert!(connector.tasks.is_empty() || connector.tasks == original.tasks);
            // Tasks that were lost or are outdated are planned again.
            assert!(!connector.has_tasks(&connector.tasks) || original.has_tasks(&connector.tasks));
        }
    }
}
