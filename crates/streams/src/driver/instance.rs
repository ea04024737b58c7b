//! One instance of an application on the driver's log: the steps of the runtime, without a network.

use std::sync::Arc;

use klamm_base::SortedMap;
use klamm_base::rng::{Rng, SeededRng};
use klamm_streams_task::metadata::Metadata;
use klamm_streams_task::plan::{StoreId, StoreLog, TopicId};
use klamm_streams_task::storage::MemoryStorage;
use klamm_streams_task::task::{Assigned, Operators, TaskId};
use klamm_streams_task::{Application, Fault, Outbox, Restorer, Storage, Task};

use super::log::{Log, Sent};
use crate::query::{Partition, Partitions};
use crate::runtime::RecordCounts;

/// A point in a commit at which [`TestDriver::crash_in_commit`](crate::TestDriver::crash_in_commit) ends the instance.
///
/// ```
/// # use klamm_streams::*;
/// # const CLICKS: Topic<String, ()> = Topic::new("clicks");
/// # const COUNTS: Topic<String, i64> = Topic::new("counts");
/// # let app = Builder::new();
/// # app.stream(&CLICKS).count("counts").to(&COUNTS);
/// # let mut driver = TestDriver::new(app.build()?);
/// for step in [CommitStep::Sent, CommitStep::Committed] {
///     driver.crash_in_commit(step)?;
///     driver.send(&CLICKS, "home", ())?;
/// }
/// assert_eq!(driver.take(&COUNTS)?, [("home".to_owned(), 1), ("home".to_owned(), 2)]);
/// # Ok::<(), BoxError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CommitStep {
    /// Results and changes of state have been sent, but the offsets are not committed. Without transactions, the records are
    /// processed twice.
    Sent,
    /// The offsets are committed, but the local stores lack the changes.
    Committed,
}

type Storages = SortedMap<(StoreId, i32), Arc<dyn Storage>>;

impl Partitions for Storages {
    fn of(&self, store: StoreId) -> Vec<Partition> {
        self.range((store, 0)..=(store, i32::MAX))
            .map(|(_, storage)| Partition::Local(storage.clone()))
            .collect()
    }
}

struct Running {
    task: Task,
    /// Each input with the number of its records that the task has received.
    inputs: Vec<(TopicId, i32, usize)>,
}

pub struct Instance {
    pub application: Arc<Application>,
    operators: Operators,
    pub log: Log,
    /// The partition of a global table is 0.
    pub storages: Storages,
    tasks: Vec<Running>,
    /// The totals of the tasks that have crashed.
    earlier: RecordCounts,
    outbox: Outbox,
    /// The records of the open transaction, or `None` for at least once.
    transaction: Option<Vec<Sent>>,
    pub now_ms: i64,
    /// Chooses the next task. Without it, that with the earliest record runs.
    pub rng: Option<SeededRng>,
    pub crash_in_commit: Option<CommitStep>,
}

impl Instance {
    pub fn new(
        application: Application,
        operators: Operators,
        log: Log,
        is_exactly_once: bool,
        now_ms: i64,
    ) -> Instance {
        Instance {
            application: Arc::new(application),
            operators,
            log,
            storages: SortedMap::default(),
            tasks: Vec::new(),
            earlier: RecordCounts::default(),
            outbox: Outbox::default(),
            transaction: is_exactly_once.then(Vec::new),
            now_ms,
            rng: None,
            crash_in_commit: None,
        }
    }

    fn task_count(&self, subtopology: usize) -> usize {
        let subtopology = &self.application.plan.subtopologies[subtopology];
        let partitions =
            subtopology.sources.iter().map(|(_, topic)| self.log.partitions(self.application.topic(*topic)));
        if subtopology.is_global { 1 } else { partitions.max().unwrap_or(0) }
    }

    pub fn tasks(&self) -> impl Iterator<Item = &Task> {
        self.tasks.iter().map(|running| &running.task)
    }

    pub fn counts(&self) -> RecordCounts {
        let mut sum = self.earlier;
        self.tasks().for_each(|task| sum.add(RecordCounts::of(task.counts())));
        sum
    }

    /// The storages themselves stay, because readers have them.
    pub fn lose_local_state(&mut self) -> Result<(), Fault> {
        self.storages.iter().try_for_each(|((store, _), storage)| {
            storage.clear().map_err(|cause| Fault::of_store(&self.application.store(*store).name, cause))
        })
    }

    /// Loses all that is not committed, restores the stores, and starts the tasks again, those of global tables first.
    pub fn restart(&mut self) -> Result<(), Fault> {
        self.earlier = self.counts();
        self.tasks.clear();
        self.outbox.clear();
        self.transaction.iter_mut().for_each(Vec::clear);
        let plan = self.application.plan.clone();
        for is_global in [true, false] {
            for (subtopology, _) in
                plan.subtopologies.iter().enumerate().filter(|(_, it)| it.is_global == is_global)
            {
                for partition in 0..self.task_count(subtopology) as i32 {
                    let running = self.open(TaskId { subtopology, partition })?;
                    self.tasks.push(running);
                }
            }
            self.load_global_tables()?;
        }
        self.each_task(&|task, now_ms, outbox| task.start(now_ms, outbox))
    }

    fn open(&mut self, id: TaskId) -> Result<Running, Fault> {
        let application = self.application.clone();
        let subtopology = &application.plan.subtopologies[id.subtopology];
        let mut assigned = Vec::new();
        for &(_, topic) in &subtopology.sources {
            let partitions = 0..self.log.partitions(application.topic(topic)) as i32;
            for partition in
                partitions.filter(|partition| subtopology.is_global || *partition == id.partition)
            {
                let committed = self.log.committed.get(&(topic, partition));
                let metadata = committed.and_then(|(_, text)| Metadata::decode(text)).unwrap_or_default();
                assigned.push(Assigned { topic, partition, committed: committed.map(|it| it.0), metadata });
            }
        }
        for &store in &subtopology.stores {
            self.restore(store, id.partition, &assigned)?;
        }
        let is_needed = |(store, partition): (StoreId, i32)| match application.store(store).log {
            StoreLog::Global(_) => true,
            _ => partition == id.partition && subtopology.stores.contains(&store),
        };
        let storages = self.storages.iter().filter(|(key, _)| is_needed(**key));
        let storages: Vec<_> = storages.map(|((store, _), storage)| (*store, storage.clone())).collect();
        let task = Task::new(application.clone(), self.operators.clone(), id, &assigned, &storages)?;
        let inputs = assigned.iter().map(|it| (it.topic, it.partition, it.committed.unwrap_or(0) as usize));
        Ok(Running { task, inputs: inputs.collect() })
    }

    fn restore(&mut self, store: StoreId, partition: i32, assigned: &[Assigned]) -> Result<(), Fault> {
        let storage =
            self.storages.entry((store, partition)).or_insert_with(|| Arc::new(MemoryStorage::default()));
        let mut restorer = Restorer::open(self.application.clone(), store, storage.clone(), None)?;
        assigned.iter().for_each(|input| restorer.learn_committed(&input.metadata));
        restorer.learn_time(self.now_ms);
        let records = self.log.records(self.application.topic_of_store(store), partition);
        let end = match self.application.store(store).log {
            StoreLog::Changelog(_) => records.len() as i64,
            StoreLog::Source(topic) => self.log.committed.get(&(topic, partition)).map_or(0, |it| it.0),
            StoreLog::Global(_) => 0,
        };
        restorer.apply(
            &records[restorer.checkpoint().position as usize..end as usize],
            end,
            Some(self.now_ms),
        )
    }

    /// Global tables have no transactions, and commit no offsets: each start reads their topics again.
    fn load_global_tables(&mut self) -> Result<(), Fault> {
        self.deliver();
        for running in &mut self.tasks {
            let task = &mut running.task;
            if self.application.plan.subtopologies[task.id().subtopology].is_global
                && task.first_timestamp().is_some()
            {
                while task.process(usize::MAX, self.now_ms, &mut self.outbox)? > 0 {}
                task.prepare_commit(self.now_ms, &mut self.outbox)?;
                task.committed(&|_| None, self.now_ms)?;
            }
        }
        Sent::take_all(&self.application, &mut self.outbox).into_iter().for_each(|sent| self.log.write(sent));
        Ok(())
    }

    /// Inputs receive their records in the order in which these were written, which decides between equal times.
    fn deliver(&mut self) {
        for Running { task, inputs } in &mut self.tasks {
            let name = |topic| self.application.topic(topic);
            let first_new = |(index, &(topic, partition, received)): (usize, &(TopicId, i32, usize))| {
                Some((self.log.number(name(topic), partition, received)?, index))
            };
            while let Some((_, index)) = inputs.iter().enumerate().filter_map(first_new).min() {
                let (topic, partition, received) = &mut inputs[index];
                let records = self.log.records(name(*topic), *partition);
                records[*received..].iter().for_each(|record| task.receive(index, record.clone()));
                *received = records.len();
            }
            for (index, (_, _, received)) in inputs.iter().enumerate() {
                task.set_position(index, Some(*received as i64), Some(0));
            }
        }
    }

    fn send(&mut self) {
        let sent = Sent::take_all(&self.application, &mut self.outbox);
        match &mut self.transaction {
            Some(transaction) => transaction.extend(sent),
            None => sent.into_iter().for_each(|sent| self.log.write(sent)),
        }
    }

    pub fn each_task(
        &mut self,
        call: &dyn Fn(&mut Task, i64, &mut Outbox) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        for index in 0..self.tasks.len() {
            call(&mut self.tasks[index].task, self.now_ms, &mut self.outbox)?;
            self.send();
        }
        Ok(())
    }

    /// Processes one record, and returns whether there was one.
    pub fn step(&mut self) -> Result<bool, Fault> {
        self.load_global_tables()?;
        let waiting =
            self.tasks.iter().enumerate().filter_map(|(index, it)| Some((it.task.first_timestamp()?, index)));
        let waiting: Vec<(i64, usize)> = waiting.collect();
        let chosen = match &mut self.rng {
            Some(rng) if !waiting.is_empty() => waiting.get(rng.below(waiting.len() as u64) as usize),
            _ => waiting.iter().min(),
        };
        let Some(&(_, index)) = chosen else { return Ok(false) };
        let count = self.tasks[index].task.process(1, self.now_ms, &mut self.outbox)?;
        self.send();
        Ok(count > 0)
    }

    /// Commits the work of all tasks, and returns whether there was any.
    pub fn commit(&mut self) -> Result<bool, Fault> {
        let plan = self.application.plan.clone();
        let has_work =
            |task: &Task| task.needs_commit() && !plan.subtopologies[task.id().subtopology].is_global;
        let committing: Vec<usize> =
            (0..self.tasks.len()).filter(|&index| has_work(&self.tasks[index].task)).collect();
        if committing.is_empty() {
            return Ok(false);
        }
        let mut offsets = Vec::new();
        for &index in &committing {
            offsets.extend(self.tasks[index].task.prepare_commit(self.now_ms, &mut self.outbox)?);
        }
        self.send();
        if self.crash_in_commit.take_if(|step| *step == CommitStep::Sent).is_some() {
            return self.restart().map(|()| true);
        }
        self.transaction.iter_mut().flat_map(std::mem::take).for_each(|sent| self.log.write(sent));
        for offset in offsets {
            self.log
                .committed
                .insert((offset.topic, offset.partition), (offset.offset, offset.metadata.encode()));
        }
        if self.crash_in_commit.take().is_some() {
            return self.restart().map(|()| true);
        }
        for index in committing {
            let task = &mut self.tasks[index].task;
            let partition = task.id().partition;
            let end_of =
                |topic| Some(self.log.records(self.application.topic(topic), partition).len() as i64);
            task.committed(&end_of, self.now_ms)?;
        }
        Ok(true)
    }
}
