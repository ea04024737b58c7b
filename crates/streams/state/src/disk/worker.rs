//! A background thread of the database. It sleeps until there is a signal.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use lsm_tree::AbstractTree;

use super::damage::Trouble;
use super::engine::Engine;

/// Returns whether it has done something.
type Step = dyn Fn(&Engine) -> Result<bool, Trouble> + Send;

pub struct Worker {
    engine: Arc<Engine>,
    thread: Option<JoinHandle<()>>,
}

impl Worker {
    pub fn start(name: &str, engine: &Arc<Engine>, step: Box<Step>) -> io::Result<Worker> {
        let shared = engine.clone();
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
            let ended = catch_unwind(AssertUnwindSafe(|| run(&shared, &*step)));
            if let Err(trouble) = ended.unwrap_or_else(|_| Err(Trouble::damage("lsm-tree panicked"))) {
                shared.fail(trouble);
            }
        })?;
        Ok(Worker { engine: engine.clone(), thread: Some(thread) })
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        self.engine.filters.stop();
        self.engine.signal();
        // The thread catches its panics.
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn run(engine: &Engine, step: &Step) -> Result<(), Trouble> {
    loop {
        let seen = engine.signals();
        if engine.filters.is_stopped() {
            return Ok(());
        }
        // Otherwise the tree would free the memtable and delete the tables under a lock that every read needs.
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
