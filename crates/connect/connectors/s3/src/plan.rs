//! The plan of an upload: its range of offsets, and its time. The task commits the plan before the upload, as
//! the metadata of the first offset. Its text is `klamm-s3:END:TIME`, followed by `:CUT` for each cut.
//!
//! A task that finds a plan repeats the upload with the same records and the same clock. So it replaces the
//! objects of its predecessor with equal ones, even if that one is still uploading them.
//!
//! A repetition ends early only after a change of the settings, or before a record that stops the task. It
//! then commits that offset as a cut, and successors end there too. So a late upload
//! never replaces an object with a shorter one.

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
    /// Reads the plan of a committed offset. Returns `None` if the metadata is not a plan, or if the plan has
    /// no records at or after this offset.
    pub fn of(committed: &SinkOffset) -> Option<Plan> {
        let mut fields = committed.metadata.strip_prefix(PREFIX)?.split(':');
        let end: i64 = fields.next()?.parse().ok()?;
        let time_ms: i64 = fields.next()?.parse().ok()?;
        if end <= committed.offset {
            return None;
        }
        Some(Plan { end, time_ms })
    }
}

/// The offsets at which repetitions have divided the plan, in ascending order.
pub fn cuts(committed: &SinkOffset) -> Vec<i64> {
    let fields = committed.metadata.strip_prefix(PREFIX).unwrap_or_default().split(':');
    // The first two fields are the end and the time.
    fields.skip(2).filter_map(|cut| cut.parse().ok()).collect()
}

/// Makes an offset to commit. Its metadata has the plan and the cuts, as far as they are after that offset.
pub fn at(offset: i64, plan: Option<Plan>, cuts: &[i64]) -> SinkOffset {
    let Some(plan) = plan.filter(|plan| plan.end > offset) else {
        return SinkOffset { offset, metadata: String::new() };
    };
    let later_cuts: String = cuts.iter().filter(|cut| **cut > offset).map(|cut| format!(":{cut}")).collect();
    SinkOffset { offset, metadata: format!("{PREFIX}{}:{}{later_cuts}", plan.end, plan.time_ms) }
}
