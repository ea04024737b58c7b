//! Throughput and latency (Kafka: `ProducerPerformance.Stats`).

use std::io::{self, Write};

use klamm_tool_base::command_line::environment::wall_clock_ms;

/// Maximum number of latencies that are kept for the percentiles.
const SAMPLES_MAX: u64 = 500_000;

pub struct Statistics {
    started_ms: i64,
    interval_ms: i64,
    is_steady_state: bool,
    /// Stops printing the progress.
    pub is_quiet: bool,
    all: Totals,
    window: Totals,
    window_started_ms: i64,
    /// Latencies of every `sampling`-th record.
    latencies: Vec<i64>,
    sampling: u64,
}

#[derive(Clone, Copy, Default)]
struct Totals {
    records: u64,
    bytes: u64,
    latency_ms: i64,
    latency_max_ms: i64,
}

impl Totals {
    fn add(&mut self, latency_ms: i64, bytes: usize) {
        self.records += 1;
        self.bytes += bytes as u64;
        self.latency_ms += latency_ms;
        self.latency_max_ms = self.latency_max_ms.max(latency_ms);
    }

    /// Records and MiB per second.
    fn rates(&self, elapsed_ms: i64) -> (f64, f64) {
        let per_second = |count: u64| 1000.0 * count as f64 / elapsed_ms as f64;
        (per_second(self.records), per_second(self.bytes) / f64::from(1 << 20))
    }

    fn latency(&self) -> f64 {
        self.latency_ms as f64 / self.records as f64
    }
}

impl Statistics {
    pub fn new(records: u64, interval_ms: i64, is_steady_state: bool) -> Statistics {
        let now_ms = wall_clock_ms();
        Statistics {
            started_ms: now_ms,
            interval_ms,
            is_steady_state,
            is_quiet: false,
            all: Totals::default(),
            window: Totals::default(),
            window_started_ms: now_ms,
            latencies: Vec::new(),
            sampling: records / records.clamp(1, SAMPLES_MAX),
        }
    }

    /// Adds a record that was written, and prints the progress when an interval is over.
    ///
    /// # Errors
    /// Writing fails.
    pub fn add(&mut self, latency_ms: i64, bytes: usize, now_ms: i64, out: &mut dyn Write) -> io::Result<()> {
        if self.all.records.is_multiple_of(self.sampling.max(1)) {
            self.latencies.push(latency_ms);
        }
        self.all.add(latency_ms, bytes);
        self.window.add(latency_ms, bytes);
        if now_ms - self.window_started_ms < self.interval_ms {
            return Ok(());
        }
        if self.is_steady_state && self.all.records == self.window.records {
            writeln!(out, "In steady state.")?;
        }
        if !self.is_quiet {
            let (records, mib) = self.window.rates(wall_clock_ms() - self.window_started_ms);
            writeln!(
                out,
                "{} records sent, {records:.1} records/sec ({mib:.2} MB/sec), {:.1} ms avg latency, {:.1} ms max latency.",
                self.window.records,
                self.window.latency(),
                self.window.latency_max_ms as f64
            )?;
            out.flush()?;
        }
        self.window = Totals::default();
        self.window_started_ms = wall_clock_ms();
        Ok(())
    }

    /// Prints the results.
    ///
    /// # Errors
    /// Writing fails.
    pub fn print(mut self, out: &mut dyn Write) -> io::Result<()> {
        let (records, mib) = self.all.rates(wall_clock_ms() - self.started_ms);
        self.latencies.sort_unstable();
        let latencies = &self.latencies;
        let percentile = |part: f64| {
            let place = (part * latencies.len() as f64) as usize;
            latencies.get(place).copied().unwrap_or_default()
        };
        writeln!(
            out,
            "{}{} records sent, {records:.6} records/sec ({mib:.2} MB/sec), {:.2} ms avg latency, {:.2} ms max latency, \
             {} ms 50th, {} ms 95th, {} ms 99th, {} ms 99.9th.",
            self.all.records,
            if self.is_steady_state { " steady state" } else { "" },
            self.all.latency(),
            self.all.latency_max_ms as f64,
            percentile(0.5),
            percentile(0.95),
            percentile(0.99),
            percentile(0.999)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_those_of_the_sorted_latencies() {
        let mut statistics = Statistics::new(1000, i64::MAX, true);
        let mut out = Vec::new();
        for latency in (0..1000).rev() {
            statistics.add(latency, 10, 0, &mut out).expect("memory");
        }
        statistics.print(&mut out).expect("memory");
        let text = String::from_utf8(out).expect("text");
        assert!(text.starts_with("1000 steady state records sent, "), "{text}");
        let latencies = "499.50 ms avg latency, 999.00 ms max latency, 500 ms 50th, 950 ms 95th, 990 ms 99th, 999 ms 99.9th.\n";
        assert!(text.ends_with(latencies), "{text}");
    }
}
