//! APIs of streams groups (KIP-1071), which the group coordinators answer.

mod internal_topics;
pub mod streams_group_describe;
pub mod streams_group_heartbeat;
pub mod streams_group_topology_description_update;

use klamm_base::ErrorCode;
use klamm_metadata::feature::STREAMS_VERSION;
use klamm_node_host::Common;

/// Whether the broker serves streams groups (Kafka: `KafkaApis.isStreamsGroupProtocolEnabled`).
///
/// # Errors
/// UNSUPPORTED_VERSION
fn check_enabled(common: &Common) -> Result<(), ErrorCode> {
    let has_version = common.image.get().features.level(STREAMS_VERSION.name) > 0;
    match has_version && common.settings().groups.streams.is_enabled {
        true => Ok(()),
        false => Err(ErrorCode::UnsupportedVersion),
    }
}
