//! When a record is due: its header, the delay of its group, and the back-off after a failure.

use std::ops::Range;

use klamm_settings::QueueConfig;
use klamm_wire::jobs::NEVER_MS;
use twox_hash::XxHash3_64;

/// The header with the time at which a record is due.
pub const DELIVER_AT: &[u8] = b"klamm.deliver.at";

/// The years 2001 to 2286 in seconds. As milliseconds they would be in the spring of 1970, and so be due at once.
const SECONDS: Range<i64> = 1_000_000_000..10_000_000_000;

/// Why the broker does not promise to deliver a record at its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flaw {
    InvalidHeader,
    AfterMaximum,
    AfterRetention,
}

impl Flaw {
    /// The cause as a sentence, for dead letters and the log.
    pub fn text(self) -> &'static str {
        match self {
            Flaw::InvalidHeader => "The header klamm.deliver.at is not a time in milliseconds since 1970.",
            Flaw::AfterMaximum => "The time of the record is further away than klamm.share.delay.max.ms.",
            Flaw::AfterRetention => "The time of the record is further away than retention.ms of its topic.",
        }
    }
}

/// What the time of a record is compared with.
#[derive(Clone, Copy, Debug)]
pub struct Horizon {
    pub now_ms: i64,
    /// After this time, retention may delete the record. `None` if the topic does not delete records by their age.
    pub kept_until_ms: Option<i64>,
}

/// The result of [`due_time`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DueTime {
    /// In milliseconds since 1970; `None` if the record has no delay.
    pub at_ms: Option<i64>,
    pub flaw: Option<Flaw>,
}

pub fn key_hash(key: &[u8]) -> u64 {
    XxHash3_64::oneshot(key)
}

/// When a record is due: at the time in its `header` or after the delay of the group, whichever is later. A time is
/// never replaced by an earlier one, and a record with an invalid header is never due.
pub fn due_time(config: &QueueConfig, timestamp: i64, header: Option<&[u8]>, horizon: Horizon) -> DueTime {
    let scheduled = header.and_then(parse_time);
    if header.is_some() && scheduled.is_none() {
        return DueTime { at_ms: Some(NEVER_MS), flaw: Some(Flaw::InvalidHeader) };
    }
    let delayed = (config.delay_ms > 0).then(|| timestamp.saturating_add(config.delay_ms));
    // `None` is less than any time.
    let at_ms = scheduled.max(delayed);
    // The wait does not count from an old timestamp, which may be that of the event that has caused the job.
    let wait_ms = at_ms.map_or(0, |at_ms| at_ms.saturating_sub(timestamp.max(horizon.now_ms)));
    // A record that is due already is delivered as long as it exists.
    let is_removed_before =
        horizon.kept_until_ms.is_some_and(|kept_ms| at_ms > Some(kept_ms.max(horizon.now_ms)));
    let flaw = if wait_ms > config.delay_max_ms {
        Some(Flaw::AfterMaximum)
    } else if is_removed_before {
        Some(Flaw::AfterRetention)
    } else {
        None
    };
    DueTime { at_ms, flaw }
}

/// Accepts only digits, with any spaces around them. A number that is too large becomes `i64::MAX`.
fn parse_time(text: &[u8]) -> Option<i64> {
    let digits = text.trim_ascii();
    if digits.is_empty() || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let mut number: i64 = 0;
    for digit in digits {
        number = number.saturating_mul(10).saturating_add(i64::from(digit - b'0'));
    }
    (!SECONDS.contains(&number)).then_some(number)
}

/// The wait after this number of deliveries, which doubles with each one. Up to a fifth is added as jitter,
/// which differs from offset to offset.
pub(super) fn backoff_ms(config: &QueueConfig, deliveries: i16, offset: i64) -> i64 {
    let doublings = (deliveries - 1).clamp(0, 62);
    let wait = config.backoff_ms.saturating_mul(1 << doublings).min(config.backoff_max_ms);
    let seed = offset.wrapping_add(i64::from(deliveries) << 48);
    let jitter = key_hash(&seed.to_le_bytes()) % (wait.unsigned_abs() / 5 + 1);
    wait.saturating_add(jitter as i64).min(config.backoff_max_ms)
}
