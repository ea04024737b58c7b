//! A rate over a window of samples, and the time for which a client must pause to get back to its quota. The results are
//! the same as those of Kafka's `Rate` and `QuotaUtils.throttleTime`, so that brokers of both kinds throttle alike.

use klamm_config::quotas::QuotaWindow;

#[derive(Clone, Copy, Debug)]
struct Sample {
    begin_ms: i64,
    last_ms: i64,
    sum: f64,
}

impl Sample {
    fn empty(now_ms: i64) -> Sample {
        Sample { begin_ms: now_ms, last_ms: now_ms, sum: 0.0 }
    }
}

/// A ring with one sample more than the window has: the oldest one is only partly inside.
#[derive(Clone, Debug, Default)]
pub struct Rate {
    samples: Vec<Sample>,
    current: usize,
}

/// What was used in a window.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Used {
    pub sum: f64,
    /// Duration of the measurement, at least 1 ms.
    pub in_ms: i64,
}

impl Used {
    pub fn per_second(self) -> f64 {
        self.sum / (self.in_ms as f64 / 1000.0)
    }

    /// Time by which the window has to grow so that the rate is `limit`; 0 if the rate is not higher.
    pub fn throttle_ms(self, limit: f64) -> i32 {
        // The conversion saturates, and makes 0 of NaN.
        (((self.per_second() - limit) / limit * self.in_ms as f64).round() as i32).max(0)
    }
}

impl Rate {
    /// Maximum memory of the samples.
    pub fn heap_bytes(window: QuotaWindow) -> usize {
        (window.samples as usize + 1).next_power_of_two().saturating_mul(size_of::<Sample>())
    }

    pub fn record(&mut self, window: QuotaWindow, amount: f64, now_ms: i64) {
        match self.samples.get(self.current) {
            Some(sample) if now_ms - sample.begin_ms < window.sample_ms => {}
            Some(_) => {
                self.current = (self.current + 1) % (window.samples as usize + 1);
                match self.samples.get_mut(self.current) {
                    Some(oldest) => *oldest = Sample::empty(now_ms),
                    None => self.samples.push(Sample::empty(now_ms)),
                }
            }
            None => self.samples.push(Sample::empty(now_ms)),
        }
        let sample = &mut self.samples[self.current];
        sample.sum += amount;
        sample.last_ms = now_ms;
    }

    /// A window with fewer samples is extended by whole empty ones, so that a new client has a burst.
    pub fn measure(&mut self, window: QuotaWindow, now_ms: i64) -> Used {
        let mut sum = 0.0;
        let mut begin_ms = now_ms;
        for sample in &mut self.samples {
            if now_ms - sample.last_ms >= window.total_ms() {
                *sample = Sample::empty(now_ms);
            }
            sum += sample.sum;
            begin_ms = begin_ms.min(sample.begin_ms);
        }
        let elapsed_ms = now_ms - begin_ms;
        let missing = (i64::from(window.samples) - 1 - elapsed_ms / window.sample_ms).max(0);
        Used { sum, in_ms: elapsed_ms.saturating_add(missing.saturating_mul(window.sample_ms)).max(1) }
    }
}
