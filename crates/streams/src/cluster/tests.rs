//! Tests of what a survey concludes from the topics that exist.

use klamm_base::Uuid;
use klamm_streams_task::{Application, Options};

use super::survey::Survey;
use super::topics::TopicFacts;
use crate::{Builder, Topic};

/// Counts `in` by value, and writes `out`.
fn survey(existing: &[(&str, i32)]) -> (Application, Survey) {
    let app = Builder::new();
    app.stream(&Topic::<(), String>::new("in")).key_by(Clone::clone).count("counts").to(&Topic::new("out"));
    let application = Application::new("app", app.build().unwrap().plan, Options::default());
    let facts = application.topics.iter().map(|name| {
        let &(_, partitions) = existing.iter().find(|it| *it.0 == **name)?;
        Some(TopicFacts {
            partitions,
            id: Uuid::ZERO,
            delete_retention_ms: None,
            retention_ms: None,
            batch_bytes_max: None,
        })
    });
    let survey = Survey::of_topics(&application, facts.collect());
    (application, survey)
}

#[test]
fn internal_topics_get_the_partitions_of_the_input() {
    let (application, survey) = survey(&[("in", 3), ("out", 7)]);
    let counts: Vec<_> = survey.missing_internal(&application).map(|topic| survey.counts[topic.0]).collect();
    assert_eq!((counts, survey.problems), (vec![Some(3), Some(3)], vec![]));
}

#[test]
fn missing_topics_and_added_partitions_are_named() {
    assert_eq!(
        survey(&[]).1.problems,
        ["the input topic in does not exist", "the output topic out does not exist"]
    );
    let problems = survey(&[("in", 4), ("out", 1), ("app-counts-changelog", 3)]).1.problems;
    assert!(
        matches!(&problems[..], [only] if only.contains("app-counts-changelog has 3 partitions")),
        "{problems:?}"
    );
}

#[test]
fn each_unclaimed_changelog_must_be_confirmed() {
    let unclaimed = ["app-a-changelog".to_owned(), "app-b-changelog".to_owned()];
    for confirmed in 0..=2 {
        let (application, mut survey) = survey(&[("in", 1), ("out", 1)]);
        survey.unclaimed = unclaimed.to_vec();
        survey.check_state(&application, &unclaimed[..confirmed]);
        assert_eq!(survey.problems.is_empty(), confirmed == 2);
    }
}

#[test]
fn a_changelog_that_deletes_state_is_named() {
    let (application, mut survey) = survey(&[("in", 1), ("out", 1), ("app-counts-changelog", 1)]);
    survey.check_retention(&application);
    assert_eq!(survey.warnings, [""; 0]);
    survey.facts.iter_mut().flatten().for_each(|facts| facts.retention_ms = Some(1000));
    survey.check_retention(&application);
    assert!(matches!(&survey.warnings[..], [only] if only.starts_with("app-counts-changelog deletes")));
}
