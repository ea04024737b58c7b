//! Limits on the memory of all connections: one pool for requests, one for responses.
//!
//! The bytes of a request count from their arrival until the request is answered; a size that a client announces does
//! not count. Responses count until they are in the socket, those of other threads from their creation. A network thread
//! takes memory from a pool in pieces, so that most requests need no atomic operation.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use klamm_base::lock::{Mutex, RwLock};
use klamm_node::ListenerRole;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Maximum size of the pieces in which network threads take memory and return it.
const PIECE_BYTES_MAX: usize = 256 * 1024;

/// One piece for each network thread makes at most 1/64 of the pool.
const IDLE_PART: usize = 64;

/// Interval at which responses of other threads check for free memory.
const LOOK_AGAIN: Duration = Duration::from_millis(5);

/// Maximum time without progress of a connection while memory is short. TCP repeats a lost packet after 1, 2 and 4 s.
const STALL_MAX: Duration = Duration::from_secs(5);

/// Memory that large frames leave to the one with the turn, and to the first bytes of those that wait.
const RESERVE_BYTES: usize = 6 << 20;

/// No connection has the turn.
const NO_CONNECTION: u64 = 0;

/// The limit and the use of request or response memory.
pub struct Pool {
    limit: usize,
    piece: usize,
    network_threads: usize,
    taken: AtomicUsize,
}

impl Pool {
    fn new(limit: usize, network_threads: usize) -> Pool {
        let piece = (limit / IDLE_PART / network_threads.max(1)).clamp(1, PIECE_BYTES_MAX);
        Pool { limit, piece, network_threads, taken: AtomicUsize::new(0) }
    }

    /// Number of bytes that all network threads have taken.
    pub fn used(&self) -> usize {
        self.taken.load(Ordering::Relaxed)
    }

    pub fn limit(&self) -> usize {
        self.limit
    }

    /// Whether half of the pool stays free if each network thread takes `bytes` at the same moment.
    pub fn has_for_each_thread(&self, bytes: usize) -> bool {
        self.used() + self.network_threads * bytes <= self.sixteenths(8)
    }

    /// `parts` sixteenths of the memory that large frames may use without the turn.
    pub fn sixteenths_for_large(&self, parts: usize) -> usize {
        (self.limit - RESERVE_BYTES.min(self.sixteenths(6))) / 16 * parts
    }

    /// `parts` sixteenths of the limit.
    pub fn sixteenths(&self, parts: usize) -> usize {
        self.limit / 16 * parts
    }
}

/// The connections that a `max.connections` limit counts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LimitScope {
    pub role: ListenerRole,
    /// `None`: all listeners of the role.
    pub listener: Option<Arc<str>>,
}

/// Use of the pools, for metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PoolMetrics {
    pub request_bytes: usize,
    pub request_bytes_max: usize,
    pub response_bytes: usize,
    pub response_bytes_max: usize,
    /// Number of connections and responses that wait for memory.
    pub waiting: usize,
    /// Number of connections closed because memory was short.
    pub closed: u64,
}

/// The task of a network thread that closes and resumes its connections.
#[derive(Default)]
pub struct EvictionTask {
    pub notify: Notify,
    /// The number of its connections that wait for memory.
    pub waiting: AtomicUsize,
    /// The first of them that waits for the turn.
    pub next_for_turn: Mutex<Option<TurnOrder>>,
}

/// The order in which connections get the turn.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TurnOrder {
    pub is_huge: bool,
    pub last_read: Instant,
}

/// The bytes of a pool that all connections use for one purpose.
#[derive(Default)]
pub struct Subtotal(AtomicUsize);

impl Subtotal {
    pub fn get(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    /// Changes the `part` of one connection to `bytes`.
    pub fn set(&self, part: &Cell<usize>, bytes: usize) {
        let before = part.replace(bytes);
        if before != bytes {
            self.0.fetch_add(bytes.wrapping_sub(before), Ordering::Relaxed);
        }
    }
}

/// The pools of a server.
pub struct Pools {
    pub requests: Pool,
    pub responses: Pool,
    pub(crate) stall_max: Duration,
    /// The part of the request memory that comes free without more input, when its records are stored.
    pub(crate) storing: Subtotal,
    /// The part for unfinished large frames of connections that have completed such a frame before.
    pub(crate) proven: Subtotal,
    waiting: AtomicUsize,
    closed: AtomicU64,
    /// ID of the connection that may use the rest of the request memory, so that at least one request completes.
    turn: AtomicU64,
    next_id: AtomicU64,
    /// The latest limit that was reached while clients waited, and the number of such reports.
    full_scope: Mutex<(u64, Option<LimitScope>)>,
    /// One for each network thread, notified when memory is short and when it is released.
    eviction_tasks: RwLock<Vec<Arc<EvictionTask>>>,
}

impl Pools {
    /// Pools with these limits in bytes, for the given number of network threads.
    pub fn new(request_bytes: usize, response_bytes: usize, network_threads: usize) -> Arc<Pools> {
        Pools::with_patience(request_bytes, response_bytes, network_threads, STALL_MAX)
    }

    /// `stall_max`: maximum time without progress of a connection while memory is short.
    pub fn with_patience(
        request_bytes: usize,
        response_bytes: usize,
        network_threads: usize,
        stall_max: Duration,
    ) -> Arc<Pools> {
        Arc::new(Pools {
            stall_max,
            requests: Pool::new(request_bytes, network_threads),
            responses: Pool::new(response_bytes, network_threads),
            storing: Subtotal::default(),
            proven: Subtotal::default(),
            waiting: AtomicUsize::new(0),
            closed: AtomicU64::new(0),
            turn: AtomicU64::new(NO_CONNECTION),
            next_id: AtomicU64::new(NO_CONNECTION + 1),
            full_scope: Mutex::default(),
            eviction_tasks: RwLock::default(),
        })
    }

    pub fn metrics(&self) -> PoolMetrics {
        PoolMetrics {
            request_bytes: self.requests.used(),
            request_bytes_max: self.requests.limit,
            response_bytes: self.responses.used(),
            response_bytes_max: self.responses.limit,
            waiting: self.waiting.load(Ordering::Relaxed),
            closed: self.closed.load(Ordering::Relaxed),
        }
    }

    /// A new connection ID.
    pub(crate) fn next_id(&self) -> u64 {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    pub(crate) fn add_eviction_task(&self) -> Arc<EvictionTask> {
        let task = Arc::new(EvictionTask::default());
        self.eviction_tasks.write().push(task.clone());
        task
    }

    pub(crate) fn wake_eviction_tasks(&self) {
        self.eviction_tasks.read().iter().for_each(|task| task.notify.notify_one());
    }

    /// Wakes only the tasks that have connections to resume.
    fn wake_waiting(&self) {
        let tasks = self.eviction_tasks.read();
        tasks
            .iter()
            .filter(|task| task.waiting.load(Ordering::SeqCst) > 0)
            .for_each(|task| task.notify.notify_one());
    }

    /// Makes each network thread close some idle connections of `scope`, whose limit is reached while clients wait.
    pub fn close_idle(&self, scope: LimitScope) {
        {
            let mut latest = self.full_scope.lock();
            *latest = (latest.0 + 1, Some(scope));
        }
        self.wake_eviction_tasks();
    }

    /// The latest report of [`Pools::close_idle`], if its number is not `seen`. Sets `seen` to its number.
    pub(crate) fn full_scope_after(&self, seen: &mut u64) -> Option<LimitScope> {
        let latest = self.full_scope.lock();
        (std::mem::replace(seen, latest.0) != latest.0).then(|| latest.1.clone()).flatten()
    }

    pub(crate) fn has_waiting(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn begin_waiting(&self) {
        let is_first = self.waiting.fetch_add(1, Ordering::Relaxed) == 0;
        // The tasks look for stalled connections at intervals while any wait. Only a full pool needs all of them at once.
        let is_full = self.requests.used().saturating_sub(self.storing.get()) >= self.requests.limit
            || self.responses.used() >= self.responses.limit;
        if is_first || is_full {
            self.wake_eviction_tasks();
        }
    }

    pub(crate) fn end_waiting(&self) {
        self.waiting.fetch_sub(1, Ordering::Relaxed);
    }

    pub(crate) fn count_closed(&self) {
        self.closed.fetch_add(1, Ordering::Relaxed);
    }

    /// Waits until response memory is free. Needs a runtime with timers.
    pub async fn room_for_response(&self) {
        struct Waiting<'a>(&'a Pools);
        impl Drop for Waiting<'_> {
            fn drop(&mut self) {
                self.0.end_waiting();
            }
        }
        if self.responses.used() < self.responses.limit {
            return;
        }
        self.begin_waiting();
        let _waiting = Waiting(self);
        while self.responses.used() >= self.responses.limit {
            tokio::time::sleep(LOOK_AGAIN).await;
        }
    }

    /// Counts a response of another thread until its connection counts it.
    pub fn on_its_way(self: &Arc<Pools>, bytes: usize) -> OnItsWay {
        OnItsWay::new(self, |pools| &pools.responses, bytes)
    }

    /// Counts request memory that no thread counts: during a read, and while a connection moves to another thread.
    pub(crate) fn reserve(self: &Arc<Pools>, bytes: usize) -> OnItsWay {
        OnItsWay::new(self, |pools| &pools.requests, bytes)
    }

    /// Gives connection `id` the turn if it is free. Returns whether `id` has it.
    pub(crate) fn takes_turn(&self, id: u64) -> bool {
        let taken = self.turn.compare_exchange(NO_CONNECTION, id, Ordering::Relaxed, Ordering::Relaxed);
        taken.is_ok() || taken == Err(id)
    }

    /// Whether the connection with the turn may read, if it holds these bytes. It may up to the limit, and above it if the
    /// others hold almost nothing, so that a frame of any size is received in the end.
    pub(crate) fn allows_turn(&self, held: usize) -> bool {
        let pool = &self.requests;
        let used = pool.used();
        // With a slow disk, one turn after the other would use up the memory that is left for small requests.
        let awaits_storing = used >= pool.sixteenths(15) && self.storing.get() >= pool.sixteenths(1);
        !awaits_storing && (used < pool.limit || used.saturating_sub(held) < pool.sixteenths(1))
    }

    pub(crate) fn has_turn(&self, id: u64) -> bool {
        self.turn.load(Ordering::Relaxed) == id
    }

    /// Whether no connection of any thread comes before this one.
    pub(crate) fn is_next_for_turn(&self, order: TurnOrder) -> bool {
        let tasks = self.eviction_tasks.read();
        let mut with_waiting = tasks.iter().filter(|task| task.waiting.load(Ordering::SeqCst) > 0);
        with_waiting.all(|task| task.next_for_turn.lock().is_none_or(|other| order <= other))
    }

    pub(crate) fn is_turn_free(&self) -> bool {
        self.turn.load(Ordering::Relaxed) == NO_CONNECTION
    }

    /// Frees the turn if `id` has it.
    pub(crate) fn leave_turn(&self, id: u64) {
        if self.has_turn(id) {
            self.turn.store(NO_CONNECTION, Ordering::SeqCst);
            self.wake_waiting();
        }
    }
}

/// Bytes that count as used until a connection counts them.
pub struct OnItsWay {
    pools: Arc<Pools>,
    of: fn(&Pools) -> &Pool,
    bytes: usize,
}

impl OnItsWay {
    fn new(pools: &Arc<Pools>, of: fn(&Pools) -> &Pool, bytes: usize) -> OnItsWay {
        of(pools).taken.fetch_add(bytes, Ordering::Relaxed);
        OnItsWay { pools: pools.clone(), of, bytes }
    }
}

impl Drop for OnItsWay {
    fn drop(&mut self) {
        (self.of)(&self.pools).taken.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

/// The memory that the connections of one network thread use of a pool.
pub struct Account {
    pools: Arc<Pools>,
    of: fn(&Pools) -> &Pool,
    held: Cell<usize>,
    taken: Cell<usize>,
}

impl Account {
    pub fn of_requests(pools: &Arc<Pools>) -> Account {
        Account::new(pools, |pools| &pools.requests)
    }

    pub fn of_responses(pools: &Arc<Pools>) -> Account {
        Account::new(pools, |pools| &pools.responses)
    }

    fn new(pools: &Arc<Pools>, of: fn(&Pools) -> &Pool) -> Account {
        Account { pools: pools.clone(), of, held: Cell::new(0), taken: Cell::new(0) }
    }

    /// Counts the change of one connection from `before` to `now` bytes.
    pub fn change(&self, before: usize, now: usize) {
        if before == now {
            return;
        }
        let held = self.held.get() - before + now;
        self.held.set(held);
        let taken = self.taken.get();
        let pool = (self.of)(&self.pools);
        if held > taken {
            let more = (held - taken).next_multiple_of(pool.piece);
            pool.taken.fetch_add(more, Ordering::Relaxed);
            self.taken.set(taken + more);
        } else if taken - held >= 2 * pool.piece {
            let less = (taken - held) / pool.piece * pool.piece - pool.piece;
            pool.taken.fetch_sub(less, Ordering::Relaxed);
            self.taken.set(taken - less);
            if self.pools.has_waiting() {
                self.pools.wake_waiting();
            }
        }
    }
}

impl Drop for Account {
    fn drop(&mut self) {
        (self.of)(&self.pools).taken.fetch_sub(self.taken.get(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1024 * 1024;

    #[test]
    fn a_network_thread_takes_and_returns_memory_in_pieces() {
        let pools = Pools::new(128 * MIB, MIB, 2);
        let account = Account::of_requests(&pools);
        account.change(0, 100);
        assert_eq!(pools.requests.used(), PIECE_BYTES_MAX);
        for _ in 0..100 {
            account.change(0, 16_384);
            account.change(16_384, 0);
        }
        assert_eq!(pools.requests.used(), PIECE_BYTES_MAX, "small changes stay in the network thread");
        account.change(100, 50 * MIB);
        assert!((50 * MIB..51 * MIB).contains(&pools.requests.used()), "{}", pools.requests.used());
        account.change(50 * MIB, 0);
        assert!(pools.requests.used() <= 2 * PIECE_BYTES_MAX, "{}", pools.requests.used());
        drop(account);
        assert_eq!(
            pools.metrics(),
            PoolMetrics { request_bytes_max: 128 * MIB, response_bytes_max: MIB, ..PoolMetrics::default() }
        );
    }

    #[test]
    fn the_pieces_of_many_network_threads_are_a_small_part_of_the_pool() {
        let pools = Pools::new(16 * MIB, MIB, 64);
        let accounts: Vec<_> = (0..64).map(|_| Account::of_requests(&pools)).collect();
        accounts.iter().for_each(|account| account.change(0, 1));
        assert!(pools.requests.used() <= 16 * MIB / 32, "{}", pools.requests.used());
    }

    #[test]
    fn answers_of_other_threads_count_and_wait_for_memory() {
        use std::future::Future;
        use std::task::{Context, Waker};
        let pools = Pools::new(MIB, MIB, 1);
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        let _entered = runtime.enter();
        let response = pools.on_its_way(MIB);
        let mut room = Box::pin(pools.room_for_response());
        assert!(room.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        assert!(pools.has_waiting(), "so that clients that do not read are closed");
        drop(response);
        runtime.block_on(room);
        assert!(!pools.has_waiting() && pools.responses.used() == 0);
    }

    #[test]
    fn one_connection_at_a_time_has_the_turn() {
        let pools = Pools::new(MIB, MIB, 1);
        let (one, other) = (pools.next_id(), pools.next_id());
        assert!(pools.takes_turn(one) && pools.takes_turn(one) && !pools.takes_turn(other));
        pools.leave_turn(other);
        assert!(pools.has_turn(one) && !pools.is_turn_free());
        pools.leave_turn(one);
        assert!(pools.takes_turn(other));
    }
}
