//! An event that happens again and again, and a limit on concurrent work.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use klamm_base::owned::Mutex;

use super::gather::{Gather, Wakes};

/// Interrupts all that wait for it, and counts how often it was raised.
#[derive(Debug, Default)]
pub struct Signal(Mutex<(u64, Vec<Weak<Gather>>)>);

impl Signal {
    pub fn count(&self) -> u64 {
        self.0.lock().0
    }

    pub fn raise(&self, wakes: &mut Wakes) {
        let mut state = self.0.lock();
        state.0 += 1;
        state.1.drain(..).filter_map(|it| it.upgrade()).for_each(|gather| gather.interrupt(wakes));
    }

    /// The next [`Signal::raise`] interrupts `gather`. Returns the count before it.
    pub fn register(&self, gather: &Arc<Gather>) -> u64 {
        let mut state = self.0.lock();
        state.1.retain(|other| other.strong_count() > 0);
        state.1.push(Arc::downgrade(gather));
        state.0
    }
}

/// Admits a limited number of tasks at a time, in the order of their arrival. A task must not be dropped while it waits.
#[derive(Debug, Default)]
pub struct Permits(Mutex<Queue>);

#[derive(Debug, Default)]
struct Queue {
    used: usize,
    limit: usize,
    waiting: VecDeque<Arc<Gather>>,
}

/// Admits the next task when it is dropped.
pub struct Permit<'a>(&'a Permits);

impl Permits {
    /// `limit` applies from now on.
    pub async fn acquire(&self, limit: usize) -> Permit<'_> {
        let gather = Gather::new(1);
        self.admit(&|queue| {
            queue.limit = limit.max(1);
            queue.waiting.push_back(gather.clone());
        });
        gather.wait().await;
        Permit(self)
    }

    fn admit(&self, change: &dyn Fn(&mut Queue)) {
        let mut queue = self.0.lock();
        let mut wakes = Wakes::default();
        change(&mut queue);
        while queue.used < queue.limit
            && let Some(next) = queue.waiting.pop_front()
        {
            queue.used += 1;
            next.arrived(1, &mut wakes);
        }
        drop(queue);
        wakes.wake_all();
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        self.0.admit(&|queue| queue.used -= 1);
    }
}
