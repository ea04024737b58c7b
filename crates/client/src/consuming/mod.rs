//! Reads records.
//!
//! - `consumer`: the client and its polls; `positions`: its seeks, pauses and commits
//! - `reader`: the part that does not depend on its types; `convert`: the part that does
//! - `listener`, `member`: the application's code in a rebalance, and what it can do
//! - `offset`: positions and committed offsets

mod consumer;
pub(crate) mod convert;
mod listener;
mod member;
mod offset;
mod positions;
mod reader;

pub use consumer::KafkaConsumer;
pub use listener::RebalanceListener;
pub use member::Member;
pub use offset::{CommittedOffset, Offset};
