//! Notices work that outlasts each of its transactions.

use std::time::{Duration, Instant};

/// Number of transactions in a row that must time out. An outage of the cluster ends only one.
const TIMEOUTS_MIN: u32 = 5;
/// Timeouts that are further apart have different causes.
const GAP_MAX: Duration = Duration::from_secs(600);

#[derive(Default)]
pub struct Stall(Option<Series>);

struct Series {
    progress: u64,
    first: Instant,
    last: Instant,
    count: u32,
}

impl Stall {
    /// Notes a transaction that has timed out. Returns whether that has repeated for `limit` with the same `progress`.
    pub fn is_endless(&mut self, progress: u64, now: Instant, limit: Duration) -> bool {
        self.0.take_if(|series| series.progress != progress || now - series.last > GAP_MAX);
        let series = self.0.get_or_insert(Series { progress, first: now, last: now, count: 0 });
        (series.last, series.count) = (now, series.count + 1);
        series.count >= TIMEOUTS_MIN && now - series.first >= limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The index of the first timeout that stops the thread.
    fn end(seconds_apart: u64, progress: fn(u64) -> u64) -> Option<u64> {
        let (mut stall, start) = (Stall::default(), Instant::now());
        (0..99).find(|&index| {
            let now = start + Duration::from_secs(index * seconds_apart);
            stall.is_endless(progress(index), now, Duration::from_secs(300))
        })
    }

    #[test]
    fn only_a_long_series_without_progress_is_endless() {
        assert_eq!([10, 300, 601].map(|seconds| end(seconds, |_| 7)), [Some(30), Some(4), None]);
        assert_eq!(end(10, |index| index / 30), None);
    }
}
