//! A value that most requests read and that rarely changes.
//!
//! With one lock and one reference count, each read would fetch their cache lines from the core that has read last. So
//! threads use different locks and counts for the same value.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_base::owned::RwLock;

const SLOTS: usize = 16;

pub struct Current<T>([CacheLine<RwLock<Version<T>>>; SLOTS]);

/// The value at one time. Later changes do not affect it.
pub struct Version<T>(Arc<CacheLine<Arc<T>>>);

#[repr(align(64))]
struct CacheLine<T>(T);

impl<T> Current<T> {
    pub fn new(value: Arc<T>) -> Current<T> {
        Current(std::array::from_fn(|_| CacheLine(RwLock::new(value.clone().into()))))
    }

    pub fn get(&self) -> Version<T> {
        self.0[slot_of_thread()].0.read().clone()
    }

    pub fn set(&self, value: Arc<T>) {
        // The old value is freed after the locks, because that may take long.
        let _old = self.get();
        // All slots are locked first, so that no thread gets the old value after another one has got the new one.
        for mut slot in self.0.each_ref().map(|slot| slot.0.write()) {
            *slot = value.clone().into();
        }
    }
}

fn slot_of_thread() -> usize {
    static THREADS: AtomicUsize = AtomicUsize::new(0);
    thread_local!(static SLOT: usize = THREADS.fetch_add(1, Ordering::Relaxed) % SLOTS);
    SLOT.with(|slot| *slot)
}

impl<T> Version<T> {
    pub fn to_arc(&self) -> Arc<T> {
        self.0.0.clone()
    }
}

impl<T> From<Arc<T>> for Version<T> {
    fn from(value: Arc<T>) -> Version<T> {
        Version(Arc::new(CacheLine(value)))
    }
}

impl<T> Clone for Version<T> {
    fn clone(&self) -> Version<T> {
        Version(self.0.clone())
    }
}

impl<T> Deref for Version<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_slot_gets_the_new_value_and_gives_up_the_old_one() {
        let first = Arc::new(1);
        let current = Current::new(first.clone());
        let earlier = current.get();
        current.set(Arc::new(2));
        assert!(current.0.iter().all(|slot| **slot.0.read() == 2));
        assert_eq!(*earlier, 1);
        drop(earlier);
        assert_eq!(Arc::strong_count(&first), 1);
    }
}
