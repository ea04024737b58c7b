//! The producers of a log by their ids.

use super::entry::ProducerEntry;

/// A sorted list: many logs have one producer, and a node of a tree would be larger than its entry. New producers mostly have
/// the highest id, and the entries are boxed, so inserting moves little.
#[derive(Debug, Default)]
pub(super) struct Entries(Vec<(i64, Box<ProducerEntry>)>);

impl Entries {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = (i64, &ProducerEntry)> {
        self.0.iter().map(|(id, entry)| (*id, &**entry))
    }

    pub(super) fn get(&self, id: i64) -> Option<&ProducerEntry> {
        Some(&self.0[self.search(id).ok()?].1)
    }

    /// The entry of a producer; an empty one is added for a new producer.
    pub(super) fn entry(&mut self, id: i64) -> &mut ProducerEntry {
        let at = self.search(id).unwrap_or_else(|at| {
            if self.0.is_empty() {
                self.0.reserve_exact(1);
            }
            self.0.insert(at, (id, Box::new(ProducerEntry::empty())));
            at
        });
        &mut self.0[at].1
    }

    pub(super) fn retain(&mut self, mut keeps: impl FnMut(i64, &ProducerEntry) -> bool) {
        self.0.retain(|(id, entry)| keeps(*id, entry));
        self.0.shrink_to(2 * self.0.len());
    }

    fn search(&self, id: i64) -> Result<usize, usize> {
        self.0.binary_search_by_key(&id, |(id, _)| *id)
    }
}
