//! Finds sessions by their key or their end, mostly without reading the store.
//!
//! Each commit of a growing session leaves a deleted key in the storage, and a scan must pass all of these. So a task remembers
//! the times of the sessions of recent keys, and a time before which no open session ends.

use std::ops::Bound;

use klamm_streams_task::application::Memo;
use klamm_streams_task::plan::{NodeId, StoreId};
use klamm_streams_task::store::{Place, Scan, Store};
use klamm_streams_task::{Context, Fault, Headers};

use super::keys::{Span, first_index_key, sessions_since};
use super::known_sessions::{KnownSessions, SessionsOfKey};

/// What a task keeps in memory, as the state of the node.
struct IndexState {
    sessions: KnownSessions,
    /// The share of the memory that `sessions` may use.
    memo: Memo,
    /// All sessions whose final result is still to be emitted end at this time or later.
    earliest_end: i64,
}

#[derive(Clone, Copy)]
pub struct SessionIndex {
    pub node: NodeId,
    pub store: StoreId,
    /// Whether the store has a second entry for each session, in the order of their ends. Only final results
    /// need these.
    pub has_entries_by_end: bool,
}

impl SessionIndex {
    /// Called when the task starts.
    pub fn open(self, context: &mut Context) {
        let sessions = KnownSessions::default();
        let memo = context.application().memo();
        *context.state(self.node) = Some(Box::new(IndexState { sessions, memo, earliest_end: 0 }));
    }

    fn state(self, context: &mut Context) -> &mut IndexState {
        let state = context.state(self.node).as_mut().and_then(|state| state.downcast_mut());
        state.expect("the operator sets its state before any record")
    }

    /// Returns the sessions of a key that end at `from` or later, and start at `until` or earlier. The store
    /// is read only if they are not known yet.
    pub fn find(self, context: &mut Context, key: &[u8], from: i64, until: i64) -> Result<Vec<Span>, Fault> {
        let sessions = &self.state(context).sessions;
        let earliest = match sessions.get(key) {
            Some(known) if known.from <= from => return Ok(known.select(from, until)),
            // Records of this key arrive out of order, so even earlier ones may follow.
            Some(_) => from.min(sessions.keep_from),
            None => from,
        };
        let [first, last] = sessions_since(key, earliest);
        let spans = self.scan(context, Scan::of((Bound::Included(&first), Bound::Included(&last))))?;
        let known = SessionsOfKey { from: earliest, spans };
        let found = known.select(from, until);
        let IndexState { sessions, memo, .. } = self.state(context);
        sessions.insert(key, known, memo.bytes_max());
        Ok(found)
    }

    /// Reads the times of the entries in a range, including those that have expired.
    fn scan(self, context: &mut Context, scan: Scan<'_>) -> Result<Vec<Span>, Fault> {
        let found =
            context.store(self.store).scan(Scan { with_expired: true, with_values: false, ..scan })?;
        Ok(found.iter().map(|found| Span::from_local_key(&found.key)).collect())
    }

    /// Notes that the sessions `old` of a key are gone, and that `new` exists. Those that end before `keep_from` may be forgotten.
    pub fn replace(
        self,
        context: &mut Context,
        key: &[u8],
        old: &[Span],
        new: Option<WrittenSession>,
        keep_from: i64,
    ) -> Result<(), Fault> {
        let IndexState { sessions, memo, earliest_end } = self.state(context);
        let new_span = new.map(|new| new.span);
        if let Some(span) = new_span {
            *earliest_end = span.end.min(*earliest_end);
        }
        sessions.keep_from = keep_from;
        sessions.replace(key, old, new_span, memo.bytes_max());
        if !self.has_entries_by_end {
            return Ok(());
        }
        for &old_span in old {
            if Some(old_span) == new_span {
                continue;
            }
            // An entry that exists only in the cache needs no deletion in the storage.
            let index_key = old_span.index_key(key);
            let is_forgotten = context.store(self.store).forget(&index_key);
            if !is_forgotten {
                context.put(self.store, &index_key, (None, 0), Headers::default())?;
            }
        }
        let Some(new) = new else { return Ok(()) };
        if old.contains(&new.span) {
            // The session has kept its times, and so its entry.
            return Ok(());
        }
        let place = new.place(context.store(self.store), &new.span.index_key(key));
        context.set(self.store, place, (Some(Box::new(())), 0), Headers::default())
    }

    /// No session whose final result is still to be emitted ends before this time.
    pub fn earliest_end(self, context: &mut Context) -> i64 {
        self.state(context).earliest_end
    }

    /// Notes that the results of all sessions that end before `closing_time` were emitted.
    pub fn note_emitted_before(self, context: &mut Context, closing_time: i64) -> Result<(), Fault> {
        let first = first_index_key(closing_time);
        let next =
            self.scan(context, Scan { limit: 1, ..Scan::of((Bound::Included(&first), Bound::Unbounded)) })?;
        self.state(context).earliest_end = next.first().map_or(i64::MAX, |span| span.end);
        Ok(())
    }
}

/// The session that a record writes.
#[derive(Clone, Copy)]
pub struct WrittenSession {
    pub span: Span,
    /// Whether the storage is known not to have this session. If the next record extends it, the commit then
    /// need not look for it there.
    pub is_new: bool,
}

impl WrittenSession {
    /// The place of the session, or of its entry in the index.
    pub fn place(self, store: &mut Store, key: &[u8]) -> Place {
        if self.is_new { store.place_for_new(key) } else { store.place_for_writing(key) }
    }
}
