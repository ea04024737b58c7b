//! When a request to the controller is due that the node repeats until the controller has confirmed it.

use klamm_base::Mono;

/// Pause after the first attempt that fails. It doubles with each further one (Kafka: `ExponentialBackoff`).
const FIRST_PAUSE_MS: i64 = 100;
/// Longest pause (Kafka: `AssignmentsManager.MAX_BACKOFF_INTERVAL_MS`).
const LONGEST_PAUSE_MS: i64 = 10_000;

/// The attempts at a request, of which at most one is in flight.
#[derive(Clone, Copy, Debug, Default)]
pub struct Attempts {
    is_in_flight: bool,
    /// Number of failed attempts since the last success.
    failures: u32,
    next: Mono,
}

impl Attempts {
    /// When the next attempt may begin.
    pub fn next_due(&self) -> Mono {
        if self.is_in_flight { Mono::NEVER } else { self.next }
    }

    pub fn begin(&mut self) {
        self.is_in_flight = true;
    }

    /// No controller is known, so there is nothing to try.
    pub fn postpone(&mut self, now: Mono) {
        self.next = now.plus_ms(FIRST_PAUSE_MS);
    }

    /// The controller has confirmed the request.
    pub fn succeeded(&mut self, now: Mono) {
        *self = Attempts { next: now, ..Attempts::default() };
    }

    /// There is no response, or an error.
    pub fn failed(&mut self, now: Mono) {
        let pause_ms = FIRST_PAUSE_MS.saturating_mul(1 << self.failures.min(16)).min(LONGEST_PAUSE_MS);
        *self = Attempts { is_in_flight: false, failures: self.failures + 1, next: now.plus_ms(pause_ms) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_ten_seconds_until_an_attempt_succeeds() {
        let (mut attempts, mut now) = (Attempts::default(), Mono::ZERO);
        let mut pauses = Vec::new();
        for _ in 0..9 {
            attempts.begin();
            assert_eq!(attempts.next_due(), Mono::NEVER, "an attempt is in flight");
            attempts.failed(now);
            pauses.push(attempts.next_due().ms_since(now));
            now = attempts.next_due();
        }
        assert_eq!(pauses, [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000]);
        attempts.begin();
        attempts.succeeded(now);
        assert_eq!(attempts.next_due(), now);
        attempts.failed(now);
        assert_eq!(attempts.next_due().ms_since(now), 100);
    }
}
