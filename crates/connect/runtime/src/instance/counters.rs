//! The counters of a task.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use klamm_connect_api::Metrics;

/// A number that only the task's thread changes, so an addition need not be atomic.
#[derive(Default)]
pub struct Counter(AtomicU64);

impl Counter {
    pub fn add(&self, count: usize) {
        self.set(self.get() + count as u64);
    }

    pub fn set(&self, value: u64) {
        self.0.store(value, Relaxed);
    }

    pub fn get(&self) -> u64 {
        self.0.load(Relaxed)
    }
}

/// The metrics of a task. They are kept when the task restarts after a transient failure.
#[derive(Default)]
pub struct Counters {
    /// Records before the transforms.
    pub received: Counter,
    /// Records that the broker has acknowledged, or that a sink has got.
    pub sent: Counter,
    /// Records of a source that wait for their acknowledgement.
    pub active: Counter,
    /// Partitions that are assigned to a sink's task.
    pub partitions: Counter,
    /// The largest lag of a sink's partitions at its last commit.
    pub lag_max: Counter,
    pub commits: Counter,
    pub failed_commits: Counter,
    /// Failed attempts to process a record.
    pub failures: Counter,
    /// Records that could not be processed.
    pub errors: Counter,
    pub skipped: Counter,
    pub retries: Counter,
    /// Errors that were logged because of `errors.log.enable`.
    pub logged: Counter,
    pub dead_letters: Counter,
    pub failed_dead_letters: Counter,
    pub last_error_ms: Counter,
    pub restarts: Counter,
    /// The series of the plug-in.
    pub published: Metrics,
}
