//! Options of a share consumer.

use std::time::Duration;

/// How many records a fetch acquires (Kafka: `share.acquire.mode`, KIP-1206).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AcquireMode {
    /// Whole batches, which may exceed `max_poll_records`.
    #[default]
    BatchOptimized = 0,
    /// At most `max_poll_records`, from one broker at a time.
    RecordLimit = 1,
}

/// Options of a share consumer. Defaults are those of Kafka's.
#[derive(Clone, Debug)]
pub struct ShareOptions {
    pub group_id: String,
    /// Records stay locked until the application acknowledges them. Otherwise the next poll or commit accepts
    /// them.
    pub is_explicit: bool,
    pub acquire_mode: AcquireMode,
    pub fetch_min_bytes: i32,
    pub fetch_max_bytes: i32,
    pub fetch_max_wait: Duration,
    /// Maximum number of records that one poll returns.
    pub max_poll_records: usize,
    /// Time without a poll after which the member leaves its group.
    pub max_poll_interval: Duration,
    /// The cluster may create a missing topic.
    pub create_topics: bool,
    pub check_crcs: bool,
    pub rack: Option<String>,
    /// [`take_results`](super::ShareConsumer::take_results) also returns acknowledgements that have
    /// succeeded.
    pub reports_successes: bool,
}

impl ShareOptions {
    pub fn new(group_id: impl Into<String>) -> ShareOptions {
        ShareOptions {
            group_id: group_id.into(),
            is_explicit: false,
            acquire_mode: AcquireMode::BatchOptimized,
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 << 20,
            fetch_max_wait: Duration::from_millis(500),
            max_poll_records: 500,
            max_poll_interval: Duration::from_secs(300),
            create_topics: true,
            check_crcs: true,
            rack: None,
            reports_successes: false,
        }
    }
}
