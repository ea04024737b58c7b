//! A rate with a burst (KIP-599): a request of any size is admitted while there is no debt, and the debt is then paid off at
//! the rate. Kafka: `TokenBucket`.

use klamm_config::quotas::QuotaWindow;

/// A new bucket is full.
#[derive(Clone, Copy, Debug, Default)]
pub struct TokenBucket {
    /// Number of tokens, and the time at which they were counted.
    level: Option<(f64, i64)>,
}

impl TokenBucket {
    /// Returns the number of tokens, which is negative for a debt. The bucket holds the tokens of one window.
    fn refill(&mut self, window: QuotaWindow, limit: f64, now_ms: i64) -> f64 {
        let burst = window.total_ms() as f64 / 1000.0 * limit;
        let refilled =
            |(tokens, at_ms): (f64, i64)| tokens + limit * ((now_ms - at_ms).max(0) as f64 / 1000.0);
        let tokens = self.level.map_or(burst, |level| burst.min(refilled(level)));
        self.level = Some((tokens, now_ms));
        tokens
    }

    pub fn take(&mut self, window: QuotaWindow, limit: f64, amount: f64, now_ms: i64) {
        self.level = Some((self.refill(window, limit, now_ms) - amount, now_ms));
    }

    /// Time until the debt is paid off; `None` without a debt.
    pub fn debt_ms(&mut self, window: QuotaWindow, limit: f64, now_ms: i64) -> Option<i32> {
        let tokens = self.refill(window, limit, now_ms);
        (tokens < 0.0).then(|| (-tokens / limit * 1000.0).round() as i32)
    }
}
