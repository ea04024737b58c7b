//! When a disk will be full.
//!
//! Retention makes the usage of a healthy disk a sawtooth, whose rising edges say nothing. So a window is cut into four
//! parts, and the disk grows only if each part has a higher peak than the one before, the last two exceed all usage
//! before the window, and the last part has a higher trough than the first. The rate is the slowest rise of the peaks,
//! so that one large file is no growth. A sawtooth that is slower than the whole history cannot be told from growth.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
/// The parts of the shortest window are longer than the 5 minutes between two checks of retention.
const WINDOWS_MS: [i64; 3] = [30 * MINUTE_MS, 3 * HOUR_MS, 20 * HOUR_MS];
const PARTS: usize = 4;
/// Maximum distance of a prediction, in lengths of its window.
const HORIZON: i64 = 24;

/// The used space of a file system at one time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DiskSample {
    pub time_ms: i64,
    pub used_bytes: u64,
}

/// How the used space of a file system develops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Forecast {
    pub trend: Trend,
    /// Length of the history that the trend is based on.
    pub observed_ms: i64,
    /// 0 unless the trend is `growing`.
    pub bytes_per_hour: u64,
    /// Time until the disk is full at this rate; null if that is more than 24 times `observed_ms`.
    pub full_in_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Trend {
    /// The history is shorter than 30 minutes.
    Unknown,
    /// The peaks of the usage do not rise steadily.
    Steady,
    Growing,
}

/// `samples` are sorted by time. If several windows show growth, the earliest prediction counts.
pub fn forecast(samples: &[DiskSample], free_bytes: u64) -> Forecast {
    let ends = samples.first().zip(samples.last());
    let observed_ms = ends.map_or(0, |(first, last)| last.time_ms - first.time_ms);
    let windows = WINDOWS_MS.into_iter().rev().filter(|window_ms| *window_ms <= observed_ms);
    let growing = windows.filter_map(|window_ms| growth(samples, window_ms, free_bytes));
    growing.min_by_key(|forecast| forecast.full_in_ms.unwrap_or(i64::MAX)).unwrap_or_else(|| {
        let trend = if observed_ms < WINDOWS_MS[0] { Trend::Unknown } else { Trend::Steady };
        Forecast { trend, observed_ms, bytes_per_hour: 0, full_in_ms: None }
    })
}

fn growth(samples: &[DiskSample], window_ms: i64, free_bytes: u64) -> Option<Forecast> {
    let start_ms = samples.last()?.time_ms - window_ms;
    let part_ms = window_ms / PARTS as i64;
    let border = |part: usize| samples.partition_point(|it| it.time_ms <= start_ms + part as i64 * part_ms);
    let part = |part| samples[border(part)..border(part + 1)].iter();
    let trough = |number| part(number).map(|sample| sample.used_bytes).min();
    let peaks = (0..PARTS).map(|number| part(number).max_by_key(|sample| sample.used_bytes));
    let peaks: Vec<_> = peaks.collect::<Option<_>>()?;
    let record = samples[..border(0)].iter().map(|sample| sample.used_bytes).max();
    let is_rising = Some(peaks[PARTS - 2].used_bytes) > record && trough(PARTS - 1) > trough(0);
    let rates = peaks.windows(2).map(|pair| per_hour(pair[0], pair[1], part_ms));
    let bytes_per_hour = rates.min().filter(|rate| *rate > 0 && is_rising)?;
    let full_in_ms = (free_bytes as f64 / bytes_per_hour as f64 * HOUR_MS as f64) as i64;
    let full_in_ms = Some(full_in_ms).filter(|ms| *ms <= HORIZON * window_ms);
    Some(Forecast { trend: Trend::Growing, observed_ms: window_ms, bytes_per_hour, full_in_ms })
}

/// Peaks on both sides of a border may be close to each other, which would exaggerate the rate.
fn per_hour(earlier: &DiskSample, later: &DiskSample, part_ms: i64) -> u64 {
    let apart_ms = (later.time_ms - earlier.time_ms).max(part_ms / 2);
    (later.used_bytes.saturating_sub(earlier.used_bytes) as f64 * HOUR_MS as f64 / apart_ms as f64) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    const GB: u64 = 1_000_000_000;

    /// The forecast after some minutes, with a sample every two; `used` is in GB by minute.
    fn after(minutes: u64, free_gb: u64, used: impl Fn(u64) -> u64) -> Forecast {
        let sample =
            |minute| DiskSample { time_ms: minute as i64 * MINUTE_MS, used_bytes: used(minute) * GB };
        forecast(&(0..=minutes).step_by(2).map(sample).collect::<Vec<_>>(), free_gb * GB)
    }

    #[test]
    fn a_short_history_gives_no_forecast() {
        assert_eq!(forecast(&[], GB).trend, Trend::Unknown);
        let early = after(28, 1, |minute| minute);
        assert_eq!(
            (early.trend, early.observed_ms, early.full_in_ms),
            (Trend::Unknown, 28 * MINUTE_MS, None)
        );
    }

    #[test]
    fn steady_growth_is_extended_up_to_a_horizon() {
        let near = after(30, 120, |minute| minute);
        assert_eq!((near.bytes_per_hour, near.full_in_ms), (60 * GB, Some(2 * HOUR_MS)));
        let far = after(30, 6_000, |minute| minute);
        assert_eq!((far.trend, far.full_in_ms), (Trend::Growing, None));
        assert_eq!(after(1_440, 6_000, |minute| minute).full_in_ms, Some(100 * HOUR_MS));
    }

    #[test]
    fn a_sawtooth_is_no_growth_once_it_has_fallen() {
        for period in [5, 7, 20, 61, 360] {
            for minutes in (period.max(30) + 2..1_440).step_by(14) {
                let found = after(minutes, 10, |minute| 500 + minute % period);
                assert_eq!(found.trend, Trend::Steady, "period {period} after {minutes} minutes");
            }
        }
    }

    #[test]
    fn growth_is_found_below_a_sawtooth() {
        let found = after(600, 600, |minute| minute + 10 * (minute % 20));
        let hours = found.full_in_ms.map(|ms| ms / HOUR_MS);
        assert!(hours.is_some_and(|hours| (8..=12).contains(&hours)), "{found:?}");
    }

    #[test]
    fn new_growth_is_found_after_a_quiet_day() {
        let found = after(1_440, 60, |minute| 100 + minute.saturating_sub(1_400));
        assert_eq!((found.observed_ms, found.full_in_ms), (30 * MINUTE_MS, Some(HOUR_MS)));
    }

    #[test]
    fn a_single_step_and_a_decline_are_no_growth() {
        assert_eq!(after(200, 1, |minute| if minute < 185 { 10 } else { 90 }).trend, Trend::Steady);
        assert_eq!(after(200, 1, |minute| 500 - minute).trend, Trend::Steady);
    }
}
