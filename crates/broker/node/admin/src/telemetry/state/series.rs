//! The last values of one client's metrics.

use std::cmp::Ordering;

/// Memory of a series, and of a label, besides their texts.
const SERIES_BYTES: usize = 120;
const LABEL_BYTES: usize = 80;

/// Names have only the characters that Prometheus allows, and values of labels have no control characters.
#[derive(Clone, Debug, PartialEq)]
pub struct Series {
    pub name: String,
    /// Sorted by their names, which are unique. No value is empty.
    pub labels: Vec<(String, String)>,
    /// Finite.
    pub value: f64,
}

impl Series {
    pub fn held_bytes(&self) -> usize {
        let labels = self.labels.iter().map(|(name, value)| LABEL_BYTES + name.len() + value.len());
        SERIES_BYTES + self.name.len() + labels.sum::<usize>()
    }

    fn order(&self, other: &Series) -> Ordering {
        (&self.name, &self.labels).cmp(&(&other.name, &other.labels))
    }
}

/// A data point of a push.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    pub series: Series,
    /// The value is the increase since the last push. Clients send these if a Kafka broker has asked them to.
    pub is_delta: bool,
}

/// The data points of a push, within the limits of one client.
#[derive(Debug, Default, PartialEq)]
pub struct Push {
    pub samples: Vec<Sample>,
    /// Number of data points beyond a limit.
    pub dropped: u64,
}

impl Push {
    /// Sorts the samples, and keeps the first of those that belong to the same series.
    pub fn sort(&mut self) {
        self.samples.sort_by(|a, b| a.series.order(&b.series));
        self.samples.dedup_by(|a, b| a.series.order(&b.series).is_eq());
    }
}

impl Sample {
    /// The series with its new value. `before` is sorted.
    pub(super) fn applied_to(self, before: &[Series]) -> Series {
        let mut series = self.series;
        if self.is_delta
            && let Ok(at) = before.binary_search_by(|old| old.order(&series))
        {
            series.value = (series.value + before[at].value).clamp(f64::MIN, f64::MAX);
        }
        series
    }
}
