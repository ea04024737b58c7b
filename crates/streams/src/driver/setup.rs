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

    /// The number of partitions of all inputs and outputs. Those of internal topics are derived as in a
    /// cluster.
    #[must_use]
    pub fn partitions(self, partitions: u16) -> TestDriver {
        assert!(partitions > 0, "topics need at least 1 partition");
        self.configure(|setup| setup.partitions = partitions)
    }

    /// The number of partitions of one input or output. As in a cluster, the application does not start if
    /// topics that it joins have different numbers.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts");
    /// let driver = TestDriver::new(app.build()?).partitions(3).partitions_of("clicks", 12);
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn partitions_of(self, topic: &str, partitions: u16) -> TestDriver {
        assert!(partitions > 0, "topics need at least 1 partition");
        self.configure(|setup| setup.exceptions.push((topic.to_owned(), partitions)))
    }

    /// Ends an endless cycle with an error. If a topology can read its own results, one call may process this
    /// number of records, and 100 more for each that the test has sent. The default is 10,000.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const NUMBERS: Topic<String, i64> = Topic::new("numbers");
    /// # let app = Builder::new();
    /// app.stream(&NUMBERS).map(|number| number + 1).to(&NUMBERS);
    /// let mut driver = TestDriver::new(app.build()?).cycle_limit(50);
    /// assert!(driver.send(&NUMBERS, "a", 0).is_err());
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn cycle_limit(self, records: usize) -> TestDriver {
        self.configure(|setup| setup.cycle_limit = records)
    }

    /// Lets tasks take turns in a random order, which is the same for the same seed. By default the task with
    /// the earliest record is next.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let topology = app.build()?;
    /// for seed in 0..10 {
    ///     let mut driver = TestDriver::new(topology.clone()).partitions(3).seed(seed);
    ///     driver.hold();
    ///     for page in ["home", "cart", "help"] {
    ///         driver.send(&CLICKS, page, ())?;
    ///     }
    ///     driver.run()?;
    ///     assert_eq!(driver.take(&COUNTS)?.len(), 3);
    /// }
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn seed(self, seed: u64) -> TestDriver {
        self.configure(|setup| setup.seed = Some(seed))
    }

    /// Commits only after this number of records, and in [`TestDriver::commit`]. Until then, results are not
    /// visible, tables combine their updates, and a crash loses the work.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let mut driver = TestDriver::new(app.build()?).commit_every(2);
    /// driver.send(&CLICKS, "home", ())?;
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 2)]);
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn commit_every(self, records: usize) -> TestDriver {
        assert!(records > 0, "a commit needs at least 1 record");
        self.configure(|setup| setup.commit_every = records)
    }

    /// Forwards every update of a table at once, as with `statestore.cache.max.bytes=0`.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let mut driver = TestDriver::new(app.build()?).commit_every(2).without_cache();
    /// driver.send(&CLICKS, "home", ())?;
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1), ("home".to_owned(), 2)]);
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn without_cache(self) -> TestDriver {
        self.configure(|setup| setup.options.is_cached = false)
    }

    /// Has no transactions, as with `processing.guarantee=at_least_once`: results are visible before their
    /// commit, and a crash repeats them. This is the default of an application, and like it, the driver then
    /// refuses a topology that needs transactions.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let mut driver = TestDriver::new(app.build()?).at_least_once();
    /// driver.crash_in_commit(CommitStep::Sent)?;
    /// driver.send(&CLICKS, "home", ())?;
    /// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1), ("home".to_owned(), 2)]);
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn at_least_once(self) -> TestDriver {
        self.configure(|setup| setup.is_exactly_once = false)
    }

    /// Writes bad records to this topic, as with `errors.dead.letter.queue.topic.name`. A dead letter has the
    /// time of its record, or that of the clock if this is earlier.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let mut driver = TestDriver::new(app.build()?).dead_letters("dead");
    /// driver.send_bytes("clicks", Record::new(None, None, 0))?;
    /// assert_eq!(driver.take_bytes("dead")?[0].headers.get("__streams.errors.topic"), Some(&b"clicks"[..]));
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn dead_letters(self, topic: &str) -> TestDriver {
        assert!(is_topic_name(topic), "{topic:?} cannot be the name of a topic");
        self.configure(|setup| setup.options.dead_letter_topic = Some(topic.into()))
    }

    /// A record whose time is further ahead of the clock is a bad record, as with `record.time.ahead.max.ms`.
    ///
    /// ```
    /// # use klamm_streams::*;
    /// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
    /// # const COUNTS: Topic<String, i64> = Topic::new("counts");
    /// # let app = Builder::new();
    /// # use std::time::Duration;
    /// # app.stream(&CLICKS).count("counts").to(&COUNTS);
    /// let mut driver = TestDriver::new(app.build()?).time_ahead_max(Duration::from_secs(1));
    /// driver.send_at(&CLICKS, "home", (), 1000)?;
    /// assert!(driver.send_at(&CLICKS, "home", (), 1001).is_err());
    /// # Ok::<(), BoxError>(())
    /// ```
    #[must_use]
    pub fn time_ahead_max(self, ahead: Duration) -> TestDriver {
        self.configure(|setup| setup.options.ahead_ms_max = Some(millis(ahead)))
    }

    /// Lets the latest record of each task move its time, as in Java and with `stream.time=latest_record`.
    #[must_use]
    pub fn time_of_latest_record(self) -> TestDriver {
        self.configure(|setup| setup.options.follows_slowest = false)
    }

    /// An input partition holds back time until it has had no records for this long on the driver's clock, as with
    /// `partition.idle.ms`. By default it is idle as soon as its records are committed.
    #[must_use]
    pub fn partition_idle(self, after: Duration) -> TestDriver {
        self.configure(|setup| setup.options.partition_idle_ms = millis(after))
    }

    /// The time at which the clock begins, in ms since 1970.
    #[must_use]
    pub fn clock_at(self, time_ms: i64) -> TestDriver {
        self.configure(|setup| setup.now_ms = time_ms)
    }
}
