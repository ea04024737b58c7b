//! Tiered storage. Kafka: `RemoteLogManagerConfig`, `TopicBasedRemoteLogMetadataManagerConfig`.

mod store;

pub use store::{Backend, ChunkCompression, CredentialSource, LayoutSettings, S3Settings, StoreSettings};

/// The settings of a node for tiered storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteSettings {
    /// Whether topics may be tiered.
    pub is_enabled: bool,
    /// Set on brokers with tiered storage.
    pub store: Option<StoreSettings>,
    pub task_interval_ms: i64,
    /// Pause after the first failure of a partition's work. It doubles up to `retry_backoff_max_ms`.
    pub retry_backoff_ms: i64,
    pub retry_backoff_max_ms: i64,
    /// Maximum numbers of partitions that copy, delete, and begin at the remote end at the same time.
    pub copies_max: usize,
    pub deletions_max: usize,
    pub bootstraps_max: usize,
    /// Maximum number of reads of the store at the same time.
    pub reads_max: usize,
    pub copy_bytes_per_second: i64,
    pub fetch_bytes_per_second: i64,
    pub fetch_max_wait_ms: i64,
    pub list_offsets_timeout_ms: i64,
    /// An empty follower copies only what is not in the store (KIP-1023).
    pub follower_starts_at_remote_end: bool,
    /// Maximum memory for data that was read from the store.
    pub cache_bytes: usize,
    /// Interval at which settings, ACLs and group offsets are saved in the store; 0: never.
    pub backup_interval_ms: i64,
}
