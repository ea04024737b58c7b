//! Futures that no request owns. Threads of the host poll them; they must not block on a disk.

use std::collections::{BTreeMap, VecDeque};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::{Context, Poll, Wake, Waker};

use klamm_base::owned::Mutex;

pub type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// Maximum number of polls in one turn, so that other work of the thread need not wait.
const POLLS_MAX: usize = 64;

/// Tasks that any number of threads may poll, each task on one thread at a time.
#[derive(Default)]
pub struct Tasks {
    state: Mutex<State>,
    /// The length of [`State::ready`].
    ready: AtomicUsize,
    next_id: AtomicU64,
    /// Wakes a thread that polls, because threads that read or compute do not check for pending work.
    pub host: OnceLock<Waker>,
}

#[derive(Default)]
struct State {
    /// Tasks that are ready have no entry.
    others: BTreeMap<u64, Task>,
    ready: VecDeque<(u64, Boxed<'static, ()>)>,
    is_closed: bool,
}

enum Task {
    Asleep(Boxed<'static, ()>),
    /// A thread is polling it. A wake-up removes this entry, so that the thread makes the task ready again.
    Polled,
}

struct TaskWaker {
    tasks: Weak<Tasks>,
    id: u64,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        let Some(tasks) = self.tasks.upgrade() else { return };
        let task = tasks.state.lock().others.remove(&self.id);
        if let Some(Task::Asleep(future)) = task {
            tasks.make_ready(self.id, future);
        }
    }
}

impl Tasks {
    pub fn spawn(&self, future: Boxed<'static, ()>) {
        self.make_ready(self.next_id.fetch_add(1, Ordering::Relaxed), future);
    }

    /// The caller polls the future, so no other thread is woken. If the caller drops it early, it continues as a task.
    pub fn completing<T: 'static>(self: &Arc<Self>, future: Boxed<'static, T>) -> Completing<T> {
        Completing { tasks: self.clone(), future: Some(future) }
    }

    /// The number of tasks that wait for a thread. It takes one atomic read.
    pub fn ready(&self) -> usize {
        self.ready.load(Ordering::SeqCst)
    }

    /// Polls tasks that were woken; false if there were none.
    pub fn turn(self: &Arc<Self>) -> bool {
        let mut has_polled = false;
        for (id, mut future) in std::iter::from_fn(|| self.take_ready()).take(POLLS_MAX) {
            has_polled = true;
            let waker = Waker::from(Arc::new(TaskWaker { tasks: Arc::downgrade(self), id }));
            let polled = future.as_mut().poll(&mut Context::from_waker(&waker));
            let mut state = self.state.lock();
            if polled.is_ready() {
                state.others.remove(&id);
            } else if let Some(task) = state.others.get_mut(&id) {
                *task = Task::Asleep(future);
            } else {
                drop(state);
                self.make_ready(id, future);
            }
        }
        has_polled
    }

    /// Drops all tasks and refuses new ones. They refer to the node, which could otherwise never be freed.
    pub fn close(&self) {
        let closed = State { is_closed: true, ..State::default() };
        let state = std::mem::replace(&mut *self.state.lock(), closed);
        drop(state);
    }

    fn take_ready(&self) -> Option<(u64, Boxed<'static, ()>)> {
        if self.ready() == 0 {
            return None;
        }
        let mut state = self.state.lock();
        let (id, future) = state.ready.pop_front()?;
        state.others.insert(id, Task::Polled);
        self.ready.store(state.ready.len(), Ordering::SeqCst);
        Some((id, future))
    }

    fn make_ready(&self, id: u64, future: Boxed<'static, ()>) {
        let mut state = self.state.lock();
        if !state.is_closed {
            state.ready.push_back((id, future));
            self.ready.store(state.ready.len(), Ordering::SeqCst);
        }
        drop(state);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_task_that_is_woken_during_its_poll_is_polled_again_afterwards() {
        let tasks = Arc::new(Tasks::default());
        let polls = Arc::new(AtomicUsize::new(0));
        let (same_tasks, counted) = (tasks.clone(), polls.clone());
        tasks.spawn(Box::pin(poll_fn(move |context| {
            if counted.fetch_add(1, Ordering::Relaxed) > 0 {
                return Poll::Ready(());
            }
            context.waker().wake_by_ref();
            assert!(!same_tasks.turn(), "another thread finds nothing to poll");
            Poll::Pending
        })));
        assert!(tasks.turn() && !tasks.turn());
        assert_eq!(polls.load(Ordering::Relaxed), 2);
        assert!(tasks.state.lock().others.is_empty());
    }
}
