//! How many records a task processes between two looks at the clock, and when a thread commits.
//!
//! A "call" is one call of `Task::process`. Calls begin with one record, and double while they are fast.

use std::time::Duration;

/// Maximum number of records in one call. If all of them are slow, the transaction can time out.
const RECORDS_MAX: usize = 32;
/// A call that takes longer is followed by one with a single record.
const SLOW: Duration = Duration::from_millis(2);
/// Number of commits after a rollback until calls grow again, so that the same slow records cannot cause the
/// next one.
const CAREFUL_COMMITS: u32 = 100;
/// Number of commits without a wait after a record has outlasted its transaction. A transaction begins when a
/// round's results are sent, so none is open when that record is processed again.
const HURRIED_COMMITS: u32 = 1000;

#[derive(Debug)]
pub struct Pace {
    /// The usual time between two commits.
    interval: Duration,
    transaction_timeout: Duration,
    /// Number of uncommitted bytes at which a commit is due at once.
    bytes_max: usize,
    /// Maximum number of records for the next call.
    records: usize,
    /// The longest call since the last commit.
    longest: Duration,
    /// Number of the [`CAREFUL_COMMITS`] that are left.
    careful_commits: u32,
    /// Number of the [`HURRIED_COMMITS`] that are left.
    hurried_commits: u32,
}

/// What a thread has not committed.
#[derive(Clone, Copy, Debug, Default)]
pub struct Uncommitted {
    pub since_commit: Duration,
    pub transaction_age: Option<Duration>,
    pub bytes: usize,
}

impl Pace {
    pub fn new(interval: Duration, transaction_timeout: Duration, bytes_max: usize) -> Pace {
        Pace {
            interval,
            transaction_timeout,
            bytes_max,
            records: 1,
            longest: Duration::ZERO,
            careful_commits: 0,
            hurried_commits: 0,
        }
    }

    /// Maximum number of records for the next call.
    pub fn records(&self) -> usize {
        self.records
    }

    /// Notes how long a call has taken, and chooses the size of the next one.
    pub fn called(&mut self, took: Duration) {
        self.longest = self.longest.max(took);
        let may_grow = took < SLOW && self.careful_commits == 0;
        self.records = if may_grow { (self.records * 2).min(RECORDS_MAX) } else { 1 };
    }

    /// The time until the next commit. Half of the transaction's timeout is left for the commit itself.
    pub fn until_commit(&self, uncommitted: Uncommitted) -> Duration {
        if self.hurried_commits > 0 || uncommitted.bytes >= self.bytes_max.max(1) {
            return Duration::ZERO;
        }
        let regular = self.interval.saturating_sub(uncommitted.since_commit);
        let Some(age) = uncommitted.transaction_age else { return regular };
        // The next call may take as long as the longest one so far.
        let before_timeout = (self.transaction_timeout / 2).saturating_sub(age + self.longest);
        regular.min(before_timeout)
    }

    pub fn committed(&mut self) {
        self.longest = Duration::ZERO;
        self.careful_commits = self.careful_commits.saturating_sub(1);
        self.hurried_commits = self.hurried_commits.saturating_sub(1);
    }

    pub fn rolled_back(&mut self) {
        self.records = 1;
        self.careful_commits = CAREFUL_COMMITS;
        if self.longest >= self.transaction_timeout / 2 {
            self.hurried_commits = HURRIED_COMMITS;
        }
    }
}

/// The pause before tasks start again, after this number of recent faults. It doubles from 50 ms to 3.2 s.
pub fn backoff(failures: u32) -> Duration {
    Duration::from_millis(50 << failures.min(6))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn commits_at_the_interval_at_the_memory_limit_and_before_the_timeout() {
        let mut pace = Pace::new(30 * SECOND, 10 * SECOND, 1000);
        let open = Uncommitted { since_commit: 2 * SECOND, transaction_age: None, bytes: 999 };
        assert_eq!(pace.until_commit(open), 28 * SECOND);
        assert_eq!(pace.until_commit(Uncommitted { bytes: 1000, ..open }), Duration::ZERO);
        let open = Uncommitted { transaction_age: Some(2 * SECOND), ..open };
        assert_eq!(pace.until_commit(open), 3 * SECOND);
        pace.called(3 * SECOND);
        assert_eq!(pace.until_commit(open), Duration::ZERO);
        pace.committed();
        assert_eq!(pace.until_commit(open), 3 * SECOND);
    }

    #[test]
    fn each_round_is_committed_after_a_record_has_outlasted_its_transaction() {
        let mut pace = Pace::new(SECOND, 10 * SECOND, 1000);
        pace.rolled_back();
        assert_eq!(pace.until_commit(Uncommitted::default()), SECOND);
        pace.called(11 * SECOND);
        pace.rolled_back();
        pace.committed();
        assert_eq!(pace.until_commit(Uncommitted::default()), Duration::ZERO);
        (1..HURRIED_COMMITS).for_each(|_| pace.committed());
        assert_eq!(pace.until_commit(Uncommitted::default()), SECOND);
    }

    #[test]
    fn calls_shrink_after_a_slow_one_and_after_a_rollback() {
        let mut pace = Pace::new(SECOND, SECOND, 1);
        let grown = |pace: &mut Pace| {
            (0..9).for_each(|_| pace.called(Duration::ZERO));
            pace.records()
        };
        assert_eq!(grown(&mut pace), RECORDS_MAX);
        pace.called(SLOW);
        assert_eq!(pace.records(), 1);
        pace.rolled_back();
        assert_eq!(grown(&mut pace), 1);
        (0..CAREFUL_COMMITS).for_each(|_| pace.committed());
        assert_eq!(grown(&mut pace), RECORDS_MAX);
    }
}
