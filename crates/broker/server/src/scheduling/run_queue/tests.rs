//! The order of connections with scripted times.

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
        self.begins_for(entry, Wants::default())
    }

    fn begins_behind(&self, entry: &Rc<Entry>, is_behind: bool) -> bool {
        self.begins_for(entry, Wants { is_behind, has_responses: false })
    }

    fn begins_for(&self, entry: &Rc<Entry>, wants: Wants) -> bool {
        let waker = Waker::from(Arc::new(Caller(self.called.clone(), Rc::as_ptr(entry).addr())));
        self.queue.begin_turn(entry, wants, self.now, &Context::from_waker(&waker))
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
        // As in the first lap of a busy time.
        self.queue.lap.take();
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
    world.expect_calls(&[&little, &less, &much]);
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

#[test]
fn similar_connections_keep_their_order_and_responses_their_place() {
    let mut world = World::new();
    let [first, second, third] = [12_000, 10_000, 11_000].map(|micros| world.entry(micros));
    let for_responses = Wants { is_behind: false, has_responses: true };
    world.be_busy();
    assert!(![&first, &second, &third].iter().any(|entry| world.begins(entry)));
    world.expect_calls(&[&first, &second, &third]);
    for expected in [[&first, &second, &third], [&second, &third, &first]] {
        assert!([&first, &second, &third].iter().all(|entry| world.begins(entry)));
        assert!(!world.begins(&second) && !world.begins(&third) && !world.begins_for(&first, for_responses));
        world.expect_calls(&expected);
    }
}

#[test]
fn light_connections_cannot_keep_a_heavy_one_waiting() {
    let mut world = World::new();
    let (heavy, light) = (world.entry(900_000), world.entry(0));
    world.be_busy();
    assert!(!world.begins(&heavy) && !world.begins(&light));
    world.expect_calls(&[&light, &heavy]);
    assert!(world.begins(&light));
    world.spend(&light, 300);
    assert!(!world.begins(&heavy) && !world.begins(&light) && world.queue.begin_lap());
    assert_eq!(world.called.lock().expect("one thread")[0], Rc::as_ptr(&heavy).addr());
}
