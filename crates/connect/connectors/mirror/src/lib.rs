//! MirrorMaker 2: connectors that copy topics and the positions of groups to another cluster
//! (Kafka: `connect/mirror`).
//!
//! A topic of the source cluster is called the *original*, and the topic that gets its records in the target
//! cluster is its *copy* (Kafka: remote topic). An *upstream* offset is in the original, and a *downstream*
//! offset is in the copy.
//!
//! - `source`: copies records, settings and ACLs of topics; `checkpoint`: translates the offsets of groups; `heartbeat`
//! - [`dedicated`]: the workers and connectors of an `mm2.properties`
//! - `settings`: their tables; `policy`: names of topics; `filter`: lists of patterns
//! - `formats`: records of the internal topics; `offsets`: source partitions and their offsets
//! - `clients`: clients of both clusters; `requests`: their faults, and internal topics; `described`: ids of topics
//! - `planning`: periodic work, and its division into tasks; `statistics`: metrics of recent values

mod checkpoint;
mod clients;
pub mod dedicated;
mod described;
mod filter;
mod formats;
#[cfg(feature = "fuzzing")]
#[doc(hidden)]
pub mod fuzzing;
mod heartbeat;
mod offsets;
mod planning;
mod policy;
mod requests;
mod settings;
mod source;
mod statistics;
#[cfg(test)]
mod tests;

use klamm_connect_api::Plugins;

/// Adds the three connectors under the names of Kafka's classes.
pub fn register(plugins: Plugins) -> Plugins {
    plugins
        .source::<source::MirrorSource>("org.apache.kafka.connect.mirror.MirrorSourceConnector")
        .with_task_class("org.apache.kafka.connect.mirror.MirrorSourceTask")
        .source::<checkpoint::MirrorCheckpoint>("org.apache.kafka.connect.mirror.MirrorCheckpointConnector")
        .with_task_class("org.apache.kafka.connect.mirror.MirrorCheckpointTask")
        .source::<heartbeat::MirrorHeartbeat>("org.apache.kafka.connect.mirror.MirrorHeartbeatConnector")
        .with_task_class("org.apache.kafka.connect.mirror.MirrorHeartbeatTask")
}
