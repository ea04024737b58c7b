//! Metrics over the last 30 to 60 seconds (Kafka: `SampledStat` with its default of two windows).

use std::time::Duration;

use klamm_connect_api::{Gauge, Metrics};

/// Time after which a window is complete, and replaces the one before it.
pub const WINDOW: Duration = Duration::from_secs(30);

/// A summary of some durations in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Spread {
    count: u64,
    sum: f64,
    min: i64,
    max: i64,
    last: i64,
}

impl Default for Spread {
    fn default() -> Spread {
        Spread { count: 0, sum: 0.0, min: i64::MAX, max: i64::MIN, last: 0 }
    }
}

impl Spread {
    #[inline]
    pub fn add(&mut self, millis: i64) {
        self.count = self.count + 1;
        self.sum = self.sum + millis as f64;
        self.min = self.min.min(millis);
        self.max = self.max.max(millis);
        self.last = millis;
    }

    /// Adds all of `other`, each longer by `later`.
    pub fn merge(&mut self, other: &Spread, later: i64) {
        if other.count > 0 {
            self.count += other.count;
            self.sum += other.sum + other.count as f64 * later as f64;
            self.min = self.min.min(other.min.saturating_add(later));
            self.max = self.max.max(other.max.saturating_add(later));
            self.last = other.last.saturating_add(later);
        }
    }
}

/// The series `NAME` with the last duration, and `NAME_min`, `NAME_max` and `NAME_avg`, which are NaN without recent ones.
pub struct Durations {
    pub current: Spread,
    previous: Spread,
    gauges: [Gauge; 4],
}

impl Durations {
    pub fn new(metrics: &Metrics, name: &str, labels: &[(&str, &str)]) -> Durations {
        let gauges = ["", "_min", "_max", "_avg"].map(|end| metrics.gauge(&format!("{name}{end}"), labels));
        let mut durations = Durations { current: Spread::default(), previous: Spread::default(), gauges };
        durations.publish(false);
        durations
    }

    pub fn publish(&mut self, ends_window: bool) {
        let [last, recent @ ..] = &self.gauges;
        let mut all = self.previous;
        all.merge(&self.current, 0);
        if all.count > 0 {
            last.set(all.last as f64);
        }
        for (gauge, value) in recent.iter().zip([all.min as f64, all.max as f64, all.sum / all.count as f64])
        {
            gauge.set(if all.count > 0 { value } else { f64::NAN });
        }
        if ends_window {
            self.previous = std::mem::take(&mut self.current);
        }
    }
}

/// The series `NAME_count` and `NAME_rate`.
pub struct Amount {
    pub total: u64,
    /// The total at the beginning of the previous window and of the current one.
    earlier: [u64; 2],
    gauges: [Gauge; 2],
}

impl Amount {
    pub fn new(metrics: &Metrics, name: &str, labels: &[(&str, &str)]) -> Amount {
        let gauges = ["_count", "_rate"].map(|end| metrics.gauge(&format!("{name}{end}"), labels));
        Amount { total: 0, earlier: [0; 2], gauges }
    }

    /// `span` is the time since the beginning of the previous window.
    pub fn publish(&mut self, span: Duration, ends_window: bool) {
        self.gauges[0].set(self.total as f64);
        self.gauges[1].set((self.total - self.earlier[0]) as f64 / span.max(WINDOW).as_secs_f64());
        if ends_window {
            self.earlier = [self.earlier[1], self.total];
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_counts_for_two_windows() {
        let metrics = Metrics::default();
        let (mut durations, mut amount) =
            (Durations::new(&metrics, "d", &[]), Amount::new(&metrics, "a", &[]));
        let mut shown = |values: &[i64]| {
            values.iter().for_each(|value| durations.current.add(*value));
            amount.total += values.len() as u64 * 60;
            durations.publish(true);
            amount.publish(WINDOW * 2, true);
            let names = ["d", "d_min", "d_max", "d_avg", "a_count", "a_rate"];
            names.map(|name| metrics.value(name, &[]).expect("a series").to_string()).join(" ")
        };
        assert_eq!(shown(&[]), "0 NaN NaN NaN 0 0");
        assert_eq!(shown(&[9, 1]), "1 1 9 5 120 2");
        assert_eq!(shown(&[2]), "2 1 9 4 180 3");
        assert_eq!(shown(&[]), "2 2 2 2 180 1");
        assert_eq!(shown(&[]), "2 NaN NaN NaN 180 0");
    }
}
