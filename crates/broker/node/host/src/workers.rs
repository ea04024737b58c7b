//! Several threads at once for the start and the stop, which the node does not have itself.

/// Runs work on several threads.
pub trait Workers: Send + Sync {
    /// Calls `work` on up to `threads` threads at the same time; returns when all calls have.
    fn run(&self, threads: usize, work: &(dyn Fn() + Sync));
}

/// Uses only the caller's thread.
#[derive(Clone, Copy, Debug, Default)]
pub struct OneWorker;

impl Workers for OneWorker {
    fn run(&self, _threads: usize, work: &(dyn Fn() + Sync)) {
        work();
    }
}
