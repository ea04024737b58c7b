//! The test driver's functions.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use klamm_base::rng::SeededRng;
use klamm_streams_task::context::Counts;
use klamm_streams_task::outbox::Placement;
use klamm_streams_task::{Application, DataFault, Fault, InputRecord, Options, Plan};

use super::instance::{CommitStep, Instance};
use super::log::{Log, Sent};
use crate::data::codec::{Codec, Field, Optional};
use crate::data::{Data, Record, Store, Topic, millis};
use crate::error::{Error, ErrorKind, Result};
use crate::graph::Topology;
use crate::query::Reader;

/// Runs the tasks of a topology on topics in memory, with a manual clock. It needs no broker and no runtime.
///
/// By default there is one partition, and each record is processed and committed in a transaction before `send` returns.
///
/// ```
/// use klamm_streams::{Builder, TestDriver, Topic};
///
/// const CLICKS: Topic<String, ()> = Topic::new("clicks");
/// const COUNTS: Topic<String, i64> = Topic::new("counts");
///
/// let app = Builder::new();
/// app.stream(&CLICKS).count("counts").to(&COUNTS);
///
/// let mut driver = TestDriver::new(app.build()?).partitions(3);
/// driver.send(&CLICKS, "home", ())?;
/// driver.crash_and_restore()?;
/// driver.send(&CLICKS, "home", ())?;
/// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1), ("home".to_owned(), 2)]);
/// # Ok::<(), klamm_streams::Error>(())
/// ```
pub struct TestDriver {
    topology: Topology,
    setup: Setup,
    instance: Option<Instance>,
    is_held: bool,
    /// Number of records that were processed since the last commit.
    uncommitted: usize,
    /// The fault at which the instance has stopped.
    failure: Option<String>,
}

struct Setup {
    options: Options,
    partitions: usize,
    is_exactly_once: bool,
    seed: Option<u64>,
    commit_every: usize,
    now_ms: i64,
}

impl TestDriver {
    /// The application starts with the first record or other action. Its id is `test`, and the clock is at 0.
    pub fn new(topology: Topology) -> TestDriver {
        let setup = Setup {
            options: Options { handler: topology.handler.clone(), ..Options::default() },
            partitions: 1,
            is_exactly_once: true,
            seed: None,
            commit_every: 1,
            now_ms: 0,
        };
        TestDriver { topology, setup, instance: None, is_held: false, uncommitted: 0, failure: None }
    }

    fn configure(mut self, change: impl FnOnce(&mut Setup)) -> TestDriver {
        assert!(self.instance.is_none(), "a test driver is configured before it is used");
        change(&mut self.setup);
        self
    }

    /// The number of partitions of all topics.
    #[must_use]
    pub fn partitions(self, partitions: u16) -> TestDriver {
        assert!(partitions > 0, "topics need at least 1 partition");
        self.configure(|setup| setup.partitions = partitions.into())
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

    /// Writes bad records to this topic, as with `errors.dead.letter.queue.topic.name`.
    #[must_use]
    pub fn dead_letters(self, topic: &str) -> TestDriver {
        self.configure(|setup| setup.options.dead_letter_topic = Some(topic.into()))
    }

    /// The time at which the clock begins, in ms since 1970.
    #[must_use]
    pub fn clock_at(self, time_ms: i64) -> TestDriver {
        self.configure(|setup| setup.now_ms = time_ms)
    }

    /// Queries the committed state of a store. After [`TestDriver::crash_and_restore`], a new reader is needed.
    pub fn read<K: Data, V: Data>(&mut self, store: &Store<K, V>) -> Result<Reader<K, V>> {
        let formats = self.topology.formats.clone();
        let instance = self.instance()?;
        Reader::new(instance.application.clone(), formats, Arc::new(instance.storages.clone()), store)
    }

    fn instance(&mut self) -> Result<&mut Instance> {
        if let Some(failure) = &self.failure {
            return Err(Error::new(ErrorKind::Usage, format!("the application has stopped: {failure}")));
        }
        let is_new = self.instance.is_none();
        let instance = self.instance.get_or_insert_with(|| {
            let Setup { options, partitions, is_exactly_once, seed, now_ms, .. } = &self.setup;
            let application = Application::new("test", self.topology.plan.clone(), options.clone());
            let operators = self.topology.operators.clone();
            let mut instance =
                Instance::new(application, operators, Log::new(*partitions), *is_exactly_once, *now_ms);
            instance.rng = seed.map(SeededRng::new);
            instance
        });
        if is_new && let Err(fault) = instance.restart() {
            self.failure = Some(fault.to_string());
            return Err(Error::of_task(fault));
        }
        Ok(instance)
    }

    fn attempt<T>(&mut self, work: impl FnOnce(&mut Instance) -> Result<T, Fault>) -> Result<T> {
        let result = work(self.instance()?);
        result.inspect_err(|fault| self.failure = Some(fault.to_string())).map_err(Error::of_task)
    }

    /// Sends a record with the time of the driver's clock.
    pub fn send<K: Data, V: Data>(
        &mut self,
        topic: &Topic<K, V>,
        key: impl Into<K>,
        value: impl Into<V>,
    ) -> Result<()> {
        let now_ms = self.instance()?.now_ms;
        self.send_at(topic, key, value, now_ms)
    }

    /// Sends a record with a timestamp in ms.
    pub fn send_at<K: Data, V: Data>(
        &mut self,
        topic: &Topic<K, V>,
        key: impl Into<K>,
        value: impl Into<V>,
        timestamp_ms: i64,
    ) -> Result<()> {
        self.send_record(topic, Record::new(key.into(), Some(value.into()), timestamp_ms))
    }

    /// Sends a record with headers. The value `None` is null, which deletes the key in a table.
    pub fn send_record<K: Data, V: Data>(
        &mut self,
        topic: &Topic<K, V>,
        record: Record<K, Option<V>>,
    ) -> Result<()> {
        let (keys, values) = self.codecs(topic)?;
        let (key, value) = (
            encode(&keys, Field::key(topic.name()), &record.key)?,
            encode(&values, Field::value(topic.name()), &record.value)?,
        );
        let placement = key.as_ref().map_or(Placement::Any, |key| {
            Placement::Hash(klamm_base::murmur2(&key[..key.len() - keys.suffix()]))
        });
        let record =
            InputRecord { offset: 0, timestamp_ms: record.timestamp_ms, key, value, headers: record.headers };
        self.append(Sent { topic: topic.name().into(), placement, record })
    }

    fn append(&mut self, sent: Sent) -> Result<()> {
        let instance = self.instance()?;
        let application = &instance.application;
        let mut sources = application.plan.subtopologies.iter().flat_map(|it| &it.sources);
        if !sources.any(|(_, topic)| *application.topic(*topic) == sent.topic) {
            return Err(Error::new(
                ErrorKind::Usage,
                format!("the topology does not read the topic {}", sent.topic),
            ));
        }
        instance.log.append(sent);
        if self.is_held { Ok(()) } else { self.run() }
    }

    /// Lets sent records wait in their topics until [`TestDriver::run`], as if the application had a lag.
    pub fn hold(&mut self) {
        self.is_held = true;
    }

    /// Processes all records that wait, and ends a [`hold`](TestDriver::hold).
    pub fn run(&mut self) -> Result<()> {
        self.is_held = false;
        loop {
            let has_processed = self.attempt(Instance::step)?;
            self.uncommitted += usize::from(has_processed);
            // With the default, the results of timers are committed too.
            let is_due = self.uncommitted >= self.setup.commit_every || self.setup.commit_every == 1;
            let has_committed = is_due && self.commit_once()?;
            if !has_processed && !has_committed {
                return Ok(());
            }
        }
    }

    fn commit_once(&mut self) -> Result<bool> {
        self.uncommitted = 0;
        self.attempt(Instance::commit)
    }

    /// Processes and commits until no work is left, also behind repartition topics.
    pub fn commit(&mut self) -> Result<()> {
        self.run()?;
        while self.commit_once()? {
            self.run()?;
        }
        Ok(())
    }

    /// Moves the clock forward, and runs the timers that are due by it.
    pub fn advance_clock(&mut self, by: Duration) -> Result<()> {
        self.attempt(|instance| {
            instance.now_ms = instance.now_ms.saturating_add(millis(by));
            instance.each_task(&|task, now_ms, outbox| task.punctuate(now_ms, outbox))
        })?;
        self.run()
    }

    /// Lets this much time pass after the latest record, in all tasks, and commits: windows close, and timers of stream time run.
    pub fn advance_stream_time(&mut self, by: Duration) -> Result<()> {
        self.commit()?;
        let latest = self.instance()?.tasks().map(|task| task.stream_time()).max().unwrap_or(0);
        let time = latest.max(0).saturating_add(millis(by));
        // A later subtopology receives all results of the earlier ones before its time moves.
        for subtopology in self.topology.plan.upstream_first() {
            self.attempt(|instance| {
                instance.each_task(&|task, now_ms, outbox| match task.id().subtopology == subtopology {
                    true => task.advance(time, now_ms, outbox),
                    false => Ok(()),
                })
            })?;
            self.commit()?;
        }
        Ok(())
    }

    /// Ends the instance without a commit, and deletes its local state. Another instance restores the stores from their
    /// changelogs, and continues at the committed offsets. This also restarts an application that has stopped with an error.
    pub fn crash_and_restore(&mut self) -> Result<()> {
        (self.failure, self.uncommitted) = (None, 0);
        self.attempt(|instance| {
            instance.storages.clear();
            instance.restart()
        })?;
        if self.is_held { Ok(()) } else { self.run() }
    }

    /// Ends the instance in its next commit, and starts it again with its local state.
    pub fn crash_in_commit(&mut self, step: CommitStep) -> Result<()> {
        self.instance()?.crash_in_commit = Some(step);
        Ok(())
    }

    /// Keys and values that were committed to a topic since the last call, in their order. Null values are left out.
    pub fn take<K: Data, V: Data>(&mut self, topic: &Topic<K, V>) -> Result<Vec<(K, V)>> {
        Ok(self
            .take_records(topic)?
            .into_iter()
            .filter_map(|record| Some((record.key, record.value?)))
            .collect())
    }

    /// As [`TestDriver::take`], with timestamps, headers and null values.
    pub fn take_records<K: Data, V: Data>(
        &mut self,
        topic: &Topic<K, V>,
    ) -> Result<Vec<Record<K, Option<V>>>> {
        let (keys, values) = self.codecs(topic)?;
        let (name, mut records) = (topic.name(), Vec::new());
        for InputRecord { key, value, timestamp_ms, headers, .. } in self.take_bytes(name) {
            let key = keys
                .decode(Field::key(name), key.as_ref(), &headers)
                .map_err(|fault| of_data(name, fault))?;
            let value = values
                .decode(Field::value(name), value.as_ref(), &headers)
                .map_err(|fault| of_data(name, fault))?;
            records.push(Record { key, value, timestamp_ms, headers });
        }
        Ok(records)
    }

    /// The names of the topics to which the application has written, with the internal ones.
    pub fn written_topics(&self) -> Vec<String> {
        let topics = self.instance.iter().flat_map(|instance| instance.log.topics.iter());
        topics.filter(|(_, topic)| topic.is_written).map(|(name, _)| name.to_string()).collect()
    }

    /// The numbers of processed, dropped and skipped records.
    pub fn counts(&self) -> Counts {
        self.instance.as_ref().map(Instance::counts).unwrap_or_default()
    }

    #[doc(hidden)]
    pub fn plan(&self) -> Arc<Plan> {
        self.topology.plan.clone()
    }

    fn take_bytes(&mut self, name: &str) -> Vec<InputRecord> {
        let Some(topic) = self.instance.as_mut().and_then(|instance| instance.log.topics.get_mut(name))
        else {
            return Vec::new();
        };
        let new = &topic.order[std::mem::replace(&mut topic.taken, topic.order.len())..];
        new.iter().map(|&(partition, offset)| topic.partitions[partition][offset].clone()).collect()
    }

    fn codecs<K: Data, V: Data>(&self, topic: &Topic<K, V>) -> Result<(Codec<K>, Codec<Option<V>>)> {
        let (formats, missing) = (&self.topology.formats, |problem| Error::new(ErrorKind::Usage, problem));
        Ok((
            topic.key_codec(formats).map_err(missing)?,
            Arc::new(Optional(topic.value_codec(formats).map_err(missing)?)),
        ))
    }
}

fn encode<T>(codec: &Codec<T>, field: Field<'_>, data: &T) -> Result<Option<bytes::Bytes>> {
    let mut bytes = Vec::new();
    Ok(codec
        .encode(field, data, &mut bytes)
        .map_err(|fault| of_data(field.topic, fault))?
        .then(|| bytes.into()))
}

fn of_data(topic: &str, fault: DataFault) -> Error {
    let (DataFault::Bad(cause) | DataFault::Transient(cause)) = fault;
    Error::new(ErrorKind::Usage, format!("topic {topic}: {cause}"))
}

impl fmt::Debug for TestDriver {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("TestDriver").finish_non_exhaustive()
    }
}
