//! The task of a source (Kafka: `WorkerSourceTask`, `ExactlyOnceWorkerSourceTask`).
//!
//! ```text
//! poll ─► transforms ─► converters ─► producer ─► acknowledged prefix ─► offsets
//! ```
//!
//! - `session`: the loop; `encoded`: the bytes of a batch; `destinations`: its topics; `sending`: its way to the producer
//! - `output`: the producer and its transactions; `submitted`: what is acknowledged

mod destinations;
mod encoded;
mod output;
mod sending;
mod session;
mod submitted;

pub use output::{Hooks, Output};
pub use session::run;
