//! The pauses between the attempts of a request.

use std::time::Duration;

/// The retries that are left. Copy a fresh value for each request.
#[derive(Clone, Copy)]
pub struct Retries {
    count: u32,
    next_pause: Duration,
    time: Duration,
}

impl Retries {
    /// At most `count` pauses, which take at most `time` together.
    pub fn new(count: u32, first_pause: Duration, time: Duration) -> Retries {
        Retries { count, next_pause: first_pause.max(Duration::from_millis(1)), time }
    }

    /// The pause before the next attempt; `None` if there is none.
    pub fn next_pause(&mut self) -> Option<Duration> {
        let pause = Some(self.next_pause.min(self.time)).filter(|pause| !pause.is_zero())?;
        *self = Retries {
            count: self.count.checked_sub(1)?,
            next_pause: pause.saturating_mul(2),
            time: self.time - pause,
        };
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
