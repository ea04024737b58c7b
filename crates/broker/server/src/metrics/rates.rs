//! Rates of counters over the last half to whole minute before a scrape, as Kafka's `Rate` has them.

use std::collections::{BTreeMap, VecDeque};

use klamm_base::Mono;

/// Minimum time that a rate covers when metrics are scraped regularly.
const WINDOW_MS: i64 = 30 * 1000;
/// Minimum time between two samples that are kept.
const SAMPLE_MS: i64 = 10 * 1000;

/// Earlier values of each counter.
#[derive(Debug, Default)]
pub struct Rates {
    /// Samples by the name of the counter, oldest first.
    samples: BTreeMap<&'static str, VecDeque<(Mono, u64)>>,
}

impl Rates {
    /// Increase of a counter per second, 0 at the first scrape. A counter may be reset.
    pub fn per_second(&mut self, name: &'static str, count: u64, now: Mono) -> f64 {
        let samples = self.samples.entry(name).or_default();
        if samples.back().is_none_or(|(at, _)| now.ms_since(*at) >= SAMPLE_MS) {
            samples.push_back((now, count));
        }
        // Of those older than the window, the newest is enough.
        while samples.get(1).is_some_and(|(at, _)| now.ms_since(*at) >= WINDOW_MS) {
            samples.pop_front();
        }
        let Some((since, before)) = samples.front() else { return 0.0 };
        match now.ms_since(*since) {
            ..=0 => 0.0,
            ms => count.saturating_sub(*before) as f64 * 1_000.0 / ms as f64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_covers_half_a_minute() {
        let mut rates = Rates::default();
        let mut look =
            |seconds: u64, count: u64| rates.per_second("commits", count, Mono(seconds * 1_000_000));
        assert_eq!(look(0, 100), 0.0);
        assert_eq!(look(5, 110), 2.0);
        assert_eq!(look(20, 140), 2.0);
        assert_eq!(look(40, 180), 2.0);
        // Since the sample at 40 s.
        assert_eq!(look(80, 180), 0.0);
        assert_eq!(look(90, 0), 0.0);
    }
}
