//! Memory use and progress of one connection. Its task updates them; [`eviction`](super::eviction) chooses by them which
//! connections to close.

use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::End;
use super::read_limit::Arriving;
use super::wakeup::Wakeup;
use crate::scheduling::pool::LimitScope;
use crate::scheduling::run_queue::Entry;

/// Receiving this number of bytes counts as progress.
const PROGRESS_BYTES: usize = 16 * 1024;

/// Maximum time without progress while requests are being answered: the client may not be the cause.
const ANSWERING_MAX: Duration = Duration::from_secs(10);

/// A connection whose requests are all being answered is closed only if they hold at least this much.
pub const ANSWERED_BYTES_MIN: usize = 64 * 1024;

/// Memory that a connection waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Want {
    /// The connection continues to read when there is request memory for this frame.
    Read(Arriving),
    /// The connection begins a request when response memory is free.
    Response,
}

/// Content of a receive buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Arrived {
    Nothing,
    /// Complete requests that wait for earlier ones.
    Queued,
    /// Part of a request.
    Unfinished,
}

/// Memory use and progress of one connection.
pub struct MemoryUse {
    pub id: u64,
    pub wakeup: Arc<Wakeup>,
    /// Number of bytes of its requests that are arriving or being answered.
    pub held: Cell<usize>,
    /// The connection's parts of `Pools::storing` and `Pools::proven`.
    pub storing: Cell<usize>,
    pub proven: Cell<usize>,
    /// Number of bytes of its unsent responses.
    pub unsent: Cell<usize>,
    pub arrived: Cell<Arrived>,
    pub wants: Cell<Option<Want>>,
    /// When it last received anything. Large frames that wait for memory continue in this order.
    pub last_read: Cell<Instant>,
    /// The connection's entry in the run queue.
    pub entry: Rc<Entry>,
    /// Whether requests are being answered.
    pub is_answering: Cell<bool>,
    /// Nothing is read because of a quota, so the client has not stalled.
    pub is_throttled: Cell<bool>,
    /// The connection ends at its next turn because memory is short.
    pub is_closing: Cell<bool>,
    /// The connection ends at its next turn because `max.connections` is reached.
    is_evicted: Cell<bool>,
    connection: Option<Arc<klamm_node::Connection>>,
    /// Number of bytes received since `moved`.
    moved_bytes: Cell<usize>,
    /// Time of the last progress in receiving.
    moved: Cell<Instant>,
    /// Time when the client last received part of a response, or had received all.
    took: Cell<Instant>,
}

impl MemoryUse {
    pub fn new(
        id: u64,
        wakeup: Arc<Wakeup>,
        connection: Option<Arc<klamm_node::Connection>>,
        now: Instant,
    ) -> MemoryUse {
        MemoryUse {
            id,
            wakeup,
            held: Cell::new(0),
            storing: Cell::new(0),
            proven: Cell::new(0),
            unsent: Cell::new(0),
            arrived: Cell::new(Arrived::Nothing),
            wants: Cell::new(None),
            last_read: Cell::new(now),
            entry: Rc::new(Entry::new(now)),
            is_answering: Cell::new(false),
            is_throttled: Cell::new(false),
            is_closing: Cell::new(false),
            is_evicted: Cell::new(false),
            connection,
            moved_bytes: Cell::new(0),
            moved: Cell::new(now),
            took: Cell::new(now),
        }
    }

    /// Counts received bytes. `is_progress`: a request has begun or was completed, or the server did not read meanwhile.
    pub fn note_read(&self, bytes: usize, is_progress: bool, now: Instant) {
        if bytes > 0 {
            self.last_read.set(now);
        }
        let moved = self.moved_bytes.get() + bytes;
        if is_progress || moved >= PROGRESS_BYTES {
            self.moved_bytes.set(0);
            self.moved.set(now);
        } else {
            self.moved_bytes.set(moved);
        }
    }

    /// The client received part of a response, or has received all.
    pub fn note_sent(&self, now: Instant) {
        self.took.set(now);
    }

    /// Does not count `lost` as time without progress: the network thread was blocked.
    pub fn discount(&self, lost: Duration, now: Instant) {
        self.moved.set((self.moved.get() + lost).min(now));
        self.took.set((self.took.get() + lost).min(now));
    }

    /// Priority for closing the connection to release request memory; `None` when it must stay open, for example
    /// after progress within `stall_max`. `is_full`: no connection can read, so one with unanswered requests may be
    /// closed without a stall.
    pub fn weight_of_requests(&self, is_full: bool, stall_max: Duration, now: Instant) -> Option<u128> {
        let held = self.held.get();
        let age = now.saturating_duration_since(self.moved.get());
        let stalled = match self.arrived.get() {
            // Its earlier requests hold memory that has not come free for too long.
            Arrived::Unfinished if self.storing.get() > 0 && age >= ANSWERING_MAX => true,
            Arrived::Unfinished => is_full || (!self.is_kept_waiting() && age >= stall_max),
            Arrived::Queued => is_full || age >= ANSWERING_MAX,
            Arrived::Nothing => held >= ANSWERED_BYTES_MIN && age >= ANSWERING_MAX,
        };
        (held > 0 && stalled).then(|| weight(held, age))
    }

    /// Priority for closing the connection to release response memory.
    pub fn weight_of_responses(&self, is_full: bool, stall_max: Duration, now: Instant) -> Option<u128> {
        let unsent = self.unsent.get();
        let age = now.saturating_duration_since(self.took.get());
        let stalled = is_full || (!self.entry.is_waiting() && age >= stall_max);
        (unsent > 0 && stalled).then(|| weight(unsent, age))
    }

    /// Whether the connection waits for memory, for its quota or for its turn.
    fn is_kept_waiting(&self) -> bool {
        self.wants.get().is_some() || self.is_throttled.get() || self.entry.is_waiting()
    }

    /// Closes the connection because memory is short.
    pub fn close(&self) {
        self.is_closing.set(true);
        self.wakeup.wake_connection();
    }

    /// Time since the connection last received or sent anything. `None` when it is not in `scope` or must stay open,
    /// for example after less than `idle_min`.
    pub fn idle_in(&self, scope: &LimitScope, idle_min: Duration, now: Instant) -> Option<Duration> {
        let connection = self.connection.as_ref()?;
        let is_in_scope = connection.role == scope.role
            && scope.listener.as_ref().is_none_or(|listener| *listener == connection.listener);
        let idle = now.saturating_duration_since(self.moved.get().max(self.took.get()));
        (is_in_scope && !self.is_answering.get() && !self.is_evicted.get() && idle >= idle_min)
            .then_some(idle)
    }

    /// Closes the connection because `max.connections` is reached.
    pub fn evict(&self) {
        self.is_evicted.set(true);
        self.wakeup.wake_connection();
    }

    /// The reason to end the connection now, if there is one.
    pub fn end(&self) -> Option<End> {
        match (self.is_closing.get(), self.is_evicted.get()) {
            (true, _) => Some(End::MemoryShort),
            (false, true) => Some(End::Evicted),
            (false, false) => None,
        }
    }
}

/// Connections that hold the most bytes for the longest time come first.
fn weight(bytes: usize, age: Duration) -> u128 {
    bytes as u128 * (age.as_millis() + 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const STALL_MAX: Duration = Duration::from_secs(1);

    fn memory_use(now: Instant) -> MemoryUse {
        let memory_use = MemoryUse::new(1, Wakeup::new(), None, now);
        memory_use.held.set(100_000);
        memory_use.arrived.set(Arrived::Unfinished);
        memory_use
    }

    #[test]
    fn a_few_bytes_are_no_progress() {
        let start = Instant::now();
        let one = memory_use(start);
        for tenths in 1..=10 {
            one.note_read(1, false, start + Duration::from_millis(100 * tenths));
        }
        assert!(one.weight_of_requests(false, STALL_MAX, start + STALL_MAX).is_some());
        one.note_read(PROGRESS_BYTES, false, start + STALL_MAX);
        assert_eq!(one.weight_of_requests(false, STALL_MAX, start + STALL_MAX), None);
        assert!(
            one.weight_of_requests(true, STALL_MAX, start + STALL_MAX).is_some(),
            "a full pool closes moving connections too"
        );
    }

    #[test]
    fn a_connection_that_waits_for_memory_is_not_stalled() {
        let start = Instant::now();
        let one = memory_use(start);
        one.wants.set(Some(Want::Read(Arriving::LARGE)));
        assert_eq!(one.weight_of_requests(false, STALL_MAX, start + 5 * STALL_MAX), None);
        assert!(one.weight_of_requests(true, STALL_MAX, start).is_some());
    }

    #[test]
    fn a_connection_with_requests_in_flight_has_more_time() {
        let start = Instant::now();
        let one = memory_use(start);
        one.arrived.set(Arrived::Queued);
        assert_eq!(one.weight_of_requests(false, STALL_MAX, start + STALL_MAX), None);
        assert!(one.weight_of_requests(true, STALL_MAX, start).is_some(), "no connection can read");
        one.arrived.set(Arrived::Nothing);
        assert_eq!(one.weight_of_requests(true, STALL_MAX, start + STALL_MAX), None);
        assert!(one.weight_of_requests(false, STALL_MAX, start + ANSWERING_MAX).is_some());
        one.held.set(1000);
        assert_eq!(one.weight_of_requests(true, STALL_MAX, start + ANSWERING_MAX), None);
    }

    #[test]
    fn the_weight_of_a_client_that_does_not_read_grows() {
        let start = Instant::now();
        let one = memory_use(start);
        assert_eq!(one.weight_of_responses(true, STALL_MAX, start + STALL_MAX), None, "nothing is unsent");
        one.unsent.set(1000);
        assert_eq!(one.weight_of_responses(false, STALL_MAX, start), None);
        let after =
            |times| one.weight_of_responses(false, STALL_MAX, start + times * STALL_MAX).expect("stalled");
        assert!(after(1) < after(2));
        one.note_sent(start + 2 * STALL_MAX);
        assert_eq!(one.weight_of_responses(false, STALL_MAX, start + 2 * STALL_MAX), None);
    }
}
