//! The task of a source (Kafka: `WorkerSourceTask`, `ExactlyOnceWorkerSourceTask`).
//!
//! ```text
//! poll ─► transforms ─► converters ─► producer ─► acknowledged prefix ─► offsets
//! ```
//!
//! - `session`: the loop; `encoded`: the bytes of a batch; `destinations`: its topics; `sending`: its way to the producer
//! - `limits`: the sizes that topics accept; `output`: the producer and its transactions; `submitted`: what is acknowledged

mod destinations;
mod encoded;
mod limits;
mod output;
mod sending;
mod session;
mod submitted;

pub use output::{Hooks, Output};
pub use session::run;
