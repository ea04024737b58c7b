//! Order of the Produce requests of one connection.
//!
//! These requests begin side by side, and append at their first poll. A request with slow work appends later, so it
//! blocks the requests behind it until then.

use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Poll, Waker};

use klamm_base::owned::Mutex;

#[derive(Debug, Default)]
pub struct ProduceOrder {
    is_blocked: AtomicBool,
    waiting: Mutex<Vec<Waker>>,
}

/// Blocks later requests until dropped.
#[derive(Debug)]
pub struct Blocking<'a>(&'a ProduceOrder);

impl ProduceOrder {
    /// Waits while an earlier request blocks; otherwise one atomic read. Requests are polled in their order, so they
    /// also continue in it.
    pub async fn wait(&self) {
        poll_fn(|context| {
            if !self.is_blocked.load(Ordering::Acquire) {
                return Poll::Ready(());
            }
            self.waiting.lock().push(context.waker().clone());
            // If the block ended before the waker was stored, nothing wakes it.
            if self.is_blocked.load(Ordering::Acquire) { Poll::Pending } else { Poll::Ready(()) }
        })
        .await;
    }

    /// Blocks the requests behind one that has waited.
    pub fn block(&self) -> Blocking<'_> {
        self.is_blocked.store(true, Ordering::Release);
        Blocking(self)
    }
}

impl Drop for Blocking<'_> {
    fn drop(&mut self) {
        self.0.is_blocked.store(false, Ordering::Release);
        std::mem::take(&mut *self.0.waiting.lock()).into_iter().for_each(Waker::wake);
    }
}
