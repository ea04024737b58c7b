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
//! So a client with few requests waits for about one lap, however many others have much to do. Those share the rest,
//! because the sums of waiting connections shrink. Connections with unsent responses, or with more requests than a turn
//! begins, need throughput rather than short waits, and count as if they had used eight times as much ([`BEHIND`]).
//! Without that, each of some hundred such connections would use so little that they came before a client with few
//! requests.
//!
//! On a bulk thread nearly all connections have much to do. There, unfinished work does not count, and the sums end at
//! [`BULK_USED_MAX`], so that busy connections simply alternate. Otherwise one would wait while another one makes up
//! for a pause of its client.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::task::{Context, Waker};
use std::time::Duration;

use klamm_base::SortedMap;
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

/// One connection in the order of its thread.
pub struct Entry {
    usage: Cell<Usage>,
    state: Cell<State>,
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
    queue: RefCell<SortedMap<(i64, u64), Rc<Entry>>>,
    queued: Cell<u64>,
    arrived: Notify,
    /// Begin of the current [`WINDOW`], and the time of the turns since then.
    window: Cell<(Instant, Duration)>,
    /// The value of [`RESTS`] in that window.
    rests: Cell<u64>,
    /// Time of the turns in the current lap.
    lap: Cell<Duration>,
}

impl RunQueue {
    pub fn new(now: Instant) -> RunQueue {
        RunQueue {
            start: now,
            queue: RefCell::default(),
            queued: Cell::new(0),
            arrived: Notify::new(),
            window: Cell::new((now, Duration::ZERO)),
            rests: Cell::new(RESTS.get()),
            lap: Cell::default(),
        }
    }

    /// Whether connections are queued.
    pub fn is_busy(&self) -> bool {
        !self.queue.borrow().is_empty()
    }

    /// Whether the connection's turn begins now. If not, it is queued, and woken when it is called. `is_behind`: it has
    /// unsent responses, or requests that arrived before.
    pub fn begin_turn(&self, entry: &Rc<Entry>, is_behind: bool, now: Instant, cx: &Context<'_>) -> bool {
        let begins = match entry.state.get() {
            State::Queued => return false,
            State::Called => self.lap.get() < LAP_MAX,
            State::NotQueued => self.is_calm(now),
        };
        if begins {
            entry.state.set(State::NotQueued);
        } else {
            self.enqueue(entry, is_behind, cx);
        }
        begins
    }

    fn enqueue(&self, entry: &Rc<Entry>, is_behind: bool, cx: &Context<'_>) {
        entry.state.set(State::Queued);
        entry.waker.set(Some(cx.waker().clone()));
        let number = self.queued.get() + 1;
        self.queued.set(number);
        let rank = entry.usage.get().rank(self.start, is_behind);
        self.queue.borrow_mut().insert((rank, number), entry.clone());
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
        self.lap.set(Duration::ZERO);
        let mut called = 0;
        while called < CALLED_MAX
            && let Some((_, entry)) = { self.queue.borrow_mut().pop_first() }
        {
            called += 1;
            entry.state.set(State::Called);
            if let Some(waker) = entry.waker.take() {
                waker.wake();
            }
        }
        called > 0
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
mod tests {
    use std::sync::{Arc, Mutex};
    use std::task::Wake;

    use super::*;

    /// Addresses of the entries that the queue has called.
    type Called = Arc<Mutex<Vec<usize>>>;

    struct Caller(Called, usize);

    impl Wake for Caller {
        fn wake(self: Arc<Self>) {
            self.0.lock().expect("one thread").push(self.1);
        }
    }

    struct World {
        queue: RunQueue,
        now: Instant,
        called: Called,
    }

    impl World {
        fn new() -> World {
            let now = Instant::now();
            World { queue: RunQueue::new(now), now, called: Called::default() }
        }

        fn begins(&self, entry: &Rc<Entry>) -> bool {
            self.begins_behind(entry, false)
        }

        fn begins_behind(&self, entry: &Rc<Entry>, is_behind: bool) -> bool {
            let waker = Waker::from(Arc::new(Caller(self.called.clone(), Rc::as_ptr(entry).addr())));
            self.queue.begin_turn(entry, is_behind, self.now, &Context::from_waker(&waker))
        }

        fn spend(&mut self, entry: &Entry, micros: u64) {
            let begin = self.now;
            self.now += Duration::from_micros(micros);
            self.queue.end_turn(entry, begin, self.now - begin);
        }

        /// A connection that has used this time.
        fn entry(&self, micros: u64) -> Rc<Entry> {
            let entry = Entry::new(self.now);
            entry.usage.set(Usage { seconds: micros as f64 / 1e6, at: self.now });
            Rc::new(entry)
        }

        /// Makes the network thread busy, so that the next turns are queued.
        fn be_busy(&mut self) {
            let hog = self.entry(1_000_000);
            self.now += WINDOW;
            assert!(self.begins(&hog), "no connection is queued");
            self.spend(&hog, 600);
        }

        /// Asserts that a lap calls these connections, in this order.
        fn expect_calls(&self, entries: &[&Rc<Entry>]) {
            assert_eq!(self.queue.begin_lap(), !entries.is_empty());
            let called = std::mem::take(&mut *self.called.lock().expect("one thread"));
            assert_eq!(called, entries.iter().map(|entry| Rc::as_ptr(entry).addr()).collect::<Vec<_>>());
        }
    }

    #[test]
    fn the_connection_that_has_used_the_least_comes_first() {
        let mut world = World::new();
        let [heavy, light, newcomer] =
            [world.entry(200_000), world.entry(10_000), Rc::new(Entry::new(world.now))];
        assert!(world.begins(&heavy), "no connection is queued");
        world.be_busy();
        for entry in [&heavy, &newcomer, &light, &heavy] {
            assert!(!world.begins(entry));
        }
        world.expect_calls(&[&light, &newcomer, &heavy]);
        assert!([&light, &newcomer, &heavy].iter().all(|entry| world.begins(entry)));
        world.expect_calls(&[]);
    }

    #[test]
    fn a_network_thread_that_had_nothing_to_do_is_calm() {
        let mut world = World::new();
        let [first, second] = [world.entry(0), world.entry(0)];
        world.be_busy();
        note_rest();
        assert!(world.begins(&first));
        world.spend(&first, 300);
        assert!(!world.begins(&second));
    }

    #[test]
    fn busy_connections_of_a_bulk_thread_alternate() {
        let mut world = World::new();
        let [much, less, little] = [world.entry(900_000), world.entry(50_000), world.entry(0)];
        for entry in [&much, &less, &little] {
            world.spend(entry, 1_000);
            entry.limit_bulk_usage();
        }
        world.be_busy();
        assert!(![&less, &much, &little].iter().any(|entry| world.begins(entry)));
        world.expect_calls(&[&little, &much, &less]);
    }

    #[test]
    fn new_requests_come_before_unfinished_work() {
        let mut world = World::new();
        let [asks, takes, takes_much] = [world.entry(60_000), world.entry(10_000), world.entry(100_000)];
        let hog = world.entry(900_000);
        world.be_busy();
        assert!(!world.begins_behind(&takes, true) && !world.begins_behind(&takes_much, true));
        assert!(!world.begins(&asks) && !world.begins(&hog));
        world.expect_calls(&[&asks, &takes, &takes_much, &hog]);
    }

    #[test]
    fn a_lap_ends_when_its_time_is_used() {
        let mut world = World::new();
        let all: Vec<_> = (1..=CALLED_MAX as u64 + 4).map(|number| world.entry(number * 10_000)).collect();
        world.be_busy();
        assert!(!all.iter().any(|entry| world.begins(entry)));
        world.expect_calls(&all[..CALLED_MAX].iter().collect::<Vec<_>>());
        for entry in &all[..3] {
            assert!(world.begins(entry));
            world.spend(entry, 100);
        }
        assert!(!all.iter().any(|entry| world.begins(entry)), "connections called too late queue again");
        assert!(world.queue.begin_lap() && world.begins(&all[3]));
    }

    #[test]
    fn the_used_time_shrinks_while_a_connection_waits() {
        let mut world = World::new();
        let (before, since) = (world.entry(100_000), world.entry(0));
        world.now += 3 * HALF_LIFE;
        world.spend(&since, 20_000);
        let start = world.queue.start;
        let rank = |entry: &Entry| entry.usage.get().rank(start, false);
        assert!(rank(&before) < rank(&since), "an eighth of it is left");
        world.now += HALF_LIFE;
        world.spend(&before, 10_000);
        assert!(rank(&before) > rank(&since));
    }

    #[test]
    fn connections_that_are_always_ready_get_equal_time() {
        let mut world = World::new();
        let all = [world.entry(0), world.entry(300_000), Rc::new(Entry::new(world.now))];
        let mut turns = [0; 3];
        let mut woken: Vec<_> = all.iter().map(|entry| Rc::as_ptr(entry).addr()).collect();
        for _ in 0..60_000 {
            for address in std::mem::take(&mut woken) {
                let index =
                    all.iter().position(|entry| Rc::as_ptr(entry).addr() == address).expect("one of them");
                if world.begins(&all[index]) {
                    turns[index] += 1;
                    // Longer turns mean fewer of them.
                    world.spend(&all[index], if turns[index] % 2 == 0 { 300 } else { 100 });
                    woken.push(address);
                }
            }
            world.queue.begin_lap();
            woken.append(&mut world.called.lock().expect("one thread"));
        }
        let (least, most) = (turns.iter().min(), turns.iter().max());
        assert!(most.zip(least).is_some_and(|(most, least)| most * 9 < least * 10), "{turns:?}");
    }

    #[test]
    fn a_single_client_waits_for_one_lap_at_most() {
        let mut world = World::new();
        let entry = world.entry(0);
        let mut queued = 0;
        for _ in 0..1_000 {
            while !world.begins(&entry) {
                queued += 1;
                assert!(world.queue.begin_lap());
            }
            world.spend(&entry, 100);
        }
        assert!((1..=700).contains(&queued), "{queued}");
    }
}
