//! Which tasks the threads of a process hold. Only the holder of a task opens, writes or removes its storages.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use klamm_base::SortedMap;
use klamm_streams_task::plan::StoreId;
use klamm_streams_task::storage::{
    Batch, Checkpoint, Direction, KeyRange, MemoryStorage, Storage, View, Visitor,
};
use klamm_streams_task::task::TaskId;

pub type Storages = Vec<(StoreId, Arc<dyn Storage>)>;

pub struct Leases {
    started: Instant,
    tasks: Mutex<SortedMap<TaskId, Holding>>,
}

enum Holding {
    /// Its stores are being restored or removed.
    Preparing,
    Running(Arc<Storages>),
    Released(Instant),
}

/// Dropping it releases the task.
pub struct Lease {
    leases: Arc<Leases>,
    task: TaskId,
}

impl Leases {
    pub fn new() -> Arc<Leases> {
        Arc::new(Leases { started: Instant::now(), tasks: Mutex::default() })
    }

    fn tasks(&self) -> MutexGuard<'_, SortedMap<TaskId, Holding>> {
        self.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// `None` unless the task has been free for the time `unused`. A thread that the group has removed may still hold it.
    pub fn take(self: &Arc<Leases>, task: TaskId, unused: Duration) -> Option<Lease> {
        let mut tasks = self.tasks();
        let holding = tasks.entry(task).or_insert(Holding::Released(self.started));
        if !matches!(holding, Holding::Released(since) if since.elapsed() >= unused) {
            return None;
        }
        *holding = Holding::Preparing;
        Some(Lease { leases: self.clone(), task })
    }

    /// The storage of a task that runs.
    pub fn storage(&self, task: TaskId, store: StoreId) -> Option<Arc<dyn Storage>> {
        let tasks = self.tasks();
        let Holding::Running(storages) = tasks.get(&task)? else { return None };
        let (_, storage) = storages.iter().find(|(known, _)| *known == store)?;
        Some(Arc::new(Lent { storage: storage.clone(), running: Arc::downgrade(storages) }))
    }
}

impl Lease {
    /// Lets queries read these storages.
    pub fn publish(&self, storages: Storages) {
        self.set(Holding::Running(Arc::new(storages)));
    }

    fn set(&self, holding: Holding) {
        self.leases.tasks().insert(self.task, holding);
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.set(Holding::Released(Instant::now()));
    }
}

/// A storage in the hands of a query. Once its task has stopped, a restore may clear and fill it; it then has no checkpoint
/// for the query.
struct Lent {
    storage: Arc<dyn Storage>,
    running: Weak<Storages>,
}

impl View for Lent {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        self.storage.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.storage.scan(range, direction, visit)
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        self.storage.checkpoint()
    }
}

impl Storage for Lent {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        // The view is older than the check, so it is from the running task.
        self.storage.snapshot(&mut |view| match self.running.strong_count() {
            0 => read(&MemoryStorage::default()),
            _ => read(view),
        });
    }

    fn write(&self, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<()> {
        self.storage.write(batch, checkpoint)
    }

    fn clear(&self) -> io::Result<()> {
        self.storage.clear()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_query_sees_no_state_of_a_later_restore() {
        let (leases, task) = (Leases::new(), TaskId { subtopology: 0, partition: 1 });
        let storage: Arc<dyn Storage> = Arc::new(MemoryStorage::default());
        storage.write(&Batch::default(), &Checkpoint::default()).unwrap();
        let lease = leases.take(task, Duration::ZERO).unwrap();
        lease.publish(vec![(StoreId(0), storage)]);
        let (lent, mut seen) = (leases.storage(task, StoreId(0)).unwrap(), Vec::new());
        let mut query = |view: &dyn View| seen.push(view.checkpoint().unwrap().is_some());
        lent.snapshot(&mut query);
        drop(lease);
        lent.snapshot(&mut query);
        assert_eq!(seen, [true, false]);
    }

    #[test]
    fn a_task_has_one_holder_and_is_cleaned_only_after_the_delay() {
        let (leases, task) = (Leases::new(), TaskId { subtopology: 0, partition: 1 });
        let first = leases.take(task, Duration::ZERO);
        assert!(first.is_some() && leases.take(task, Duration::ZERO).is_none());
        drop(first);
        assert!(leases.take(task, Duration::MAX).is_none());
        assert!(leases.take(task, Duration::ZERO).is_some());
    }
}
