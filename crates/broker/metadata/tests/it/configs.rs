//! IncrementalAlterConfigs and AlterConfigs: records, answers, and what holds after any sequence of them. The
//! messages of refusals are held against Kafka's by the suite `interop/protocol/configs`.

use klamm_base::ErrorCode;
use klamm_metadata::TopicRights;
use klamm_metadata::records::ConfigRecord;
use klamm_metadata::{Decision, LogBatch, MetadataRecord, VersionedRecord};
use klamm_wire::create_topics::CreatableTopic;
use klamm_wire::{
    AlterConfigsRequest, CreateTopicsRequest, IncrementalAlterConfigsRequest, alter_configs,
    incremental_alter_configs,
};
use proptest::prelude::*;

use crate::cluster::Cluster;

const TOPIC: i8 = 2;
const BROKER: i8 = 4;
const METRICS: i8 = 16;
const GROUP: i8 = 32;

const SET: i8 = 0;
const DELETE: i8 = 1;
const APPEND: i8 = 2;
const SUBTRACT: i8 = 3;

fn with_topic() -> Cluster {
    let mut cluster = Cluster::working(&[]);
    let topic = CreatableTopic {
        name: "t".to_owned(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
    let decision = cluster.controller.create_topics(&TopicRights::ALL, &request, &mut cluster.rng);
    cluster.apply(decision.expect("accepted"));
    cluster
}

type Op<'a> = (&'a str, i8, Option<&'a str>);

fn resource(kind: i8, name: &str, ops: &[Op<'_>]) -> incremental_alter_configs::AlterConfigsResource {
    let config = |&(name, config_operation, value): &Op<'_>| incremental_alter_configs::AlterableConfig {
        name: name.to_owned(),
        config_operation,
        value: value.map(str::to_owned),
    };
    incremental_alter_configs::AlterConfigsResource {
        resource_type: kind,
        resource_name: name.to_owned(),
        configs: ops.iter().map(config).collect(),
    }
}

/// Code and message of each response, and the records as `name=value`.
type Outcome = (Vec<(i16, Option<String>)>, Vec<String>);

fn alter(cluster: &mut Cluster, resources: Vec<incremental_alter_configs::AlterConfigsResource>) -> Outcome {
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let decision = cluster.controller.incremental_alter_configs(&request, true).expect("decided");
    let lines = short(&decision.records);
    let (response, _) = cluster.apply(decision);
    (response.responses.into_iter().map(|r| (r.error_code, r.error_message)).collect(), lines)
}

fn alter_one(cluster: &mut Cluster, kind: i8, name: &str, ops: &[Op<'_>]) -> Outcome {
    alter(cluster, vec![resource(kind, name, ops)])
}

/// What one resource's change led to, if it was taken.
fn taken(cluster: &mut Cluster, kind: i8, name: &str, ops: &[Op<'_>]) -> Vec<String> {
    let (responses, records) = alter_one(cluster, kind, name, ops);
    assert_eq!(responses, [(0, None)], "{ops:?}");
    records
}

/// The message of a refusal, which leaves no record.
fn refused(cluster: &mut Cluster, kind: i8, name: &str, ops: &[Op<'_>]) -> (ErrorCode, String) {
    let (responses, records) = alter_one(cluster, kind, name, ops);
    assert_eq!(records, [""; 0], "{ops:?}");
    let (code, message) = responses.into_iter().next().expect("one answer");
    (ErrorCode::from_code(code), message.expect("a message"))
}

fn short(records: &[VersionedRecord]) -> Vec<String> {
    let line = |record: &VersionedRecord| match &record.record {
        MetadataRecord::Config(config) => {
            format!("{}={}", config.name, config.value.as_deref().unwrap_or("-"))
        }
        other => format!("{other:?}").split([' ', '(']).next().unwrap_or_default().to_owned(),
    };
    records.iter().map(line).collect()
}

#[test]
fn values_are_set_extended_shortened_and_deleted() {
    let mut cluster = with_topic();
    let mut change = |ops: &[Op<'_>]| taken(&mut cluster, TOPIC, "t", ops);
    assert_eq!(
        change(&[("retention.ms", SET, Some("5")), ("cleanup.policy", APPEND, Some("compact"))]),
        ["cleanup.policy=delete,compact", "retention.ms=5"],
        "an unset list begins with the default"
    );
    assert_eq!(change(&[("retention.ms", SET, Some("5"))]), [""; 0], "nothing new");
    assert_eq!(change(&[("cleanup.policy", APPEND, Some("compact,delete"))]), [""; 0], "both are there");
    assert_eq!(change(&[("cleanup.policy", SUBTRACT, Some("delete,x"))]), ["cleanup.policy=compact"]);
    assert_eq!(change(&[("retention.ms", DELETE, None), ("flush.ms", DELETE, None)]), ["retention.ms=-"]);
    assert_eq!(change(&[("cleanup.policy", SET, None)]), ["cleanup.policy=-"], "no value is a deletion");
    assert!(cluster.image().configs.topic("t").is_empty());
}

#[test]
fn brokers_are_told_again_what_they_know() {
    let mut cluster = with_topic();
    for _ in 0..2 {
        let ops = [("ssl.keystore.location", SET, Some("/store"))];
        assert_eq!(taken(&mut cluster, BROKER, "1", &ops), ["ssl.keystore.location=/store"]);
    }
    let ops = [("log.segment.bytes", SET, Some("2000000"))];
    taken(&mut cluster, BROKER, "", &ops);
    assert_eq!(cluster.controller.settings().topic_defaults.segment_bytes, 2_000_000, "counts at once");
    taken(&mut cluster, BROKER, "", &[("log.segment.bytes", DELETE, None)]);
    assert_eq!(cluster.controller.settings().topic_defaults.segment_bytes, 1 << 30);
}

#[test]
fn a_partition_without_a_leader_keeps_its_eligible_replicas_under_a_new_minimum() {
    for (resource_type, name) in [(TOPIC, "t"), (BROKER, "")] {
        let mut cluster = Cluster::working(&[]);
        (2..=3).for_each(|id| cluster.start_broker(id));
        cluster.create_partition(&[2, 3], &[("min.insync.replicas", "2")]);
        let candidates = |cluster: &Cluster| {
            let partition = cluster.image().topics.by_name("t").unwrap().partition(0).unwrap().clone();
            (partition.leader, partition.elr.clone(), partition.last_known_elr.clone())
        };
        // All sessions end.
        for _ in 0..100 {
            cluster.after_ms(200);
            cluster.advance();
        }
        let before = candidates(&cluster);
        assert_eq!((before.0, before.1.len()), (-1, 2));
        let minimum = if name.is_empty() { "3" } else { "1" };
        let lines = taken(&mut cluster, resource_type, name, &[("min.insync.replicas", SET, Some(minimum))]);
        assert!(lines.contains(&"ClearElr".to_owned()), "{lines:?}");
        assert_eq!(candidates(&cluster), before);
    }
}

#[test]
fn a_new_minimum_is_accepted_with_more_partitions_without_a_leader_than_fit_into_a_batch() {
    let mut cluster = Cluster::working(&[]);
    for name in ["a", "b"] {
        let topic = CreatableTopic {
            name: name.to_owned(),
            num_partitions: 5_100,
            replication_factor: 1,
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic], ..CreateTopicsRequest::default() };
        let decision = cluster.controller.create_topics(&TopicRights::ALL, &request, &mut cluster.rng);
        cluster.apply(decision.expect("accepted"));
    }
    // All sessions end.
    for _ in 0..100 {
        cluster.after_ms(200);
        cluster.advance();
    }
    let lines = taken(&mut cluster, BROKER, "", &[("min.insync.replicas", SET, Some("3"))]);
    assert_eq!(lines.len(), 10_000);
    assert!(lines.contains(&"ClearElr".to_owned()));
}

#[test]
fn a_new_minimum_in_sync_makes_eligibility_worthless() {
    let mut cluster = with_topic();
    let minimum = |value| [("min.insync.replicas", SET, value)];
    assert_eq!(
        taken(&mut cluster, TOPIC, "t", &minimum(Some("2"))),
        ["min.insync.replicas=2", "ClearElr"],
        "of one topic"
    );
    assert_eq!(taken(&mut cluster, BROKER, "", &minimum(Some("2"))), ["min.insync.replicas=2", "ClearElr"]);
    let (code, message) = refused(&mut cluster, BROKER, "1", &minimum(Some("1")));
    assert_eq!(code, ErrorCode::InvalidConfig);
    assert_eq!(message, "Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
    let (_, message) = refused(&mut cluster, BROKER, "", &[("min.insync.replicas", DELETE, None)]);
    assert_eq!(message, "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
}

#[test]
fn a_resource_is_changed_as_a_whole_or_not_at_all() {
    let mut cluster = with_topic();
    let (responses, records) = alter(
        &mut cluster,
        vec![
            resource(TOPIC, "t", &[("flush.ms", SET, Some("1")), ("retention.ms", SET, Some("x"))]),
            resource(GROUP, "g", &[("share.isolation.level", SET, Some("read_committed"))]),
            resource(TOPIC, "unknown", &[("flush.ms", SET, Some("1"))]),
            resource(METRICS, "m", &[("interval.ms", SET, Some("1"))]),
            resource(99, "x", &[]),
            resource(BROKER, "7", &[("log.flush.interval.ms", SET, Some("1"))]),
        ],
    );
    let codes: Vec<ErrorCode> = responses.iter().map(|(code, _)| ErrorCode::from_code(*code)).collect();
    assert_eq!(
        codes,
        [
            ErrorCode::UnsupportedVersion,
            ErrorCode::InvalidConfig,
            ErrorCode::None,
            ErrorCode::UnknownTopicOrPartition,
            ErrorCode::InvalidRequest,
            ErrorCode::BrokerIdNotRegistered,
        ],
        "unknown types come first"
    );
    assert_eq!(records, ["share.isolation.level=read_committed"]);
}

#[test]
fn two_of_one_name_are_one_too_many() {
    let mut cluster = with_topic();
    let one = || resource(TOPIC, "t", &[("flush.ms", SET, Some("1"))]);
    let (responses, records) = alter(&mut cluster, vec![one(), one(), one()]);
    assert_eq!(responses, [(ErrorCode::InvalidRequest.code(), Some("Duplicate resource.".to_owned()))]);
    assert_eq!(records, [""; 0]);
}

#[test]
fn a_request_that_is_only_validated_changes_nothing() {
    let cluster = with_topic();
    let resources = vec![resource(TOPIC, "t", &[("flush.ms", SET, Some("1"))])];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: true };
    let decision = cluster.controller.incremental_alter_configs(&request, false).expect("decided");
    assert_eq!((decision.records.len(), decision.response.responses[0].error_code), (0, 0));
}

#[test]
fn what_does_not_fit_into_one_batch_is_refused_as_a_whole() {
    let cluster = with_topic();
    let names: Vec<String> = (0..10_001).map(|n| format!("no.such.{n}")).collect();
    let ops: Vec<Op<'_>> = names.iter().map(|name| (name.as_str(), DELETE, None)).collect();
    let request =
        IncrementalAlterConfigsRequest { resources: vec![resource(BROKER, "1", &ops)], validate_only: false };
    let refused = cluster.controller.incremental_alter_configs(&request, true).expect_err("too much");
    assert_eq!(refused.error, ErrorCode::PolicyViolation);
    // Resources that nothing is set for are judged too.
    let resources = (0..10_001).map(|n| resource(GROUP, &format!("g{n}"), &[])).collect();
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let refused = cluster.controller.incremental_alter_configs(&request, true).expect_err("too much");
    assert_eq!(refused.error, ErrorCode::PolicyViolation);
}

/// `kafka-reassign-partitions --verify` sends such a request.
#[test]
fn throttles_of_all_topics_are_deleted_at_once_however_many_there_are() {
    let mut cluster = with_topic();
    let names: Vec<String> = (0..10_000).map(|number| format!("t{number}")).collect();
    let topic = |name: &String| CreatableTopic {
        name: name.clone(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    for some in names.chunks(5_000) {
        let request = CreateTopicsRequest { topics: some.iter().map(topic).collect(), ..Default::default() };
        let decision = cluster.controller.create_topics(&TopicRights::ALL, &request, &mut cluster.rng);
        cluster.append_only(&decision.expect("accepted"));
    }
    let throttles = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];
    let ops = throttles.map(|name| (name, DELETE, None));
    let mut resources: Vec<_> = names.iter().map(|name| resource(TOPIC, name, &ops)).collect();
    resources.push(resource(TOPIC, "t", &ops));
    let (responses, records) = alter(&mut cluster, resources.clone());
    assert_eq!((responses.len(), records.len()), (10_001, 0));
    assert!(responses.iter().all(|response| *response == (0, None)));
    resources.push(resource(GROUP, "g", &[]));
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let refused = cluster.controller.incremental_alter_configs(&request, true).expect_err("too much");
    assert_eq!(refused.error, ErrorCode::PolicyViolation);
}

#[test]
fn an_extended_value_is_no_longer_than_its_record_can_hold() {
    let mut cluster = with_topic();
    let (now, more) = ("é".repeat(16_383), "ü".repeat(16_383));
    taken(&mut cluster, BROKER, "1", &[("ssl.cipher.suites", SET, Some(&now))]);
    let (code, message) = refused(&mut cluster, BROKER, "1", &[("ssl.cipher.suites", APPEND, Some(&more))]);
    assert_eq!(code, ErrorCode::InvalidConfig);
    assert_eq!(
        message,
        "The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes."
    );
}

/// This would take minutes if the cost of a batch grew with the number of earlier settings.
#[test]
fn a_log_of_many_settings_is_read_and_counts_from_the_activation_on() {
    let mut cluster = Cluster::formatted(&[], crate::cluster::fresh_bootstrap());
    let names = (0..20_000).map(|n| format!("no.such.{n}")).chain(["log.segment.bytes".to_owned()]);
    for (offset, name) in (0..).zip(names) {
        let (resource_name, value) = (String::new(), Some("2000000".to_owned()));
        let record = ConfigRecord { resource_type: BROKER, resource_name, name, value };
        let records = &[record.into()];
        let batch =
            LogBatch { base_offset: offset, last_offset: offset, epoch: 0, append_time_ms: 0, records };
        cluster.images.load(&batch).expect("sound");
    }
    cluster.lead();
    assert_eq!(cluster.controller.settings().topic_defaults.segment_bytes, 2_000_000);
}

#[test]
fn groups_and_subscriptions_with_settings_are_few_but_those_that_are_there_go_on() {
    // One more has some from the beginning: all brokers together.
    let mut cluster = Cluster::working(&[("klamm.max.config.resources", "4")]);
    let group = |name: &str| resource(GROUP, name, &[("consumer.heartbeat.interval.ms", SET, Some("6000"))]);
    let codes = |outcome: Outcome| outcome.0.into_iter().map(|(code, _)| code).collect::<Vec<_>>();
    let policy = ErrorCode::PolicyViolation.code();
    let metrics = resource(METRICS, "m", &[("interval.ms", SET, Some("1000"))]);
    assert_eq!(codes(alter(&mut cluster, vec![group("a"), metrics])), [0, 0]);
    let responses = codes(alter(&mut cluster, vec![group("b"), group("c")]));
    assert_eq!(responses.iter().filter(|code| **code == 0).count(), 1, "{responses:?}: one of two has room");
    assert!(responses.contains(&policy));
    let (error, message) =
        refused(&mut cluster, GROUP, "d", &[("consumer.heartbeat.interval.ms", SET, Some("6000"))]);
    assert_eq!(error, ErrorCode::PolicyViolation);
    assert!(message.contains("klamm.max.config.resources"), "{message}");
    let (responses, _) =
        replace(&mut cluster, GROUP, "d", &[("consumer.heartbeat.interval.ms", Some("6000"))]);
    assert_eq!(responses[0].0, policy);
    taken(&mut cluster, GROUP, "a", &[("consumer.heartbeat.interval.ms", SET, Some("7000"))]);
    taken(&mut cluster, BROKER, "", &[("log.retention.ms", SET, Some("1000"))]);
    taken(&mut cluster, GROUP, "a", &[("consumer.heartbeat.interval.ms", DELETE, None)]);
}

#[test]
fn the_size_of_all_settings_is_limited() {
    // Each counts for 100 more than its texts.
    let mut cluster = Cluster::working(&[("klamm.max.config.bytes", "1200")]);
    let (long, short) = ("x".repeat(900), "x".repeat(700));
    taken(&mut cluster, BROKER, "", &[("no.such.1", SET, Some(&long))]);
    for (kind, name, setting) in [(BROKER, "", "no.such.2"), (GROUP, "g", "consumer.heartbeat.interval.ms")] {
        let (error, message) = refused(&mut cluster, kind, name, &[(setting, SET, Some("6000"))]);
        assert_eq!(error, ErrorCode::PolicyViolation);
        assert!(message.contains("klamm.max.config.bytes"), "{message}");
    }
    // What makes nothing larger is taken, and makes room.
    taken(&mut cluster, BROKER, "", &[("no.such.1", SET, Some(&short))]);
    taken(&mut cluster, BROKER, "", &[("no.such.2", SET, Some("6000"))]);
}

#[test]
fn a_setting_counts_with_the_name_of_its_resource_and_however_small_it_is() {
    let mut cluster = Cluster::working(&[("klamm.max.config.bytes", "50000")]);
    let interval = |ms| [("consumer.heartbeat.interval.ms", SET, Some(ms))];
    taken(&mut cluster, GROUP, &"a".repeat(30_000), &interval("6000"));
    let (error, _) = refused(&mut cluster, GROUP, &"b".repeat(30_000), &interval("6000"));
    assert_eq!(error, ErrorCode::PolicyViolation);
    let names: Vec<String> = (0..200).map(|number| format!("{number:04}")).collect();
    let tiny: Vec<Op<'_>> = names.iter().map(|name| (name.as_str(), SET, Some(""))).collect();
    assert_eq!(refused(&mut cluster, BROKER, "", &tiny).0, ErrorCode::PolicyViolation);
    taken(&mut cluster, BROKER, "", &tiny[..150]);
}

#[test]
fn the_number_of_settings_of_a_broker_is_limited() {
    let mut cluster = Cluster::working(&[]);
    let names: Vec<String> = (0..2_001).map(|number| format!("{number:04}")).collect();
    let ops: Vec<Op<'_>> = names.iter().map(|name| (name.as_str(), SET, Some(""))).collect();
    taken(&mut cluster, BROKER, "1", &ops[..2_000]);
    let (error, message) = refused(&mut cluster, BROKER, "1", &ops[2_000..]);
    assert_eq!((error, message.contains("2000")), (ErrorCode::PolicyViolation, true), "{message}");
    taken(&mut cluster, BROKER, "1", &ops[1_000..2_000]);
    let one_for_another = [("0000", DELETE, None), ("2000", SET, Some(""))];
    taken(&mut cluster, BROKER, "1", &one_for_another);
}

#[test]
fn a_broker_has_one_name() {
    let mut cluster = Cluster::working(&[]);
    let one = |name: &str| resource(BROKER, name, &[("log.retention.ms", SET, Some("1000"))]);
    let request = IncrementalAlterConfigsRequest { resources: vec![one("+01")], validate_only: false };
    let decision = cluster.controller.incremental_alter_configs(&request, true).expect("decided");
    let (response, _) = cluster.apply(decision);
    assert_eq!((response.responses[0].resource_name.as_str(), response.responses[0].error_code), ("+01", 0));
    assert_eq!(cluster.image().configs.broker(1).len(), 1);
    let (answers, records) = alter(&mut cluster, vec![one("1"), one("001")]);
    assert_eq!(answers, [(ErrorCode::InvalidRequest.code(), Some("Duplicate resource.".to_owned()))]);
    assert_eq!(records, [""; 0]);
}

fn replace(cluster: &mut Cluster, kind: i8, name: &str, configs: &[(&str, Option<&str>)]) -> Outcome {
    let config = |&(name, value): &(&str, Option<&str>)| alter_configs::AlterableConfig {
        name: name.to_owned(),
        value: value.map(str::to_owned),
    };
    let resource = alter_configs::AlterConfigsResource {
        resource_type: kind,
        resource_name: name.to_owned(),
        configs: configs.iter().map(config).collect(),
    };
    let request = AlterConfigsRequest { resources: vec![resource], validate_only: false };
    let decision = cluster.controller.alter_configs(&request, true).expect("decided");
    let lines = short(&decision.records);
    let (response, _) = cluster.apply(decision);
    (response.responses.into_iter().map(|r| (r.error_code, r.error_message)).collect(), lines)
}

#[test]
fn replacing_drops_what_is_not_mentioned() {
    let mut cluster = with_topic();
    taken(&mut cluster, TOPIC, "t", &[("flush.ms", SET, Some("1")), ("retention.ms", SET, Some("2"))]);
    let (responses, records) =
        replace(&mut cluster, TOPIC, "t", &[("retention.ms", Some("2")), ("segment.ms", Some("3"))]);
    assert_eq!(responses, [(0, None)]);
    assert_eq!(records, ["segment.ms=3", "flush.ms=-"]);
    let (responses, records) = replace(&mut cluster, BROKER, "", &[]);
    assert_eq!(records, [""; 0]);
    let removed = "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.";
    assert_eq!(responses, [(ErrorCode::InvalidConfig.code(), Some(removed.to_owned()))]);
}

#[test]
fn settings_of_another_version_are_kept_and_block_no_change() {
    let mut cluster = with_topic();
    let foreign = ConfigRecord {
        resource_type: TOPIC,
        resource_name: "t".to_owned(),
        name: "from.the.future".to_owned(),
        value: Some("1".to_owned()),
    };
    cluster.apply(Decision::atomic(vec![VersionedRecord::new(foreign, 0)], ()));
    taken(&mut cluster, TOPIC, "t", &[("flush.ms", SET, Some("1"))]);
    let (responses, records) = replace(&mut cluster, TOPIC, "t", &[]);
    assert_eq!((responses, records), (vec![(0, None)], vec!["flush.ms=-".to_owned()]));
    assert_eq!(cluster.image().configs.topic("t")["from.the.future"], "1");
}

/// One operation on a topic, likely to be meant well.
fn operations() -> impl Strategy<Value = (String, i8, Option<String>)> {
    let name = prop::sample::select(vec![
        "cleanup.policy",
        "retention.ms",
        "min.compaction.lag.ms",
        "max.compaction.lag.ms",
        "leader.replication.throttled.replicas",
        "no.such.name",
    ]);
    let value =
        prop::sample::select(vec!["", "5", "10", "x", "compact", "delete,compact", "0:1,1:1", "*", ",0:1,"]);
    (name, SET..=SUBTRACT, prop::option::weighted(0.9, value)).prop_map(|(name, operation, value)| {
        let value = if operation >= APPEND { value.or(Some("5")) } else { value };
        (name.to_owned(), operation, value.map(str::to_owned))
    })
}

proptest! {
    #![proptest_config(klamm_testing::proptest_config!(64))]

    /// After any requests, a topic's settings are valid together, and are those of the accepted requests.
    #[test]
    fn a_topic_never_has_what_it_must_not_have_randomized(
        requests in prop::collection::vec(prop::collection::vec(operations(), 1..4), 1..30),
    ) {
        let mut cluster = with_topic();
        let mut expected = klamm_config::Properties::new();
        for ops in &requests {
            let ops: Vec<Op<'_>> = ops.iter().map(|(name, op, value)| (name.as_str(), *op, value.as_deref())).collect();
            let (responses, records) = alter_one(&mut cluster, TOPIC, "t", &ops);
            let is_taken = responses[0].0 == 0;
            prop_assert!(is_taken || records.is_empty());
            for record in records {
                let (name, value) = record.split_once('=').expect("name and value");
                match value {
                    "-" => drop(expected.remove(name)),
                    value => drop(expected.insert(name.to_owned(), value.to_owned())),
                }
            }
            let configs = cluster.image().configs.topic("t");
            prop_assert_eq!(configs, &expected);
            prop_assert_eq!(cluster.controller.settings().check_topic_configs(configs), Ok(()));
            for (name, operation, value) in ops.iter().filter(|_| is_taken) {
                let is_last = ops.iter().rev().find(|(other, ..)| other == name).map(|op| (op.1, op.2));
                if *operation == SET && is_last == Some((SET, *value)) {
                    prop_assert_eq!(configs.get(*name).map(String::as_str), *value);
                }
            }
        }
    }
}
