//! What happens to errors (Kafka: `org.apache.kafka.connect.runtime.errors`).
//!
//! - [`kinds`]: the kinds of the faults of Kafka's clients; [`policy`]: the settings `errors.*`

pub mod kinds;
pub mod policy;
