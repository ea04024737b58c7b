//! The pauses between the attempts of a request.

use std::time::Duration;

/// The retries that are left. Copy a fresh value for each request.
#[derive(Clone, Copy)]
pub struct Retries {
    count_left: u32,
    next_pause: Duration,
    /// Maximum total time of the remaining pauses.
    time_left: Duration,
}

impl Retries {
    /// Allows at most `count` pauses, which take at most `time` together. Each is twice as long as the one
    /// before it.
    pub fn new(count: u32, first_pause: Duration, time: Duration) -> Retries {
        // A pause of zero would mean that the time is used up.
        let next_pause = first_pause.max(Duration::from_millis(1));
        Retries { count_left: count, next_pause, time_left: time }
    }

    /// The pause before the next attempt; `None` if no attempt is left.
    pub fn next_pause(&mut self) -> Option<Duration> {
        let pause = self.next_pause.min(self.time_left);
        if self.count_left == 0 || pause.is_zero() {
            return None;
        }
        self.count_left -= 1;
        self.time_left -= pause;
        self.next_pause = pause.saturating_mul(2);
        Some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_within_both_limits() {
        for (count, time, expected) in
            [(3, 9000, &[100, 200, 400][..]), (9, 450, &[100, 200, 150]), (0, 9000, &[])]
        {
            let mut retries = Retries::new(count, Duration::from_millis(100), Duration::from_millis(time));
            let pauses: Vec<_> =
                std::iter::from_fn(|| retries.next_pause()).map(|pause| pause.as_millis()).collect();
            assert_eq!(pauses, expected);
        }
    }
}
