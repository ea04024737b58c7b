//! Keeps the parts of consumers that have a turn from being evicted.

use klamm_base::Mono;

use super::turns::{Parts, Position, Progress};
use super::{Cache, Entry, Need, PartKey};

impl Cache {
    /// Notes all positions of one fetch, after they were read. Their turns then last even if the response had
    /// no room for them, and a consumer without any turn gets the next one.
    pub fn note_fetch(&mut self, positions: &[Position], now: Mono) {
        self.turns.note_fetch(positions, now);
        self.release();
    }

    /// Whether the consumer at this position is in the queue for a turn.
    pub(crate) fn is_waiting(&self, position: Position) -> bool {
        self.turns.is_waiting(position)
    }

    /// Asks for a turn with this much memory. Returns the parts that it holds; `None` if it must wait.
    pub(crate) fn ask_for_turn(&mut self, position: Position, bytes: usize, now: Mono) -> Option<Parts> {
        let parts = self.turns.ask(position, bytes, now);
        self.release();
        parts
    }

    /// Moves a consumer on, and replaces the parts that its turn holds.
    pub(crate) fn advance(&mut self, position: Position, progress: Progress, now: Mono) {
        for key in &progress.parts {
            let count = self.holds.entry(*key).or_default();
            *count += 1;
            if *count == 1 {
                self.rank(*key, Need::Held);
            }
        }
        let entries = progress.parts.iter().filter_map(|key| self.entries.get(key));
        let held: usize = entries.clone().map(|entry| entry.bytes).sum();
        let ahead: usize = entries.map(Entry::ahead_bytes).sum();
        self.turns.advance(position, progress, (held, held - ahead), now);
        self.release();
    }

    /// Gives up the turn at this position, or the place in the queue.
    pub(crate) fn leave(&mut self, position: Position) {
        self.turns.leave(position);
        self.release();
    }

    /// Whether a part is loading, or in memory and not used yet.
    pub(crate) fn is_unused(&self, key: PartKey) -> bool {
        self.entries.get(&key).is_some_and(|entry| entry.window.is_some())
    }

    /// Ends turns until a search has this much memory. It would otherwise evict its own parts for as long as
    /// consumers fill a cache of only a few blocks.
    pub(crate) fn make_room(&mut self, bytes: usize) {
        while self.held_bytes + bytes > self.bytes_max && self.turns.end_one() {
            self.release();
        }
    }

    /// Lets the parts be evicted that no turn holds any more.
    pub(super) fn release(&mut self) {
        for key in std::mem::take(&mut self.turns.released).into_iter().flatten() {
            let Some(count) = self.holds.get_mut(&key) else { continue };
            *count -= 1;
            if *count == 0 {
                self.holds.remove(&key);
                self.rank(key, Need::Wanted);
            }
        }
    }
}
