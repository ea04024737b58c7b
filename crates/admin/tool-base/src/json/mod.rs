//! JSON as Kafka's tools read and write it.
//!
//! - [`value`]: fields of files
//! - [`message`]: Kafka's messages; [`coordinator`]: records of the coordinators' topics
//! - [`events`]: lines of the verifiable tools

pub mod coordinator;
pub mod events;
pub mod message;
pub mod value;
