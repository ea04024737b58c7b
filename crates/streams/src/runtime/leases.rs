//! Which tasks the threads of a process hold. Only the holder of a task opens, writes or removes its
//! storages.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use klamm_streams_task::plan::StoreId;
use klamm_streams_task::storage::{
    Batch, Checkpoint, Direction, KeyRange, MemoryStorage, Storage, View, Visitor,
};
use klamm_streams_task::task::TaskId;

pub type Storages = Vec<(StoreId, Arc<dyn Storage>)>;

pub struct Leases {
    /// A task that no thread has held yet counts as released at this time.
    started: Instant,
    tasks: Mutex<BTreeMap<TaskId, LeaseState>>,
}

enum LeaseState {
    /// Its stores are being restored or removed.
    Preparing,
    /// It processes records, and queries may read these storages.
    Running(Arc<Storages>),
    /// No thread has held it since this time.
    Released(Instant),
}

/// The right to use the storages of a task. Dropping it releases the task.
pub struct Lease {
    leases: Arc<Leases>,
    task: TaskId,
}

impl Leases {
    pub fn new() -> Arc<Leases> {
        Arc::new(Leases { started: Instant::now(), tasks: Mutex::default() })
    }

    fn tasks(&self) -> MutexGuard<'_, BTreeMap<TaskId, LeaseState>> {
        self.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the lease of a task, if that has been free for the time `unused`. Even an assigned task may not
    /// be free: a thread that the group has removed may still hold it.
    pub fn take(self: &Arc<Leases>, task: TaskId, unused: Duration) -> Option<Lease> {
        let mut tasks = self.tasks();
        let state = tasks.entry(task).or_insert(LeaseState::Released(self.started));
        let is_free = matches!(state, LeaseState::Released(since) if since.elapsed() >= unused);
        if !is_free {
            return None;
        }
        *state = LeaseState::Preparing;
        Some(Lease { leases: self.clone(), task })
    }

    /// The storage of a task that runs.
    pub fn storage(&self, task: TaskId, store: StoreId) -> Option<Arc<dyn Storage>> {
        let tasks = self.tasks();
        let LeaseState::Running(storages) = tasks.get(&task)? else { return None };
        let (_, storage) = storages.iter().find(|(known, _)| *known == store)?;
        Some(Arc::new(QueriedStorage { storage: storage.clone(), running: Arc::downgrade(storages) }))
    }
}

impl Lease {
    /// Lets queries read these storages.
    pub fn publish(&self, storages: Storages) {
        self.set(LeaseState::Running(Arc::new(storages)));
    }

    fn set(&self, state: LeaseState) {
        self.leases.tasks().insert(self.task, state);
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.set(LeaseState::Released(Instant::now()));
    }
}

/// A storage that a query reads. Once its task has stopped, a restore may clear and fill the storage, so the
/// query then gets an empty view without a checkpoint.
struct QueriedStorage {
    storage: Arc<dyn Storage>,
    /// The storages of the running task, which are dropped when it stops.
    running: Weak<Storages>,
}

impl View for QueriedStorage {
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

impl Storage for QueriedStorage {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        self.storage.snapshot(&mut |view| {
            // The view is older than this check. If the task still runs, the view has no state of a restore.
            let is_running = self.running.strong_count() > 0;
            if is_running {
                read(view);
            } else {
                read(&MemoryStorage::default());
            }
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
