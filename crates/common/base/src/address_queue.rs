//! A queue in which client addresses take turns.

use core::net::IpAddr;
use std::collections::{HashMap, VecDeque};

/// Returns one item of each address in turn, so that many items of one address delay those of another by one item.
/// Items of the same address keep their order.
#[derive(Debug)]
pub struct AddressQueue<T> {
    /// Each address that has items, once.
    addresses: VecDeque<IpAddr>,
    items: HashMap<IpAddr, VecDeque<T>>,
}

impl<T> Default for AddressQueue<T> {
    fn default() -> Self {
        AddressQueue { addresses: VecDeque::new(), items: HashMap::new() }
    }
}

impl<T> AddressQueue<T> {
    pub fn push(&mut self, address: IpAddr, item: T) {
        let items = self.items.entry(address).or_default();
        if items.is_empty() {
            self.addresses.push_back(address);
        }
        items.push_back(item);
    }

    /// The first item of the next address.
    pub fn pop(&mut self) -> Option<T> {
        let address = self.addresses.pop_front()?;
        let items = self.items.get_mut(&address)?;
        let item = items.pop_front();
        if items.is_empty() {
            self.items.remove(&address);
        } else {
            self.addresses.push_back(address);
        }
        item
    }

    pub fn is_empty(&self) -> bool {
        self.addresses.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_take_turns() {
        let mut queue = AddressQueue::default();
        for (item, host) in [(1, 1), (2, 1), (3, 1), (4, 2), (5, 2), (6, 3)] {
            queue.push(IpAddr::from([10, 0, 0, host]), item);
        }
        let order: Vec<_> = core::iter::from_fn(|| queue.pop()).collect();
        assert_eq!(order, [1, 4, 6, 2, 5, 3]);
        assert!(queue.is_empty() && queue.items.is_empty());
    }
}
