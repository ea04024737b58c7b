//! Decides when a busy connection moves to another pair of network threads.
//!
//! A new connection goes to the pair with the fewest, but most connections are idle, so a few busy ones may share a pair.
//! Each connection therefore reports its time once in a period of one second, and may be told to move then. Decisions use
//! the reports of the last period, because those of the present one are incomplete. Idle connections cost nothing.

use std::time::Duration;

/// A connection that has used less time in a period does not report it. This limits the number of reports.
const REPORTED_MIN: Duration = Duration::from_millis(1);
/// A connection that has used less time in a period is not worth a move.
const MOVED_MIN: Duration = Duration::from_millis(5);
/// After a move, the new pair has at most this share of what the old one had. The margin keeps noise from causing moves.
const LOAD_AFTER_MOVE_MAX: f64 = 0.8;

/// Adds up the turns of one connection.
#[derive(Default)]
pub struct LoadMeter {
    period: u64,
    used: Duration,
    reported: Duration,
}

/// The times that a connection has used.
#[derive(Clone, Copy)]
pub struct Report {
    /// The period that has just begun.
    period: u64,
    load: Duration,
    /// The load that the connection has reported in the period before; zero if it has not.
    earlier_load: Duration,
}

impl LoadMeter {
    /// Adds a turn that began `at` this time after the start. Returns a report if it is the first turn of a period.
    pub fn add(&mut self, at: Duration, took: Duration) -> Option<Report> {
        let period = at.as_secs();
        if period == self.period {
            self.used += took;
            return None;
        }
        let is_busy = period == self.period + 1 && self.used >= REPORTED_MIN;
        let report = is_busy.then_some(Report { period, load: self.used, earlier_load: self.reported });
        *self = LoadMeter { period, used: took, reported: report.map_or(Duration::ZERO, |it| it.load) };
        report
    }
}

/// The loads of all pairs, by their numbers.
#[derive(Default)]
pub struct Spread {
    period: u64,
    pairs: Vec<PairLoad>,
}

#[derive(Clone, Copy, Default)]
struct PairLoad {
    /// The sum of the reports of this period so far.
    reported: Duration,
    /// The sum of those of the last period, corrected by the moves since then.
    last: Duration,
}

impl Spread {
    pub fn add_pair(&mut self) {
        self.pairs.push(PairLoad::default());
    }

    /// Takes the report of a connection on the pair `here`, and returns the pair on which it belongs. Its listener may use
    /// the first `pairs_max` pairs.
    pub fn place(&mut self, report: Report, here: usize, pairs_max: usize) -> usize {
        self.advance(report.period);
        let load = report.earlier_load;
        let allowed = 0..self.pairs.len().min(pairs_max);
        let best = allowed.min_by_key(|number| self.pairs[*number].last).unwrap_or(here);
        let is_still_busy = load.min(report.load) >= MOVED_MIN;
        let is_better = self.pairs[best].last + load <= self.pairs[here].last.mul_f64(LOAD_AFTER_MOVE_MAX);
        let target = if here >= pairs_max || (is_still_busy && is_better) { best } else { here };
        if target != here {
            self.pairs[here].last = self.pairs[here].last.saturating_sub(load);
            self.pairs[target].last += load;
        }
        self.pairs[target].reported += report.load;
        target
    }

    fn advance(&mut self, period: u64) {
        if period <= self.period {
            return;
        }
        let follows = period == self.period + 1;
        for pair in &mut self.pairs {
            let reported = std::mem::take(&mut pair.reported);
            pair.last = if follows { reported } else { Duration::ZERO };
        }
        self.period = period;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs connections, given as their pair and their milliseconds per second, on four pairs. Returns the resulting
    /// milliseconds of each pair, and the number of moves.
    fn settle(connections: &[(usize, u64)], pairs_max: usize) -> ([u64; 4], usize) {
        let mut spread = Spread::default();
        (0..4).for_each(|_| spread.add_pair());
        let mut connections: Vec<_> =
            connections.iter().map(|(pair, ms)| (*pair, *ms, LoadMeter::default())).collect();
        let mut moves = 0;
        for second in 10..30 {
            for (pair, ms, meter) in &mut connections {
                if let Some(report) = meter.add(Duration::from_secs(second), Duration::from_millis(*ms)) {
                    let target = spread.place(report, *pair, pairs_max);
                    moves += usize::from(target != *pair);
                    *pair = target;
                }
            }
        }
        let mut loads = [0; 4];
        connections.iter().for_each(|(pair, ms, _)| loads[*pair] += ms);
        (loads, moves)
    }

    #[test]
    fn few_busy_connections_get_a_pair_each() {
        assert_eq!(settle(&[(0, 250); 4], 4), ([250; 4], 3));
        assert_eq!(settle(&[(0, 100); 8], 4), ([200; 4], 6));
    }

    #[test]
    fn a_light_connection_leaves_a_heavy_one() {
        assert_eq!(settle(&[(0, 900), (0, 20)], 4), ([900, 20, 0, 0], 1));
    }

    #[test]
    fn nothing_moves_without_a_gain() {
        assert_eq!(settle(&[(2, 900)], 4).1, 0);
        assert_eq!(settle(&[(0, 300), (0, 310), (1, 290)], 2).1, 0);
        assert_eq!(settle(&[(0, 2); 10], 4).1, 0, "these are almost idle");
    }

    #[test]
    fn connections_use_only_the_pairs_of_their_listener() {
        assert_eq!(settle(&[(0, 250); 4], 2).0, [500, 500, 0, 0]);
        assert_eq!(settle(&[(2, 250), (3, 250)], 2).0, [250, 250, 0, 0], "the number was lowered");
    }
}
