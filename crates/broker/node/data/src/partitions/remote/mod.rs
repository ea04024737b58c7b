//! The state of tiered storage on this broker. The work that takes time is in `tiering`.
//!
//! * `storage` – what all partitions share: the store, the cache, the quotas
//! * `catalogue_reader` – the catalogue of one partition of `__remote_log_metadata`
//! * `responses` – the memory of remote records that are being sent
//! * `log` – the remote part of one partition, and its counters
//! * `backup_status` – the age of the backup; `failure` – entries in the health

mod backup_status;
mod catalogue_reader;
mod failure;
mod log;
mod responses;
mod storage;

use klamm_base::ErrorCode;

pub use backup_status::{BackupPart, BackupReport};
pub use catalogue_reader::{CatalogueReader, CatalogueState};
pub use failure::failure_of;
pub use log::{RemoteCounts, RemoteLog};
pub use storage::RemoteStorage;

/// Interval at which a waiting reader tries again without a signal: the cache may have had no room, or a
/// quota has ended.
pub const REMOTE_POLL_MS: i64 = 50;

/// Whether a read of a remote offset has this error if the store or the catalogue fails.
pub fn is_store_error(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::ReplicaNotAvailable | ErrorCode::KafkaStorageError | ErrorCode::UnknownServerError
    )
}
