//! The connections to PostgreSQL.
//!
//! - [`catalog`]: tables and types; [`publication`], [`slot`]: what replication needs; [`probe`]: checks of a configuration
//! - `snapshot`: copies the tables; `replication`: a stream of frames; `streaming`: batches from it
//! - [`clock`]: the time, and random ids

pub mod catalog;
pub mod clock;
pub mod probe;
pub mod publication;
mod replication;
pub mod slot;
mod snapshot;
mod streaming;

pub use snapshot::Snapshot;
pub use streaming::Streaming;
