//! A maximum rate of records (Kafka: `ThroughputThrottler`).

use std::time::Duration;

use tokio::time::Instant;

/// Shorter pauses are added up, since a timer is not more precise.
const PAUSE_MIN: Duration = Duration::from_millis(2);

pub struct Throttle {
    /// Records per second; below 0: no limit.
    rate: f64,
    started: Instant,
    owed: Duration,
}

impl Throttle {
    pub fn new(rate: f64) -> Throttle {
        Throttle { rate, started: Instant::now(), owed: Duration::ZERO }
    }

    /// Waits after `count` records if they were sent too fast. With a rate of 0 it never returns.
    pub async fn after(&mut self, count: u64) {
        if self.rate < 0.0 || count as f64 <= self.rate * self.started.elapsed().as_secs_f64() {
            return;
        }
        if self.rate == 0.0 {
            return std::future::pending().await;
        }
        self.owed += Duration::from_secs_f64(1.0 / self.rate);
        if self.owed >= PAUSE_MIN {
            tokio::time::sleep(std::mem::take(&mut self.owed)).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_rate_is_kept() {
        for (rate, seconds) in [(-1.0, 0), (100.0, 10), (5000.0, 0)] {
            let (mut throttle, started) = (Throttle::new(rate), Instant::now());
            for count in 1..=1000 {
                throttle.after(count).await;
            }
            assert_eq!(started.elapsed().as_secs_f64().round() as u64, seconds, "{rate}");
        }
    }
}
