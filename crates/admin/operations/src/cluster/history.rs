//! Throughput and disk usage over time, from the samples that nodes with a console keep.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::forecast::{DiskSample, Forecast, forecast};

/// Time between two samples of the traffic, and between two points of [`Throughput`].
pub const STEP_MS: i64 = 10_000;
/// Maximum length of [`Throughput`].
pub const SPAN_MS: i64 = 3_600_000;
/// Maximum number of samples in a [`DiskHistory`].
const DISK_SAMPLES_MAX: usize = 120;

/// What one node has sampled since its start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeHistory {
    pub node_id: i32,
    /// The samples of the last hour, oldest first. The last one is from the time of the request.
    pub traffic: Vec<TrafficSample>,
    pub disks: Vec<DiskHistory>,
}

/// The totals of a node since its start, without replication.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficSample {
    pub time_ms: i64,
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub records_in: u64,
}

/// The file system of a log directory in the last day.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiskHistory {
    pub path: String,
    pub forecast: Forecast,
    /// Up to 120 samples, oldest first.
    pub samples: Vec<DiskSample>,
}

impl DiskHistory {
    pub fn new(path: String, samples: &[DiskSample], free_bytes: u64) -> DiskHistory {
        let groups = samples.chunks(samples.len().div_ceil(DISK_SAMPLES_MAX).max(1));
        let peaks = groups.filter_map(|group| group.iter().max_by_key(|sample| sample.used_bytes));
        DiskHistory { path, forecast: forecast(samples, free_bytes), samples: peaks.copied().collect() }
    }
}

/// Rates per second, each over the 10 seconds before its time. All lists have the same length.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
pub struct Throughput {
    /// Multiples of 10 seconds, and the present time.
    pub times_ms: Vec<i64>,
    /// Size of produced record batches.
    pub bytes_in: Vec<f64>,
    /// Size of record batches sent to consumers.
    pub bytes_out: Vec<f64>,
    /// Number of produced records.
    pub records_in: Vec<f64>,
}

impl Throughput {
    /// The sum of the nodes. Their clocks may differ: the last sample of each counts as taken at `now_ms`.
    pub fn of(nodes: &[&NodeHistory], now_ms: i64) -> Throughput {
        let longest_ms = nodes.iter().map(|node| node.observed_ms()).max().unwrap_or(0).clamp(0, SPAN_MS);
        let first_ms = ((now_ms - longest_ms) / STEP_MS + 1) * STEP_MS;
        let times_ms: Vec<i64> = (first_ms..now_ms).step_by(STEP_MS as usize).chain([now_ms]).collect();
        let rates = |counter: fn(&TrafficSample) -> u64| {
            let rate = |time_ms: &i64| {
                nodes.iter().fold(0.0, |sum, node| sum + node.rate(now_ms - time_ms, counter))
            };
            times_ms.iter().map(rate).map(|rate: f64| (rate * 10.0).round() / 10.0).collect()
        };
        let bytes_in = rates(|it| it.bytes_in);
        let bytes_out = rates(|it| it.bytes_out);
        let records_in = rates(|it| it.records_in);
        Throughput { times_ms, bytes_in, bytes_out, records_in }
    }
}

impl NodeHistory {
    /// Time from the first sample of the traffic to the last.
    pub fn observed_ms(&self) -> i64 {
        let ends = self.traffic.first().zip(self.traffic.last());
        ends.map_or(0, |(first, last)| last.time_ms.saturating_sub(first.time_ms))
    }

    fn rate(&self, age_ms: i64, counter: fn(&TrafficSample) -> u64) -> f64 {
        let Some(last) = self.traffic.last() else { return 0.0 };
        let total = |age_ms| total_at(&self.traffic, last.time_ms.saturating_sub(age_ms), counter);
        (total(age_ms) - total(age_ms + STEP_MS)).max(0.0) * 1000.0 / STEP_MS as f64
    }
}

/// Interpolates between samples. Before the first and after the last, the counter stands still.
fn total_at(samples: &[TrafficSample], time_ms: i64, counter: fn(&TrafficSample) -> u64) -> f64 {
    let (earlier, later) = samples.split_at(samples.partition_point(|sample| sample.time_ms <= time_ms));
    let (Some(before), Some(after)) = (earlier.last(), later.first()) else {
        return earlier.last().or(later.first()).map_or(0.0, |sample| counter(sample) as f64);
    };
    let part = (time_ms as f64 - before.time_ms as f64) / (after.time_ms as f64 - before.time_ms as f64);
    counter(before) as f64 + part * (counter(after) as f64 - counter(before) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A node with these totals of bytes by second.
    fn node(totals: &[(i64, u64)]) -> NodeHistory {
        let sample =
            |&(second, bytes_in)| TrafficSample { time_ms: second * 1000, bytes_in, ..Default::default() };
        NodeHistory { traffic: totals.iter().map(sample).collect(), ..NodeHistory::default() }
    }

    #[test]
    fn nodes_are_summed_whatever_their_clocks_and_starts() {
        let old = node(&[(100, 0), (110, 1_000), (130, 5_000), (135, 5_000)]);
        let young_with_another_clock = node(&[(9_000, 0), (9_015, 150)]);
        let sum = Throughput::of(&[&old, &young_with_another_clock, &node(&[])], 135_000);
        assert_eq!(sum.times_ms, [110_000, 120_000, 130_000, 135_000]);
        assert_eq!(sum.bytes_in, [100.0, 200.0, 210.0, 110.0]);
        assert_eq!(sum.bytes_out, [0.0; 4]);
    }

    #[test]
    fn the_length_is_bounded() {
        assert_eq!(Throughput::of(&[], 5_000).times_ms, [5_000]);
        let long = node(&[(0, 0), (1_000_000, 1)]);
        assert_eq!(Throughput::of(&[&long], 1_000_000_000).times_ms.len(), 360);
        let samples: Vec<_> =
            (0..720).map(|at| DiskSample { time_ms: at, used_bytes: at as u64 % 6 }).collect();
        let peaks = DiskHistory::new(String::new(), &samples, 0).samples;
        assert_eq!(peaks.iter().map(|sample| sample.used_bytes).collect::<Vec<_>>(), [5; DISK_SAMPLES_MAX]);
    }
}
