//! Finishes rolled segments: those of one log in order, and those of different logs side by side.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_base::owned::{Mutex, RwLock};

use super::{Done, LogQueue, Progress, Roll, Writer};

/// A rolled segment that waits to be finished.
struct Flush<T> {
    log_queue: Arc<LogQueue>,
    roll: Box<Roll>,
    owner: T,
}

pub(super) struct Flushes<T> {
    state: Mutex<State<T>>,
    /// The length of [`State::ready`].
    ready: AtomicUsize,
    /// Each turn holds it for reading.
    running: RwLock<()>,
}

struct State<T> {
    /// A log keeps its entry while one of its segments is being finished.
    by_log: BTreeMap<u64, VecDeque<Flush<T>>>,
    /// The logs that wait for a turn.
    ready: VecDeque<u64>,
}

impl<T> Default for Flushes<T> {
    fn default() -> Self {
        let state = Mutex::new(State { by_log: BTreeMap::new(), ready: VecDeque::new() });
        Flushes { state, ready: AtomicUsize::new(0), running: RwLock::default() }
    }
}

impl<T> Flushes<T> {
    pub fn add(&self, log_queue: Arc<LogQueue>, roll: Box<Roll>, owner: T) {
        let (log, _) = log_queue.key();
        let mut state = self.state.lock();
        if !state.by_log.contains_key(&log) {
            state.ready.push_back(log);
        }
        state.by_log.entry(log).or_default().push_back(Flush { log_queue, roll, owner });
        self.ready.store(state.ready.len(), Ordering::SeqCst);
    }

    fn begin(&self) -> Option<Flush<T>> {
        let mut state = self.state.lock();
        let log = state.ready.pop_front()?;
        self.ready.store(state.ready.len(), Ordering::SeqCst);
        state.by_log.get_mut(&log)?.pop_front()
    }

    fn end(&self, log: u64) {
        let mut state = self.state.lock();
        if state.by_log[&log].is_empty() {
            state.by_log.remove(&log);
        } else {
            state.ready.push_back(log);
            self.ready.store(state.ready.len(), Ordering::SeqCst);
        }
    }
}

impl<T: Clone> Writer<T> {
    /// The number of flush turns that could begin now. It takes no lock.
    pub fn ready_flushes(&self) -> usize {
        self.flushes.ready.load(Ordering::SeqCst)
    }

    /// Finishes one rolled segment: sync, index files, producer snapshot, epochs. `None` when there is none, except in logs
    /// that other threads are flushing.
    pub fn flush_turn(&self) -> Option<Done<T>> {
        let _running = self.flushes.running.read();
        let flush = self.flushes.begin()?;
        let progress = self.run_flush(&flush);
        self.flushes.end(flush.log_queue.key().0);
        Some(Done { owner: flush.owner, progress })
    }

    /// Finishes all segments that wait for it now. Waits for the flush turns of other threads.
    pub fn flush_all(&self) -> Vec<Done<T>> {
        let _alone = self.flushes.running.write();
        let mut state = self.flushes.state.lock();
        let waiting = std::mem::take(&mut state.by_log);
        state.ready.clear();
        self.flushes.ready.store(0, Ordering::SeqCst);
        drop(state);
        let run = |flush: Flush<T>| Done { progress: self.run_flush(&flush), owner: flush.owner };
        waiting.into_values().flatten().map(run).collect()
    }

    fn run_flush(&self, flush: &Flush<T>) -> Progress {
        if flush.log_queue.is_gone() {
            return flush.log_queue.no_progress();
        }
        let fault = self.attempt(&flush.log_queue, |log_queue| log_queue.finish_roll(&flush.roll));
        if fault.is_some() || flush.log_queue.is_gone() {
            return Progress { fault, ..flush.log_queue.no_progress() };
        }
        // The turn that wrote the segment's end may not have been reported yet.
        let end = flush.roll.end;
        Progress {
            written: Some(end),
            durable: Some(end),
            recovery_point: Some(end.offset),
            ..flush.log_queue.no_progress()
        }
    }
}
