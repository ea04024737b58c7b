//! A consumer that reads one partition as it grows, and now and then asks where it ends.

use klamm_base::ErrorCode;
use klamm_wire::fetch::PartitionData;

use super::journal::Journal;
use crate::cluster::requests::values;

/// Every n-th request reads from the end.
const FETCHES_PER_LATEST: u32 = 4;

/// A simulated consumer of one partition.
#[derive(Debug, Default)]
pub struct Consumer {
    position: i64,
    /// Largest answer to the question for the end.
    latest: i64,
    /// Last high watermark, and the leader epoch in which it was read. A new leader may have to catch up first.
    high_watermark: (i32, i64),
    requests: u32,
    pub is_in_flight: bool,
}

impl Consumer {
    pub fn position(&self) -> i64 {
        self.position
    }

    /// Whether the next request asks for the end.
    pub fn asks_latest(&mut self) -> bool {
        self.requests += 1;
        self.requests.is_multiple_of(FETCHES_PER_LATEST)
    }

    /// Applies the response to a fetch that was sent in `epoch` (invariants 1, 3, 8, 9 and 10).
    pub fn fetched(&mut self, epoch: i32, data: &PartitionData, journal: &mut Journal) -> ErrorCode {
        let error = ErrorCode::from_code(data.error_code);
        assert_ne!(
            error,
            ErrorCode::OffsetOutOfRange,
            "the records before {} were read and are gone",
            self.position
        );
        if !error.is_none() {
            return error;
        }
        let (last_epoch, last) = self.high_watermark;
        let high_watermark = data.high_watermark;
        assert!(
            last_epoch != epoch || last <= high_watermark,
            "the high watermark falls from {last} to {high_watermark} in epoch {epoch}"
        );
        self.high_watermark = (epoch, high_watermark);
        for (offset, key) in values(&data.records) {
            // The first batch may begin before the position.
            if offset >= self.position {
                assert_eq!(offset, self.position, "offsets have a gap");
                assert!(offset < high_watermark, "{offset} is read, the high watermark is {high_watermark}");
                self.position += 1;
            }
            journal.committed(offset, key);
        }
        ErrorCode::None
    }

    /// Applies the response to the question for the end (invariant 10).
    pub fn listed(&mut self, response: Result<i64, ErrorCode>) -> ErrorCode {
        match response {
            Ok(latest) => {
                let seen = self.latest.max(self.position);
                assert!(latest >= seen, "the end was at {seen}, and is at {latest}");
                self.latest = latest;
                ErrorCode::None
            }
            Err(error) => error,
        }
    }
}
