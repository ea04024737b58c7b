//! What happens to errors (Kafka: `org.apache.kafka.connect.runtime.errors`).
//!
//! - [`kinds`]: the kinds of the faults of Kafka's clients; [`policy`]: the settings `errors.*`
//! - [`dead_letters`]: the topic of a sink's skipped records

pub mod dead_letters;
pub mod kinds;
pub mod policy;
