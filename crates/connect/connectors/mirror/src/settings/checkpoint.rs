//! Settings of the checkpoint connector (Kafka: `MirrorCheckpointConfig`).

use klamm_connect_api::Setting;

use super::rows::{java_class, older_name, patterns, replication_factor};

pub const GROUPS: Setting =
    patterns("groups", ".*").doc("Regular expressions for the groups whose offsets are translated.");
pub const EXCLUDED_GROUPS: Setting = patterns("groups.exclude", "console-consumer-.*, connect-.*, __.*")
    .doc("Regular expressions for groups that are left out, even if groups includes them.");
pub const REFRESHES_GROUPS: Setting = Setting::boolean("refresh.groups.enabled", true)
    .doc("Whether the connector looks for new groups after its start.");
pub const REFRESH_INTERVAL: Setting = Setting::long("refresh.groups.interval.seconds")
    .default("600")
    .doc("Time between two searches for new groups.");
pub const EMITS_CHECKPOINTS: Setting =
    Setting::boolean("emit.checkpoints.enabled", true).doc("Whether offsets are translated.");
pub const CHECKPOINTS_INTERVAL: Setting = Setting::long("emit.checkpoints.interval.seconds")
    .default("60")
    .doc("Time between two translations of the offsets.");
pub const SYNCS_OFFSETS: Setting = Setting::boolean("sync.group.offsets.enabled", false)
    .doc("Whether translated offsets are committed for the groups without members in the target cluster.");
pub const OFFSETS_INTERVAL: Setting = Setting::long("sync.group.offsets.interval.seconds")
    .default("60")
    .doc("Time between two commits of translated offsets.");
pub const REPLICATION_FACTOR: Setting = replication_factor("checkpoints.topic.replication.factor");
pub const ASSIGNED_GROUPS: Setting = Setting::list("task.assigned.groups").internal();

pub const SETTINGS: &[Setting] = &[
    GROUPS,
    EXCLUDED_GROUPS,
    REFRESHES_GROUPS,
    REFRESH_INTERVAL,
    EMITS_CHECKPOINTS,
    CHECKPOINTS_INTERVAL,
    SYNCS_OFFSETS,
    OFFSETS_INTERVAL,
    REPLICATION_FACTOR,
    ASSIGNED_GROUPS,
    java_class("group.filter.class", "org.apache.kafka.connect.mirror.DefaultGroupFilter"),
    older_name("groups.blacklist"),
];
