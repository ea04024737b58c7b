//! How long the write turns or the sync turns of a log directory have made no progress.
//!
//! ```text
//! no turn ends for SLOW_MS                   slow: shared threads avoid the directory
//! no turn ends for klamm.log.dir.stall.ms    stalled, if that is still so at the next check
//! a turn ends                                neither, the latter from the next check on
//! ```
//! Syncs are judged by the oldest running turn, because others may pass one that hangs.
//!
//! The second check excludes a process that was paused. Flushes of full segments do not count: no request waits for them.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64};

use klamm_base::Mono;
use klamm_base::owned::Mutex;

const SLOW_MS: i64 = 500;
/// Minimum time between two checks, and their interval while turns are overdue.
pub const CHECK_MS: i64 = 250;

/// Measures how long the writes or syncs of a log directory have made no progress.
pub struct StallDetector {
    running: AtomicU32,
    /// Since when there has been work without the end of a turn.
    since: AtomicU64,
    /// When the running turns of [`StallDetector::time_each`] began.
    begun: Mutex<Vec<Mono>>,
    was_overdue: AtomicBool,
    is_stalled: AtomicBool,
}

impl Default for StallDetector {
    fn default() -> StallDetector {
        let (was_overdue, is_stalled) = Default::default();
        StallDetector {
            running: AtomicU32::new(0),
            since: AtomicU64::new(Mono::NEVER.0),
            begun: Mutex::default(),
            was_overdue,
            is_stalled,
        }
    }
}

impl StallDetector {
    /// Runs a turn, which returns `None` if other threads have all the work.
    pub fn time<T>(&self, now: Mono, turn: impl FnOnce() -> Option<T>) -> Option<T> {
        if self.running.fetch_add(1, Relaxed) == 0 {
            self.since.store(now.0, Relaxed);
        }
        let done = turn();
        if self.running.fetch_sub(1, Relaxed) == 1 || done.is_some() {
            self.since.store(Mono::NEVER.0, Relaxed);
        }
        done
    }

    /// Runs a turn that must end in time, whatever other turns do.
    pub fn time_each<T>(&self, now: Mono, turn: impl FnOnce() -> T) -> T {
        self.change_begun(&|begun| begun.push(now));
        let done = turn();
        self.change_begun(&|begun| {
            if let Some(index) = begun.iter().position(|at| *at == now) {
                begun.swap_remove(index);
            }
        });
        done
    }

    fn change_begun(&self, change: &dyn Fn(&mut Vec<Mono>)) {
        let mut begun = self.begun.lock();
        change(&mut begun);
        self.running.store(begun.len() as u32, Relaxed);
        self.since.store(begun.iter().min().unwrap_or(&Mono::NEVER).0, Relaxed);
    }

    pub fn is_slow(&self, now: Mono) -> bool {
        Mono(self.since.load(Relaxed)).plus_ms(SLOW_MS) <= now && self.running.load(Relaxed) > 0
    }

    pub fn is_stalled(&self) -> bool {
        self.is_stalled.load(Relaxed)
    }

    /// Decides whether the turns are stalled. Returns when the next check is due at the latest.
    pub fn check(&self, has_work: bool, stall_ms: i64, now: Mono) -> Mono {
        if has_work || self.running.load(Relaxed) > 0 {
            self.since.fetch_min(now.0, Relaxed);
        } else {
            self.since.store(Mono::NEVER.0, Relaxed);
        }
        let due = Mono(self.since.load(Relaxed)).plus_ms(stall_ms);
        let is_overdue = due <= now;
        self.is_stalled.store(self.was_overdue.swap(is_overdue, Relaxed) && is_overdue, Relaxed);
        due.max(now.plus_ms(CHECK_MS))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> Mono {
        Mono::ZERO.plus_ms(ms)
    }

    #[test]
    fn other_syncs_do_not_hide_one_that_hangs() {
        let syncs = StallDetector::default();
        syncs.time_each(at(0), || {
            for ms in [10_000, 10_250] {
                syncs.time_each(at(ms), || ());
                syncs.check(true, 10_000, at(ms));
            }
            assert!(syncs.is_stalled());
        });
        assert!(!syncs.is_slow(at(10_500)));
    }

    #[test]
    fn a_turn_that_does_not_end_is_slow_and_then_stalled() {
        let turns = StallDetector::default();
        turns.time(at(0), || {
            assert_eq!([499, 500].map(|ms| turns.is_slow(at(ms))), [false, true]);
            assert_eq!(turns.check(false, 10_000, at(2_000)), at(10_000));
            assert_eq!(turns.time(at(3_000), || None::<()>), None, "a turn without work is no progress");
            assert_eq!((turns.check(false, 10_000, at(10_000)), turns.is_stalled()), (at(10_250), false));
            assert_eq!((turns.check(false, 10_000, at(10_250)), turns.is_stalled()), (at(10_500), true));
            Some(())
        });
        assert_eq!((turns.check(false, 10_000, at(10_500)), turns.is_stalled()), (Mono::NEVER, false));
    }
}
