//! Sources that are paused or lose their place in the group, and the metrics that end with them.

use std::time::Duration;

use super::harness::*;
use super::lifecycle::{Site, source};
use super::plugins::{journal, note};
use crate::State::*;
use crate::Target;

const NO_COMMITS: &str = "offset.flush.interval.ms=600000";

#[tokio::test]
async fn a_paused_source_is_called_again_and_again() {
    let site = Site::new();
    let mut harness = site.worker("").await;
    harness.start_task(id("staying", 0), &source(""), None);
    harness.expect(&[Running]).await;
    harness.worker.set_target("staying", Target::Paused);
    until("two calls", || journal("staying", "paused").len() >= 2).await;
    harness.worker.set_target("staying", Target::Started);
    harness.expect(&[Paused, Running]).await;
    assert_eq!((journal("staying", "open").len(), journal("staying", "close").len()), (1, 0));
}

#[tokio::test]
async fn a_source_can_be_closed_during_a_pause_and_continues_at_its_offset() {
    let site = Site::new();
    let mut harness = site.worker(NO_COMMITS).await;
    harness.start_task(id("closing", 0), &source("script=closes,block@3"), None);
    noted("closing", "[block@3]").await;
    harness.worker.set_target("closing", Target::Paused);
    note("closing", "release".to_owned());
    harness.expect(&[Running, Paused]).await;
    assert!(
        journal("closing", "").ends_with(&["committed 3", "paused 3", "close", "drop"].map(String::from))
    );
    harness.worker.set_target("closing", Target::Started);
    harness.expect(&[Running]).await;
    assert_eq!(journal("closing", "open"), ["0", "3"]);
}

#[tokio::test]
async fn a_source_is_not_closed_during_a_pause_before_its_offsets_are_stored() {
    let site = Site::new();
    let mut harness = site.worker(NO_COMMITS).await;
    harness.start_task(id("unstored", 0), &source("script=closes,block@3"), None);
    noted("unstored", "[block@3]").await;
    std::fs::remove_dir_all(site.0.path()).unwrap();
    harness.worker.set_target("unstored", Target::Paused);
    note("unstored", "release".to_owned());
    harness.expect(&[Running, Paused]).await;
    assert!(journal("unstored", "paused").is_empty());
    std::fs::create_dir(site.0.path()).unwrap();
    noted("unstored", "close").await;
    assert_eq!(journal("unstored", "committed"), ["3"]);
}

#[tokio::test]
async fn abandoned_tasks_end_without_a_commit() {
    let site = Site::new();
    let harness = site.worker(NO_COMMITS).await;
    harness.start_task(id("lost", 0), &source("script=block@3"), None);
    noted("lost", "[block@3]").await;
    harness.worker.abandon_all();
    note("lost", "release".to_owned());
    harness.worker.stop_all().await;
    noted("lost", "drop").await;
    assert_eq!(
        (harness.offsets("lost", &source("")).await.as_str(), journal("lost", "close").len()),
        ("[]", 0)
    );
}

#[tokio::test]
async fn a_task_that_wakes_after_its_lease_is_not_closed_and_commits_nothing() {
    let site = Site::new();
    let harness = site.worker(&format!("{NO_COMMITS}\ntask.shutdown.graceful.timeout.ms=500")).await;
    harness.start_task(id("frozen", 0), &source("script=block@3"), None);
    noted("frozen", "[block@3]").await;
    harness.worker.set_lease(Duration::ZERO);
    note("frozen", "release".to_owned());
    // A task that is still there at the end of its stop is abandoned.
    harness.worker.stop_all().await;
    noted("frozen", "drop").await;
    assert_eq!(harness.offsets("frozen", &source("")).await, "[]");
    assert!(journal("frozen", "close").is_empty());
}

#[tokio::test]
async fn a_source_commits_shortly_before_the_end_of_its_lease() {
    let site = Site::new();
    let harness = site.worker(NO_COMMITS).await;
    harness.start_task(id("ending", 0), &source("count=3"), None);
    until("a commit", || {
        harness.worker.set_lease(Duration::from_secs(2));
        journal("ending", "committed").contains(&"3".to_owned())
    })
    .await;
}

#[tokio::test]
async fn the_series_of_a_task_are_shown_until_it_ends() {
    let site = Site::new();
    let mut harness = site.worker("").await;
    (0..2).for_each(|task| harness.start_task(id("series", task), &source("count=0\nscript=closes"), None));
    harness.expect(&[Running, Running]).await;
    let (metrics, labels) =
        (harness.worker.metrics(), |task| format!(r#"{{connector="series",task="{task}",table="\"t\""}}"#));
    let family =
        format!("# TYPE first_number gauge\nfirst_number{} 0.5\nfirst_number{} 0.5\n", labels(0), labels(1));
    assert!(metrics.contains(&family), "{metrics}");
    assert!(metrics.contains(&format!("\nexported_kafka_connect_worker_task_count{} 0\n", labels(0))));
    harness.worker.set_target("series", Target::Paused);
    harness.expect(&[Paused, Paused]).await;
    assert!(!harness.worker.metrics().contains("first_number"));
}
