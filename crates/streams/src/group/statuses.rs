//! The statuses of a group: each is logged once, and some stop the application.

use std::time::Duration;

use klamm_wire::streams_group_heartbeat::response::Status;

/// By code (Kafka: `StreamsGroupHeartbeatResponse.Status`).
const NAMES: [&str; 7] = [
    "STALE_TOPOLOGY",
    "MISSING_SOURCE_TOPICS",
    "INCORRECTLY_PARTITIONED_TOPICS",
    "MISSING_INTERNAL_TOPICS",
    "SHUTDOWN_APPLICATION",
    "ASSIGNMENT_DELAYED",
    "MISSING_CLIENT_TAGS",
];

const ADDED_PARTITIONS: &str = " (partitions that are added to an input move keys away from their state: use another \
                                application.id, or reset this one with kafka-streams-application-reset)";

/// The current statuses, each with the time at which its code has appeared.
#[derive(Default)]
pub struct Statuses(Vec<(Status, Duration)>);

fn name(status: &Status) -> &'static str {
    usize::try_from(status.status_code).ok().and_then(|code| NAMES.get(code)).unwrap_or(&"UNKNOWN_STATUS")
}

/// Whether the status is usual at a start, and ends without any help.
fn is_passing(status: &Status) -> bool {
    matches!(name(status), "MISSING_INTERNAL_TOPICS" | "ASSIGNMENT_DELAYED")
}

impl Statuses {
    pub fn update(&mut self, statuses: Vec<Status>, now: Duration) {
        let earlier = std::mem::take(&mut self.0);
        for status in statuses {
            let known = earlier.iter().find(|(known, _)| known.status_code == status.status_code);
            match (known.is_some_and(|(known, _)| *known == status), is_passing(&status)) {
                (true, _) => {}
                (false, true) => {
                    tracing::info!("The group reports {}: {}", name(&status), status.status_detail)
                }
                (false, false) => {
                    tracing::warn!("The group reports {}: {}", name(&status), status.status_detail)
                }
            }
            self.0.push((status, known.map_or(now, |(_, since)| *since)));
        }
    }

    /// Whether the group is about to assign its tasks.
    pub fn is_starting(&self) -> bool {
        self.0.iter().any(|(status, _)| is_passing(status))
    }

    /// Why the application stops. A new coordinator may not know a topic yet, so Java waits for two heartbeats too.
    pub fn fatal(&self, now: Duration, interval: Duration, creation_timeout: Duration) -> Option<String> {
        self.0.iter().find_map(|(status, since)| {
            let limit = match name(status) {
                "INCORRECTLY_PARTITIONED_TOPICS" | "SHUTDOWN_APPLICATION" | "STALE_TOPOLOGY" => {
                    Duration::ZERO
                }
                "MISSING_SOURCE_TOPICS" => interval * 2,
                "MISSING_INTERNAL_TOPICS" => creation_timeout.max(interval * 2),
                _ => return None,
            };
            let advice = if name(status) == "INCORRECTLY_PARTITIONED_TOPICS" { ADDED_PARTITIONS } else { "" };
            (now - *since >= limit)
                .then(|| format!("the group reports {}: {}{advice}", name(status), status.status_detail))
        })
    }
}
