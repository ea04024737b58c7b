//! Finds sessions by their key or their end, mostly without reading the store.
//!
//! Each commit of a growing session leaves a deleted key in the storage, and a scan must pass all of these. So a task remembers
//! the times of the sessions of recent keys, and a time before which no open session ends.

use std::ops::Bound;

use klamm_streams_task::application::Memo;
use klamm_streams_task::plan::{NodeId, StoreId};
use klamm_streams_task::store::{Place, Scan, Store};
use klamm_streams_task::{Context, Fault, Headers};

use super::keys::{Span, sessions_since};
use super::known_sessions::{Known, KnownSessions};

struct Remembered {
    sessions: KnownSessions,
    memo: Memo,
    /// No session whose final result is still to be emitted ends earlier.
    earliest_end: i64,
}

#[derive(Clone, Copy)]
pub struct SessionIndex {
    pub node: NodeId,
    pub store: StoreId,
    /// Whether the store has an entry for each session in the order of their ends.
    pub is_by_end: bool,
}

impl SessionIndex {
    /// Called when the task starts.
    pub fn open(self, context: &mut Context) {
        let sessions = KnownSessions::default();
        let memo = context.application().memo();
        *context.state(self.node) = Some(Box::new(Remembered { sessions, memo, earliest_end: 0 }));
    }

    fn remembered(self, context: &mut Context) -> &mut Remembered {
        let state = context.state(self.node).as_mut().and_then(|state| state.downcast_mut());
        state.expect("the operator sets its state before any record")
    }

    /// The sessions of a key that end at `from` or later, and start at `until` or earlier.
    pub fn find(self, context: &mut Context, key: &[u8], from: i64, until: i64) -> Result<Vec<Span>, Fault> {
        let sessions = &self.remembered(context).sessions;
        let earliest = match sessions.get(key) {
            Some(known) if known.from <= from => return Ok(known.select(from, until)),
            // Records of this key arrive out of order, so even earlier ones may follow.
            Some(_) => from.min(sessions.keep_from),
            None => from,
        };
        let [first, last] = sessions_since(key, earliest);
        let spans = self.scan(context, Scan::of((Bound::Included(&first), Bound::Included(&last))))?;
        let known = Known { from: earliest, spans };
        let found = known.select(from, until);
        let Remembered { sessions, memo, .. } = self.remembered(context);
        sessions.insert(key, known, memo.bytes_max());
        Ok(found)
    }

    fn scan(self, context: &mut Context, scan: Scan<'_>) -> Result<Vec<Span>, Fault> {
        let found =
            context.store(self.store).scan(Scan { with_expired: true, with_values: false, ..scan })?;
        Ok(found.iter().map(|found| Span::of(&found.key)).collect())
    }

    /// Notes that the sessions `old` of a key are gone, and that `new` exists. Those that end before `keep_from` may be forgotten.
    pub fn replace(
        self,
        context: &mut Context,
        key: &[u8],
        (old, new): (&[Span], Option<Written>),
        keep_from: i64,
    ) -> Result<(), Fault> {
        let Remembered { sessions, memo, earliest_end } = self.remembered(context);
        let span = new.map(|it| it.span);
        *earliest_end = span.map_or(i64::MAX, |span| span.end).min(*earliest_end);
        sessions.keep_from = keep_from;
        sessions.replace(key, (old, span), memo.bytes_max());
        if !self.is_by_end {
            return Ok(());
        }
        for gone in old.iter().filter(|old| Some(**old) != span) {
            let entry = gone.index_key(key);
            if !context.store(self.store).forget(&entry) {
                context.put(self.store, &entry, (None, 0), Headers::default())?;
            }
        }
        let Some(new) = new.filter(|new| !old.contains(&new.span)) else { return Ok(()) };
        let place = new.place(context.store(self.store), &new.span.index_key(key));
        context.set(self.store, place, (Some(Box::new(())), 0), Headers::default())
    }

    /// No session whose final result is still to be emitted ends before this time.
    pub fn earliest_end(self, context: &mut Context) -> i64 {
        self.remembered(context).earliest_end
    }

    /// Notes that the results of all sessions that end before `closing_time` were emitted.
    pub fn emitted_before(self, context: &mut Context, closing_time: i64) -> Result<(), Fault> {
        let first = Span { end: closing_time, start: 0 }.index_key(&[]);
        let next =
            self.scan(context, Scan { limit: 1, ..Scan::of((Bound::Included(&first), Bound::Unbounded)) })?;
        self.remembered(context).earliest_end = next.first().map_or(i64::MAX, |span| span.end);
        Ok(())
    }
}

/// The session that a record writes.
#[derive(Clone, Copy)]
pub struct Written {
    pub span: Span,
    /// The storage is known to lack it. If the next record extends it, the commit then need not look for it there.
    pub is_new: bool,
}

impl Written {
    /// The place of the session, or of its entry in the index.
    pub fn place(self, store: &mut Store, key: &[u8]) -> Place {
        if self.is_new { store.place_for_new(key) } else { store.place_for_writing(key) }
    }
}
