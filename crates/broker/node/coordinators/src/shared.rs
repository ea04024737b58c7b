//! What all shards of a runtime share.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;

use super::memory::SharedMemory;

pub struct Shared {
    pub memory: SharedMemory,
    /// When the first shard has something to do, in microseconds. May be too early, but not too late.
    pub next_due: AtomicU64,
    /// The partitions whose shards have tasks, and their number.
    with_tasks: Mutex<VecDeque<i32>>,
    with_tasks_len: AtomicUsize,
}

impl Default for Shared {
    fn default() -> Shared {
        Shared {
            memory: SharedMemory::default(),
            next_due: AtomicU64::new(Mono::NEVER.0),
            with_tasks: Mutex::default(),
            with_tasks_len: AtomicUsize::new(0),
        }
    }
}

impl Shared {
    pub fn note_tasks_of(&self, partition: i32) {
        let mut with_tasks = self.with_tasks.lock();
        with_tasks.push_back(partition);
        self.with_tasks_len.store(with_tasks.len(), Ordering::SeqCst);
    }

    #[inline]
    pub fn shards_with_tasks(&self) -> usize {
        self.with_tasks_len.load(Ordering::SeqCst)
    }

    /// The partition whose tasks have waited longest. The caller must take them.
    pub fn next_with_tasks(&self) -> Option<i32> {
        let mut with_tasks = self.with_tasks.lock();
        let next = with_tasks.pop_front();
        self.with_tasks_len.store(with_tasks.len(), Ordering::SeqCst);
        next
    }
}
