//! Locks of the standard library, which sleep at once when they must wait, without its poisoning:
//! [`owned`](crate::owned) handles panics.
//!
//! Locks of `parking_lot` call `sched_yield` first. On a busy machine, that gives the processor to another program,
//! even of low priority, for a time slice of up to 4 ms, although the lock is free after microseconds.

use core::num::NonZeroUsize;
use core::ops::{Deref, DerefMut};
use core::panic::Location;
use std::sync::{self, OnceLock, PoisonError, TryLockError};

pub use std::sync::RwLockReadGuard;

static OBSERVER: OnceLock<Box<dyn Observer>> = OnceLock::new();

/// Measures how long locks are held exclusively. It is called on the thread that holds the lock, and must not use the locks
/// of this module. A lock is identified by its address.
pub trait Observer: Send + Sync {
    /// Returns true if [`Observer::releasing`] is to be called.
    fn acquired(&self, lock: usize, caller: &'static Location<'static>) -> bool;

    fn releasing(&self, lock: usize);
}

/// Sets the observer of all locks of the process. Only the first call has an effect.
pub fn observe(observer: Box<dyn Observer>) {
    OBSERVER.get_or_init(|| observer);
}

/// The address of a held lock, if the observer measures it.
#[derive(Debug)]
struct Observed(Option<NonZeroUsize>);

impl Observed {
    #[cold]
    fn begin(lock: usize, caller: &'static Location<'static>) -> Observed {
        let is_measured = OBSERVER.get().is_some_and(|observer| observer.acquired(lock, caller));
        Observed(NonZeroUsize::new(lock).filter(|_| is_measured))
    }

    #[cold]
    fn end(lock: NonZeroUsize) {
        if let Some(observer) = OBSERVER.get() {
            observer.releasing(lock.get());
        }
    }
}

impl Drop for Observed {
    #[inline]
    fn drop(&mut self) {
        if let Some(lock) = self.0 {
            Observed::end(lock);
        }
    }
}

/// Releases the lock when it is dropped.
#[derive(Debug)]
pub struct Guard<G> {
    /// It is dropped first, because waking the next thread is not part of the time under the lock.
    _observed: Observed,
    state: G,
}

pub type MutexGuard<'a, T> = Guard<sync::MutexGuard<'a, T>>;
pub type RwLockWriteGuard<'a, T> = Guard<sync::RwLockWriteGuard<'a, T>>;

impl<G> Guard<G> {
    #[inline]
    #[track_caller]
    fn new<L>(lock: &L, state: G) -> Guard<G> {
        let observed = match OBSERVER.get() {
            Some(_) => Observed::begin(core::ptr::from_ref(lock).addr(), Location::caller()),
            None => Observed(None),
        };
        Guard { _observed: observed, state }
    }
}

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

/// One thread at a time.
#[derive(Debug, Default)]
pub struct Mutex<T>(sync::Mutex<T>);

impl<T> Mutex<T> {
    pub const fn new(state: T) -> Mutex<T> {
        Mutex(sync::Mutex::new(state))
    }

    /// Waits for its turn.
    #[track_caller]
    pub fn lock(&self) -> MutexGuard<'_, T> {
        Guard::new(self, self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// `None` while another has it.
    #[track_caller]
    pub fn try_lock(&self) -> Option<MutexGuard<'_, T>> {
        let state = match self.0.try_lock() {
            Ok(state) => state,
            Err(TryLockError::Poisoned(poisoned)) => poisoned.into_inner(),
            Err(TryLockError::WouldBlock) => return None,
        };
        Some(Guard::new(self, state))
    }

    pub fn into_inner(self) -> T {
        self.0.into_inner().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Many that read, or one that writes.
#[derive(Debug, Default)]
pub struct RwLock<T>(sync::RwLock<T>);

impl<T> RwLock<T> {
    pub const fn new(state: T) -> RwLock<T> {
        RwLock(sync::RwLock::new(state))
    }

    pub fn read(&self) -> RwLockReadGuard<'_, T> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits until it is alone.
    #[track_caller]
    pub fn write(&self) -> RwLockWriteGuard<'_, T> {
        Guard::new(self, self.0.write().unwrap_or_else(PoisonError::into_inner))
    }
}
