//! Metrics over the last 30 to 60 seconds (Kafka: `SampledStat` with its default of two windows).

use std::time::Duration;

use klamm_connect_api::{Gauge, Metrics};

/// Time after which a window is complete, and replaces the one before it.
pub const WINDOW: Duration = Duration::from_secs(30);

/// A summary of some durations in milliseconds.
#[derive(Clone, Copy, Debug)]
pub struct Summary {
    count: u64,
    sum: f64,
    min: i64,
    max: i64,
    last: i64,
}

impl Default for Summary {
    fn default() -> Summary {
        Summary { count: 0, sum: 0.0, min: i64::MAX, max: i64::MIN, last: 0 }
    }
}

impl Summary {
    #[inline]
    pub fn add(&mut self, millis: i64) {
        self.count += 1;
        self.sum += millis as f64;
        self.min = self.min.min(millis);
        self.max = self.max.max(millis);
        self.last = millis;
    }

    /// Adds all durations of `other`, each made longer by `extra_ms`.
    pub fn merge(&mut self, other: &Summary, extra_ms: i64) {
        if other.count > 0 {
            self.count += other.count;
            self.sum += other.sum + other.count as f64 * extra_ms as f64;
            self.min = self.min.min(other.min.saturating_add(extra_ms));
            self.max = self.max.max(other.max.saturating_add(extra_ms));
            self.last = other.last.saturating_add(extra_ms);
        }
    }
}

/// The series `NAME` with the last duration, and `NAME_min`, `NAME_max` and `NAME_avg`, which are NaN without
/// recent ones.
pub struct Durations {
    /// The durations of the current window.
    pub current: Summary,
    previous: Summary,
    last: Gauge,
    min: Gauge,
    max: Gauge,
    avg: Gauge,
}

impl Durations {
    pub fn new(metrics: &Metrics, name: &str, labels: &[(&str, &str)]) -> Durations {
        let gauge = |suffix: &str| metrics.gauge(&format!("{name}{suffix}"), labels);
        let durations = Durations {
            current: Summary::default(),
            previous: Summary::default(),
            last: gauge(""),
            min: gauge("_min"),
            max: gauge("_max"),
            avg: gauge("_avg"),
        };
        durations.publish();
        durations
    }

    /// Sets the series from the previous window and the current one.
    pub fn publish(&self) {
        let mut recent = self.previous;
        recent.merge(&self.current, 0);
        if recent.count == 0 {
            self.min.set(f64::NAN);
            self.max.set(f64::NAN);
            self.avg.set(f64::NAN);
            return;
        }
        self.last.set(recent.last as f64);
        self.min.set(recent.min as f64);
        self.max.set(recent.max as f64);
        self.avg.set(recent.sum / recent.count as f64);
    }

    /// Forgets the previous window, and begins a new one.
    pub fn end_window(&mut self) {
        self.previous = std::mem::take(&mut self.current);
    }
}

/// The series `NAME_count` and `NAME_rate`.
pub struct Amount {
    pub total: u64,
    total_before_previous_window: u64,
    total_before_current_window: u64,
    count: Gauge,
    rate: Gauge,
}

impl Amount {
    pub fn new(metrics: &Metrics, name: &str, labels: &[(&str, &str)]) -> Amount {
        Amount {
            total: 0,
            total_before_previous_window: 0,
            total_before_current_window: 0,
            count: metrics.gauge(&format!("{name}_count"), labels),
            rate: metrics.gauge(&format!("{name}_rate"), labels),
        }
    }

    /// `span` is the time since the beginning of the previous window.
    pub fn publish(&self, span: Duration) {
        let recent = self.total - self.total_before_previous_window;
        self.count.set(self.total as f64);
        self.rate.set(recent as f64 / span.max(WINDOW).as_secs_f64());
    }

    /// Forgets the previous window, and begins a new one.
    pub fn end_window(&mut self) {
        self.total_before_previous_window = self.total_before_current_window;
        self.total_before_current_window = self.total;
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
            durations.publish();
            durations.end_window();
            amount.publish(WINDOW * 2);
            amount.end_window();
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
