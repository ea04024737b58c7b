//! The range of an upload, which is committed before it as the metadata of its first offset.
//!
//! A task that finds a plan repeats the upload with the same records and the same clock. So it replaces the objects of its
//! predecessor with equal ones, even if that one is still uploading them.
//!
//! A repetition that ends early commits that offset as a cut, and successors end there too. So a late upload never replaces an
//! object with a shorter one.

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
        let mut fields = committed.metadata.strip_prefix(PREFIX)?.split(':');
        let end = fields.next()?;
        let time_ms = fields.next()?;
        Some(Plan { end: end.parse().ok()?, time_ms: time_ms.parse().ok()? })
            .filter(|plan| plan.end > committed.offset)
    }
}

/// The offsets at which repetitions have divided the plan, in ascending order.
pub fn cuts(committed: &SinkOffset) -> Vec<i64> {
    let fields = committed.metadata.strip_prefix(PREFIX).unwrap_or_default().split(':');
    fields.skip(2).filter_map(|cut| cut.parse().ok()).collect()
}

/// An offset, with the plan that continues there and its later cuts.
pub fn at(offset: i64, plan: Option<Plan>, cuts: &[i64]) -> SinkOffset {
    let metadata = plan.filter(|plan| plan.end > offset).map(|plan| {
        let cuts: String = cuts.iter().filter(|cut| **cut > offset).map(|cut| format!(":{cut}")).collect();
        format!("{PREFIX}{}:{}{cuts}", plan.end, plan.time_ms)
    });
    SinkOffset { offset, metadata: metadata.unwrap_or_default() }
}
