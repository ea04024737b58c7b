//! Futures that no request owns. The background thread polls them; they must not block on a disk.

use std::collections::{BTreeMap, VecDeque};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Wake, Waker};

use klamm_base::owned::Mutex;

pub type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Maximum number of polls in one turn, so that other background work need not wait.
const POLLS_MAX: usize = 64;

/// The tasks of a node.
#[derive(Default)]
pub struct Tasks {
    state: Mutex<State>,
    has_ready: AtomicBool,
    /// Wakes the thread that polls, because threads that read or compute do not check for pending work.
    pub host: OnceLock<Waker>,
}

#[derive(Default)]
struct State {
    futures: BTreeMap<u64, Boxed<'static, ()>>,
    ready: VecDeque<u64>,
    last_id: u64,
    is_closed: bool,
}

struct TaskWaker {
    tasks: Weak<Tasks>,
    id: u64,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        if let Some(tasks) = self.tasks.upgrade() {
            tasks.state.lock().ready.push_back(self.id);
            tasks.note_ready();
        }
    }
}

impl Tasks {
    pub fn spawn(&self, future: Boxed<'static, ()>) {
        let mut state = self.state.lock();
        if !state.is_closed {
            state.last_id += 1;
            let id = state.last_id;
            state.futures.insert(id, future);
            state.ready.push_back(id);
        }
        drop(state);
        self.note_ready();
    }

    /// The caller polls the future, so no other thread is woken. If the caller drops it early, it continues as a task.
    pub fn completing<T: 'static>(self: &Arc<Self>, future: Boxed<'static, T>) -> Completing<T> {
        Completing { tasks: self.clone(), future: Some(future) }
    }

    /// One atomic read.
    pub fn has_work(&self) -> bool {
        self.has_ready.load(Ordering::Acquire)
    }

    /// Polls tasks that were woken; false if there were none. One thread at a time may call it.
    pub fn turn(self: &Arc<Self>) -> bool {
        if !self.has_ready.swap(false, Ordering::AcqRel) {
            return false;
        }
        for _ in 0..POLLS_MAX {
            let Some(id) = self.state.lock().ready.pop_front() else { return true };
            let Some(mut future) = self.state.lock().futures.remove(&id) else { continue };
            let waker = Waker::from(Arc::new(TaskWaker { tasks: Arc::downgrade(self), id }));
            if future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
                self.state.lock().futures.insert(id, future);
            }
        }
        self.has_ready.store(true, Ordering::Release);
        true
    }

    /// Drops all tasks and refuses new ones. They refer to the node, which could otherwise never be freed.
    pub fn close(&self) {
        let closed = State { is_closed: true, ..State::default() };
        let state = std::mem::replace(&mut *self.state.lock(), closed);
        drop(state);
    }

    fn note_ready(&self) {
        self.has_ready.store(true, Ordering::Release);
        self.host.get().into_iter().for_each(Waker::wake_by_ref);
    }
}

/// See [`Tasks::completing`].
pub struct Completing<T: 'static> {
    tasks: Arc<Tasks>,
    future: Option<Boxed<'static, T>>,
}

impl<T> Future for Completing<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        // Taken while it is polled, so that a future that has panicked does not continue.
        let Some(mut future) = self.future.take() else { return Poll::Pending };
        let poll = future.as_mut().poll(context);
        self.future = poll.is_pending().then_some(future);
        poll
    }
}

impl<T> Drop for Completing<T> {
    fn drop(&mut self) {
        if let Some(future) = self.future.take() {
            self.tasks.spawn(Box::pin(async move { drop(future.await) }));
        }
    }
}

/// Runs futures side by side, and returns their results in order.
pub async fn join_all<F: Future + Unpin>(mut futures: Vec<F>) -> Vec<F::Output> {
    let mut results: Vec<Option<F::Output>> = futures.iter().map(|_| None).collect();
    poll_fn(|context| {
        for (future, result) in futures.iter_mut().zip(&mut results).filter(|(_, result)| result.is_none()) {
            if let Poll::Ready(output) = Pin::new(future).poll(context) {
                *result = Some(output);
            }
        }
        if results.iter().all(Option::is_some) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    results.into_iter().flatten().collect()
}
