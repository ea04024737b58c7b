//! The options of a test driver.

use std::time::Duration;

use klamm_streams_task::plan::is_topic_name;

use super::handle::{Setup, TestDriver};
use crate::data::millis;

/// Options. They panic once the application has started.
impl TestDriver {
    fn configure(mut self, change: impl FnOnce(&mut Setup)) -> TestDriver {
        assert!(self.instance.is_none(), "a test driver is configured before it is used");
        change(&mut self.setup);
        self
    }

    /// The number of partitions of all inputs and outputs. Those of internal topics are derived as in a cluster.
    #[must_use]
    pub fn partitions(self, partitions: u16) -> TestDriver {
        assert!(partitions > 0, "topics need at least 1 partition");
        self.configure(|setup| setup.partitions = partitions)
    }

    /// The number of partitions of one input or output. As in a cluster, the application does not start if topics that it
    /// joins have different numbers.
    #[must_use]
    pub fn partitions_of(self, topic: &str, partitions: u16) -> TestDriver {
        assert!(partitions > 0, "topics need at least 1 partition");
        self.configure(|setup| setup.exceptions.push((topic.to_owned(), partitions)))
    }

    /// Ends an endless cycle with an error. If a topology can read its own results, one call may process this number of
    /// records, and 100 more for each that the test has sent. The default is 10,000.
    #[must_use]
    pub fn cycle_limit(self, records: usize) -> TestDriver {
        self.configure(|setup| setup.cycle_limit = records)
    }

    /// Lets tasks take turns in a random order, which is the same for the same seed. By default the task with the earliest
    /// record is next.
    #[must_use]
    pub fn seed(self, seed: u64) -> TestDriver {
        self.configure(|setup| setup.seed = Some(seed))
    }

    /// Commits only after this number of records, and in [`TestDriver::commit`]. Until then, results are not visible, tables
    /// combine their updates, and a crash loses the work.
    #[must_use]
    pub fn commit_every(self, records: usize) -> TestDriver {
        assert!(records > 0, "a commit needs at least 1 record");
        self.configure(|setup| setup.commit_every = records)
    }

    /// Forwards every update of a table at once, as with `statestore.cache.max.bytes=0`.
    #[must_use]
    pub fn without_cache(self) -> TestDriver {
        self.configure(|setup| setup.options.is_cached = false)
    }

    /// Has no transactions, as with `processing.guarantee=at_least_once`: results are visible before their commit, and a crash
    /// repeats them.
    #[must_use]
    pub fn at_least_once(self) -> TestDriver {
        self.configure(|setup| setup.is_exactly_once = false)
    }

    /// Writes bad records to this topic, as with `errors.dead.letter.queue.topic.name`. A dead letter has the time of its
    /// record, or that of the clock if this is earlier.
    #[must_use]
    pub fn dead_letters(self, topic: &str) -> TestDriver {
        assert!(is_topic_name(topic), "{topic:?} cannot be the name of a topic");
        self.configure(|setup| setup.options.dead_letter_topic = Some(topic.into()))
    }

    /// A record whose time is further ahead of the clock is a bad record, as with `record.time.ahead.max.ms`.
    #[must_use]
    pub fn time_ahead_max(self, ahead: Duration) -> TestDriver {
        self.configure(|setup| setup.options.ahead_ms_max = Some(millis(ahead)))
    }

    /// The time at which the clock begins, in ms since 1970.
    #[must_use]
    pub fn clock_at(self, time_ms: i64) -> TestDriver {
        self.configure(|setup| setup.now_ms = time_ms)
    }
}
