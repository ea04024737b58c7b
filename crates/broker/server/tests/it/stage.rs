//! What requests wait for, and what has become of them.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};

use crate::harness::until;

#[derive(Default)]
struct Gate {
    open: bool,
    waiting: Vec<Waker>,
}

/// What a test sees and steers while the server runs.
#[derive(Default)]
pub struct Stage {
    /// Number of requests that the service has been given, including those that wait for a thread.
    pub asked: AtomicUsize,
    gates: Mutex<BTreeMap<i16, Gate>>,
    pub begun: AtomicUsize,
    /// Answered, given up or panicked.
    pub ended: AtomicUsize,
    pub turns: AtomicUsize,
    /// Number of calls of the hook that runs after each step of a long request.
    pub looks: AtomicUsize,
}

/// A request is being answered.
pub struct Underway(Arc<Stage>);

impl Underway {
    pub fn begin(stage: &Arc<Stage>) -> Underway {
        stage.begun.fetch_add(1, Ordering::SeqCst);
        Underway(stage.clone())
    }
}

impl Drop for Underway {
    fn drop(&mut self) {
        self.0.ended.fetch_add(1, Ordering::SeqCst);
    }
}

impl Stage {
    pub fn open(&self, gate: i16) {
        let waiting = {
            let mut gates = self.gates.lock().expect("no panic in here");
            let gate = gates.entry(gate).or_default();
            gate.open = true;
            std::mem::take(&mut gate.waiting)
        };
        waiting.into_iter().for_each(Waker::wake);
    }

    pub async fn pass(&self, gate: i16) {
        poll_fn(|cx| {
            let mut gates = self.gates.lock().expect("no panic in here");
            let gate = gates.entry(gate).or_default();
            if gate.open {
                return Poll::Ready(());
            }
            gate.waiting.push(cx.waker().clone());
            Poll::Pending
        })
        .await;
    }

    pub fn is_open(&self, gate: i16) -> bool {
        self.gates.lock().expect("no panic in here").get(&gate).is_some_and(|gate| gate.open)
    }

    pub fn begun(&self) -> usize {
        self.begun.load(Ordering::SeqCst)
    }

    pub fn until_begun(&self, count: usize) {
        until("requests have begun", || self.begun() >= count);
    }
}
