//! The task of a sink (Kafka: `WorkerSinkTask`).
//!
//! ```text
//! consumer ─► converters ─► transforms ─► put ─► flush ─► dead letters acknowledged ─► commit
//! ```
//!
//! - `session`: the loop; `member`: the consumer and its rebalances; `host`: rejected records and commits
//! - `commits`: which offsets are committed; `dead_letters`: the topic of skipped records; `refills`: requests to sources
//! - `topic_ids`: from which topic of a name the records are

mod commits;
mod dead_letters;
mod host;
mod member;
mod refills;
mod session;
mod topic_ids;

pub use session::run;
