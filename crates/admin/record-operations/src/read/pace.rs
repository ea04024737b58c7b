//! Limits the work of live tails, so that watching a topic does not slow the node.

use std::cell::Cell;
use std::time::{Duration, Instant};

/// Maximum work per second of one tail, in bytes. Each record counts 128 bytes more than its size.
pub const TAIL_RATE: usize = 1 << 20;
/// The same for all tails together.
const TOTAL_RATE: usize = 2 << 20;
/// The work of this time may be done at once.
const BURST: Duration = Duration::from_secs(2);

/// The default is the pace of all tails together.
pub struct Pace {
    rate: usize,
    /// When all work so far would end at the rate.
    busy_until: Cell<Instant>,
}

impl Default for Pace {
    fn default() -> Pace {
        Pace::new(TOTAL_RATE)
    }
}

impl Pace {
    pub(super) fn new(rate: usize) -> Pace {
        Pace { rate, busy_until: Cell::new(Instant::now()) }
    }

    /// Counts work that is done, and returns the pause before more.
    pub(super) fn spend(&self, cost: usize, now: Instant) -> Duration {
        let time = Duration::from_secs_f64(cost as f64 / self.rate as f64);
        self.busy_until.set(self.busy_until.get().max(now) + time);
        (self.busy_until.get() - now).saturating_sub(BURST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_beyond_the_burst_is_paid_with_pauses_and_idle_time_is_not_saved() {
        let (pace, now) = (Pace::new(100), Instant::now());
        assert_eq!([200, 100, 500].map(|cost| pace.spend(cost, now).as_secs()), [0, 1, 6]);
        assert_eq!(pace.spend(300, now + Duration::from_secs(3600)).as_secs(), 1);
    }
}
