//! State that connections of one network thread share: receive buffers, run queue, memory accounts, the request to stop. The
//! connections of clients share one, those of other nodes another one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use super::buffers::Buffers;
use super::memory_use::{ANSWERED_BYTES_MIN, MemoryUse, Want};
use super::wakeup::Wakeup;
use crate::scheduling::pool::{Account, EvictionTask, Pools};
use crate::scheduling::run_queue::RunQueue;

/// Time without connections after which [`Shared::free_when_unused`] frees the buffers.
const UNUSED_FOR: Duration = Duration::from_secs(2);

/// State that connections of a network thread share.
pub struct Shared {
    pub buffers: Buffers,
    pub pools: Arc<Pools>,
    pub run_queue: RunQueue,
    /// Notified when memory is short, and when it is released.
    pub short: Arc<EvictionTask>,
    requests: Account,
    responses: Account,
    stopping: Cell<bool>,
    connections: RefCell<BTreeMap<u64, Rc<MemoryUse>>>,
    /// Notified when the last connection has left: for the stop, and for the task that frees buffers.
    empty: Notify,
    unused: Notify,
}

/// Removes a connection from its thread when dropped.
pub struct Entered(pub Rc<Shared>, pub Rc<MemoryUse>);

impl Drop for Entered {
    fn drop(&mut self) {
        self.0.leave(&self.1);
    }
}

impl Shared {
    pub fn new(pools: Arc<Pools>) -> Shared {
        Shared {
            buffers: Buffers::default(),
            run_queue: RunQueue::new(Instant::now()),
            short: pools.add_eviction_task(),
            requests: Account::of_requests(&pools),
            responses: Account::of_responses(&pools),
            pools,
            stopping: Cell::new(false),
            connections: RefCell::default(),
            empty: Notify::new(),
            unused: Notify::new(),
        }
    }

    pub fn is_stopping(&self) -> bool {
        self.stopping.get()
    }

    /// Adds a connection until [`Shared::leave`]. Without `connection` it is not closed for `max.connections`.
    pub fn enter(
        &self,
        wakeup: Arc<Wakeup>,
        connection: Option<&Arc<klamm_node::Connection>>,
        now: Instant,
    ) -> Rc<MemoryUse> {
        let memory_use = Rc::new(MemoryUse::new(self.pools.next_id(), wakeup, connection.cloned(), now));
        self.connections.borrow_mut().insert(memory_use.id, memory_use.clone());
        memory_use
    }

    pub fn leave(&self, memory_use: &MemoryUse) {
        self.hold(memory_use, 0, 0);
        self.note_storing(memory_use, 0);
        self.pools.proven.set(&memory_use.proven, 0);
        self.end_wanting(memory_use);
        memory_use.entry.leave();
        self.pools.leave_turn(memory_use.id);
        let mut connections = self.connections.borrow_mut();
        connections.remove(&memory_use.id);
        if connections.is_empty() {
            self.empty.notify_one();
            self.unused.notify_one();
        }
    }

    /// Sets the number of bytes of requests and of responses that the connection holds.
    pub fn hold(&self, memory_use: &MemoryUse, requests: usize, responses: usize) {
        self.requests.change(memory_use.held.replace(requests), requests);
        self.responses.change(memory_use.unsent.replace(responses), responses);
    }

    /// Sets the size of the connection's requests that wait until their records are stored. Small ones count only while
    /// much memory is in use, so they rarely change a number that threads share.
    pub fn note_storing(&self, memory_use: &MemoryUse, bytes: usize) {
        let pool = &self.pools.requests;
        let bytes = if bytes >= ANSWERED_BYTES_MIN || pool.used() >= pool.sixteenths(4) { bytes } else { 0 };
        self.pools.storing.set(&memory_use.storing, bytes);
    }

    /// Registers that the connection waits for memory.
    pub fn want(&self, memory_use: &MemoryUse, want: Want) {
        if memory_use.wants.replace(Some(want)).is_none() {
            self.short.waiting.fetch_add(1, Ordering::SeqCst);
            self.pools.begin_waiting();
            // The memory may have come free just now.
            self.short.notify.notify_one();
        }
    }

    /// Ends the wait for memory. Returns whether there was one.
    pub fn end_wanting(&self, memory_use: &MemoryUse) -> bool {
        let waited = memory_use.wants.take().is_some();
        if waited {
            self.short.waiting.fetch_sub(1, Ordering::SeqCst);
            self.pools.end_waiting();
        }
        waited
    }

    pub fn memory_uses(&self) -> Vec<Rc<MemoryUse>> {
        self.connections.borrow().values().cloned().collect()
    }

    /// Frees the buffers and calls `freed` whenever the last connection has been gone for a while. Never returns.
    pub async fn free_when_unused(&self, freed: impl Fn()) {
        loop {
            self.unused.notified().await;
            while timeout(UNUSED_FOR, self.unused.notified()).await.is_ok() {}
            if self.connections.borrow().is_empty() {
                self.buffers.clear();
                freed();
            }
        }
    }

    /// Makes all connections end, and waits until they have.
    pub async fn stop(&self) {
        self.stopping.set(true);
        self.connections.borrow().values().for_each(|memory_use| memory_use.wakeup.wake_connection());
        while !self.connections.borrow().is_empty() {
            self.empty.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn buffers_are_freed_once_when_the_last_connection_has_been_gone_for_a_while() {
        let (shared, freed) = (Shared::new(Pools::new(1 << 20, 1 << 20, 1)), Cell::new(0));
        let enter = || shared.enter(Wakeup::new(), None, Instant::now());
        let connections = async {
            let mut buffer = shared.buffers.take();
            buffer.ensure(1_000, &Buffers::default());
            shared.buffers.put(buffer);
            for _ in 0..3 {
                shared.leave(&enter());
                sleep(UNUSED_FOR * 3 / 4).await;
            }
            let last = enter();
            sleep(UNUSED_FOR * 2).await;
            assert_eq!(freed.get(), 0);
            shared.leave(&last);
            sleep(UNUSED_FOR * 3).await;
        };
        tokio::select! {
            () = connections => {}
            () = shared.free_when_unused(|| freed.set(freed.get() + 1)) => {}
        }
        assert_eq!((freed.get(), shared.buffers.take().allocated()), (1, 0));
    }
}
