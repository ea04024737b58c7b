//! Replays what Kafka Streams has done in generated scenarios; see interop/streams/differential.

mod harness;
mod joins;
mod stateless;
mod tables;
mod windows;
