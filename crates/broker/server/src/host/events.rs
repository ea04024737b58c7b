//! Logs the node's events about disks and metadata.

use klamm_node::{Node, Severity};
use tracing::{debug, error, info, warn};

const LOGGER: &str = "kafka.server.KafkaRaftServer";

/// Logs the events since the last call. Cheap if there are none.
pub fn write(node: &Node) {
    for event in node.take_log_events() {
        let logger = event.logger();
        match event.severity() {
            // Its target decides whether `tracing` looks at the line, and only the authorizer has such events.
            Severity::Debug => debug!(target: "kafka.authorizer.logger", logger, "{event}"),
            Severity::Info => info!(target: LOGGER, logger, "{event}"),
            Severity::Warn => warn!(target: LOGGER, logger, "{event}"),
            Severity::Error => error!(target: LOGGER, logger, "{event}"),
        }
    }
}
