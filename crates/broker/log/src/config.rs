//! The settings of one log that this crate uses (Kafka: `LogConfig`), already validated.

use klamm_base::calendar::DAY_MS;

/// Names in the comments are Kafka's topic settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `segment.bytes`, 1 MiB to 2 GiB - 1.
    pub segment_bytes: u32,
    /// `segment.ms`.
    pub segment_ms: i64,
    /// `segment.jitter.ms`, subtracted at random from `segment_ms`.
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`; a segment is rolled when either index would grow beyond it.
    pub segment_index_bytes: u32,
    /// `index.interval.bytes`.
    pub index_interval_bytes: u32,
    /// `retention.ms`, -1 without limit.
    pub retention_ms: i64,
    /// `retention.bytes`, -1 without limit.
    pub retention_bytes: i64,
    /// `cleanup.policy` names `delete`.
    pub delete: bool,
    /// `cleanup.policy` names `compact`.
    pub compact: bool,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
    /// `flush.messages`: 1 asks for a sync with every append, `u64::MAX` leaves it to roll and stop.
    pub flush_messages: u64,
    /// `producer.id.expiration.ms` of the broker.
    pub producer_id_expiration_ms: i64,
    /// Maximum number of producers in the log's state.
    pub producers_max: usize,
    /// `remote.storage.enable`: the log may start before its first segment.
    pub is_tiered: bool,
    /// Set while segments are copied to remote storage. It replaces `retention_ms`, `retention_bytes` and `delete`.
    pub local_retention: Option<Retention>,
}

/// Limits of age and size; negative values set none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    pub ms: i64,
    pub bytes: i64,
}

impl Retention {
    pub const UNLIMITED: Retention = Retention { ms: -1, bytes: -1 };

    /// Whether it may delete records that `other` keeps.
    pub fn is_below(self, other: Retention) -> bool {
        let is_lower = |own: i64, other: i64| own >= 0 && (other < 0 || own < other);
        is_lower(self.ms, other.ms) || is_lower(self.bytes, other.bytes)
    }
}

impl LogConfig {
    /// The limits of the whole log, wherever its segments are.
    pub fn retention(&self) -> Retention {
        match self.delete {
            true => Retention { ms: self.retention_ms, bytes: self.retention_bytes },
            false => Retention::UNLIMITED,
        }
    }
}

impl Default for LogConfig {
    /// Kafka 4.4's defaults.
    fn default() -> Self {
        LogConfig {
            segment_bytes: 1 << 30,
            segment_ms: 7 * DAY_MS,
            segment_jitter_ms: 0,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: 4096,
            retention_ms: 7 * DAY_MS,
            retention_bytes: -1,
            delete: true,
            compact: false,
            file_delete_delay_ms: 60_000,
            flush_messages: u64::MAX,
            producer_id_expiration_ms: DAY_MS,
            producers_max: 5_000,
            is_tiered: false,
            local_retention: None,
        }
    }
}
