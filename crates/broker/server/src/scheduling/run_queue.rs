//! The order in which the connections of a network thread have their turns: those that have used the least processor time
//! lately come first.
//!
//! Each connection adds up the time of its turns; half of the sum is forgotten in each [`HALF_LIFE`].
//!
//! | Network thread | A turn begins |
//! |---|---|
//! | calm: no connection is queued, and turns took less than [`LAP_MAX`] in the current [`WINDOW`] or since the thread had nothing to do | at once |
//! | busy | from the queue. Every lap calls the connections that have used the least, until [`LAP_MAX`] is used |
//!
//! A connection comes before the one that has waited longest only if it has used clearly less ([`OVERTAKING`]), and
//! only in laps that have half of the thread's time. Otherwise hundreds of equal connections would wait for very different
//! times, because their sums differ by chance.
//!
//! So a client with few requests waits for about two laps, however many others have much to do. Those share the rest, and none
//! waits for more than twice the time that all of them need for a turn each. A turn that sends the responses to the turn before
//! keeps its place in the order of arrival, so that a request waits only once.
//!
//! Connections with unsent responses, or with more requests than a turn begins, need throughput rather than short waits, and
//! count as if they had used eight times as much ([`BEHIND`]).
//! Without that, each of some hundred such connections would use so little that they came before a client with few
//! requests.
//!
//! On a bulk thread nearly all connections have much to do. There, unfinished work does not count, and the sums end at
//! [`BULK_USED_MAX`], so that busy connections simply alternate. Otherwise one would wait while another one makes up
//! for a pause of its client.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::Instant;

/// Maximum time in which one turn begins requests.
pub const TURN_MAX: Duration = Duration::from_micros(500);

/// Maximum time in which a lap begins turns. Then connections that have become ready meanwhile are queued too.
const LAP_MAX: Duration = Duration::from_micros(250);

/// Maximum number of connections called for a lap. How long their turns take is unknown; those that come after
/// [`LAP_MAX`] queue again.
const CALLED_MAX: usize = 16;

/// Interval in which the turns of a calm network thread are added up.
const WINDOW: Duration = Duration::from_millis(1);

/// Time in which half of the used time is forgotten.
const HALF_LIFE: Duration = Duration::from_secs(1);

/// Initial value of the used time. New connections come after those that use less than a fifteenth of the network thread,
/// because a thousand of them may come at once.
const USED_FIRST: Duration = Duration::from_millis(100);

/// Maximum of the used time on a bulk thread.
const BULK_USED_MAX: Duration = Duration::from_millis(5);

/// Weight of connections with unfinished work, as a power of two.
const BEHIND: i64 = 3;
/// Difference of ranks from which a connection overtakes: it has used less than four fifths as much.
const OVERTAKING: i64 = 322_000;

thread_local! {
    /// How often the network thread had nothing to do.
    static RESTS: Cell<u64> = const { Cell::new(0) };
}

/// Called when this thread has served all connections that were ready, and is about to wait for others.
pub fn note_rest() {
    RESTS.set(RESTS.get() + 1);
}

/// Processor time that a connection has used.
#[derive(Clone, Copy, Debug)]
struct Usage {
    seconds: f64,
    at: Instant,
}

impl Usage {
    fn add(&mut self, at: Instant, took: Duration) {
        let halves = at.saturating_duration_since(self.at).as_secs_f64() / HALF_LIFE.as_secs_f64();
        self.seconds = self.seconds * (-halves).exp2() + took.as_secs_f64();
        self.at = at;
    }

    /// Orders connections by used time, in millionths of a half-life. The order of two connections does not change
    /// while both wait, because both forget the same part.
    fn rank(&self, start: Instant, is_behind: bool) -> i64 {
        let age = self.at.saturating_duration_since(start).as_secs_f64() / HALF_LIFE.as_secs_f64();
        let own = ((self.seconds.max(1e-9).log2() + age) * 1e6) as i64;
        if is_behind { own + BEHIND * 1_000_000 } else { own }
    }
}

/// What a connection wants its turn for.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wants {
    /// It has unsent responses, or requests that arrived before.
    pub is_behind: bool,
    /// Requests that it has begun in an earlier turn can continue.
    pub has_responses: bool,
}

/// One connection in the order of its thread.
pub struct Entry {
    usage: Cell<Usage>,
    state: Cell<State>,
    /// Its rank, and the number of its arrival, while it waits.
    place: Cell<(i64, u64)>,
    /// Its last turn came from the queue with a new number of arrival, which the next turn may use again.
    may_continue: Cell<bool>,
    /// Wakes the connection's task when it is called from the queue.
    waker: Cell<Option<Waker>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    NotQueued,
    Queued,
    /// Called from the queue. Its next turn begins at once, unless the lap is over by then.
    Called,
}

impl Entry {
    pub fn new(now: Instant) -> Entry {
        Entry {
            usage: Cell::new(Usage { seconds: USED_FIRST.as_secs_f64(), at: now }),
            state: Cell::new(State::NotQueued),
            place: Cell::default(),
            may_continue: Cell::new(false),
            waker: Cell::new(None),
        }
    }

    /// Whether the connection waits for its turn.
    pub fn is_waiting(&self) -> bool {
        self.state.get() != State::NotQueued
    }

    /// Called after a turn on a bulk thread.
    pub fn limit_bulk_usage(&self) {
        let usage = self.usage.get();
        self.usage.set(Usage { seconds: usage.seconds.min(BULK_USED_MAX.as_secs_f64()), ..usage });
    }

    /// The connection has ended.
    pub fn leave(&self) {
        self.waker.set(None);
    }
}

/// The order of the connections of a network thread.
pub struct RunQueue {
    start: Instant,
    /// The queued connections, ordered by rank, then by arrival.
    queue: RefCell<BTreeMap<(i64, u64), Rc<Entry>>>,
    /// The ranks of the same connections, by arrival.
    arrivals: RefCell<BTreeMap<u64, i64>>,
    queued: Cell<u64>,
    arrived: Notify,
    /// Begin of the current [`WINDOW`], and the time of the turns since then.
    window: Cell<(Instant, Duration)>,
    /// The value of [`RESTS`] in that window.
    rests: Cell<u64>,
    /// Time of the turns in the current lap.
    lap: Cell<Duration>,
    /// Time that laps by rank have had more than laps by arrival, in seconds. The current lap is one by arrival if it is
    /// positive.
    lead: Cell<f64>,
}

impl RunQueue {
    pub fn new(now: Instant) -> RunQueue {
        RunQueue {
            start: now,
            queue: RefCell::default(),
            arrivals: RefCell::default(),
            queued: Cell::new(0),
            arrived: Notify::new(),
            window: Cell::new((now, Duration::ZERO)),
            rests: Cell::new(RESTS.get()),
            lap: Cell::default(),
            lead: Cell::default(),
        }
    }

    /// Whether connections are queued.
    pub fn is_busy(&self) -> bool {
        !self.queue.borrow().is_empty()
    }

    /// Whether the connection's turn begins now. If not, it is queued, and woken when it is called.
    pub fn begin_turn(&self, entry: &Rc<Entry>, wants: Wants, now: Instant, cx: &Context<'_>) -> bool {
        let begins = match entry.state.get() {
            State::Queued => return false,
            State::Called => self.lap.get() < LAP_MAX,
            State::NotQueued => self.is_calm(now),
        };
        if begins {
            entry.state.set(State::NotQueued);
        } else {
            self.enqueue(entry, wants, cx);
        }
        begins
    }

    fn enqueue(&self, entry: &Rc<Entry>, wants: Wants, cx: &Context<'_>) {
        // A connection that was called too late keeps its place.
        if entry.state.replace(State::Queued) == State::NotQueued {
            self.queued.set(self.queued.get() + 1);
            let continues = wants.has_responses && entry.may_continue.get();
            entry.may_continue.set(!continues);
            let number = if continues { entry.place.get().1 } else { self.queued.get() };
            entry.place.set((entry.usage.get().rank(self.start, wants.is_behind), number));
        }
        entry.waker.set(Some(cx.waker().clone()));
        let (rank, number) = entry.place.get();
        self.queue.borrow_mut().insert((rank, number), entry.clone());
        self.arrivals.borrow_mut().insert(number, rank);
        self.arrived.notify_one();
    }

    /// Counts the time of a turn.
    pub fn end_turn(&self, entry: &Entry, begin: Instant, took: Duration) {
        let (since, used) = self.window.get();
        self.window.set((since, used + took));
        self.lap.set(self.lap.get() + took);
        let mut usage = entry.usage.get();
        usage.add(begin, took);
        entry.usage.set(usage);
    }

    fn is_calm(&self, now: Instant) -> bool {
        if self.is_busy() {
            return false;
        }
        let (since, used) = self.window.get();
        let has_rested = self.rests.replace(RESTS.get()) != RESTS.get();
        if has_rested || now.saturating_duration_since(since) >= WINDOW {
            self.window.set((now, Duration::ZERO));
            return true;
        }
        used < LAP_MAX
    }

    /// Begins a lap. Returns whether connections were called for it.
    fn begin_lap(&self) -> bool {
        let last = self.lap.take().as_secs_f64();
        let lead = self.lead.get();
        let lead = if lead > 0.0 { lead - last } else { lead + last };
        // A long lap by rank must not be followed by many by arrival.
        self.lead.set(if self.is_busy() { lead.min(LAP_MAX.as_secs_f64()) } else { 0.0 });
        let mut called = 0;
        while called < CALLED_MAX
            && let Some(entry) = self.take_next()
        {
            called += 1;
            entry.state.set(State::Called);
            if let Some(waker) = entry.waker.take() {
                waker.wake();
            }
        }
        called > 0
    }

    fn take_next(&self) -> Option<Rc<Entry>> {
        let mut queue = self.queue.borrow_mut();
        let mut arrivals = self.arrivals.borrow_mut();
        let oldest = arrivals.first_key_value().map(|(number, rank)| (*rank, *number))?;
        let lightest = *queue.first_key_value()?.0;
        let overtakes = self.lead.get() <= 0.0 && lightest.0 + OVERTAKING < oldest.0;
        let (rank, number) = if overtakes { lightest } else { oldest };
        arrivals.remove(&number);
        queue.remove(&(rank, number))
    }

    /// Begins one lap after the other. Never returns.
    pub async fn run(&self) {
        loop {
            if self.begin_lap() {
                // Continues after the turns of the called connections, and after other ready ones have queued.
                tokio::task::yield_now().await;
            } else {
                self.arrived.notified().await;
            }
        }
    }
}

#[cfg(test)]
mod tests;
