//! The producer ids that this broker assigns, from blocks that the controller allocates (Kafka:
//! `RPCProducerIdManager`).
//!
//! At most one AllocateProducerIds is in flight; requests that need an id wait for it.

use std::ops::Range;
use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_node_host::waiting::gather::{Gather, Wakes};

/// The unused ids of the newest block.
#[derive(Debug, Default)]
pub struct ProducerIds(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    ids: Range<i64>,
    is_allocating: bool,
    /// The block of the allocation in flight may be older than the last [`ProducerIds::discard`].
    is_outdated: bool,
    waiting: Vec<Arc<Gather>>,
}

/// Result of [`ProducerIds::next`].
pub enum Next<'a> {
    Id(i64),
    /// Another request allocates a block: call [`ProducerIds::next`] again when that has ended.
    Wait(Arc<Gather>),
    /// The caller must allocate a block.
    Allocate(Allocation<'a>),
}

/// An allocation in progress. Dropping it wakes the waiting requests, so that another one can allocate a block.
pub struct Allocation<'a>(&'a ProducerIds);

impl ProducerIds {
    pub fn next(&self) -> Next<'_> {
        let mut state = self.0.lock();
        if let Some(id) = state.ids.next() {
            return Next::Id(id);
        }
        if state.is_allocating {
            let gather = Gather::new(1);
            state.waiting.push(gather.clone());
            return Next::Wait(gather);
        }
        state.is_allocating = true;
        state.is_outdated = false;
        Next::Allocate(Allocation(self))
    }

    /// Gives up the ids that the controller has allocated so far, because restored partitions may know them.
    pub fn discard(&self) {
        let mut state = self.0.lock();
        state.ids = 0..0;
        state.is_outdated = true;
    }
}

impl Allocation<'_> {
    /// Stores the block that the controller has allocated, unless it was discarded meanwhile.
    pub fn complete(self, start: i64, len: i32) {
        let mut state = self.0.0.lock();
        if !state.is_outdated {
            state.ids = start..start + i64::from(len);
        }
    }
}

impl Drop for Allocation<'_> {
    fn drop(&mut self) {
        let mut wakes = Wakes::default();
        let mut state = self.0.0.lock();
        state.is_allocating = false;
        state.waiting.drain(..).for_each(|gather| gather.arrived(1, &mut wakes));
        drop(state);
        wakes.wake_all();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_id_is_returned_once_and_one_request_allocates() {
        let ids = ProducerIds::default();
        let Next::Allocate(allocation) = ids.next() else { panic!("there is no block yet") };
        let Next::Wait(waiting) = ids.next() else { panic!("another request allocates") };
        allocation.complete(1_000, 2);
        assert!(waiting.is_complete());
        let taken: Vec<i64> = std::iter::from_fn(|| match ids.next() {
            Next::Id(id) => Some(id),
            _ => None,
        })
        .collect();
        assert_eq!(taken, [1_000, 1_001]);
    }

    #[test]
    fn discarding_affects_the_current_block_and_the_one_in_flight() {
        let ids = ProducerIds::default();
        let allocate = || match ids.next() {
            Next::Allocate(allocation) => allocation,
            _ => panic!("no id is left"),
        };
        allocate().complete(0, 1_000);
        ids.discard();
        let in_flight = allocate();
        ids.discard();
        in_flight.complete(1_000, 1_000);
        allocate().complete(9_000, 1_000);
        assert!(matches!(ids.next(), Next::Id(9_000)));
    }

    #[test]
    fn another_request_allocates_after_a_dropped_allocation() {
        let ids = ProducerIds::default();
        let first = ids.next();
        assert!(matches!(ids.next(), Next::Wait(_)));
        drop(first);
        assert!(matches!(ids.next(), Next::Allocate(_)));
    }
}
