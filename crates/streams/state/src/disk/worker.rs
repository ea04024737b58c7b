//! A background thread of the database. It sleeps until there is a signal.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use lsm_tree::AbstractTree;

use super::damage::DatabaseFault;
use super::engine::Engine;

/// One unit of a thread's work. It returns whether there was anything to do.
type Step = dyn Fn(&Engine) -> Result<bool, DatabaseFault> + Send;

pub struct Worker {
    engine: Arc<Engine>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    pub fn start(name: &str, engine: &Arc<Engine>, step: Box<Step>) -> io::Result<Worker> {
        let shared = engine.clone();
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
            let ended = catch_unwind(AssertUnwindSafe(|| run(&shared, &*step)));
            let result = ended.unwrap_or_else(|_| Err(DatabaseFault::damage("lsm-tree panicked")));
            if let Err(fault) = result {
                shared.fail(fault);
            }
        })?;
        Ok(Worker { engine: engine.clone(), thread: Some(thread) })
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.engine.filters.stop();
        self.engine.signal();
        if let Some(thread) = self.thread.take() {
            // The thread catches its panics, so this does not fail.
            let _ = thread.join();
        }
    }
}

fn run(engine: &Engine, step: &Step) -> Result<(), DatabaseFault> {
    loop {
        let seen = engine.signals();
        if engine.filters.is_stopped() {
            return Ok(());
        }
        // This reference keeps what the step replaces. Without it, the tree would free the memtable and
        // delete the tables under a lock that every read needs.
        let replaced = engine.tree.lsm().get_version_history_lock().latest_version();
        let has_worked = step(engine)?;
        drop(replaced);
        if has_worked {
            engine.signal();
        } else {
            engine.sleep(seen, Duration::MAX);
        }
    }
}
