//! Settings of the heartbeat connector (Kafka: `MirrorHeartbeatConfig`).

use klamm_connect_api::Setting;

use super::rows::replication_factor;

pub const EMITS_HEARTBEATS: Setting =
    Setting::boolean("emit.heartbeats.enabled", true).doc("Whether heartbeats are written.");
pub const INTERVAL: Setting =
    Setting::long("emit.heartbeats.interval.seconds").default("1").doc("Time between two heartbeats.");
pub const REPLICATION_FACTOR: Setting = replication_factor("heartbeats.topic.replication.factor");
pub const SETTINGS: &[Setting] = &[EMITS_HEARTBEATS, INTERVAL, REPLICATION_FACTOR];
