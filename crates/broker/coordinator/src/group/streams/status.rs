//! Conditions that a heartbeat's response reports besides errors.

use klamm_wire::streams_group_heartbeat::response::Status;

/// Kafka: `StreamsGroupHeartbeatResponse.Status`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    MissingClientTags = 6,
}

impl StatusCode {
    pub fn with(self, status_detail: String) -> Status {
        Status { status_code: self as i8, status_detail }
    }
}

/// Maximum number of names in a message, and of characters of each. A text in a response has at most 32,767 bytes.
const NAMES_MAX: usize = 3;
const NAME_CHARACTERS_MAX: usize = 500;

/// A text of a client, cut to a length that fits into a message.
pub fn shortened(text: &str) -> &str {
    text.char_indices().nth(NAME_CHARACTERS_MAX).map_or(text, |(end, _)| &text[..end])
}

/// The first names, and the number of the others.
pub fn listed(names: &[impl AsRef<str>]) -> String {
    let first: Vec<&str> = names.iter().take(NAMES_MAX).map(|name| shortened(name.as_ref())).collect();
    match names.len() - first.len() {
        0 => first.join(", "),
        more => format!("{} and {more} more", first.join(", ")),
    }
}
