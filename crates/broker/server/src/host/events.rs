//! Logs the node's events about disks and metadata.

use klamm_node::{Node, Severity};
use tracing::{error, info, warn};

const LOGGER: &str = "kafka.server.KafkaRaftServer";

/// Logs the events since the last call. Cheap if there are none.
pub fn write(node: &Node) {
    for event in node.take_log_events() {
        let logger = event.logger();
        match event.severity() {
            Severity::Info => info!(target: LOGGER, logger, "{event}"),
            Severity::Warn => warn!(target: LOGGER, logger, "{event}"),
            Severity::Error => error!(target: LOGGER, logger, "{event}"),
        }
    }
}
