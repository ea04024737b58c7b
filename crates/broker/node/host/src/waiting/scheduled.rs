//! State behind a lock that has something to do at a certain time, which can be read without the lock.

use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::Mono;
use klamm_base::owned::{Mutex, MutexGuard};

pub trait HasDeadline {
    /// [`Mono::NEVER`] if there is nothing to do.
    fn next_due(&self) -> Mono;
}

/// State behind a lock, with a deadline that can be read without the lock.
pub struct Scheduled<T> {
    state: Mutex<T>,
    /// The deadline of the state, in microseconds.
    next_due: AtomicU64,
}

impl<T: HasDeadline + Default> Default for Scheduled<T> {
    fn default() -> Scheduled<T> {
        let state = T::default();
        let next_due = AtomicU64::new(state.next_due().0);
        Scheduled { state: Mutex::new(state), next_due }
    }
}

impl<T: HasDeadline> Scheduled<T> {
    /// When the state had something to do as of the last change. One atomic read.
    pub fn next_due(&self) -> Mono {
        Mono(self.next_due.load(Ordering::Acquire))
    }

    pub fn lock(&self) -> Guard<'_, T> {
        Guard { state: self.state.lock(), next_due: &self.next_due }
    }
}

/// Publishes the next deadline before it releases the lock.
pub struct Guard<'a, T: HasDeadline> {
    state: MutexGuard<'a, T>,
    next_due: &'a AtomicU64,
}

impl<T: HasDeadline> Deref for Guard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.state
    }
}

impl<T: HasDeadline> DerefMut for Guard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.state
    }
}

impl<T: HasDeadline> Drop for Guard<'_, T> {
    fn drop(&mut self) {
        self.next_due.store(self.state.next_due().0, Ordering::Release);
    }
}
