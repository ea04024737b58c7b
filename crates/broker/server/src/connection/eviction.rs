//! Closes connections when request or response memory is short, and idle ones when `max.connections` is reached. One task
//! for each network thread.
//!
//! | The pool is | Request memory: closes | Response memory: closes |
//! |---|---|---|
//! | short (connections wait) | connections with a stalled request | clients that have stopped reading |
//! | full | connections with requests that are not being answered | connections with unsent responses |
//!
//! Requests that wait for a disk or for replicas do not make the pool full: they only slow down the producers. A single
//! request may be larger than the pool, so the connection that has the turn, or is about to get it, is closed only if it
//! has stalled.
//!
//! Connections that hold the most bytes for the longest time are closed first, and only as many as necessary. Then
//! waiting connections continue as far as there is memory, small requests first.

use std::cmp::Reverse;
use std::rc::Rc;
use std::time::Duration;

use tokio::time::Instant;

use super::memory_use::{Arrived, MemoryUse, Want};
use super::read_limit::Arriving;
use super::receive::{FrameSize, LEAN_READ_BYTES};
use super::shared::Shared;
use crate::panics::in_owned_state;
use crate::scheduling::pool::{LimitScope, Pool, Pools, TurnOrder};

/// Interval of the checks for stalled connections while a connection waits for memory.
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Estimated number of bytes that a resumed connection receives before the next check of the pool.
const STEP_BYTES: usize = 256 * 1024;

/// One in this many idle connections is closed at a time.
const IDLE_PART: usize = 64;

/// Runs until the network thread stops.
pub async fn evict(shared: Rc<Shared>) {
    let mut seen = 0;
    // A thread may start at any time. Earlier reports are not about its connections.
    shared.pools.full_scope_after(&mut seen);
    loop {
        if !shared.pools.has_waiting() {
            shared.short.notify.notified().await;
        }
        loop {
            if let Some(scope) = shared.pools.full_scope_after(&mut seen) {
                in_owned_state(|| close_idle(&shared, &scope, Instant::now()));
            }
            if !shared.pools.has_waiting() {
                break;
            }
            let now = Instant::now();
            in_owned_state(|| relieve(&shared, now));
            let _ = tokio::time::timeout(LOOK_AGAIN, shared.short.notify.notified()).await;
            discount_delay(&shared, now, Instant::now());
        }
    }
}

/// A late check means that the network thread was blocked, by a disk or by other programs. That time does not count as a
/// stall.
fn discount_delay(shared: &Shared, looked: Instant, now: Instant) {
    let late = now.saturating_duration_since(looked).saturating_sub(LOOK_AGAIN);
    if late > Duration::ZERO {
        shared.memory_uses().iter().for_each(|one| one.discount(late, now));
    }
}

/// Closes some connections of `scope`, those that have been idle for longest.
fn close_idle(shared: &Shared, scope: &LimitScope, now: Instant) {
    let memory_uses = shared.memory_uses();
    let idle_min = 2 * shared.pools.stall_max;
    let idle = memory_uses.iter().filter_map(|one| Some((one.idle_in(scope, idle_min, now)?, one)));
    let mut idle: Vec<_> = idle.collect();
    idle.sort_by_key(|(time, _)| Reverse(*time));
    idle.iter().take(idle.len().div_ceil(IDLE_PART)).for_each(|(_, one)| one.evict());
}

fn relieve(shared: &Shared, now: Instant) {
    let memory_uses = shared.memory_uses();
    let pools = &*shared.pools;
    let weight = |one: &MemoryUse, is_full| {
        let weight = one.weight_of_requests(is_full, pools.stall_max, now);
        weight.filter(|_| !is_full || !may_exceed_pool(one, pools))
    };
    close_some(&memory_uses, pools, &pools.requests, pools.storing.get(), |one| one.held.get(), weight);
    close_stalled_turn_holder(&memory_uses, pools, now);
    let weight = |one: &MemoryUse, is_full| one.weight_of_responses(is_full, pools.stall_max, now);
    close_some(&memory_uses, pools, &pools.responses, 0, |one| one.unsent.get(), weight);
    resume_waiting(&memory_uses, shared);
}

/// Whether a connection has the turn, or is about to get it. One read can fill a small pool before that.
fn may_exceed_pool(one: &MemoryUse, pools: &Pools) -> bool {
    let awaits_turn = match one.wants.get() {
        Some(Want::Read(arriving)) => arriving.size != FrameSize::Small,
        Some(Want::Response) => false,
        // It asks for the turn with its next read, or is closed as stalled.
        None => one.arrived.get() == Arrived::Unfinished,
    };
    pools.has_turn(one.id) || (awaits_turn && pools.is_turn_free() && pools.allows_turn(one.held.get()))
}

/// Closes the connection that has the turn if it has stalled. Others wait for the turn even when memory is free.
fn close_stalled_turn_holder(memory_uses: &[Rc<MemoryUse>], pools: &Pools, now: Instant) {
    let has_turn = |one: &&Rc<MemoryUse>| pools.has_turn(one.id) && !one.is_closing.get();
    if let Some(one) = memory_uses.iter().find(has_turn)
        && one.weight_of_requests(false, pools.stall_max, now).is_some()
    {
        one.close();
        pools.count_closed();
    }
}

/// Closes connections in order of `weight` until the pool has room. `held`: the number of bytes that closing one frees.
/// `soon_free` bytes come free without closing any.
fn close_some(
    memory_uses: &[Rc<MemoryUse>],
    pools: &Pools,
    pool: &Pool,
    soon_free: usize,
    held: impl Fn(&MemoryUse) -> usize,
    weight: impl Fn(&MemoryUse, bool) -> Option<u128>,
) {
    let closing: usize = memory_uses.iter().filter(|one| one.is_closing.get()).map(|one| held(one)).sum();
    let mut used = pool.used().saturating_sub(closing);
    let is_full = used.saturating_sub(soon_free) >= pool.limit();
    // Closes stalled connections down to 6/16 of the limit, others only down to 15/16.
    for (others_too, target) in [(false, pool.sixteenths(6)), (true, pool.sixteenths(15) + soon_free)] {
        if used <= target || (others_too && !is_full) {
            continue;
        }
        let target =
            if others_too { used - own_share(used - target, used, memory_uses, &held) } else { target };
        let mut heavy: Vec<_> = memory_uses
            .iter()
            .filter(|one| !one.is_closing.get())
            .filter_map(|one| Some((weight(one, others_too)?, one)))
            .collect();
        heavy.sort_by_key(|(weight, _)| Reverse(*weight));
        for (_, one) in heavy {
            if used <= target {
                break;
            }
            used = used.saturating_sub(held(one));
            one.close();
            pools.count_closed();
        }
    }
}

/// The part of the `excess` that this thread has to free. All threads see the same excess at the same time.
fn own_share(
    excess: usize,
    used: usize,
    memory_uses: &[Rc<MemoryUse>],
    held: impl Fn(&MemoryUse) -> usize,
) -> usize {
    let own: usize = memory_uses.iter().filter(|one| !one.is_closing.get()).map(|one| held(one)).sum();
    let share = (excess as u128 * own.min(used) as u128).div_ceil(used as u128);
    share as usize
}

fn resume_waiting(memory_uses: &[Rc<MemoryUse>], shared: &Shared) {
    let pools = &*shared.pools;
    let mut used = pools.requests.used();
    let mut responses = pools.responses.used();
    let mut for_turn = Vec::new();
    let mut waiting: Vec<_> = memory_uses.iter().filter(|one| one.wants.get().is_some()).collect();
    // Large frames go by their waiting time. Otherwise older connections come first, so a flood of new ones cannot delay them.
    waiting.sort_by_cached_key(|one| match one.wants.get() {
        Some(Want::Read(arriving)) if arriving.size != FrameSize::Small => {
            (Reverse(arriving.limit(pools)), Some(one.last_read.get()), one.id)
        }
        _ => (Reverse(usize::MAX), None, one.id),
    });
    for one in waiting {
        let resumes = match one.wants.get() {
            Some(Want::Read(arriving)) if used < arriving.limit(pools) => {
                let step = if arriving.size == FrameSize::Small { LEAN_READ_BYTES } else { STEP_BYTES };
                used += step.min(pools.requests.sixteenths(1));
                true
            }
            Some(Want::Read(_)) if pools.has_turn(one.id) => pools.allows_turn(one.held.get()),
            Some(Want::Read(Arriving { size, .. })) => {
                if size != FrameSize::Small && pools.allows_turn(one.held.get()) {
                    let is_huge = size == FrameSize::Huge;
                    for_turn.push((TurnOrder { is_huge, last_read: one.last_read.get() }, &**one));
                }
                false
            }
            Some(Want::Response) if responses < pools.responses.limit() => {
                responses += STEP_BYTES.min(pools.responses.sixteenths(1));
                true
            }
            _ => false,
        };
        if resumes {
            one.wakeup.wake_connection();
        }
    }
    give_turn(for_turn, shared);
}

/// Gives the first of these connections the turn if it is free, and no other thread has an earlier one.
fn give_turn(waiting: Vec<(TurnOrder, &MemoryUse)>, shared: &Shared) {
    let pools = &shared.pools;
    let first = waiting.into_iter().min_by_key(|(order, one)| (*order, one.id));
    *shared.short.next_for_turn.lock() = first.map(|(order, _)| order);
    if let Some((order, one)) = first
        && pools.is_turn_free()
        && pools.is_next_for_turn(order)
        && pools.takes_turn(one.id)
    {
        one.wakeup.wake_connection();
        // The next check tells the other threads which connection is the first now.
        shared.short.notify.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use klamm_node::{ListenerRole, Principal};

    use super::*;
    use crate::connection::End;
    use crate::connection::wakeup::Wakeup;
    use crate::scheduling::pool::Account;

    const MIB: usize = 1024 * 1024;

    struct World {
        shared: Shared,
        start: Instant,
    }

    impl World {
        fn new() -> World {
            World { shared: Shared::new(Pools::new(16 * MIB, 16 * MIB, 1)), start: Instant::now() }
        }

        /// A connection with an unfinished request that holds `held` bytes.
        fn unfinished(&self, held: usize) -> Rc<MemoryUse> {
            let one = self.shared.enter(Wakeup::new(), None, self.start);
            one.arrived.set(Arrived::Unfinished);
            self.shared.hold(&one, held, 0);
            one
        }

        fn relieve_after(&self, ms: u64) {
            relieve(&self.shared, self.start + Duration::from_millis(ms));
        }
    }

    #[test]
    fn the_largest_stalled_requests_are_closed_first() {
        let world = World::new();
        let (small, large, moving) =
            (world.unfinished(3 * MIB), world.unfinished(4 * MIB), world.unfinished(5 * MIB));
        moving.note_read(MIB, false, world.start + Duration::from_millis(900));
        world.relieve_after(5_100);
        assert!(large.is_closing.get() && small.is_closing.get(), "down to 6/16 of the limit");
        assert!(!moving.is_closing.get());
        assert_eq!(world.shared.pools.metrics().closed, 2);
    }

    #[test]
    fn a_thread_frees_only_its_share_of_a_full_pool() {
        let heavy = World::new();
        let light = World { shared: Shared::new(heavy.shared.pools.clone()), start: heavy.start };
        heavy.unfinished(16 * MIB);
        let small = [4096; 10].map(|bytes| light.unfinished(bytes));
        light.relieve_after(10);
        assert_eq!(small.iter().filter(|one| one.is_closing.get()).count(), 1);
    }

    #[test]
    fn time_in_which_the_network_thread_was_blocked_is_no_stall() {
        let world = World::new();
        let all = [world.unfinished(7 * MIB), world.unfinished(7 * MIB)];
        let late = world.start + Duration::from_millis(1_000);
        discount_delay(&world.shared, world.start, late);
        world.relieve_after(5_900);
        assert!(all.iter().all(|one| !one.is_closing.get()));
        world.relieve_after(5_950);
        assert!(all[0].is_closing.get(), "stalled for 5 s without the delay");
    }

    #[test]
    fn producers_that_are_faster_than_the_disk_are_not_closed() {
        let world = World::new();
        for one in [world.unfinished(8 * MIB), world.unfinished(9 * MIB)] {
            world.shared.note_storing(&one, 4 * MIB);
            one.wants.set(Some(Want::Read(Arriving::LARGE)));
        }
        world.relieve_after(1_000);
        assert_eq!(world.shared.pools.metrics().closed, 0);
        world.relieve_after(10_000);
        assert!(
            world.shared.pools.metrics().closed > 0,
            "their requests have blocked all others for too long"
        );
    }

    #[test]
    fn a_new_producer_gets_the_turn_before_one_that_has_just_read() {
        let world = World::new();
        let [busy, new] = [world.unfinished(14 * MIB), world.unfinished(1)];
        busy.note_read(MIB, true, world.start + Duration::from_millis(5));
        busy.wants.set(Some(Want::Read(Arriving { size: FrameSize::Proven, has_begun: true })));
        new.wants.set(Some(Want::Read(Arriving::LARGE)));
        world.relieve_after(10);
        assert!(world.shared.pools.has_turn(new.id));
    }

    #[test]
    fn the_turn_goes_to_the_thread_whose_connection_has_waited_longest() {
        let early = World::new();
        let late = World {
            shared: Shared::new(early.shared.pools.clone()),
            start: early.start + Duration::from_millis(1),
        };
        let waiting = [&early, &late].map(|world| {
            let one = world.unfinished(7 * MIB);
            world.shared.want(&one, Want::Read(Arriving::LARGE));
            one
        });
        assert!(early.shared.pools.takes_turn(u64::MAX));
        early.relieve_after(10);
        early.shared.pools.leave_turn(u64::MAX);
        late.relieve_after(10);
        early.relieve_after(10);
        assert_eq!(waiting.map(|one| early.shared.pools.has_turn(one.id)), [true, false]);
    }

    #[test]
    fn a_frame_above_the_limit_continues_when_the_others_have_released_their_memory() {
        let world = World::new();
        let (huge, other) = (world.unfinished(17 * MIB), world.unfinished(2 * MIB));
        other.arrived.set(Arrived::Nothing);
        assert!(world.shared.pools.takes_turn(huge.id));
        huge.wants.set(Some(Want::Read(Arriving { size: FrameSize::Huge, has_begun: true })));
        world.relieve_after(10);
        assert!(!huge.wakeup.is_woken());
        world.shared.leave(&other);
        world.relieve_after(20);
        assert!(huge.wakeup.is_woken() && !huge.is_closing.get());
    }

    #[test]
    fn a_frame_that_fills_the_pool_alone_gets_the_turn() {
        let world = World::new();
        let huge = world.unfinished(17 * MIB);
        world.relieve_after(5);
        assert!(!huge.is_closing.get(), "it has not tried to read again");
        huge.wants.set(Some(Want::Read(Arriving { size: FrameSize::Huge, has_begun: true })));
        world.relieve_after(10);
        assert!(!huge.is_closing.get());
        assert!(world.shared.pools.has_turn(huge.id));
    }

    #[test]
    fn a_stalled_frame_that_fills_the_pool_alone_is_closed() {
        let world = World::new();
        let huge = world.unfinished(17 * MIB);
        world.relieve_after(5_100);
        assert!(huge.is_closing.get());
    }

    #[test]
    fn a_full_pool_closes_connections_except_the_one_with_the_turn() {
        let world = World::new();
        let all: Vec<_> = (0..16).map(|number| world.unfinished(MIB + number)).collect();
        assert!(world.shared.pools.takes_turn(all[15].id));
        all.iter().for_each(|one| one.wants.set(Some(Want::Read(Arriving::LARGE))));
        world.relieve_after(10);
        let closed: Vec<_> = all.iter().map(|one| one.is_closing.get()).collect();
        assert!(closed[14] && !closed[15], "{closed:?}");
        assert!(
            closed.iter().filter(|closed| **closed).count() <= 2,
            "only as many as necessary: {closed:?}"
        );
    }

    #[test]
    fn clients_that_stop_reading_are_closed_when_memory_is_short() {
        let world = World::new();
        let stalled = world.shared.enter(Wakeup::new(), None, world.start);
        let reading = world.shared.enter(Wakeup::new(), None, world.start);
        world.shared.hold(&stalled, 0, 8 * MIB);
        world.shared.hold(&reading, 0, 4 * MIB);
        reading.note_sent(world.start + Duration::from_millis(900));
        world.relieve_after(5_100);
        assert!(stalled.is_closing.get() && !reading.is_closing.get());
    }

    #[test]
    fn the_longest_idle_connections_of_a_full_listener_are_closed() {
        let (world, at) = (World::new(), |seconds| Duration::from_secs(seconds));
        let enter = |name: &str, role, began| {
            let ip = std::net::Ipv4Addr::LOCALHOST.into();
            let of = klamm_node::Connection::new(Principal::anonymous(), name.into(), role, ip);
            world.shared.enter(Wakeup::new(), Some(&Arc::new(of)), world.start + at(began))
        };
        let broker = ListenerRole::Broker;
        let controller = enter("C", ListenerRole::Controller, 0);
        let (other, asking) = (enter("B", broker, 0), enter("A", broker, 0));
        asking.is_answering.set(true);
        let idle: Vec<_> = (1..=100).map(|began| enter("A", broker, began)).collect();
        let closed = || idle.iter().take_while(|one| one.end().is_some()).count();
        let close = |listener: Option<&str>, now| {
            let scope = LimitScope { role: broker, listener: listener.map(Into::into) };
            close_idle(&world.shared, &scope, world.start + at(now));
        };
        close(Some("A"), 10);
        assert_eq!(closed(), 0, "none is idle for long enough");
        close(Some("A"), 30);
        assert_eq!(closed(), 1);
        close(Some("A"), 1_000);
        assert_eq!(closed(), 3, "one of 64, rounded up");
        assert!(other.end().is_none());
        close(None, 1_000);
        assert!(matches!(other.end(), Some(End::Evicted)));
        assert!(asking.end().is_none() && controller.end().is_none());
    }

    #[test]
    fn a_connection_that_ends_releases_its_memory() {
        let pools = Pools::new(16 * MIB, 16 * MIB, 1);
        let shared = Shared::new(pools.clone());
        let other = Account::of_requests(&pools);
        other.change(0, MIB);
        let one = shared.enter(Wakeup::new(), None, Instant::now());
        shared.hold(&one, 8 * MIB, 2 * MIB);
        one.wants.set(Some(Want::Response));
        pools.begin_waiting();
        shared.leave(&one);
        assert!(pools.requests.used() < 2 * MIB && pools.responses.used() < MIB);
        assert!(!pools.has_waiting());
    }
}
