//! The catalogue of one partition of `__remote_log_metadata`, as far as this broker has read it.

use klamm_base::owned::Mutex;
use klamm_base::{ErrorCode, TopicIdPartition};
use klamm_node_host::waiting::signal::Permits;
use klamm_remote::Catalogue;

/// Shared by the tasks of all partitions whose records are in this partition of the metadata topic.
pub struct CatalogueReader {
    /// The partition of the metadata topic.
    pub id: TopicIdPartition,
    pub state: Mutex<CatalogueState>,
    /// Held by the task that reads the partition.
    pub read_permit: Permits,
}

#[derive(Default)]
pub struct CatalogueState {
    pub catalogue: Catalogue,
    /// Offset of the next record.
    pub position: i64,
    /// Leader epoch of the last batch, which shows whether the leader still has it.
    pub last_epoch: Option<i32>,
    /// The position from which the next snapshot is due.
    pub snapshot_due: i64,
    /// A snapshot has been loaded, and the start of the partition has not been checked since.
    pub is_from_snapshot: bool,
    /// The partition has been read to its end at least once.
    pub is_loaded: bool,
    /// Number of times that a task has begun to read to the end. It numbers these reads, from 1 on.
    pub reads_begun: u64,
    /// The number of the last read that has ended, and its result.
    pub last_read: Option<(u64, Result<(), ErrorCode>)>,
}
