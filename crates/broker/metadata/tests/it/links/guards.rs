//! What clients can do with the settings of links and linked topics.

use klamm_link::topic::{ENDED, LINKED};
use klamm_metadata::TopicRights;
use klamm_wire::create_partitions::CreatePartitionsTopic;
use klamm_wire::{
    AlterConfigsRequest, CreatePartitionsRequest, IncrementalAlterConfigsRequest, alter_configs,
    incremental_alter_configs,
};

use super::*;

const TOPIC: (i8, &str) = (2, "t");
const CLUSTER: (i8, &str) = (4, "");
const SECRET: &str = "klamm.link.old.client.sasl.jaas.config";

/// Sets or removes one setting, and returns the message of the refusal.
fn alter(cluster: &mut Cluster, resource: (i8, &str), name: &str, value: Option<&str>) -> Option<String> {
    let config = incremental_alter_configs::AlterableConfig {
        name: name.into(),
        config_operation: i8::from(value.is_none()),
        value: value.map(str::to_owned),
    };
    let resources = vec![incremental_alter_configs::AlterConfigsResource {
        resource_type: resource.0,
        resource_name: resource.1.into(),
        configs: vec![config],
    }];
    let request = IncrementalAlterConfigsRequest { resources, validate_only: false };
    let decision = cluster.controller.incremental_alter_configs(&request, true).unwrap();
    cluster.apply(decision).0.responses.remove(0).error_message
}

/// Replaces all settings, and returns the message of the refusal.
fn replace(cluster: &mut Cluster, resource: (i8, &str), configs: &[(&str, Option<&str>)]) -> Option<String> {
    let config = |&(name, value): &(&str, Option<&str>)| alter_configs::AlterableConfig {
        name: name.into(),
        value: value.map(str::to_owned),
    };
    let resources = vec![alter_configs::AlterConfigsResource {
        resource_type: resource.0,
        resource_name: resource.1.into(),
        configs: configs.iter().map(config).collect(),
    }];
    let request = AlterConfigsRequest { resources, validate_only: false };
    let decision = cluster.controller.alter_configs(&request, true).unwrap();
    cluster.apply(decision).0.responses.remove(0).error_message
}

fn add_partition(cluster: &mut Cluster) -> ErrorCode {
    let topics = vec![CreatePartitionsTopic { name: "t".into(), count: 3, assignments: None }];
    let request = CreatePartitionsRequest { topics, ..Default::default() };
    let decision = cluster.controller.create_partitions(&TopicRights::ALL, &request, &mut cluster.rng);
    ErrorCode::from_code(decision.unwrap().response.results[0].error_code)
}

#[test]
fn clients_change_neither_links_nor_what_they_manage() {
    let mut cluster = Cluster::linked();
    for (resource, name, value, words) in [
        (TOPIC, LINKED, None, "Only the controller"),
        (TOPIC, LINKED, Some("name=other"), "Only the controller"),
        (TOPIC, ENDED, Some("name=old"), "Only the controller"),
        (TOPIC, "retention.ms", None, "klamm link set --topic-config"),
        (TOPIC, "segment.ms", Some("5"), "klamm link set --topic-config"),
        (CLUSTER, SECRET, None, "belongs to a link"),
        (CLUSTER, SECRET, Some("secret"), "belongs to a link"),
        (CLUSTER, "klamm.link.new.tag", Some("2097153"), "belongs to a link"),
        ((4, "1"), "klamm.link.old.from", Some("other:1"), "belongs to a link"),
    ] {
        assert!(alter(&mut cluster, resource, name, value).unwrap().contains(words), "{name}");
        assert!(
            value.is_none() || replace(&mut cluster, resource, &[(name, value)]).unwrap().contains(words)
        );
    }
    assert_eq!(alter(&mut cluster, TOPIC, "flush.ms", Some("5")), None);
    assert_eq!(add_partition(&mut cluster), ErrorCode::PolicyViolation);

    assert_eq!(cluster.change(LinkCommand::PROMOTE, cluster.named("t")), None);
    assert_eq!(alter(&mut cluster, TOPIC, "retention.ms", None), None);
    assert_eq!(add_partition(&mut cluster), ErrorCode::None);
    assert!(alter(&mut cluster, TOPIC, ENDED, None).unwrap().contains("after klamm link delete"));

    cluster.accept(&command(LinkCommand::DELETE));
    assert_eq!(alter(&mut cluster, TOPIC, ENDED, None), None);
    assert_eq!(cluster.image().configs.topic("t").get(ENDED), None);
}

#[test]
fn replacing_all_settings_keeps_those_of_links() {
    let mut cluster = Cluster::linked();
    let before = cluster.image().configs.clone();
    let state = cluster.link_of("t").to_string();
    let as_read =
        [(LINKED, Some(state.as_str())), ("retention.ms", Some("-1")), ("segment.ms", Some("604800000"))];
    for configs in [&[][..], &[(LINKED, None)], &as_read] {
        assert_eq!(replace(&mut cluster, TOPIC, configs), None);
    }
    let needed = ("min.insync.replicas", Some("1"));
    assert_eq!(replace(&mut cluster, CLUSTER, &[needed, (SECRET, None)]), None);
    assert_eq!(cluster.image().configs, before);
}

#[test]
fn a_topic_that_is_created_with_the_settings_of_a_copy_belongs_to_no_link() {
    let mut cluster = Cluster::working(&[]);
    cluster.create_partition(&[1], &[(LINKED, "name=old"), (ENDED, "name=old"), ("retention.ms", "5")]);
    assert_eq!(Vec::from_iter(cluster.image().configs.topic("t").keys()), ["retention.ms"]);
}
