//! What happens to errors (Kafka: `org.apache.kafka.connect.runtime.errors`).
//!
//! - [`kinds`]: the kinds of the faults of Kafka's clients; [`policy`]: the settings `errors.*`
//! - [`stopped`]: the topics that have failed while the others go on

pub mod kinds;
pub mod policy;
pub mod stopped;
