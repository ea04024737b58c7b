//! Locks that record whether a panic has interrupted a change of shared state.
//!
//! A panic in a request closes only its connection, provided that the thread held none of these locks: the state
//! behind them may be half changed, and others use it. The panic handler calls [`is_held`] on the panicking thread
//! before the locks are released.

use core::cell::Cell;
use core::ops::{Deref, DerefMut};

use crate::lock::{self, RwLockReadGuard};

thread_local! {
    static HELD: Cell<u32> = const { Cell::new(0) };
}

/// Whether this thread holds a lock that allows it to move owned state.
pub fn is_held() -> bool {
    HELD.get() > 0
}

/// Counts one lock of this thread.
#[derive(Debug)]
struct Hold;

impl Hold {
    #[inline]
    fn new() -> Hold {
        HELD.set(HELD.get() + 1);
        Hold
    }
}

impl Drop for Hold {
    #[inline]
    fn drop(&mut self) {
        HELD.set(HELD.get() - 1);
    }
}

/// State that one thread at a time may use.
#[derive(Debug, Default)]
pub struct Mutex<T>(lock::Mutex<T>);

impl<T> Mutex<T> {
    pub const fn new(state: T) -> Mutex<T> {
        Mutex(lock::Mutex::new(state))
    }

    /// Waits for its turn.
    #[track_caller]
    pub fn lock(&self) -> MutexGuard<'_, T> {
        Guard { state: self.0.lock(), _hold: Hold::new() }
    }

    /// `None` while another has it.
    #[track_caller]
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        Some(Guard { state: self.0.try_lock()?, _hold: Hold::new() })
    }

    pub fn into_inner(self) -> T {
        self.0.into_inner()
    }
}

/// State that many threads read and one at a time may move.
#[derive(Debug, Default)]
pub struct RwLock<T>(lock::RwLock<T>);

impl<T> RwLock<T> {
    pub const fn new(state: T) -> RwLock<T> {
        RwLock(lock::RwLock::new(state))
    }

    /// A reader moves nothing, and does not count as holding the state.
    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        self.0.read()
    }

    /// Waits until it is alone.
    #[track_caller]
    pub fn write(&self) -> WriteGuard<'_, T> {
        Guard { state: self.0.write(), _hold: Hold::new() }
    }
}

/// Gives the state back when dropped. It stays on its thread.
#[derive(Debug)]
pub struct Guard<G> {
    state: G,
    _hold: Hold,
}

pub type MutexGuard<'a, T> = Guard<lock::MutexGuard<'a, T>>;
pub type WriteGuard<'a, T> = Guard<lock::RwLockWriteGuard<'a, T>>;

impl<G: Deref> Deref for Guard<G> {
    type Target = G::Target;

    fn deref(&self) -> &G::Target {
        &self.state
    }
}

impl<G: DerefMut> DerefMut for Guard<G> {
    fn deref_mut(&mut self) -> &mut G::Target {
        &mut self.state
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::panic::{AssertUnwindSafe, catch_unwind};

    #[test]
    fn what_may_be_moved_is_held_and_what_is_read_is_not() {
        let (state, table) = (Mutex::new(1), RwLock::new(2));
        assert!(!is_held());
        let reader = table.read();
        assert!(!is_held());
        drop(reader);
        let (mut one, mut two) = (state.lock(), table.write());
        *one += *two;
        *two = 0;
        assert!(is_held() && state.try_lock().is_none());
        drop(one);
        assert!(is_held(), "the other one");
        drop(two);
        assert!(!is_held());
        assert_eq!((state.try_lock().map(|state| *state), *table.read()), (Some(3), 0));
        assert_eq!(state.into_inner(), 3);
    }

    #[test]
    fn another_thread_holds_for_itself() {
        let state = Mutex::new(());
        let held = state.lock();
        std::thread::scope(|scope| {
            scope.spawn(|| assert!(!is_held())).join().expect("it asks only");
        });
        drop(held);
    }

    #[test]
    fn nothing_is_held_behind_a_panic() {
        let state = Mutex::new(0);
        let moving = catch_unwind(AssertUnwindSafe(|| {
            let mut state = state.lock();
            *state = 1;
            panic!("planted");
        }));
        assert!(moving.is_err() && !is_held());
        assert_eq!(*state.lock(), 1, "half changed: is_held must be called before the locks are released");
    }
}
