//! Which consumers may load remote records, when the cache is too small for all of them.
//!
//! A *cursor* is the position of a consumer in a partition. Only one with a *turn* loads blocks, and the cache
//! holds them until they are consumed. A turn reserves all that its reads need at the same time: a batch may
//! span blocks, so readers that got one block each would wait for each other.
//!
//! ```text
//! from      on                                                        to
//! -         a read                                                    Waiting
//! Waiting   it is at the head of the queue, and its memory is free    Turn
//! Turn      others wait, and it has delivered much more than it holds Waiting
//! Turn      it is idle, or a consumer without any turn needs it       -
//! any       a fault, the end of the remote records, or no use         -
//! ```
//! Each consumer has one *main* cursor. These precede all others in the queue, so that a consumer of one
//! partition does not wait for a thousand partitions of another.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{Mono, TopicIdPartition, Uuid};

use crate::objects::load::Part;

/// Time without a fetch after which a turn is idle. With a full queue, librdkafka pauses for a second.
const IDLE_MS: i64 = 2_000;
/// Time after which a consumer without a turn takes one from a consumer with several.
const PATIENCE_MS: i64 = 1_000;
/// Time after which even the only turn of a consumer may be taken.
const MAIN_TURN_MS: i64 = 10_000;
/// The interval at which a waiting fetch reads again.
const POLL_MS: i64 = 50;
/// A turn is passed on when it has delivered this many times what it holds, which may be loaded again.
const DELIVERED_PER_HELD: usize = 10;
/// Maximum number of turns. Each refused read looks at all of them.
const TURNS_MAX: usize = 256;
/// Maximum number of cursors. Further readers wait without a place in the queue.
const CURSORS_MAX: usize = 1 << 16;

/// A partition, and an offset at which a consumer reads it.
pub type Position = (TopicIdPartition, i64);
/// Parts, each with the id of its segment.
pub(crate) type Parts = BTreeSet<(Uuid, Part)>;

#[derive(Debug, Default)]
pub(super) struct Turns {
    /// By the position of the next read.
    cursors: BTreeMap<Position, Cursor>,
    /// The cursors with a turn, and the others by [`Cursor::place`].
    active: BTreeSet<Position>,
    queue: BTreeMap<(bool, u64), Position>,
    /// Number of places in the queue that were given out.
    tickets: u64,
    /// Memory that the turns have reserved.
    bytes: usize,
    pub cache_bytes: usize,
    /// A clock that runs only while reads are refused. By real time, slow consumers would all seem idle, and
    /// take each other's turns although none of them lacks records.
    demand: Mono,
    refused_at: Mono,
    /// The parts of ended turns, which the cache has yet to release.
    pub released: Vec<Parts>,
}

#[derive(Debug, Default)]
struct Cursor {
    /// The offset of the last read. A consumer may repeat that read, or use only some of its records.
    last_offset: i64,
    has_turn: bool,
    is_main: bool,
    /// Whether other cursors of its consumer wait.
    has_waiting_siblings: bool,
    ticket: u64,
    /// When it got its turn or its ticket.
    since: Mono,
    /// When a fetch last named it, by real time and by [`Turns::demand`].
    seen_at: Mono,
    seen_at_demand: Mono,
    /// Memory that its turn reserves.
    bytes: usize,
    /// Bytes that it has read in this turn.
    delivered: usize,
    parts: Parts,
}

/// What an attempt to read has achieved.
pub(crate) struct Progress {
    pub next_offset: i64,
    pub delivered: usize,
    /// The parts that the following reads need.
    pub parts: Parts,
}

impl Cursor {
    fn place(&self) -> (bool, u64) {
        (!self.is_main, self.ticket)
    }
}

impl Turns {
    /// Whether a consumer has waited for a turn recently.
    pub fn is_contended(&self, now: Mono) -> bool {
        !self.queue.is_empty() && now.ms_since(self.refused_at) < IDLE_MS
    }

    pub fn is_waiting(&self, position: Position) -> bool {
        self.find(position).is_some_and(|key| !self.active.contains(&key))
    }

    /// Asks for a turn with at least this much memory. Returns the parts that it holds; `None` if it must wait.
    pub fn ask(&mut self, position: Position, bytes: usize, now: Mono) -> Option<Parts> {
        let key = self.find(position).unwrap_or(position);
        let mut cursor = match self.take(key) {
            Some(cursor) => cursor,
            None if self.cursors.len() >= CURSORS_MAX => return None,
            None => {
                let mut cursor = Cursor { last_offset: position.1, is_main: true, ..Cursor::default() };
                self.line_up(&mut cursor, now);
                cursor
            }
        };
        // The next segment may need more memory than the turn was given.
        if cursor.has_turn && bytes > cursor.bytes && !self.has_room(bytes) {
            self.line_up(&mut cursor, now);
        }
        cursor.bytes = cursor.bytes.max(bytes);
        cursor.seen_at = now;
        cursor.seen_at_demand = self.demand;
        self.put(key, cursor);
        loop {
            self.admit(now);
            let cursor = &self.cursors[&key];
            if cursor.has_turn {
                return Some(cursor.parts.clone());
            }
            let Some(other) = self.turn_to_end(cursor, now) else { break };
            self.remove(other);
        }
        self.demand.0 += now.min(self.refused_at.plus_ms(POLL_MS)).micros_since(self.refused_at);
        self.refused_at = self.refused_at.max(now);
        None
    }

    /// Moves a cursor after a read. Its parts have `held` bytes, of which `needed` were not read ahead.
    pub fn advance(
        &mut self,
        position: Position,
        progress: Progress,
        (held, needed): (usize, usize),
        now: Mono,
    ) {
        let Progress { next_offset, delivered, mut parts } = progress;
        if let Some(mut cursor) = self.find(position).and_then(|key| self.take(key)) {
            cursor.last_offset = position.1;
            if cursor.has_turn {
                std::mem::swap(&mut cursor.parts, &mut parts);
                cursor.delivered = cursor.delivered.saturating_add(delivered);
                // Large batches need more than was reserved for them.
                cursor.bytes = cursor.bytes.max(needed);
                let is_overbooked = self.bytes + cursor.bytes > self.cache_bytes;
                let is_due = !self.queue.is_empty() && cursor.delivered / DELIVERED_PER_HELD >= held;
                if delivered > 0 && (is_due || is_overbooked) {
                    self.line_up(&mut cursor, now);
                }
            }
            // Consumers that meet at an offset share a cursor.
            let key = (position.0, next_offset);
            if self.active.contains(&key) && !cursor.has_turn {
                self.released.push(parts);
                return;
            }
            self.remove(key);
            self.put(key, cursor);
        }
        self.released.push(parts);
    }

    /// Notes that one consumer wants all these positions, and chooses its main cursor.
    pub fn note_fetch(&mut self, positions: &[Position], now: Mono) {
        let keys: Vec<Position> = positions.iter().filter_map(|position| self.find(*position)).collect();
        let waiting = keys.iter().filter(|key| !self.active.contains(key)).count();
        let main =
            keys.iter().copied().min_by_key(|key| (!self.active.contains(key), self.cursors[key].place()));
        for key in keys {
            let Some(cursor) = self.cursors.get_mut(&key) else { continue };
            cursor.seen_at = now;
            cursor.seen_at_demand = self.demand;
            cursor.has_waiting_siblings = waiting > usize::from(!cursor.has_turn);
            let is_main = main == Some(key);
            if cursor.is_main != is_main
                && let Some(mut cursor) = self.take(key)
            {
                // With its old ticket, it would overtake consumers that have had no turn for longer.
                if is_main && !cursor.has_turn {
                    self.line_up(&mut cursor, now);
                }
                self.put(key, Cursor { is_main, ..cursor });
            }
        }
    }

    pub fn leave(&mut self, position: Position) {
        if let Some(key) = self.find(position) {
            self.remove(key);
        }
    }

    /// Ends the turn that was used least recently; false if there is none.
    pub fn end_one(&mut self) -> bool {
        let oldest = self.active.iter().copied().min_by_key(|key| self.cursors[key].seen_at);
        oldest.inspect(|key| self.remove(*key)).is_some()
    }

    /// Forgets the cursors that no fetch has named for this long.
    pub fn expire(&mut self, unused_ms: i64, now: Mono) {
        let unused = self.cursors.iter().filter(|(_, cursor)| now.ms_since(cursor.seen_at) >= unused_ms);
        for key in unused.map(|(key, _)| *key).collect::<Vec<_>>() {
            self.remove(key);
        }
    }

    /// The turn that must give way to a waiting cursor, if any.
    fn turn_to_end(&self, waiting: &Cursor, now: Mono) -> Option<Position> {
        let starved_ms = if waiting.is_main { now.ms_since(waiting.since) } else { 0 };
        let gives_way = |turn: &Cursor| {
            let idle_ms_max = if turn.is_main { MAIN_TURN_MS } else { IDLE_MS };
            let is_abandoned = self.demand.ms_since(turn.seen_at_demand) >= idle_ms_max;
            let is_idle = now.ms_since(turn.seen_at) >= IDLE_MS;
            // However slow the store is, the only turn of a consumer lasts until it has got records.
            let is_spare = !turn.is_main || (turn.delivered > 0 && now.ms_since(turn.since) >= MAIN_TURN_MS);
            // Every new cursor is a main one until its fetch is noted, so its first attempt does not count.
            is_abandoned || (is_idle && starved_ms >= POLL_MS) || (is_spare && starved_ms >= PATIENCE_MS)
        };
        let turns = self.active.iter().map(|key| (*key, &self.cursors[key]));
        let found =
            turns.filter(|(_, turn)| gives_way(turn)).min_by_key(|(_, turn)| (turn.is_main, turn.seen_at));
        found.map(|(key, _)| key)
    }

    /// A quarter of the cache remains for reading ahead and for searches. One turn is always allowed.
    fn has_room(&self, bytes: usize) -> bool {
        self.active.is_empty()
            || (self.active.len() < TURNS_MAX && self.bytes + bytes <= self.cache_bytes / 4 * 3)
    }

    /// Gives turns to the head of the queue. That of a consumer that has gone away is idle from the start.
    fn admit(&mut self, now: Mono) {
        while let Some((_, &key)) = self.queue.first_key_value()
            && self.has_room(self.cursors[&key].bytes)
            && let Some(cursor) = self.take(key)
        {
            self.put(key, Cursor { has_turn: true, since: now, delivered: 0, ..cursor });
        }
    }

    /// Sends a cursor that was taken out to the end of the queue.
    fn line_up(&mut self, cursor: &mut Cursor, now: Mono) {
        self.tickets += 1;
        cursor.ticket = self.tickets;
        cursor.since = now;
        cursor.has_turn = false;
        cursor.is_main &= !cursor.has_waiting_siblings;
        self.released.push(std::mem::take(&mut cursor.parts));
    }

    /// The key of the cursor that a read at this position continues.
    fn find(&self, (partition, offset): Position) -> Option<Position> {
        let (key, cursor) = self.cursors.range((partition, offset)..).next()?;
        (key.0 == partition && cursor.last_offset <= offset).then_some(*key)
    }

    fn remove(&mut self, key: Position) {
        if let Some(cursor) = self.take(key) {
            self.released.push(cursor.parts);
        }
    }

    fn take(&mut self, key: Position) -> Option<Cursor> {
        let cursor = self.cursors.remove(&key)?;
        if self.active.remove(&key) {
            self.bytes -= cursor.bytes;
        } else {
            self.queue.remove(&cursor.place());
        }
        Some(cursor)
    }

    fn put(&mut self, key: Position, cursor: Cursor) {
        if cursor.has_turn {
            self.active.insert(key);
            self.bytes += cursor.bytes;
        } else {
            self.queue.insert(cursor.place(), key);
        }
        self.cursors.insert(key, cursor);
    }
}
