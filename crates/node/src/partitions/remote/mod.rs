//! The state of tiered storage on this broker. The work that takes time is in `tiering`.
//!
//! * `storage` – what all partitions share: the store, the cache, the quotas
//! * `feed` – the catalogue of one partition of `__remote_log_metadata`
//! * `log` – the remote part of one partition, and its counters

mod feed;
mod log;
mod storage;

pub use feed::{Feed, FeedState};
pub use log::{RemoteCounts, RemoteLog};
pub use storage::RemoteStorage;

/// Interval at which a waiting reader tries again without a signal: the cache may have had no room, or a quota has ended.
pub const REMOTE_POLL_MS: i64 = 50;
