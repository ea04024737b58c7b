//! The order in which suites run side by side.

use super::steps::Planned;
use std::cmp::Reverse;

/// Number of suites that run at a time.
pub const LANES: usize = 2;

/// Suites that have not begun. Those with the strongest reason begin first, since time may run out. Of these the longest begin
/// first, so that the lanes end at about the same time.
pub struct Queue<'a> {
    waiting: Vec<&'a Planned>,
    running: Vec<&'a Planned>,
}

impl<'a> Queue<'a> {
    pub fn new(suites: &'a [Planned]) -> Queue<'a> {
        let mut waiting: Vec<&Planned> = suites.iter().collect();
        waiting.sort_by_key(|suite| (suite.reason, Reverse(suite.step.seconds)));
        Queue { waiting, running: Vec::new() }
    }

    /// The next suite of a lane that has finished another one. Steps of the same suite would build its programs while these
    /// are in use: if only such steps are left, this lane ends, and the other one runs them.
    pub fn next(&mut self, finished: Option<&Planned>) -> Option<&'a Planned> {
        self.running.retain(|suite| finished.is_none_or(|finished| finished.step.name != suite.step.name));
        let is_free =
            |suite: &&Planned| self.running.iter().all(|running| running.step.suite() != suite.step.suite());
        let next = self.waiting.remove(self.waiting.iter().position(is_free)?);
        self.running.push(next);
        Some(next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ci::steps::Reason;
    use crate::ci::table;

    /// Three suites from the longest to the shortest: `clients-cluster`, `clients` and `golden`.
    fn suites(reason_of_golden: Reason) -> Vec<Planned> {
        let steps = table::all().into_iter();
        steps
            .filter(|step| ["clients", "clients-cluster", "golden"].contains(&step.name))
            .map(|step| Planned {
                reason: if step.name == "golden" { reason_of_golden } else { Reason::Changed },
                step,
            })
            .collect()
    }

    fn name(suite: Option<&Planned>) -> Option<&str> {
        suite.map(|suite| suite.step.name)
    }

    #[test]
    fn the_longest_suite_is_next_whose_programs_are_free() {
        let suites = suites(Reason::Changed);
        let mut queue = Queue::new(&suites);
        let first = queue.next(None);
        assert_eq!(name(first), Some("clients-cluster"));
        let second = queue.next(None);
        assert_eq!(name(second), Some("golden"));
        assert!(queue.next(second).is_none(), "the other lane runs it");
        assert_eq!(name(queue.next(first)), Some("clients"));
        assert!(queue.next(None).is_none());
    }

    #[test]
    fn a_suite_that_always_runs_begins_before_longer_ones() {
        assert_eq!(name(Queue::new(&suites(Reason::Always)).next(None)), Some("golden"));
    }
}
