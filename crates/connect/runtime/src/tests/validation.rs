//! The rules for the settings of workers and connectors that the golden files do not show.

use klamm_connect_api::Problem;

use super::harness::{properties, worker_config};
use super::plugins::plugins;
use crate::config::clients::Client;
use crate::config::connector::{ConnectorConfig, Placeholders};
use crate::*;

/// No test of this file connects.
pub fn distributed(lines: &str) -> WorkerConfig {
    let base = "bootstrap.servers=broker.invalid:9092\ngroup.id=connect-a
        config.storage.topic=c\noffset.storage.topic=o\nstatus.storage.topic=s";
    worker_config(Mode::Distributed, &format!("{base}\n{lines}"))
}

fn validation(worker: &str, lines: &str) -> Validation {
    check(&distributed(worker), &plugins(), &properties(&format!("name=n\nconnector.class=Numbers\n{lines}")))
        .unwrap()
}

fn names(problems: Vec<Problem>) -> String {
    problems.into_iter().map(|problem| problem.name).collect::<Vec<_>>().join(" ")
}

#[test]
fn errors_are_in_the_rows_of_their_settings() {
    const POLICY: &str = "connector.client.config.override.policy";
    let allowlist = format!("{POLICY}=Allowlist\nconnector.client.config.override.allowlist=acks");
    let route =
        "transforms=a\ntransforms.a.type=RegexRouter\ntransforms.a.regex=x\ntransforms.a.replacement=y";
    for (worker, lines, expected) in [
        (
            "",
            "count=${dir:/none:count}\ntransforms=${dir:/none:list}\nvalue.converter=${dir:/none:class}",
            "",
        ),
        ("", "old=1\ncount=x", "count old"),
        ("", "exactly.once.support=required", "exactly.once.support exactly.once.support"),
        ("exactly.once.source.support=enabled", "exactly.once.support=REQUIRED", "exactly.once.support"),
        ("", "value.converter=Text\nvalue.converter.length=x", "value.converter.length"),
        ("", "key.converter=RegexRouter", "key.converter"),
        ("key.converter=com.example.Java", "", "key.converter"),
        ("key.converter=com.example.Java", "key.converter=TextConverter", ""),
        ("", &format!("{route}\ntransforms.a.predicate=p"), "transforms.a.predicate"),
        ("", "topic.creation.default.partitions=1", "topic.creation.default.replication.factor"),
        ("", "producer.override.acks=1\nproducer.override.linger.ms=x", "producer.override.linger.ms"),
        (
            &allowlist,
            "producer.override.acks=1\nproducer.override.linger.ms=1",
            "producer.override.linger.ms",
        ),
        (&format!("{POLICY}=None"), "producer.override.acks=1", "producer.override.acks"),
        (&format!("{POLICY}=Principal"), "producer.override.sasl.mechanism=PLAIN", ""),
        ("", "connector.class=Collect\ntopics=t\nname=a", "name"),
        (
            "",
            "connector.class=Collect\ntopics=t\nconsumer.override.group.id=connect-a",
            "consumer.override.group.id",
        ),
    ] {
        assert_eq!(names(validation(worker, lines).problems()), expected, "{lines}");
    }
}

#[test]
fn settings_without_effect_are_named() {
    let lines =
        "typo=1\ncount=1\ntransforms.x.type=y\nvalue.converter.length=1\nconsumer.override.fetch.min.bytes=1
        producer.override.transactional.id=t\ntransaction.boundary=poll\nconfig.providers=a";
    let found = validation("", lines);
    assert_eq!(
        (found.refusal(), names(found.remarks).as_str()),
        (
            None,
            "config.providers typo transforms.x.type transaction.boundary producer.override.transactional.id \
             consumer.override.fetch.min.bytes value.converter.length"
        )
    );
    let lines = "topic.creation.default.partitions=1\ntopic.creation.default.replication.factor=1
        topic.creation.groups=a\ntopic.creation.a.partitions=2\ntopic.creation.ab.partitions=2
        producer.override.acks=1\nproducer.override.fetch.min.bytes=1\nproducer.override.sasl.mechanism=PLAIN";
    assert_eq!(
        names(validation("", lines).remarks),
        "topic.creation.ab.partitions producer.override.fetch.min.bytes"
    );
    let worker =
        distributed("plugin.path=/a\ntypo=1\nrequest.timeout.ms=1\nconsumer.typo=1\nssl.key.password=x");
    assert_eq!(names(worker.remarks(&[])), "plugin.path typo consumer.typo");
}

#[test]
fn a_worker_names_all_its_missing_settings() {
    let failure =
        WorkerConfig::new(&properties("key.converter=a\nvalue.converter=a"), Mode::Standalone, Vec::new());
    let missing = |name| format!("Missing required configuration \"{name}\" which has no default value.");
    assert_eq!(
        failure.err().unwrap().message,
        ["bootstrap.servers", "offset.storage.file.filename"].map(missing).join("\n")
    );
}

#[test]
fn overrides_precede_the_workers_prefixes_and_only_the_admin_inherits_its_login() {
    let worker = distributed("sasl.mechanism=PLAIN\nproducer.acks=1\nproducer.linger.ms=1");
    let (plugins, raw) =
        (plugins(), properties("name=n\nconnector.class=Numbers\nproducer.override.linger.ms=2"));
    let config = ConnectorConfig::new(&worker, &plugins, &raw, Placeholders::Keep).unwrap();
    let get = |client, name| config.client(client, "id").unwrap().get(name).to_owned();
    let found =
        ["acks", "linger.ms", "enable.idempotence", "sasl.mechanism"].map(|name| get(Client::Producer, name));
    assert_eq!(found, ["1", "2", "false", ""]);
    assert_eq!(
        [get(Client::Admin, "sasl.mechanism"), get(Client::Consumer, "group.id")],
        ["PLAIN", "connect-n"]
    );
    assert_eq!(config.transactional_id(3), "connect-a-n-3");
}

#[test]
fn a_class_has_two_aliases() {
    let plugins = plugins();
    let found = ["test.NumbersConnector", "NumbersConnector", "Numbers", "Number", ""]
        .map(|it| find_class(&plugins, it).is_some());
    assert_eq!(found, [true, true, true, false, false]);
    let refusal = check(&distributed(""), &plugins, &properties("connector.class=Text")).unwrap_err();
    assert!(
        refusal
            .starts_with("Failed to find any class that implements Connector and which name matches Text,")
    );
    assert_eq!(
        definitions_json(find_class(&plugins, "Collect").unwrap())[1]["display_name"],
        "Connector name"
    );
}

#[test]
fn an_unknown_class_is_answered_with_the_closest_one_of_its_kind() {
    let refusal = check(&distributed(""), &plugins(), &properties("connector.class=Nubmers")).unwrap_err();
    assert!(refusal.ends_with("Connector. Did you mean test.NumbersConnector?"), "{refusal}");
    for (lines, meant) in [
        ("value.converter=com.example.TextConverter", "test.TextConverter"),
        ("transforms=a\ntransforms.a.type=RegexpRouter", "org.apache.kafka.connect.transforms.RegexRouter"),
    ] {
        let message = validation("", lines).problems().remove(0).message;
        assert!(message.ends_with(&format!("cannot load Java plug-ins. Did you mean {meant}?")), "{message}");
    }
}

#[test]
fn a_remark_names_the_setting_that_has_the_intended_effect() {
    for (lines, meant) in [
        ("producer.acks=1", "producer.override.acks"),
        (
            "connector.class=Collect\ntopics=t\nconsumer.fetch.min.bytes=1",
            "consumer.override.fetch.min.bytes",
        ),
        ("topic.creation.enabled=true", "topic.creation.default.partitions"),
    ] {
        let found = validation("", lines);
        assert!(found.refusal().is_none() && found.misspellings.is_empty(), "{lines}");
        assert!(found.remarks[0].message.contains(meant), "{:?}", found.remarks);
    }
}
