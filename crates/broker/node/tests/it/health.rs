//! Failures appear in the node's health and its log, and end when the advice is followed. Failures between nodes are in
//! the suite `interop/operations/health`.

use std::path::Path;

use klamm_base::ErrorCode;
use klamm_base::calendar::DAY_MS;
use klamm_log::Disk;
use klamm_node::{GRACE_MS, Inspector, Severity};
use klamm_records::{BatchBuilder, BatchOptions, Scratch};
use klamm_sim::machine::DIR;
use klamm_sim::requests::produce;
use klamm_sim::{Client, Script, SimNode};
use klamm_wire::health::FailureReport;
use klamm_wire::{
    ApiKey, DescribeClusterRequest, DescribeClusterResponse, FindCoordinatorRequest, FindCoordinatorResponse,
};

use crate::configs::{BROKER, TOPIC, alter};

/// What a tool gets after inspections for `ms`: each failure as `function: cause`, without notices.
pub fn failures_after(sim: &mut SimNode, ms: i64) -> Vec<String> {
    let mut inspector = Inspector::new(sim.node().clone());
    inspector.inspect(sim.now);
    for _ in 0..ms / 1_000 {
        sim.advance(1_000);
        sim.background();
        inspector.inspect(sim.now);
    }
    let request = DescribeClusterRequest { klamm_health: true, ..Default::default() };
    let response: DescribeClusterResponse = Client::new(sim).call(sim, ApiKey::DescribeCluster, 2, &request);
    let mut found = Vec::new();
    for function in &response.klamm_health[0].functions {
        let failures = function.failures.iter().filter(|it| it.level != FailureReport::NOTICE);
        found.extend(failures.map(|it| format!("{}: {}", function.name, it.cause)));
    }
    found
}

#[track_caller]
pub fn assert_fails(sim: &mut SimNode, ms: i64, beginning: &str) {
    let found = failures_after(sim, ms);
    assert!(found.iter().any(|it| it.starts_with(beginning)), "{found:?}");
}

#[track_caller]
pub fn assert_healthy(sim: &mut SimNode) {
    assert_eq!(failures_after(sim, 0), Vec::<String>::new());
}

fn set(sim: &mut SimNode, kind: i8, resource: &str, name: &str, value: Option<&str>) {
    assert_eq!(alter(sim, &mut Client::new(sim), kind, resource, name, value), ErrorCode::None);
}

fn restart_with(sim: &mut SimNode, settings: &[(&str, &str)]) {
    sim.stop();
    sim.set_overrides(settings);
    sim.start().unwrap();
}

fn warnings(sim: &SimNode) -> Vec<String> {
    let events = sim.node().take_log_events().into_iter();
    events.filter(|it| it.severity() != Severity::Info).map(|it| it.to_string()).collect()
}

fn produce_at(script: &mut Script, timestamp_ms: i64) {
    let mut batch = BatchBuilder::new(BatchOptions::default());
    batch.append(timestamp_ms, Some(b"k"), Some(b"v"), &[]).unwrap();
    let response = script.produce(&produce("t", &[(0, batch.build(&mut Scratch::new()))]));
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
}

#[test]
fn a_healthy_node_stays_silent() {
    let mut script = Script::with_configs("t", 2, &[("cleanup.policy", "compact,delete")]);
    produce_at(&mut script, 1);
    assert_eq!(failures_after(&mut script.sim, 600_000), Vec::<String>::new());
    assert_eq!(warnings(&script.sim), Vec::<String>::new());
}

#[test]
fn a_minimum_that_is_added_to_the_file_later_is_reported_until_it_is_stored() {
    let sim = &mut SimNode::started(1, &[]);
    restart_with(sim, &[("min.insync.replicas", "2")]);
    assert_fails(sim, 0, "settings: min.insync.replicas=2 in the node's file has no effect");
    assert!(warnings(sim)[0].contains("`klamm config set broker default min.insync.replicas=2`"));
    set(sim, BROKER, "", "min.insync.replicas", Some("2"));
    assert_healthy(sim);
}

#[test]
fn a_stored_setting_that_conflicts_with_the_edited_file_is_reported_until_it_is_removed() {
    let sim = &mut SimNode::started(1, &[]);
    set(sim, BROKER, "1", "log.cleaner.threads", Some("2"));
    restart_with(sim, &[("log.cleaner.dedupe.buffer.size", "2000000")]);
    assert_fails(sim, 0, "settings: ignored a stored setting: log.cleaner.threads conflicts");
    set(sim, BROKER, "1", "log.cleaner.threads", None);
    assert_healthy(sim);
}

#[test]
fn expired_records_are_reported_until_the_retention_is_raised_or_no_more_arrive() {
    let script = &mut Script::with_topic("t", 1);
    let now_ms = script.sim.now.wall_ms;
    [-1, now_ms - 6 * DAY_MS].into_iter().for_each(|timestamp_ms| produce_at(script, timestamp_ms));
    assert_healthy(&mut script.sim);

    produce_at(script, now_ms - 8 * DAY_MS);
    assert_fails(&mut script.sim, 0, "retention: topic t has received records that were already older");
    set(&mut script.sim, TOPIC, "t", "retention.ms", Some(&(9 * DAY_MS).to_string()));
    assert_healthy(&mut script.sim);

    produce_at(script, now_ms / 1_000);
    assert_fails(&mut script.sim, 14 * 60_000, "retention: topic t ");
    assert!(failures_after(&mut script.sim, 2 * 60_000).is_empty());
}

#[test]
fn a_backup_that_cannot_begin_is_reported_before_its_first_round() {
    let store = klamm_sim::store::PLAIN;
    let sim = &mut SimNode::started(1, &[store, &[("klamm.remote.backup.topics", "all")]].concat());
    assert_healthy(sim);
    assert_fails(sim, GRACE_MS, "backup: nothing is saved, because __remote_log_metadata cannot be created");
}

#[test]
fn an_only_replica_whose_files_are_deleted_is_reported() {
    let script = &mut Script::with_topic("t", 1);
    let now_ms = script.sim.now.wall_ms;
    (0..3).for_each(|_| produce_at(script, now_ms));
    let sim = &mut script.sim;
    restart_with(sim, &[]);
    assert_eq!(warnings(sim), Vec::<String>::new());
    sim.stop();
    sim.machine.disk.remove_file(&Path::new(DIR).join("t-0/00000000000000000000.log")).unwrap();
    sim.start().unwrap();
    let lines = warnings(sim);
    assert!(
        lines.iter().any(|it| it.starts_with("t-0 has lost the offsets 0 to 2 of its only")),
        "{lines:?}"
    );
}

#[test]
fn a_backup_without_a_store_is_reported() {
    for setting in
        [("klamm.remote.backup.topics", "all"), ("klamm.remote.backup.secret", "the-secret-of-this-test")]
    {
        let sim = &mut SimNode::started(1, &[setting]);
        assert_fails(sim, 0, "backup: this broker saves nothing");
        restart_with(sim, &[setting, ("klamm.remote.backup.interval.ms", "0")]);
        assert_healthy(sim);
    }
}

#[test]
fn an_internal_topic_with_too_many_replicas_is_reported_when_a_client_needs_it() {
    let sim = &mut SimNode::started(1, &[("offsets.topic.replication.factor", "3")]);
    assert!(failures_after(sim, GRACE_MS).is_empty());
    let request = FindCoordinatorRequest { key: "g".into(), ..Default::default() };
    let _: FindCoordinatorResponse = Client::new(sim).call(sim, ApiKey::FindCoordinator, 3, &request);
    assert_fails(sim, GRACE_MS + 2_000, "internal_topics: topic __consumer_offsets is not created");
}
