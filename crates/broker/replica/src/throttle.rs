//! A limit of the bytes per second that a broker copies, or sends to those that copy (Kafka: `ReplicationQuotaManager`).
//!
//! After too many bytes, no more are allowed until the average is at the limit again. So large responses do not raise the rate.

use klamm_base::Mono;

/// Maximum time by which bytes may come later than they were allowed without lowering the average. A fetch takes a while.
const LATE_MICROS_MAX: u64 = 500_000;
/// Maximum time for which the bytes of replicas in sync delay the others. Kafka's rates forget bytes after this time too.
const IN_SYNC_DELAY_MS_MAX: i64 = 11_000;

/// The bytes that are counted, as the time that they are worth at the current rate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Throttle {
    /// No more bytes before this time.
    free_at: Mono,
    /// The last limit.
    rate: i64,
}

impl Throttle {
    /// Counts copied bytes. `rate` is the limit in bytes per second; `i64::MAX`: none.
    pub fn count(&mut self, bytes: u64, rate: i64, now: Mono) {
        self.set_rate(rate, now);
        let micros = u128::from(bytes) * 1_000_000 / u128::from(rate.max(1).unsigned_abs());
        let micros = u64::try_from(micros).unwrap_or(u64::MAX);
        let is_continued = now.0.saturating_sub(self.free_at.0) <= LATE_MICROS_MAX;
        self.free_at = Mono(if is_continued { self.free_at } else { now }.0.saturating_add(micros));
    }

    /// Counts bytes of a replica that is in sync, and is therefore never delayed. Hours above the limit must not stop the
    /// other replicas for further hours.
    pub fn count_in_sync(&mut self, bytes: u64, rate: i64, now: Mono) {
        self.set_rate(rate, now);
        let latest = self.free_at.max(now.plus_ms(IN_SYNC_DELAY_MS_MAX));
        self.count(bytes, rate, now);
        self.free_at = self.free_at.min(latest);
    }

    /// Applies another limit to the bytes that were counted before.
    pub fn set_rate(&mut self, rate: i64, now: Mono) {
        let rate = rate.max(1);
        if rate != self.rate && self.free_at > now {
            let micros = u128::from(self.free_at.0 - now.0) * u128::from(self.rate.unsigned_abs());
            let micros = u64::try_from(micros / u128::from(rate.unsigned_abs())).unwrap_or(u64::MAX);
            self.free_at = Mono(now.0.saturating_add(micros));
        }
        self.rate = rate;
    }

    /// When the next bytes are allowed; `None`: now.
    pub fn wait_until(&self, now: Mono) -> Option<Mono> {
        (self.free_at > now).then_some(self.free_at)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_average_is_the_limit() {
        let (mut throttle, mut now, mut copied) = (Throttle::default(), Mono::ZERO, 0);
        while now < Mono(10_000_000) {
            throttle.count(300_000, 1_000_000, now);
            copied += 300_000;
            now = throttle.wait_until(now).expect("the limit is reached").plus_ms(100);
        }
        assert!((9_900_000..=10_300_000).contains(&copied), "{copied}");
        assert_eq!(throttle.wait_until(now.plus_ms(1)), None);
    }

    #[test]
    fn a_new_limit_counts_at_once() {
        let (mut throttle, now) = (Throttle::default(), Mono(1_000_000));
        throttle.count(1_000_000, 1_000, now);
        assert_eq!(throttle.wait_until(now), Some(now.plus_ms(1_000_000)));
        throttle.set_rate(1_000_000, now);
        assert_eq!(throttle.wait_until(now), Some(now.plus_ms(1_000)));
        throttle.set_rate(i64::MAX, now);
        assert_eq!(throttle.wait_until(now), None);
    }

    #[test]
    fn replicas_in_sync_delay_the_others_only_for_seconds() {
        let (mut throttle, now) = (Throttle::default(), Mono(1_000_000));
        throttle.count_in_sync(1_000_000, 1_000, now);
        assert_eq!(throttle.wait_until(now), Some(now.plus_ms(11_000)));
        throttle.count(100_000, 1_000, now);
        throttle.count_in_sync(1_000_000, 1_000, now);
        assert_eq!(throttle.wait_until(now), Some(now.plus_ms(111_000)));
    }

    #[test]
    fn without_a_limit_nothing_waits() {
        let mut throttle = Throttle::default();
        throttle.count(1 << 40, i64::MAX, Mono(5));
        assert_eq!(throttle.wait_until(Mono(5)), None);
    }
}
