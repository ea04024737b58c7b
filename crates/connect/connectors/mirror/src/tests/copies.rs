//! The records, offsets, settings and ACLs of copies.

use klamm_base::{Uuid, rng};
use klamm_client_core::admin::acls::{
    AclBinding, AclEntry, Operation, PatternType, Permission, ResourcePattern, ResourceType,
};
use klamm_client_core::consumer::{ConsumedRecord, StartAt};
use klamm_connect_api::{Batch, Bytes, Connector, Fields, Metrics, Receipt, Value};

use super::model::{Clusters, partition};
use super::{consumed, settings};
use crate::source::MirrorSource;
use crate::source::copier::{Copier, Shared};
use crate::source::deliveries::{Deliveries, Ends, RecordHandling, SurveyScope};
use crate::source::selection::{Selection, TopicConfig};
use crate::source::syncs::OtherWriters;
use crate::statistics::WINDOW;

fn selection(pairs: &[(&str, &str)]) -> Selection {
    Selection::new(&settings(MirrorSource::SETTINGS, pairs)).expect("valid patterns")
}

fn config(name: &str, value: &str, config_source: i8) -> TopicConfig {
    TopicConfig {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        config_source,
        ..TopicConfig::default()
    }
}

fn changes(selection: &Selection, original: &[TopicConfig], copy: &[TopicConfig]) -> Vec<String> {
    let changes = selection.config_changes(original, copy).expect("simple patterns");
    changes.iter().map(|change| format!("{:?} {}", change.operation, change.name)).collect()
}

#[test]
fn a_hold_of_retention_is_not_copied() {
    let [held, default] =
        [("true", 1), ("false", 5)].map(|(value, source)| config("klamm.retention.hold", value, source));
    assert_eq!(changes(&selection(&[]), &[held], &[default]), [""; 0]);
}

fn copier() -> Copier {
    Copier::new(&selection(&[]).policy, &partition(), 0)
}

/// The state of a task with one partition.
struct Task {
    copier: Copier,
    shared: Shared,
    deliveries: Deliveries,
    metrics: Metrics,
}

impl Task {
    fn new(others: OtherWriters, lag_max: i64) -> Task {
        let (handling, metrics) =
            (RecordHandling { others, is_routed: false, has_syncs: true }, Metrics::default());
        let deliveries = Deliveries::new(&[partition()], &selection(&[]).policy, handling, &metrics);
        let mut task = Task { copier: copier(), shared: Shared::new(lag_max), deliveries, metrics };
        task.syncs(0);
        task
    }

    fn copy(&mut self, records: Vec<ConsumedRecord>) -> Batch {
        let mut batch = Batch::default();
        self.copier.copy(records.into_iter(), &mut self.shared, &mut self.deliveries, &mut batch);
        batch
    }

    /// Copies the records to the offsets from `downstream` on.
    fn write(&mut self, offsets: std::ops::Range<i64>, downstream: i64) {
        let receipt = |(place, token)| Receipt { token, partition: 0, offset: downstream + place as i64 };
        let tracked = self.copy(offsets.map(consumed).collect()).tracked;
        self.deliveries.delivered(&Vec::from_iter(tracked.into_iter().map(receipt)), 0);
    }

    /// The syncs after a survey that finds this end of the original.
    fn syncs(&mut self, end: i64) -> Vec<(i64, i64)> {
        let (survey, ends) =
            (self.deliveries.survey(SurveyScope::NewSyncs), Ends::from([(partition(), (Uuid::ZERO, end))]));
        self.deliveries.complete(survey, Some(&Clusters::new().copies()), &ends);
        self.deliveries
            .take_syncs()
            .iter()
            .map(|sync| (sync.offsets.upstream, sync.offsets.downstream))
            .collect()
    }
}

#[test]
fn a_copy_has_the_partition_time_and_headers_of_its_original() {
    let bytes = |text: &'static str| Bytes::from(text);
    let with_headers = |keys: &[&'static str]| keys.iter().map(|key| (bytes(key), None)).collect();
    let records = vec![
        ConsumedRecord {
            timestamp_ms: 5,
            key: Some(bytes("k")),
            headers: with_headers(&["a", "b"]),
            ..consumed(3)
        },
        ConsumedRecord { value: Some(bytes("v")), headers: with_headers(&["b", "b", "c"]), ..consumed(9) },
    ];
    let batch = Task::new(OtherWriters::Counted, 100).copy(records);
    let [first, second] = &batch.records[..] else { panic!("two records") };
    assert_eq!(
        (&*first.topic, first.partition, first.timestamp_ms, second.timestamp_ms),
        ("A.t", Some(0), Some(5), None)
    );
    assert_eq!([&first.key.value, &first.value.value], [&Value::Bytes(bytes("k")), &Value::Null]);
    assert_eq!([&second.key.value, &second.value.value], [&Value::Null, &Value::Bytes(bytes("v"))]);
    let keys: Vec<&str> = first.headers.iter().chain(&second.headers).map(|header| &*header.key).collect();
    assert_eq!(keys, ["a", "b", "b", "b", "c"]);
    assert_eq!(batch.offsets[0].offset, Some(Fields::default().with("offset", 9)));
}

#[test]
fn the_first_every_few_and_the_newest_record_get_syncs_during_a_backlog() {
    let mut task = Task::new(OtherWriters::Counted, 2);
    for offsets in [0..5, 5..8, 8..9] {
        task.write(offsets.clone(), offsets.start);
    }
    assert_eq!(task.syncs(5000), [(0, 0), (3, 3), (6, 6), (8, 8)]);
    assert_eq!(task.syncs(5000), []);
}

#[test]
fn a_zombie_writes_no_sync_before_it_has_copied_all_that_its_successor_may_have() {
    let mut task = Task::new(OtherWriters::Counted, 10_000);
    task.write(0..100, 0);
    assert_eq!(task.syncs(100), [(0, 0), (99, 99)]);
    task.write(100..101, 5000);
    assert_eq!(task.syncs(5000), []);
    task.write(101..4999, 5001);
    assert_eq!(task.syncs(9000), []);
    task.write(4999..5000, 9899);
    assert_eq!(task.syncs(9000), [(100, 5000), (4998, 9898), (4999, 9899)]);
}

#[test]
fn the_end_of_an_original_that_was_created_again_releases_no_sync() {
    let [old, new] = [1, 2].map(|low| Uuid::from_halves(1, low));
    let mut task = Task::new(OtherWriters::Counted, 100);
    task.copier.is_created_again(old);
    task.write(100..101, 5000);
    let mut released = |id| {
        let survey = task.deliveries.survey(SurveyScope::NewSyncs);
        task.deliveries.complete(
            survey,
            Some(&Clusters::new().copies()),
            &Ends::from([(partition(), (id, 50))]),
        );
        task.deliveries.take_syncs().len()
    };
    assert_eq!([new, old].map(&mut released), [0, 1]);
}

#[test]
fn a_stored_offset_releases_the_syncs_before_filtered_records() {
    let mut task = Task::new(OtherWriters::Hidden, 100);
    task.write(0..5, 7);
    task.copy(vec![consumed(5)]);
    task.deliveries.stored(0, 4, 0);
    assert_eq!(task.syncs(6), []);
    task.deliveries.stored(0, 5, 0);
    assert_eq!(task.syncs(6), [(0, 7), (4, 11)]);
}

#[test]
fn metrics_cover_the_records_without_a_receipt_too() {
    let mut task = Task::new(OtherWriters::Counted, 100);
    let record = |(offset, timestamp_ms)| ConsumedRecord {
        timestamp_ms,
        value: Some("abc".into()),
        ..consumed(offset)
    };
    task.shared.now_ms = 1000;
    let tracked = task.copy(Vec::from([(10, 900), (11, 400), (12, -1), (13, 800)].map(record))).tracked;
    let shown = |task: &mut Task| {
        let meter = &mut task.deliveries.partitions[0].meter;
        meter.end = Some(20);
        meter.publish(WINDOW);
        let samples = task.metrics.samples().into_iter().filter(|sample| !sample.name.ends_with("_rate"));
        Vec::from_iter(samples.map(|sample| sample.value.to_string())).join(" ")
    };
    // Bytes; ages: last, mean, maximum, minimum; records; latencies; lag.
    assert_eq!(shown(&mut task), "12 200 300 600 100 0 0 NaN NaN NaN 10");
    let receipt = |(place, token)| Receipt { token, partition: 0, offset: place as i64 };
    task.deliveries.delivered(&Vec::from_iter(tracked.into_iter().map(receipt)), 1005);
    assert_eq!(shown(&mut task), "12 200 300 600 100 4 205 305 605 105 6");
    let labels = [("source", "A"), ("target", "B"), ("topic", "A.t"), ("partition", "0")];
    let name = "kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_max";
    assert_eq!(task.metrics.value(name, &labels), Some(605.0));
}

#[test]
fn a_stored_offset_reveals_a_new_topic_and_a_truncated_log() {
    let [old, new] = [1, 2].map(|seed| rng::random_uuid(&mut rng::SeededRng::new(seed)));
    let mut first = Task::new(OtherWriters::Counted, 100);
    first.copy(vec![consumed(7)]);
    assert!(!first.copier.is_created_again(old));
    first.copy(vec![ConsumedRecord { leader_epoch: 3, ..consumed(8) }]);
    let batch = first.copy(vec![ConsumedRecord { leader_epoch: 4, ..consumed(9) }]);
    let resumed = || {
        let mut next = copier();
        let start = next.resume(batch.offsets[0].offset.as_ref().expect("an offset"));
        assert_eq!(start, Some(StartAt::Behind { offset: 10, leader_epoch: 4 }));
        next
    };
    let mut next = resumed();
    assert_eq!([old, Uuid::ZERO, new, new].map(|id| next.is_created_again(id)), [false, false, true, false]);
    assert_eq!(next.truncated_from(0), None);
    assert_eq!([10, 9].map(|offset| resumed().truncated_from(offset)), [None, Some(9)]);
    assert_eq!(
        copier().resume(&Fields::default().with("offset", 9)),
        Some(StartAt::Offset(10)),
        "written by Java"
    );
}

#[test]
fn a_copy_gets_the_settings_that_are_neither_excluded_nor_local() {
    let original = [
        config("own", "1", 1),
        config("equal", "1", 1),
        config("of.cluster", "1", 3),
        config("of.file", "1", 4),
        config("default", "1", 5),
        config("removed", "1", 5),
        config("min.insync.replicas", "2", 1),
        TopicConfig { is_sensitive: true, ..config("secret", "1", 1) },
    ];
    let changes = |pairs: &[(&str, &str)], copy: &[TopicConfig]| changes(&selection(pairs), &original, copy);
    assert_eq!(changes(&[], &[]), ["Set own", "Set equal", "Set of.cluster"]);
    let copy = [
        config("own", "2", 1),
        config("equal", "1", 1),
        config("of.cluster", "1", 5),
        config("default", "2", 5),
        config("removed", "2", 1),
    ];
    assert_eq!(changes(&[], &copy), ["Set own", "Set of.cluster", "Delete removed"]);
    let pairs = [("use.defaults.from", "source"), ("config.properties.exclude", "o.*, min.*")];
    assert_eq!(changes(&pairs, &copy), ["Set default", "Set removed"]);
}

#[test]
fn a_copy_keeps_an_own_retention_that_equals_the_default_of_its_original() {
    let original = [config("retention.ms", "30", 5), config("segment.ms", "30", 5)];
    let copy = |value| [config("retention.ms", value, 1), config("segment.ms", value, 1)];
    assert_eq!(changes(&selection(&[]), &original, &copy("30")), ["Delete segment.ms"]);
    assert_eq!(changes(&selection(&[]), &original, &copy("7")), ["Delete retention.ms", "Delete segment.ms"]);
}

#[test]
fn a_tiered_copy_stays_tiered() {
    let topic = |is_tiered, local_ms, origin| {
        [config("remote.storage.enable", is_tiered, origin), config("local.retention.ms", local_ms, origin)]
    };
    let tiered_copy = topic("true", "5", 1);
    for defaults in ["target", "source"] {
        let selection = selection(&[("use.defaults.from", defaults)]);
        for origin in [1, 5] {
            assert_eq!(changes(&selection, &topic("false", "-2", origin), &tiered_copy), [""; 0]);
        }
        assert_eq!(changes(&selection, &topic("true", "9", 1), &tiered_copy), ["Set local.retention.ms"]);
    }
    assert_eq!(changes(&selection(&[]), &topic("false", "-2", 5), &topic("false", "5", 1)).len(), 2);
}

#[test]
fn a_default_that_the_target_does_not_know_is_left_out() {
    let original = [config("known", "1", 5), config("old.default", "1", 5), config("old.own", "1", 1)];
    let mut selection = selection(&[("use.defaults.from", "source")]);
    let expected = ["Set known", "Set old.own"];
    assert_eq!(changes(&selection, &original, &[config("known", "2", 5)]), expected);
    assert_eq!(changes(&selection, &original, &[]).len(), 3);
    let learnt = ["old.default", "old.default", "old.own"]
        .map(|name| selection.learns_unknown_default(&format!("Unknown topic config name: {name}; remedy")));
    assert_eq!(learnt, [true, false, true]);
    assert_eq!(changes(&selection, &original, &[]), expected);
}

#[test]
fn a_copy_accepts_the_timestamps_that_its_original_has_accepted() {
    let original = ["before", "after"].map(|side| TopicConfig {
        name: format!("message.timestamp.{side}.max.ms"),
        value: Some("86400000".to_owned()),
        config_source: 1,
        ..TopicConfig::default()
    });
    let values = |pairs: &[(&str, &str)], copy: &[TopicConfig]| -> Vec<String> {
        let changes = selection(pairs).config_changes(&original, copy).expect("simple patterns");
        changes.into_iter().filter_map(|change| change.value).collect()
    };
    assert_eq!(values(&[], &[]), ["9223372036854775807", "86400000"]);
    assert_eq!(values(&[], &original), ["9223372036854775807"]);
    assert_eq!(values(&[("config.properties.exclude", "other")], &[]), ["86400000"; 2]);
    let appended = [("config.properties.exclude", "log.message.timestamp.before.max.ms, other")];
    assert_eq!(values(&appended, &[]), values(&[], &[]));
}

#[test]
fn acls_of_copies_do_not_allow_writing() {
    let remote = |name: &str, pattern_type, permission, operation| {
        let pattern =
            ResourcePattern { resource_type: ResourceType::Topic, name: name.to_owned(), pattern_type };
        let entry = AclEntry { principal: "User:a".to_owned(), host: "*".to_owned(), operation, permission };
        let acl = selection(&[]).remote_acl(AclBinding { pattern, entry }).expect("simple patterns");
        acl.map(|acl| (acl.pattern.name, acl.entry.operation))
    };
    let (literal, allow, deny) = (PatternType::Literal, Permission::Allow, Permission::Deny);
    assert_eq!(remote("t", literal, allow, Operation::All), Some(("A.t".to_owned(), Operation::Read)));
    assert_eq!(remote("t", literal, deny, Operation::All), Some(("A.t".to_owned(), Operation::All)));
    assert_eq!(remote("t", literal, deny, Operation::Write), Some(("A.t".to_owned(), Operation::Write)));
    assert_eq!(remote("t", literal, allow, Operation::Write), None);
    assert_eq!(remote("t", PatternType::Prefixed, allow, Operation::Read), None);
    assert_eq!(remote("B.t", literal, allow, Operation::Read), None);
}

#[test]
fn a_copy_in_kafka_gets_all_settings_but_those_of_klamm() {
    let original = ["cleanup.policy", "klamm.durability"].map(|name| TopicConfig {
        name: name.to_owned(),
        value: Some("x".to_owned()),
        config_source: 1,
        ..TopicConfig::default()
    });
    let mut selection = selection(&[]);
    assert!(!selection.learns_from("Invalid value x for configuration klamm.durability"));
    assert_eq!(selection.config_changes(&original, &[]).expect("simple patterns").len(), 2);
    let refusal = "Unknown topic config name: klamm.durability";
    assert_eq!([selection.learns_from(refusal), selection.learns_from(refusal)], [true, false]);
    let changes = selection.config_changes(&original, &[]).expect("simple patterns");
    assert_eq!(Vec::from_iter(changes.into_iter().map(|change| change.name)), ["cleanup.policy"]);
}

#[test]
fn older_names_of_filters_and_policies_apply() {
    let copied =
        |pairs: &[(&str, &str)]| ["a", "b", "c"].map(|topic| selection(pairs).copies(topic) == Ok(true));
    assert_eq!(copied(&[("topics.blacklist", "a")]), [false, true, true]);
    assert_eq!(copied(&[("topics.blacklist", "a"), ("topics.exclude", "b")]), [false, false, true]);
    let policy = ("replication.policy.class", "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy");
    assert_eq!(selection(&[policy]).policy.remote_topic("t"), "t");
}

#[test]
fn a_copy_that_was_created_again_is_noticed_after_a_restart() {
    let [old, new] = [1, 2].map(|low| Uuid::from_halves(1, low));
    let mut task = Task::new(OtherWriters::Counted, 100);
    assert!(!task.copier.has_new_copy(old));
    let stored = task.copy(vec![consumed(5)]).offsets.remove(0).offset.expect("an offset");
    for (id, is_new) in [(old, false), (new, true)] {
        let mut restarted = copier();
        restarted.resume(&stored);
        assert_eq!([restarted.has_new_copy(id), restarted.has_new_copy(id)], [is_new, false]);
    }
}
