//! The threads that read records from the disk of one log directory, so that no network thread waits for it.
//!
//! They start when they are needed, and are not joined: a disk may hang, and a read changes nothing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, Thread};

use klamm_base::lock::Mutex;
use klamm_node::{Node, SlowWork};

use crate::handler::RequestKind;
use crate::panics::in_handler;

/// Maximum number of reads that wait for one disk at the same time. Kafka has as many threads for all requests.
const THREADS_MAX: usize = 8;

pub struct Readers {
    node: Arc<Node>,
    dir: usize,
    threads: Mutex<Threads>,
    stopping: AtomicBool,
}

#[derive(Default)]
struct Threads {
    started: usize,
    idle: Vec<Thread>,
    /// A thread was woken or started, and has not taken a read yet.
    is_called: bool,
}

impl Readers {
    pub fn new(node: Arc<Node>, dir: usize) -> Arc<Readers> {
        Arc::new(Readers { node, dir, threads: Mutex::default(), stopping: AtomicBool::new(false) })
    }

    /// Wakes or starts a thread if a read is queued.
    pub fn look_after(self: &Arc<Self>) {
        if !self.node.reads(self.dir).has_work() {
            return;
        }
        let mut threads = self.threads.lock();
        if threads.is_called {
            return;
        }
        if let Some(idle) = threads.idle.pop() {
            threads.is_called = true;
            idle.unpark();
        } else if threads.started < THREADS_MAX {
            let readers = self.clone();
            let name = format!("klamm-reader-{}", self.dir);
            if thread::Builder::new().name(name).spawn(move || readers.run()).is_ok() {
                threads.started += 1;
                threads.is_called = true;
            } else if threads.started == 0 {
                // The system has no more threads.
                drop(threads);
                std::iter::from_fn(|| self.node.reads(self.dir).take()).for_each(run_part);
            }
        }
    }

    pub fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.threads.lock().idle.iter().for_each(Thread::unpark);
    }

    fn run(self: Arc<Self>) {
        let own = thread::current();
        loop {
            // Under the lock, so that a read that is queued now finds this thread among the idle ones.
            let mut threads = self.threads.lock();
            if self.stopping.load(Ordering::Acquire) {
                return;
            }
            threads.is_called = false;
            threads.idle.retain(|idle| idle.id() != own.id());
            let read = self.node.reads(self.dir).take();
            threads.idle.extend(read.is_none().then(|| own.clone()));
            drop(threads);
            match read {
                Some(read) => {
                    self.look_after();
                    run_part(read);
                }
                None => thread::park(),
            }
        }
    }
}

/// Runs a part of a request. A panic is logged and fails the request, as on a network thread.
pub fn run_part(part: SlowWork<'_>) {
    let kind = RequestKind { api_key: part.api_key.key(), api_version: part.api_version };
    let _ = in_handler(kind, || part.run());
}
