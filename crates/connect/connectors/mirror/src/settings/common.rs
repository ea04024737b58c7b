//! Settings of several connectors (Kafka: `MirrorConnectorConfig`).

use klamm_connect_api::settings::{Kind, Rule};
use klamm_connect_api::{Importance, Setting};

use super::rows::{java_class, older_name, patterns};

const DEFAULT_POLICY: &str = "org.apache.kafka.connect.mirror.DefaultReplicationPolicy";
pub const IDENTITY_POLICY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";
/// Strimzi had this class before Kafka had its own.
pub const STRIMZI_IDENTITY_POLICY: &str = "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy";
const ONLY_FOR_CLUSTERS: &str =
    "clients use only its copies after source.cluster. and target.cluster., which the dedicated mode adds";
const WORKER_PROVIDERS: &str = "only the providers in the worker's properties resolve placeholders";
const WORKER_METRICS: &str = "the worker has the metrics of all tasks, with one form of names";

pub const ENABLED: Setting = Setting::boolean("enabled", true)
    .doc("Whether the source and checkpoint connectors have tasks. Heartbeats do not depend on it.");
pub const SOURCE_ALIAS: Setting = Setting::string("source.cluster.alias")
    .required()
    .doc("Name of the source cluster in the names of topics and in offsets.");
pub const TARGET_ALIAS: Setting = Setting::string("target.cluster.alias")
    .default("target")
    .importance(Importance::High)
    .doc("Name of the target cluster in the names of topics.");
pub const ADMIN_TIMEOUT: Setting = Setting::long("admin.timeout.ms")
    .default("60000")
    .doc("Maximum time for an administrative request with its retries.");
pub const POLICY: Setting = Setting::new("replication.policy.class", Kind::Class)
    .default(DEFAULT_POLICY)
    .supports(&[DEFAULT_POLICY, IDENTITY_POLICY, STRIMZI_IDENTITY_POLICY])
    .doc("Whether the name of a copy begins with the source's alias, or is that of the original.");
pub const SEPARATOR: Setting = Setting::string("replication.policy.separator")
    .default(".")
    .doc("Text between the alias and the original name of a topic.");
pub const SEPARATES_INTERNAL_TOPICS: Setting =
    Setting::boolean("replication.policy.internal.topic.separator.enabled", true)
        .doc("Whether the names of internal topics contain the separator instead of dots.");
pub const TASK_INDEX: Setting = Setting::int("task.index").internal();

/// Settings of all three connectors.
pub const COMMON: &[Setting] = &[
    ENABLED,
    SOURCE_ALIAS,
    TARGET_ALIAS,
    ADMIN_TIMEOUT,
    POLICY,
    SEPARATOR,
    SEPARATES_INTERNAL_TOPICS,
    Setting::prefix("source.cluster.").doc("bootstrap.servers, TLS and SASL of the source cluster."),
    Setting::prefix("target.cluster.").doc("bootstrap.servers, TLS and SASL of the target cluster."),
    Setting::prefix("admin.").doc("Properties of the admin clients of both clusters."),
    Setting::prefix("consumer.").doc("Properties of the consumers of both clusters."),
    Setting::prefix("producer.").doc("Properties of the producer of offset syncs."),
    Setting::prefix("source.admin.").doc("Properties of the admin clients of the source cluster."),
    Setting::prefix("source.consumer.").doc("Properties of the consumers of the source cluster."),
    Setting::prefix("source.producer.")
        .doc("Properties of a producer of offset syncs in the source cluster."),
    Setting::prefix("target.admin.").doc("Properties of the admin clients of the target cluster."),
    Setting::prefix("target.consumer.").doc("Properties of the consumers of the target cluster."),
    Setting::prefix("target.producer.")
        .doc("Properties of a producer of offset syncs in the target cluster."),
    java_class("forwarding.admin.class", "org.apache.kafka.clients.admin.ForwardingAdmin"),
    Setting::list("metric.reporters")
        .default("org.apache.kafka.common.metrics.JmxReporter")
        .no_effect(WORKER_METRICS),
    Setting::list("config.providers").default("").no_effect(WORKER_PROVIDERS),
    Setting::prefix("config.providers.").no_effect(WORKER_PROVIDERS),
    Setting::string("security.protocol").default("PLAINTEXT").no_effect(ONLY_FOR_CLUSTERS),
    Setting::prefix("ssl.").no_effect(ONLY_FOR_CLUSTERS),
    Setting::prefix("sasl.").no_effect(ONLY_FOR_CLUSTERS),
];

pub const TOPICS: Setting =
    patterns("topics", ".*").doc("Regular expressions for the topics that are copied.");
pub const EXCLUDED_TOPICS: Setting = patterns("topics.exclude", r"mm2.*\.internal, .*\.replica, __.*")
    .doc("Regular expressions for topics that are not copied, even if topics includes them.");
pub const SYNCS_LOCATION: Setting = Setting::string("offset-syncs.topic.location")
    .default("source")
    .rule(Rule::OneOf(&["source", "target"]))
    .doc("The cluster that has the topic of offset syncs.");
pub const EMITS_SYNCS: Setting = Setting::boolean("emit.offset-syncs.enabled", true)
    .doc("Whether offset syncs are written. Checkpoints need them.");

/// Settings that the source and checkpoint connectors share.
pub const SOURCE_AND_CHECKPOINT: &[Setting] = &[
    TOPICS,
    EXCLUDED_TOPICS,
    SYNCS_LOCATION,
    EMITS_SYNCS,
    TASK_INDEX,
    java_class("topic.filter.class", "org.apache.kafka.connect.mirror.DefaultTopicFilter"),
    older_name("topics.blacklist"),
    Setting::long("consumer.poll.timeout.ms")
        .default("1000")
        .no_effect("a poll returns as soon as there are records"),
    Setting::list("metric.names.formats").default("legacy").no_effect(WORKER_METRICS),
];
