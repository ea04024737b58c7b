//! Parts of requests that would block a network thread for too long. Threads of the host take them
//! (`Node::slow_work`), and the requests wait for the results.
//! Client addresses take turns. Each log directory has such a queue too, for reads (`Node::reads`).
//!
//! * `thread_budget` – which batches of a Produce request are slow work
//! * `produce_order` – later Produce requests of the same connection wait until the slow ones have appended
//!
//! `server/scheduling` lists everything that a request may wait for.

mod produce_order;
mod thread_budget;

use std::net::{IpAddr, Ipv4Addr};
use std::panic::resume_unwind;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use klamm_base::AddressQueue;
use klamm_base::owned::Mutex;
use klamm_records::Scratch;
use klamm_wire::ApiKey;

use crate::waiting::gather::{Gather, Wakes};

pub use produce_order::ProduceOrder;
pub use thread_budget::ThreadBudget;

/// Slow work that is not done yet. Requests own their work: when a request is dropped, its work is dropped too.
#[derive(Default)]
pub struct SlowWorkQueue {
    queue: Mutex<AddressQueue<Queued>>,
    /// The length of the queue. It changes only under its lock.
    waiting: AtomicUsize,
    /// There is one for each piece of work that has run at the same time.
    scratches: Mutex<Vec<Scratch>>,
}

struct Queued {
    api_key: ApiKey,
    api_version: i16,
    task: Weak<dyn Task>,
}

/// Work that was taken from the queue.
pub struct SlowWork<'a> {
    /// The request that waits for it.
    pub api_key: ApiKey,
    pub api_version: i16,
    queue: &'a SlowWorkQueue,
    task: Arc<dyn Task>,
}

trait Task: Send + Sync {
    fn run(&self, scratch: &mut Scratch);
}

/// The work of a request, and its result.
struct Slot<T, F> {
    work: Mutex<Option<F>>,
    result: Mutex<Option<T>>,
    done: Arc<Gather>,
}

/// Wakes the request when dropped, so also after a panic. The request fails then.
struct Done<'a>(&'a Gather);

impl Drop for Done<'_> {
    fn drop(&mut self) {
        let mut wakes = Wakes::default();
        self.0.arrived(1, &mut wakes);
        wakes.wake_all();
    }
}

impl<T, F> Task for Slot<T, F>
where
    T: Send,
    F: FnOnce(&mut Scratch) -> T + Send,
{
    fn run(&self, scratch: &mut Scratch) {
        let _done = Done(&self.done);
        // No lock is held during the work, so that a panic ends only the request.
        let work = self.work.lock().take();
        let result = work.map(|work| work(scratch));
        *self.result.lock() = result;
    }
}

impl SlowWorkQueue {
    /// Queues `work` for a request of a client at `address`, and waits for its result.
    ///
    /// # Panics
    /// When the work has panicked, which has been logged.
    pub async fn run<T, F>(&self, api_key: ApiKey, api_version: i16, address: IpAddr, work: F) -> T
    where
        T: Send + 'static,
        F: FnOnce(&mut Scratch) -> T + Send + 'static,
    {
        let work = Mutex::new(Some(work));
        let result = Mutex::new(None);
        let slot = Arc::new(Slot { work, result, done: Gather::new(1) });
        let task: Arc<dyn Task> = slot.clone();
        self.push(address, Queued { api_key, api_version, task: Arc::downgrade(&task) });
        drop(task);
        slot.done.wait().await;
        let result = slot.result.lock().take();
        result.unwrap_or_else(|| resume_unwind(Box::new("slow work has panicked")))
    }

    /// Like [`SlowWorkQueue::run`], for a read that no client has asked for.
    pub async fn run_own<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        self.run(ApiKey::Fetch, 0, Ipv4Addr::UNSPECIFIED.into(), |_| work()).await
    }

    /// Whether work is queued. It takes one atomic read.
    pub fn has_work(&self) -> bool {
        self.waiting() > 0
    }

    /// The number of queued pieces of work.
    pub fn waiting(&self) -> usize {
        self.waiting.load(Ordering::Acquire)
    }

    fn push(&self, address: IpAddr, queued: Queued) {
        let mut queue = self.queue.lock();
        queue.push(address, queued);
        self.waiting.fetch_add(1, Ordering::Release);
    }

    /// The next work whose request still exists.
    pub fn take(&self) -> Option<SlowWork<'_>> {
        let mut queue = self.queue.lock();
        std::iter::from_fn(|| queue.pop()).find_map(|queued| {
            self.waiting.fetch_sub(1, Ordering::Release);
            let Queued { api_key, api_version, task } = queued;
            task.upgrade().map(|task| SlowWork { api_key, api_version, queue: self, task })
        })
    }
}

impl SlowWork<'_> {
    pub fn run(self) {
        // Dropped if the work panics, because its state is unknown then.
        let mut scratch = self.queue.scratches.lock().pop().unwrap_or_default();
        self.task.run(&mut scratch);
        self.queue.scratches.lock().push(scratch);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::Future;
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::pin::{Pin, pin};
    use std::task::{Context, Poll, Waker};

    /// Runs the next work, and returns the version of its request.
    fn run_next(queue: &SlowWorkQueue) -> Option<i16> {
        let work = queue.take()?;
        let version = work.api_version;
        work.run();
        Some(version)
    }

    fn address(host: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, host])
    }

    fn poll<T>(request: Pin<&mut impl Future<Output = T>>) -> Poll<T> {
        request.poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn work_is_done_in_order_and_dropped_with_its_request() {
        let queue = SlowWorkQueue::default();
        let mut first = pin!(queue.run(ApiKey::Produce, 1, address(1), |_| 1));
        assert!(poll(first.as_mut()).is_pending());
        let held = Arc::new(());
        {
            let of_work = held.clone();
            let mut dropped = pin!(queue.run(ApiKey::Produce, 2, address(1), move |_| drop(of_work)));
            assert!(poll(dropped.as_mut()).is_pending());
            assert_eq!(Arc::strong_count(&held), 2);
        }
        assert_eq!(Arc::strong_count(&held), 1, "the work is dropped with the request");
        let mut last = pin!(queue.run(ApiKey::ListOffsets, 3, address(1), |_| 3));
        assert!(poll(last.as_mut()).is_pending());
        assert!(queue.has_work());
        assert_eq!(run_next(&queue), Some(1));
        assert_eq!(poll(first), Poll::Ready(1));
        assert_eq!(run_next(&queue), Some(3));
        assert!(!queue.has_work() && run_next(&queue).is_none());
        assert_eq!(poll(last), Poll::Ready(3));
    }

    #[test]
    fn addresses_take_turns() {
        let queue = SlowWorkQueue::default();
        let requests = [(1, 1), (2, 1), (3, 2)];
        let mut requests = requests
            .map(|(version, host)| Box::pin(queue.run(ApiKey::Produce, version, address(host), |_| ())));
        assert!(requests.iter_mut().all(|request| poll(request.as_mut()).is_pending()));
        let done: Vec<_> = std::iter::from_fn(|| run_next(&queue)).collect();
        assert_eq!(done, [1, 3, 2]);
    }

    #[test]
    fn a_panic_fails_only_the_request_of_the_work() {
        let queue = SlowWorkQueue::default();
        let mut request = pin!(queue.run(ApiKey::Produce, 1, address(1), |_| -> i32 { panic!("planted") }));
        let mut next = pin!(queue.run(ApiKey::Produce, 2, address(1), |_| 2));
        assert!(poll(request.as_mut()).is_pending());
        assert!(poll(next.as_mut()).is_pending());
        assert!(catch_unwind(AssertUnwindSafe(|| run_next(&queue))).is_err());
        assert!(catch_unwind(AssertUnwindSafe(|| poll(request))).is_err());
        assert_eq!(run_next(&queue), Some(2));
        assert_eq!(poll(next), Poll::Ready(2));
    }
}
