//! Options of a consumer.

use std::time::Duration;

use super::offsets::{IsolationLevel, OffsetSpec};
use super::position::OffsetReset;

/// How records are read. Defaults are those of Kafka's consumer.
#[derive(Clone, Debug)]
pub struct ConsumerOptions {
    pub isolation_level: IsolationLevel,
    pub fetch_min_bytes: i32,
    pub fetch_max_bytes: i32,
    pub max_partition_fetch_bytes: i32,
    pub fetch_max_wait: Duration,
    /// Maximum number of records that one poll returns (Kafka: `max.poll.records`).
    pub max_poll_records: usize,
    /// Where reading continues when an offset does not exist.
    pub offset_reset: OffsetReset,
    /// The cluster may create a missing topic.
    pub create_topics: bool,
    /// A batch with a wrong checksum is an error.
    pub check_crcs: bool,
    /// The reader's rack, for a nearby replica (KIP-392); empty: none.
    pub rack: String,
}

impl Default for ConsumerOptions {
    fn default() -> ConsumerOptions {
        ConsumerOptions {
            isolation_level: IsolationLevel::ReadUncommitted,
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 << 20,
            max_partition_fetch_bytes: 1 << 20,
            fetch_max_wait: Duration::from_millis(500),
            max_poll_records: 500,
            offset_reset: OffsetReset::To(OffsetSpec::Latest),
            create_topics: true,
            check_crcs: true,
            rack: String::new(),
        }
    }
}
