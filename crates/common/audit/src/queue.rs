//! The events that wait for the writer. Each kind has its own memory, so that a flood of one kind pushes out no other.

use crate::ocsf::{self, Entry};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Lane {
    /// Changes that were made, or may have been.
    Changes,
    /// Logins, and the use of topics.
    Visits,
    /// Whatever has failed or was denied.
    Refusals,
}

impl Lane {
    fn bytes_max(self) -> usize {
        match self {
            Lane::Changes => 16 << 20,
            Lane::Visits => 8 << 20,
            Lane::Refusals => 4 << 20,
        }
    }
}

#[derive(Default)]
pub struct Queue {
    entries: Vec<Entry>,
    /// By lane.
    bytes: [usize; 3],
    /// The losses that no entry reports yet.
    unreported: Option<Loss>,
    /// Number of lost events since the start, and the time of the last one.
    pub lost: Option<(u64, i64)>,
}

struct Loss {
    count: u64,
    changes: u64,
    since_ms: i64,
}

impl Queue {
    /// The time of the oldest entry.
    pub fn waits_since(&self) -> Option<i64> {
        self.entries.first().map(|entry| entry.time_ms)
    }

    /// Adds an entry that stands for `count` events, or counts them as lost.
    pub fn push(&mut self, lane: Lane, entry: Entry, count: u64) {
        let used = &mut self.bytes[lane as usize];
        let needed = size_of::<Entry>() + entry.members.capacity();
        if *used + needed <= lane.bytes_max() {
            *used += needed;
            return self.entries.push(entry);
        }
        let loss = self.unreported.get_or_insert(Loss { count: 0, changes: 0, since_ms: entry.time_ms });
        loss.count += count;
        loss.changes += u64::from(lane == Lane::Changes);
        self.lost = Some((self.lost.map_or(0, |(total, _)| total) + count, entry.time_ms));
    }

    /// Removes all entries. One more reports the losses since the last call.
    pub fn take(&mut self, now_ms: i64) -> Vec<Entry> {
        self.bytes = [0; 3];
        let mut entries = std::mem::take(&mut self.entries);
        if let Some(Loss { count, changes, since_ms }) = self.unreported.take() {
            entries.push(Entry { time_ms: now_ms, ..ocsf::lost(count, changes, since_ms) });
        }
        entries
    }
}
