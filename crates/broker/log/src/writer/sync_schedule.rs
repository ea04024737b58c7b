//! Decides which stripes the next sync turn takes. A stripe is in at most one turn, so no sync of a log overtakes another.
//!
//! A *commit* makes the small writes of many stripes durable with one sync of the write-ahead log. Only one runs at a time,
//! so that all writes which end meanwhile share the next, unless enough wait to keep another thread busy. Logs with their
//! *own* syncs have a turn each. A stripe that waits for both kinds gets them in turn.

use super::stripes::in_turn;
use crate::files::log_files::MANY_SYNCS;

/// The work for which a further commit begins, in bytes. Less would multiply the syncs of a disk that allows only few.
const COMMIT_WORK_MIN: usize = 256 << 10;

/// The estimated cost of completing a log's requests, expressed in written bytes.
const WORK_OF_LOG: usize = 4 << 10;

/// The minimum limit for own syncs at a time. They mostly wait for the disk, which is faster with several.
const OWN_TURNS_MIN: usize = 4;

/// What waits in one stripe.
#[derive(Clone, Copy, Debug, Default)]
pub struct Backlog {
    pub group_bytes: usize,
    pub grouped_logs: usize,
    pub own_logs: usize,
}

/// A sync turn with its set of stripes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncTurn {
    Commit(u64),
    /// It syncs the log of one stripe that has waited longest.
    OneLog(u64),
    /// It syncs all their logs, because one sync of the file system may be faster.
    AllLogs(u64),
}

/// The stripes that wait for one kind of turn.
#[derive(Default)]
struct Kind {
    waiting: u64,
    next_stripe: usize,
    running: usize,
    running_max: usize,
}

pub struct SyncSchedule {
    backlogs: Vec<Backlog>,
    group_bytes: usize,
    commits: Kind,
    own: Kind,
    /// The stripes of running turns.
    busy: u64,
    /// The stripes whose own syncs have let a commit pass.
    own_is_next: u64,
    /// A thread that is alone alternates between the kinds.
    was_last_commit: bool,
}

impl SyncSchedule {
    pub fn new(stripes: usize, workers: usize) -> SyncSchedule {
        SyncSchedule {
            backlogs: vec![Backlog::default(); stripes],
            group_bytes: 0,
            commits: Kind { running_max: workers.clamp(1, stripes), ..Kind::default() },
            own: Kind { running_max: workers.clamp(OWN_TURNS_MIN, stripes), ..Kind::default() },
            busy: 0,
            own_is_next: 0,
            was_last_commit: false,
        }
    }

    /// The maximum number of turns at a time.
    pub fn turns_max(&self) -> usize {
        self.commits.running_max + self.own.running_max
    }

    /// The size of all groups that wait.
    pub fn group_bytes(&self) -> usize {
        self.group_bytes
    }

    pub fn set(&mut self, stripe: usize, backlog: Backlog) {
        let before = std::mem::replace(&mut self.backlogs[stripe], backlog);
        self.group_bytes = self.group_bytes - before.group_bytes + backlog.group_bytes;
        for (kind, logs) in [(&mut self.commits, backlog.grouped_logs), (&mut self.own, backlog.own_logs)] {
            kind.waiting = kind.waiting & !(1 << stripe) | u64::from(logs > 0) << stripe;
        }
        self.own_is_next &= self.own.waiting;
    }

    /// The number of turns that could begin now.
    pub fn ready_turns(&self) -> usize {
        self.ready_commits() + self.ready_own_turns()
    }

    /// The caller reports the new backlogs of the turn's stripes, and then its end.
    pub fn begin(&mut self) -> Option<SyncTurn> {
        let commits = self.ready_commits();
        if self.ready_own_turns() > 0 && (commits == 0 || self.was_last_commit) {
            return self.begin_own();
        }
        (commits > 0).then(|| self.begin_commit(commits))
    }

    pub fn end(&mut self, turn: SyncTurn) {
        let (kind, stripes) = match turn {
            SyncTurn::Commit(stripes) => (&mut self.commits, stripes),
            SyncTurn::OneLog(stripes) | SyncTurn::AllLogs(stripes) => (&mut self.own, stripes),
        };
        kind.running -= 1;
        self.busy &= !stripes;
    }

    fn stripes_to_commit(&self) -> u64 {
        self.commits.waiting & !self.busy & !self.own_is_next
    }

    fn stripes_to_sync(&self) -> u64 {
        self.own.waiting & !self.busy & !self.stripes_to_commit()
    }

    fn work_of(&self, stripes: u64) -> usize {
        let backlogs = in_turn(stripes, 0).map(|stripe| self.backlogs[stripe]);
        backlogs.map(|backlog| backlog.group_bytes + backlog.grouped_logs * WORK_OF_LOG).sum()
    }

    fn ready_commits(&self) -> usize {
        let stripes = self.stripes_to_commit();
        let possible = (self.commits.running_max - self.commits.running).min(stripes.count_ones() as usize);
        let least = usize::from(self.commits.running == 0);
        if possible <= least {
            possible
        } else {
            (self.work_of(stripes) / COMMIT_WORK_MIN).clamp(least, possible)
        }
    }

    fn ready_own_turns(&self) -> usize {
        (self.own.running_max - self.own.running).min(self.stripes_to_sync().count_ones() as usize)
    }

    /// Takes one of `parts` equal parts of the work.
    fn begin_commit(&mut self, parts: usize) -> SyncTurn {
        let ready = self.stripes_to_commit();
        let mut missing = self.work_of(ready) / parts;
        let mut stripes = 0;
        for stripe in in_turn(ready, self.commits.next_stripe) {
            stripes |= 1 << stripe;
            self.commits.next_stripe = stripe + 1;
            missing = missing.saturating_sub(self.work_of(1 << stripe));
            if missing == 0 {
                break;
            }
        }
        self.commits.running += 1;
        self.busy |= stripes;
        self.own_is_next |= stripes & self.own.waiting;
        self.was_last_commit = true;
        SyncTurn::Commit(stripes)
    }

    fn begin_own(&mut self) -> Option<SyncTurn> {
        let ready = self.stripes_to_sync();
        let next = in_turn(ready, self.own.next_stripe).next()?;
        let logs: usize = in_turn(ready, 0).map(|stripe| self.backlogs[stripe].own_logs).sum();
        let takes_all = logs >= MANY_SYNCS;
        let stripes = if takes_all { ready } else { 1 << next };
        self.own.next_stripe = next + 1;
        self.own.running += 1;
        self.busy |= stripes;
        self.own_is_next &= !stripes;
        self.was_last_commit = false;
        Some(if takes_all { SyncTurn::AllLogs(stripes) } else { SyncTurn::OneLog(stripes) })
    }
}

#[cfg(test)]
mod tests {
    use super::SyncTurn::{AllLogs, Commit, OneLog};
    use super::*;

    fn grouped(group_bytes: usize) -> Backlog {
        Backlog { group_bytes, grouped_logs: 1, own_logs: 0 }
    }

    fn own(own_logs: usize) -> Backlog {
        Backlog { own_logs, ..Backlog::default() }
    }

    #[test]
    fn small_writes_wait_for_the_running_commit_until_they_are_many() {
        let mut schedule = SyncSchedule::new(8, 4);
        schedule.set(0, grouped(100));
        schedule.set(1, grouped(100));
        assert_eq!(schedule.begin(), Some(Commit(0b11)));
        schedule.set(2, grouped(100));
        assert_eq!((schedule.ready_turns(), schedule.begin()), (0, None));

        (2..6).for_each(|stripe| schedule.set(stripe, grouped(COMMIT_WORK_MIN / 2)));
        assert_eq!(schedule.ready_turns(), 2);
        assert_eq!([schedule.begin(), schedule.begin()], [Some(Commit(0b1100)), Some(Commit(0b11_0000))]);
    }

    #[test]
    fn a_stripe_has_one_turn_at_a_time_and_alternates() {
        let mut schedule = SyncSchedule::new(8, 4);
        schedule.set(0, Backlog { own_logs: 2, ..grouped(4 * COMMIT_WORK_MIN) });
        for expected in [Commit(1), OneLog(1), Commit(1), OneLog(1)] {
            assert_eq!(schedule.begin(), Some(expected));
            assert_eq!((schedule.ready_turns(), schedule.begin()), (0, None));
            schedule.end(expected);
        }
    }

    #[test]
    fn own_syncs_leave_a_thread_for_commits() {
        let mut schedule = SyncSchedule::new(8, 1);
        (0..7).for_each(|stripe| schedule.set(stripe, own(1)));
        assert_eq!(std::iter::from_fn(|| schedule.begin()).count(), schedule.turns_max() - 1);
        schedule.set(7, grouped(100));
        assert_eq!(schedule.begin(), Some(Commit(1 << 7)));
    }

    #[test]
    fn many_logs_of_all_stripes_share_a_turn() {
        let mut schedule = SyncSchedule::new(8, 1);
        (0..8).for_each(|stripe| schedule.set(stripe, own(MANY_SYNCS / 8)));
        assert_eq!(schedule.begin(), Some(AllLogs(0xff)));
    }
}
