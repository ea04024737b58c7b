//! Which tasks the threads of a process hold. Only the holder of a task opens, writes or removes its storages.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use klamm_base::SortedMap;
use klamm_streams_task::Storage;
use klamm_streams_task::plan::StoreId;
use klamm_streams_task::task::TaskId;

pub type Storages = Vec<(StoreId, Arc<dyn Storage>)>;

pub struct Leases {
    started: Instant,
    tasks: Mutex<SortedMap<TaskId, Holding>>,
}

enum Holding {
    /// Its stores are being restored or removed.
    Preparing,
    Running(Storages),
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
        storages.iter().find(|(known, _)| *known == store).map(|(_, storage)| storage.clone())
    }
}

impl Lease {
    /// Lets queries read these storages.
    pub fn publish(&self, storages: Storages) {
        self.set(Holding::Running(storages));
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

#[cfg(test)]
mod tests {
    use super::*;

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
