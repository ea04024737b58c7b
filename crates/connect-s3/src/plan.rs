//! The range of an upload, which is committed before it as the metadata of its first offset.
//!
//! A task that finds a plan repeats the upload with the same records and the same clock. So it replaces the objects of its
//! predecessor with equal ones, even if that one is still uploading them.

use klamm_connect_api::SinkOffset;

const PREFIX: &str = "klamm-s3:";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Plan {
    /// The offset after the last record.
    pub end: i64,
    /// The time of the first record, which is used instead of the clock.
    pub time_ms: i64,
}

impl Plan {
    /// `None` if the metadata is not a plan for the records at this offset.
    pub fn of(committed: &SinkOffset) -> Option<Plan> {
        let (end, time_ms) = committed.metadata.strip_prefix(PREFIX)?.split_once(':')?;
        Some(Plan { end: end.parse().ok()?, time_ms: time_ms.parse().ok()? })
            .filter(|plan| plan.end > committed.offset)
    }
}

/// An offset, with the plan that continues there.
pub fn at(offset: i64, plan: Option<Plan>) -> SinkOffset {
    let metadata =
        plan.filter(|plan| plan.end > offset).map(|plan| format!("{PREFIX}{}:{}", plan.end, plan.time_ms));
    SinkOffset { offset, metadata: metadata.unwrap_or_default() }
}
