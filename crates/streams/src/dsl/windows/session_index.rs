//! Finds sessions by their key or their end, mostly without reading the store.
//!
//! Each record of a session leaves a deleted key behind, and a scan must pass all of these. So a task remembers the times of the
//! sessions of recent keys, and a time before which no open session ends.

use std::collections::HashMap;
use std::ops::Bound;

use klamm_streams_task::plan::{NodeId, StoreId};
use klamm_streams_task::store::Scan;
use klamm_streams_task::{Context, Fault, Headers};

use super::keys::{Span, sessions_since};

/// Estimated maximum number of bytes of remembered keys in a task. Then all are forgotten.
const REMEMBERED_BYTES_MAX: usize = 512 << 10;

/// Estimated number of bytes for a remembered key, besides the key itself.
const KEY_BYTES: usize = 128;

#[derive(Default)]
struct Remembered {
    keys: HashMap<Box<[u8]>, Known>,
    size: usize,
    /// No session whose final result is still to be emitted ends earlier.
    earliest_end: i64,
}

/// All sessions of a key that end at `from` or later, in their order.
struct Known {
    from: i64,
    spans: Vec<Span>,
}

#[derive(Clone, Copy)]
pub struct SessionIndex {
    pub node: NodeId,
    pub store: StoreId,
    /// Whether the store has an entry for each session in the order of their ends.
    pub is_by_end: bool,
}

impl SessionIndex {
    fn remembered(self, context: &mut Context) -> &mut Remembered {
        let state = context.state(self.node).get_or_insert_with(|| Box::new(Remembered::default()));
        state.downcast_mut().expect("a node's state keeps its type")
    }

    /// The sessions of a key that end at `from` or later, and start at `until` or earlier.
    pub fn find(self, context: &mut Context, key: &[u8], from: i64, until: i64) -> Result<Vec<Span>, Fault> {
        let select = |spans: &[Span]| -> Vec<Span> {
            let later = &spans[spans.partition_point(|span| span.end < from)..];
            later.iter().copied().filter(|span| span.start <= until).collect()
        };
        if let Some(known) = self.remembered(context).keys.get(key).filter(|known| known.from <= from) {
            return Ok(select(&known.spans));
        }
        let [first, last] = sessions_since(key, from);
        let scan = Scan { with_expired: true, ..Scan::of((Bound::Included(&first), Bound::Included(&last))) };
        let spans: Vec<Span> =
            context.store(self.store).scan(scan)?.iter().map(|it| Span::of(&it.key)).collect();
        let (found, remembered) = (select(&spans), self.remembered(context));
        if remembered.size > REMEMBERED_BYTES_MAX {
            remembered.keys.clear();
            remembered.size = 0;
        }
        remembered.size += KEY_BYTES + key.len() + size_of_val(&spans[..]);
        remembered.keys.insert(key.into(), Known { from, spans });
        Ok(found)
    }

    /// Notes that the sessions `old` of a key are gone, and that `new` exists. Those that end before `keep_from` are forgotten.
    pub fn replace(
        self,
        context: &mut Context,
        key: &[u8],
        (old, new): (&[Span], Option<Span>),
        keep_from: i64,
    ) -> Result<(), Fault> {
        let remembered = self.remembered(context);
        remembered.earliest_end = remembered.earliest_end.min(new.map_or(i64::MAX, |span| span.end));
        if let Some(Known { from, spans }) = remembered.keys.get_mut(key) {
            let capacity = spans.capacity();
            *from = keep_from.max(*from);
            spans.retain(|span| span.end >= *from && !old.contains(span));
            if let Some(new) = new {
                spans.insert(spans.partition_point(|span| *span < new), new);
            }
            remembered.size += (spans.capacity() - capacity) * size_of::<Span>();
        }
        if self.is_by_end {
            for span in old {
                context.put(self.store, &span.index_key(key), (None, 0), Headers::default())?;
            }
            if let Some(span) = new {
                context.put(self.store, &span.index_key(key), (Some(Box::new(())), 0), Headers::default())?;
            }
        }
        Ok(())
    }

    /// No session whose final result is still to be emitted ends before this time.
    pub fn earliest_end(self, context: &mut Context) -> i64 {
        self.remembered(context).earliest_end
    }

    /// Notes that the results of all sessions that end before `closing_time` were emitted.
    pub fn emitted_before(self, context: &mut Context, closing_time: i64) -> Result<(), Fault> {
        let first = Span { end: closing_time, start: 0 }.index_key(&[]);
        let scan =
            Scan { limit: 1, with_expired: true, ..Scan::of((Bound::Included(&first), Bound::Unbounded)) };
        let next = context.store(self.store).scan(scan)?.pop();
        self.remembered(context).earliest_end = next.map_or(i64::MAX, |found| Span::of(&found.key).end);
        Ok(())
    }
}
