//! The connections to PostgreSQL.
//!
//! - [`catalog`]: tables and types; [`publication`], [`slot`]: what replication needs; [`probe`]: checks of a configuration
//! - `coverage`: what a publication leaves out; `timeline`: which server an offset is from
//! - `snapshot`: copies the tables; `replication`: a stream of frames; `streaming`: batches from it
//! - [`reread`]: large values that the log lacks; `metrics`: what a task publishes
//! - [`clock`]: the time, and random ids

pub mod catalog;
pub mod clock;
mod coverage;
mod metrics;
pub mod probe;
pub mod publication;
mod replication;
pub mod reread;
pub mod slot;
mod snapshot;
mod streaming;
mod timeline;

pub use metrics::TaskMetrics;
pub use snapshot::Snapshot;
pub use streaming::Streaming;
pub use timeline::Timeline;
