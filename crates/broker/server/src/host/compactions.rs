//! The threads that compact logs. Each round has a thread of its own: it takes several syncs, so starting one costs
//! little, and a node without work for the cleaner has none.

use std::sync::Arc;
use std::thread::{Builder, JoinHandle};

/// The running rounds. Dropping it waits for them, because they change files.
#[derive(Default)]
pub struct CompactionThreads(Vec<JoinHandle<()>>);

impl CompactionThreads {
    /// Calls `round` once: on a new thread, or on this one if the system has no more.
    pub fn run(&mut self, round: impl Fn() + Send + Sync + 'static) {
        self.0.retain(|thread| !thread.is_finished());
        let round = Arc::new(round);
        let on_thread = round.clone();
        match Builder::new().name("klamm-compact".to_owned()).spawn(move || on_thread()) {
            Ok(thread) => self.0.push(thread),
            Err(_) => round(),
        }
    }
}

impl Drop for CompactionThreads {
    fn drop(&mut self) {
        for thread in self.0.drain(..) {
            // A panic has been logged.
            let _ = thread.join();
        }
    }
}
