//! The time limits of a request's attempts, and the pauses between them. With a patience of 30 s:
//!
//! | Limit | Value |
//! |---|---|
//! | for a connection, and for silence during a small request | 2 s; after one timeout 4 s; then 15 s |
//! | for silence during a large or slow request | 15 s |
//! | for a whole attempt | 10 minutes, and a minute for each MiB |
//! | pause | from 0.1 s, doubled up to 5 s; shortened at random by up to a half |
//! | for failed attempts and pauses together | 30 s; an attempt counts at most with its limit for silence |
//!
//! So a request to a dead store ends after about 30 s, and a transfer that moves at all has time to finish.

use std::time::Duration;

use super::request::Request;
use crate::providers::Timeouts;
use crate::text::random;

/// Amazon advises quick retries for requests below this size.
const SMALL_BYTES: u64 = 512 << 10;

#[derive(Clone, Copy)]
pub struct Limits {
    pub patience: Duration,
    /// Configured maximum time of a request with all its attempts.
    pub call: Option<Duration>,
    /// Configured maximum time of one attempt. It also replaces the long limit for silence.
    attempt: Option<Duration>,
}

impl Limits {
    pub fn new(Timeouts { call, attempt }: Timeouts, patience: Duration) -> Limits {
        Limits { patience, call, attempt }
    }
}

/// The limits of one attempt.
pub struct Attempt {
    pub connect: Duration,
    pub silence: Duration,
    pub total: Duration,
    /// The old connections may lead to the same slow server.
    pub needs_new_connection: bool,
}

pub struct Schedule {
    limits: Limits,
    is_small: bool,
    total: Duration,
    /// Time that further failures may take.
    left: Duration,
    pub failures: u32,
    timeouts: u32,
}

impl Schedule {
    pub fn new(limits: Limits, request: &Request) -> Schedule {
        let patience = limits.patience;
        let bytes = request.known_bytes();
        Schedule {
            limits,
            is_small: bytes < SMALL_BYTES && !request.is_slow,
            total: limits.attempt.unwrap_or(patience * (20 + 2 * (bytes >> 20) as u32)),
            left: if request.is_optional { patience / 15 } else { patience },
            failures: 0,
            timeouts: 0,
        }
    }

    pub fn next_attempt(&self) -> Attempt {
        let short = self.limits.patience / 15;
        let long = self.limits.attempt.unwrap_or((self.limits.patience / 2).min(self.left.max(short)));
        let quick = if self.timeouts < 2 { long.min(short * (self.timeouts + 1)) } else { long };
        Attempt {
            connect: quick,
            silence: if self.is_small { quick } else { long },
            total: self.total,
            needs_new_connection: self.failures > 0,
        }
    }

    /// Counts the time for which an attempt has waited for credentials.
    pub fn waited(&mut self, time: Duration) {
        self.left = self.left.saturating_sub(time);
    }

    /// Counts an attempt that has failed after `elapsed`. Returns the pause before the next one; `None` to give up.
    pub fn failed(&mut self, elapsed: Duration, has_timed_out: bool) -> Option<Duration> {
        let counted = if elapsed >= self.total { elapsed } else { elapsed.min(self.next_attempt().silence) };
        let longest =
            (self.limits.patience / 300 * (1 << self.failures.min(6))).min(self.limits.patience / 6);
        let pause = longest / 2 + longest / 2000 * (random() % 1000) as u32;
        self.failures += 1;
        self.timeouts += u32::from(has_timed_out);
        self.left = self.left.checked_sub(counted + pause)?;
        Some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn schedule(bytes: u64, attempt_timeout_ms: Option<u64>) -> Schedule {
        let limits = Limits::new(
            Timeouts { call: None, attempt: attempt_timeout_ms.map(Duration::from_millis) },
            30 * SECOND,
        );
        Schedule::new(limits, &Request::get("a", Some(0..bytes)))
    }

    /// The limits for silence, in seconds, of all attempts at a store that never responds.
    fn silences(mut schedule: Schedule) -> Vec<u64> {
        let mut seconds = Vec::new();
        loop {
            let silence = schedule.next_attempt().silence;
            seconds.push(silence.as_secs());
            if schedule.failed(silence, true).is_none() {
                return seconds;
            }
        }
    }

    #[test]
    fn a_silent_store_is_given_up_after_30_seconds() {
        assert_eq!(silences(schedule(100, None)), [2, 4, 15, 8]);
        assert_eq!(silences(schedule(8 << 20, None)), [15, 14]);
        assert_eq!(silences(schedule(100, Some(60_000))), [2, 4, 60]);
    }

    #[test]
    fn pauses_grow_and_add_up_to_the_patience() {
        let mut schedule = schedule(100, None);
        let pauses: Vec<_> = std::iter::from_fn(|| schedule.failed(Duration::ZERO, false)).collect();
        for (pause, longest) in pauses.iter().zip([100, 200, 400, 800, 1600, 3200, 5000, 5000]) {
            assert!((longest / 2..=longest).contains(&pause.as_millis()), "{pauses:?}");
        }
        assert!((25 * SECOND..=30 * SECOND).contains(&pauses.iter().sum()), "{pauses:?}");
    }

    #[test]
    fn a_long_transfer_that_fails_is_repeated_unless_it_has_used_all_its_time() {
        let mut schedule = schedule(8 << 20, None);
        assert_eq!(schedule.next_attempt().total, 18 * 60 * SECOND);
        assert!(schedule.failed(300 * SECOND, false).is_some());
        assert!(schedule.failed(18 * 60 * SECOND, true).is_none());
    }
}
