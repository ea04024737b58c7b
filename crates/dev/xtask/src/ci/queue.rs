//! The order in which steps run side by side.

use super::records::Records;
use super::rotation;
use super::steps::Step;
use std::cmp::Reverse;

/// Number of steps that run at a time.
pub const LANES: usize = 2;

/// Steps that have not begun. Of those with the lowest rank the longest begin first, so that the lanes end at about the same time.
pub struct Queue<'a> {
    waiting: Vec<&'a Step>,
    running: Vec<&'a Step>,
}

impl<'a> Queue<'a> {
    pub fn new(steps: &'a [Step], records: &Records) -> Queue<'a> {
        let mut waiting: Vec<&Step> = steps.iter().collect();
        waiting.sort_by_key(|step| (rotation::rank(step, records), Reverse(records.usual_seconds(step))));
        Queue { waiting, running: Vec::new() }
    }

    /// The next step of a lane that has finished another one. Steps of the same suite would build its programs while these
    /// are in use: if only such steps are left, this lane ends, and the other one runs them.
    pub fn next(&mut self, finished: Option<&Step>) -> Option<&'a Step> {
        self.running.retain(|step| finished.is_none_or(|finished| finished.name != step.name));
        let is_free = |step: &&Step| {
            step.suite().is_none() || self.running.iter().all(|running| running.suite() != step.suite())
        };
        let next = self.waiting.remove(self.waiting.iter().position(is_free)?);
        self.running.push(next);
        Some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::records::tests::pass_at;
    use crate::ci::table;

    fn name(step: Option<&Step>) -> Option<&str> {
        step.map(|step| step.name)
    }

    #[test]
    fn the_longest_suite_is_next_whose_programs_are_free() {
        let steps = ["rest", "clients", "clients-cluster"].map(table::step);
        let mut queue = Queue::new(&steps, &Records::default());
        let first = queue.next(None);
        assert_eq!(name(first), Some("clients-cluster"));
        let second = queue.next(None);
        assert_eq!(name(second), Some("rest"));
        assert!(queue.next(second).is_none(), "the other lane runs it");
        assert_eq!(name(queue.next(first)), Some("clients"));
        assert!(queue.next(None).is_none());
    }

    #[test]
    fn fixed_steps_and_those_with_older_passes_begin_before_longer_ones() {
        let steps = ["clients", "rest", "fmt", "lint"].map(table::step);
        let mut records = Records::default();
        records.add_pass("clients", pass_at("2027-01-01"));
        let mut queue = Queue::new(&steps, &records);
        let order: Vec<&str> = std::iter::from_fn(|| name(queue.next(None))).collect();
        assert_eq!(order, ["lint", "fmt", "rest", "clients"]);
    }
}
