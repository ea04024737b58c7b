//! Settings, offsets and files that are refused.

use std::rc::Rc;

use klamm_connect_api::plugin::MemoryHost;
use klamm_connect_api::{
    Connector, Context, Fields, Problem, Settings, Source, SourceOffset, TopicPartition,
};

use super::settings;
use crate::checkpoint::MirrorCheckpoint;
use crate::dedicated::flows;
use crate::heartbeat::MirrorHeartbeat;
use crate::offsets;
use crate::source::MirrorSource;

/// The names of the refused settings, each of which is also in its message.
fn refused<T: Connector>(pairs: &[(&str, &str)]) -> Vec<String> {
    let mut properties = settings(T::SETTINGS, &[]).properties().clone();
    properties.extend(pairs.iter().map(|(name, value)| (name.to_string(), value.to_string())));
    let problems =
        Settings::new(T::SETTINGS, properties).map_or_else(|problems| problems, |valid| T::check(&valid));
    assert!(problems.iter().all(|problem| problem.message.contains(&problem.name)), "{problems:?}");
    problems.into_iter().map(|problem| problem.name).collect()
}

fn context() -> Context {
    Context::new("mirror", Rc::new(MemoryHost::default()))
}

#[test]
fn a_java_class_is_refused_with_the_name_of_its_setting() {
    for name in [
        "replication.policy.class",
        "topic.filter.class",
        "config.property.filter.class",
        "forwarding.admin.class",
        "consumer.interceptor.classes",
        "source.producer.partitioner.class",
        "source.cluster.sasl.client.callback.handler.class",
        "target.admin.ssl.engine.factory.class",
        "source.consumer.config.providers",
    ] {
        assert_eq!(refused::<MirrorSource>(&[(name, "com.example.Own")]), [name]);
    }
    assert_eq!(
        refused::<MirrorCheckpoint>(&[("group.filter.class", "com.example.Own")]),
        ["group.filter.class"]
    );
}

#[test]
fn invalid_properties_of_clients_and_patterns_are_refused() {
    for (name, value) in [
        ("source.consumer.isolation.level", "committed"),
        ("admin.request.timeout.ms", "soon"),
        ("target.cluster.bootstrap.servers", "no-port"),
        ("topics", "a,("),
        ("topics.blacklist", "("),
    ] {
        assert_eq!(refused::<MirrorSource>(&[(name, value)]), [name]);
    }
    let without_syncs = ("emit.offset-syncs.enabled", "false");
    assert_eq!(refused::<MirrorCheckpoint>(&[without_syncs]), [without_syncs.0]);
    assert!(refused::<MirrorCheckpoint>(&[without_syncs, ("emit.checkpoints.enabled", "false")]).is_empty());
}

#[test]
fn only_the_clusters_that_are_used_need_addresses() {
    let missing = |table, check: fn(&Settings) -> Vec<Problem>, enabled| -> Vec<String> {
        let settings =
            Settings::of(table, &[("source.cluster.alias", "A"), ("enabled", enabled)]).expect("valid");
        check(&settings).into_iter().map(|problem| problem.name).collect()
    };
    let both = ["source.cluster.bootstrap.servers", "target.cluster.bootstrap.servers"];
    assert_eq!(missing(MirrorSource::SETTINGS, MirrorSource::check, "true"), both);
    assert!(missing(MirrorSource::SETTINGS, MirrorSource::check, "false").is_empty());
    assert_eq!(missing(MirrorHeartbeat::SETTINGS, MirrorHeartbeat::check, "false"), both[1..]);
}

#[test]
fn exactly_once_needs_read_committed_in_the_source_cluster() {
    let supports = |pairs: &[(&str, &str)]| {
        MirrorSource::supports_exactly_once(&settings(MirrorSource::SETTINGS, pairs))
    };
    let uncommitted = ("source.consumer.isolation.level", "read_uncommitted");
    assert!(supports(&[]));
    assert!(supports(&[("target.consumer.isolation.level", "read_uncommitted")]));
    assert!(!supports(&[("consumer.isolation.level", "read_uncommitted")]));
    assert!(!supports(&[uncommitted]));
    assert_eq!(
        refused::<MirrorSource>(&[uncommitted, ("exactly.once.support", "required")]),
        ["exactly.once.support"]
    );
}

#[tokio::test]
async fn a_login_that_cannot_be_used_is_refused_without_its_password() {
    let login = "com.example.LoginModule required password=\"hunter2\";";
    let pairs = [
        ("source.cluster.security.protocol", "SASL_PLAINTEXT"),
        ("source.cluster.sasl.mechanism", "PLAIN"),
        ("source.cluster.sasl.jaas.config", login),
    ];
    let problems = MirrorSource::probe(&settings(MirrorSource::SETTINGS, &pairs), &context()).await;
    assert_eq!(Vec::from_iter(problems.iter().map(|problem| &problem.name)), [pairs[2].0], "{problems:?}");
    assert!(!problems[0].message.contains("hunter2"));
}

async fn altered<T: Connector>(partition: &Fields, offset: Option<i64>) -> Result<bool, String> {
    let offset = offset.map(|offset| Fields::default().with("offset", offset));
    let changes = [SourceOffset { partition: partition.clone(), offset }];
    T::alter_offsets(&settings(T::SETTINGS, &[]), &context(), &changes)
        .await
        .map_err(|failure| failure.message)
}

#[tokio::test]
async fn changed_offsets_need_the_fields_of_their_connector() {
    let partition = TopicPartition::new("t", 1);
    let (records, checkpoints) = (
        offsets::partition_for_records("A", &partition),
        offsets::partition_for_checkpoints("g", &partition),
    );
    assert_eq!(altered::<MirrorSource>(&records, Some(7)).await, Ok(true));
    assert_eq!(altered::<MirrorSource>(&records, Some(-1)).await, Ok(true));
    assert_eq!(altered::<MirrorSource>(&checkpoints, None).await, Ok(true));
    assert_eq!(altered::<MirrorCheckpoint>(&checkpoints, Some(0)).await, Ok(true));
    assert_eq!(
        altered::<MirrorHeartbeat>(&offsets::partition_for_heartbeats("A", "B"), Some(0)).await,
        Ok(true)
    );
    let textual = Fields::default().with("cluster", "A").with("partition", "1");
    for (result, end) in [
        (
            altered::<MirrorSource>(&records, Some(-2)).await,
            "-2 for the 'offset' key, which cannot be less than -1",
        ),
        (
            altered::<MirrorSource>(&checkpoints, Some(1)).await,
            "is missing the 'cluster' key, which is required",
        ),
        (altered::<MirrorSource>(&textual, Some(1)).await, "'partition' key, which must be an integer"),
        (altered::<MirrorCheckpoint>(&checkpoints, Some(1)).await, "the only accepted value is 0"),
    ] {
        assert!(result.as_ref().is_err_and(|message| message.ends_with(end)), "{result:?}");
    }
}

#[test]
fn flows_are_selected_by_their_targets() {
    let found = |file: &str, clusters: &[&str]| -> Result<Vec<String>, String> {
        let properties = klamm_java::properties::parse(file.as_bytes()).expect("properties");
        let flows = flows(&properties, &Vec::from_iter(clusters.iter().map(|alias| alias.to_string())));
        Ok(flows
            .map_err(|it| it.message)?
            .iter()
            .map(|flow| format!("{}->{}", flow.source, flow.target))
            .collect())
    };
    assert_eq!(found("clusters=A,B,C,A", &["B"]), Ok(vec!["A->B".to_owned(), "C->B".to_owned()]));
    for (result, start) in [
        (found("", &[]), "Missing required configuration \"clusters\""),
        (found("clusters=A,B", &["C"]), "No source->target"),
        (found("clusters=A,B\nemit.heartbeats.enabled=false", &[]), "No source->target"),
        (found("clusters=A,B\nA->B.enabled=${env:ON}", &[]), "A->B.enabled must not"),
    ] {
        assert!(result.as_ref().is_err_and(|message| message.starts_with(start)), "{result:?}");
    }
}

#[test]
fn a_cycle_is_detected_if_an_alias_contains_the_separator() {
    let aliases = [("source.cluster.alias", "eu.west"), ("target.cluster.alias", "us.east")];
    let policy = crate::policy::Policy::new(&settings(MirrorSource::SETTINGS, &aliases));
    let topics = ["us.east.t", "C.us.east.t", "eu.west.t", "us.eastern.t", "us.east", "t"];
    assert_eq!(topics.map(|topic| policy.is_cycle(topic)), [true, true, true, false, false, false]);
}
