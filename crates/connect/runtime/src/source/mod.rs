//! The task of a source (Kafka: `WorkerSourceTask`, `ExactlyOnceWorkerSourceTask`).
//!
//! ```text
//! poll ─► transforms ─► converters ─► producer ─► acknowledged prefix ─► offsets
//! ```
//!
//! - `session`: the loop; `encoded`: the bytes of a batch; `destinations`: its topics
//! - `output`: the producer and its transactions; `ledger`: what is acknowledged

mod destinations;
mod encoded;
mod ledger;
mod output;
mod session;

pub use output::{Hooks, Output};
pub use session::run;
