//! Pauses before retries (Kafka: `ExponentialBackoff`, KIP-580).

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

/// Pauses that double from `first` to `max`.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    pub first: Duration,
    pub max: Duration,
    /// Returns a factor for each pause, so that clients which have failed together do not retry together.
    pub jitter: fn() -> f64,
}

impl Backoff {
    pub fn new(first: Duration, max: Duration) -> Backoff {
        Backoff { first, max, jitter: random_factor }
    }

    /// The pause after a failure that follows this number of others. It is never shorter than `first`, the minimum time between
    /// two requests for metadata, so that a retry can use the next response.
    pub fn pause(self, earlier_failures: u32) -> Duration {
        if self.max <= self.first {
            return self.first;
        }
        doubled(self.first, earlier_failures, self.max).mul_f64((self.jitter)()).clamp(self.first, self.max)
    }
}

/// `first`, doubled `times`, at most `max` or `first`.
pub fn doubled(first: Duration, times: u32, max: Duration) -> Duration {
    const DOUBLINGS_MAX: u32 = 30;
    first.saturating_mul(1 << times.min(DOUBLINGS_MAX)).min(max.max(first))
}

/// A random number from 0.8 to 1.2.
fn random_factor() -> f64 {
    0.8 + (RandomState::new().hash_one(()) % 401) as f64 / 1000.0
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn pauses_double_and_vary_by_a_fifth_within_their_limits() {
        let ms = Duration::from_millis;
        let backoff = Backoff::new(ms(100), ms(1000));
        for (failures, least, most) in [(0, 100, 120), (2, 319, 480), (40, 799, 1000)] {
            let pauses: BTreeSet<Duration> = (0..200).map(|_| backoff.pause(failures)).collect();
            assert!(pauses.len() > 20, "{pauses:?}");
            assert!(pauses.iter().all(|pause| (ms(least)..=ms(most)).contains(pause)), "{pauses:?}");
        }
        assert_eq!(Backoff::new(ms(50), ms(50)).pause(3), ms(50));
    }
}
