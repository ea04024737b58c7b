//! Quantiles of the last minutes, calculated from growing counters: the difference to the values of five minutes ago.
//! Values are only stored when the metrics are read. If they are read rarely, a window begins with the previous read.

use std::collections::{BTreeMap, VecDeque};

use klamm_base::Mono;

use crate::observing::counting::Counts;

/// Minimum length of a window if the metrics are read regularly.
const WINDOW_MS: i64 = 5 * 60 * 1000;
/// Minimum time between two stored reads.
const APART_MS: i64 = 60 * 1000;

/// Name and number of a histogram.
pub type Key = (&'static str, i16);

#[derive(Debug, Default)]
pub struct Windows {
    /// Counts of earlier reads, oldest first.
    kept: VecDeque<(Mono, BTreeMap<Key, Counts>)>,
    /// Counts of the read in progress.
    present: BTreeMap<Key, Counts>,
}

impl Windows {
    /// What a histogram has counted in the window that ends now.
    pub fn recent(&mut self, key: Key, counts: &Counts, now: Mono) -> Counts {
        self.present.insert(key, counts.clone());
        let is_old = |(at, _): &&(Mono, _)| now.ms_since(*at) >= WINDOW_MS;
        let before = self.kept.iter().rev().find(is_old).and_then(|(_, kept)| kept.get(&key));
        before.map_or_else(|| counts.clone(), |before| counts.since(before))
    }

    /// Ends a read of all histograms.
    pub fn end_look(&mut self, now: Mono) {
        let present = std::mem::take(&mut self.present);
        if self.kept.back().is_none_or(|(at, _)| now.ms_since(*at) >= APART_MS) {
            self.kept.push_back((now, present));
        }
        // Only the newest of those older than the window is needed.
        while self.kept.get(1).is_some_and(|(at, _)| now.ms_since(*at) >= WINDOW_MS) {
            self.kept.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::observing::counting::Histogram;

    #[test]
    fn the_window_ends_behind_looks_that_are_old_enough() {
        let (mut windows, histogram) = (Windows::default(), Histogram::default());
        let mut look = |seconds: u64| {
            histogram.add(7);
            let (mut counts, now) = (Counts::default(), Mono(seconds * 1_000_000));
            counts.add(&histogram);
            let recent = windows.recent(("x", 0), &counts, now).total();
            windows.end_look(now);
            (recent, windows.kept.len())
        };
        assert_eq!(look(0), (1, 1));
        assert_eq!(look(30), (2, 1));
        assert_eq!(look(60), (3, 2));
        assert_eq!(look(299), (4, 3));
        // Since the read at 0, then since that at 60.
        assert_eq!(look(301), (4, 3));
        assert_eq!(look(361), (3, 3));
        assert_eq!(look(10_000), (1, 2));
    }
}
