//! How a tail keeps its [`Pace`]: it pauses, and skips records if it cannot keep up.
//!
//! | State | Event | Next state |
//! |---|---|---|
//! | complete | the backlog exceeds the work of four seconds | sampling |
//! | sampling | more than the work of a second has arrived: reads the last records of one partition | sampling |
//! | sampling | less has arrived | complete |

use std::rc::Rc;
use std::time::{Duration, Instant};

use klamm_client_core::consumer::ConsumedRecord;

use super::chunk::ITEM_COST;
use super::pace::{Pace, TAIL_RATE};

/// Minimum pauses between rounds.
const PAUSE: Duration = Duration::from_millis(100);
const SAMPLING_PAUSE: Duration = Duration::from_secs(1);
/// Maximum number of matches of one round.
pub(super) const MATCHES_MAX: usize = 500;
/// The work for a request, for a preview, and that of a sample.
const ROUND_COST: usize = 16 << 10;
const MATCH_COST: usize = 1024;
const SAMPLE_COST: usize = 16 << 10;

pub(super) struct Position {
    pub next: i64,
    pub end: i64,
}

/// The result of one round.
#[derive(Default)]
pub struct Arrivals {
    /// The matching records, by ascending offset within each partition.
    pub records: Vec<ConsumedRecord>,
    /// Number of records that were tested.
    pub scanned: usize,
    /// Number of offsets that were not read, and of matches that were dropped. Without a pace, only offsets that were
    /// deleted before they could be read.
    pub skipped: i64,
    pub(super) cost: usize,
}

pub(super) struct Limits {
    own: Pace,
    shared: Rc<Pace>,
    /// Pause before the next round.
    pub pause: Duration,
    pub cost_per_offset: usize,
    pub is_sampling: bool,
    samples: usize,
}

impl Limits {
    pub fn new(shared: Rc<Pace>) -> Limits {
        let own = Pace::new(TAIL_RATE);
        let pause = Duration::ZERO;
        Limits { own, shared, pause, cost_per_offset: ITEM_COST, is_sampling: false, samples: 0 }
    }

    pub fn response_bytes(&self) -> usize {
        if self.is_sampling { SAMPLE_COST } else { TAIL_RATE / 4 }
    }

    /// If the positions are too far behind, moves one to a sample before its end, and the others to their ends. Returns
    /// the number of skipped offsets.
    pub fn skip<'a>(&mut self, positions: impl Iterator<Item = &'a mut Position>) -> i64 {
        let behind: Vec<_> = positions.filter(|position| position.next < position.end).collect();
        let backlog: i64 = behind.iter().map(|position| position.end - position.next).sum();
        self.is_sampling =
            backlog > self.offsets_for(if self.is_sampling { TAIL_RATE } else { 4 * TAIL_RATE });
        if !self.is_sampling {
            return 0;
        }
        self.samples += 1;
        let chosen = self.samples % behind.len();
        let mut sampled = 0;
        for (place, position) in behind.into_iter().enumerate() {
            let sample = if place == chosen { self.offsets_for(SAMPLE_COST) } else { 0 };
            position.next = position.next.max(position.end - sample);
            sampled += position.end - position.next;
        }
        backlog - sampled
    }

    fn offsets_for(&self, cost: usize) -> i64 {
        (cost / self.cost_per_offset).max(1) as i64
    }

    /// Drops the oldest matches if there are too many, and sets the pause.
    pub fn charge(&mut self, arrivals: &mut Arrivals, partitions: usize) {
        let excess = arrivals.records.len().saturating_sub(MATCHES_MAX);
        arrivals.records.drain(..excess);
        arrivals.skipped += excess as i64;
        let cost = arrivals.cost + ROUND_COST + ITEM_COST * partitions + MATCH_COST * arrivals.records.len();
        let now = Instant::now();
        let least = if self.is_sampling { SAMPLING_PAUSE } else { PAUSE };
        self.pause = self.own.spend(cost, now).max(self.shared.spend(cost, now)).max(least);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_backlog_is_sampled_in_turn_until_the_topic_calms_down() {
        let mut limits = Limits { cost_per_offset: 1024, ..Limits::new(Rc::default()) };
        let mut positions = [Position { next: 0, end: 0 }, Position { next: 7, end: 7 }];
        let mut round = |growth: i64| {
            positions.iter_mut().for_each(|it| (it.next, it.end) = (it.end, it.end + growth));
            (limits.skip(positions.iter_mut()), positions.each_ref().map(|it| it.end - it.next))
        };
        assert_eq!(round(2000), (0, [2000, 2000]));
        assert_eq!(round(100_000), (199_984, [0, 16]));
        assert_eq!(round(2000), (3984, [16, 0]));
        assert_eq!(round(500), (0, [500, 500]));
    }
}
