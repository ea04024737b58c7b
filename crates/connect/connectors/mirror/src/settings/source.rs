//! Settings of the source connector (Kafka: `MirrorSourceConfig`).

use klamm_connect_api::Setting;
use klamm_connect_api::settings::Rule;

use super::rows::{java_class, older_name, patterns, replication_factor};

pub const EXCLUDED_CONFIGS: Setting = patterns(
    "config.properties.exclude",
    "follower.replication.throttled.replicas, leader.replication.throttled.replicas, \
     message.timestamp.difference.max.ms, log.message.timestamp.before.max.ms, \
     log.message.timestamp.after.max.ms, message.timestamp.type, unclean.leader.election.enable, \
     min.insync.replicas",
)
.doc("Regular expressions for the settings of topics that are not copied.");
pub const DEFAULTS_FROM: Setting = Setting::string("use.defaults.from")
    .default("target")
    .rule(Rule::OneOf(&["source", "target"]))
    .doc("The cluster whose default a copy has for a setting that its original lacks.");
pub const REPLICATION_FACTOR: Setting = Setting::int("replication.factor")
    .default("2")
    .rule(Rule::Range(-1, i16::MAX as i64))
    .doc("Replication factor of new copies; -1 is the target cluster's default.");
pub const SYNCS_REPLICATION_FACTOR: Setting = replication_factor("offset-syncs.topic.replication.factor");
pub const OFFSET_LAG_MAX: Setting = Setting::long("offset.lag.max")
    .default("100")
    .doc("Maximum number of records of a partition between two offset syncs.");
pub const COPIES_HEARTBEATS: Setting = Setting::boolean("heartbeats.replication.enabled", true)
    .doc("Whether heartbeats are copied even if topics and topics.exclude do not select them.");
pub const REFRESHES_TOPICS: Setting = Setting::boolean("refresh.topics.enabled", true)
    .doc("Whether the connector looks for new topics and partitions after its start.");
pub const REFRESH_INTERVAL: Setting = Setting::long("refresh.topics.interval.seconds")
    .default("600")
    .doc("Time between two searches for new topics and partitions.");
pub const SYNCS_CONFIGS: Setting = Setting::boolean("sync.topic.configs.enabled", true)
    .doc("Whether changed settings of topics are copied.");
pub const CONFIGS_INTERVAL: Setting = Setting::long("sync.topic.configs.interval.seconds")
    .default("600")
    .doc("Time between two comparisons of the settings of topics.");
pub const SYNCS_ACLS: Setting =
    Setting::boolean("sync.topic.acls.enabled", true).doc("Whether the ACLs of topics are copied.");
pub const ACLS_INTERVAL: Setting = Setting::long("sync.topic.acls.interval.seconds")
    .default("600")
    .doc("Time between two copies of the ACLs.");
pub const ASSIGNED_PARTITIONS: Setting = Setting::list("task.assigned.partitions").internal();

pub const SETTINGS: &[Setting] = &[
    EXCLUDED_CONFIGS,
    DEFAULTS_FROM,
    REPLICATION_FACTOR,
    SYNCS_REPLICATION_FACTOR,
    OFFSET_LAG_MAX,
    COPIES_HEARTBEATS,
    REFRESHES_TOPICS,
    REFRESH_INTERVAL,
    SYNCS_CONFIGS,
    CONFIGS_INTERVAL,
    SYNCS_ACLS,
    ACLS_INTERVAL,
    ASSIGNED_PARTITIONS,
    java_class("config.property.filter.class", "org.apache.kafka.connect.mirror.DefaultConfigPropertyFilter"),
    older_name("config.properties.blacklist"),
];
