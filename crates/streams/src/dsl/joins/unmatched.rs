//! The store of records that wait for a partner, in a left or outer join (Kafka: `TimestampedKeyAndJoinSideSerializer`).
//!
//! | Key | Bytes |
//! |---|---|
//! | local | side u8, time i64, key |
//! | logged | time i64, side u8, key |
//!
//! The windows of the sides close at different times. With the side first, a scan passes no records of open windows.

use std::any::Any;
use std::ops::Bound;
use std::sync::Arc;

use klamm_streams_task::plan::{Layout, MarkId, NodeId, Restored, StoreId};
use klamm_streams_task::store::{Found, Scan};
use klamm_streams_task::{Context, DataFault, Fault, Headers};

use super::list::{List, Lists};
use super::window::{JoinWindow, Side};
use crate::data::codec::typed_box;
use crate::graph::{Graph, NewStore};

/// Length of the side and the time.
const PREFIX: usize = 9;

/// How far a scan looks for the next record. It passes the tombstones of matched records, and may have to do so again.
const LOOKAHEAD_MS: i64 = 1000;

/// Receives the records of a key and time whose window has closed.
pub(super) type Emit<'a> = dyn FnMut(&mut Context, &[u8], i64, List) -> Result<(), Fault> + 'a;

pub(super) struct Unmatched {
    pub store: StoreId,
    /// The largest time on both sides (Kafka: `TimeTracker`).
    pub time: MarkId,
    node: NodeId,
    window: JoinWindow,
}

impl Unmatched {
    pub fn add(
        graph: &Graph,
        node: NodeId,
        names: (&str, &str),
        window: JoinWindow,
        lists: Lists,
    ) -> Unmatched {
        let (join, store) = names;
        let store =
            NewStore { layout: Arc::new(UnmatchedLayout), ..NewStore::key_value(store, window.in_memory) };
        let mut draft = graph.draft();
        let store = draft.add_store(node, store, Arc::new(lists));
        // No store has a colon in its name. Windows have `:t`, and their store may have the name of the join.
        Unmatched { store, time: draft.add_mark(node, format!("klamm.{join}:j")), node, window }
    }

    /// No record of the side has an earlier time. A new task begins at 0, so it finds all that Java or a crash has left.
    fn earliest<'a>(&self, context: &'a mut Context, side: Side) -> &'a mut i64 {
        let state = context.state(self.node).get_or_insert_with(|| Box::new([0_i64; 2]));
        &mut state.downcast_mut::<[i64; 2]>().expect("only the join sets its state")[side as usize]
    }

    pub fn push(
        &self,
        context: &mut Context,
        (side, time, key): (Side, i64, &[u8]),
        value: Box<dyn Any>,
    ) -> Result<(), Fault> {
        let earliest = self.earliest(context, side);
        *earliest = time.min(*earliest);
        let store = context.store(self.store);
        let place = store.load(&local_key(side, time, key))?;
        let mut list: Box<List> = store.take(place).map(|(list, _)| typed_box(list)).unwrap_or_default();
        list.push((side, value));
        context.set(self.store, place, (Some(list), time), Headers::default())
    }

    /// Deletes the records of a key and time, which have found a partner with the time `partner_time`.
    pub fn remove(
        &self,
        context: &mut Context,
        (side, time, key): (Side, i64, &[u8]),
        partner_time: i64,
    ) -> Result<(), Fault> {
        if time < *self.earliest(context, side) {
            return Ok(());
        }
        let store = context.store(self.store);
        let place = store.load(&local_key(side, time, key))?;
        if store.value(place).is_none() {
            return Ok(());
        }
        context.set(self.store, place, (None, partner_time), Headers::default())
    }

    /// Emits and deletes the records whose windows have closed, in the order of their logged keys.
    pub fn close(&self, context: &mut Context, emit: &mut Emit<'_>) -> Result<(), Fault> {
        let time = context.mark(self.time);
        let mut right = self.closed(context, Side::Right, time)?.into_iter().peekable();
        let mut left = self.closed(context, Side::Left, time)?.into_iter().peekable();
        while let Some(found) = right
            .next_if(|right| left.peek().is_none_or(|left| time_of(right) <= time_of(left)))
            .or_else(|| left.next())
        {
            emit(context, &found.key[PREFIX..], time_of(&found), *typed_box(found.value))?;
            context.put(self.store, &found.key, (None, time), Headers::default())?;
        }
        Ok(())
    }

    fn closed(&self, context: &mut Context, side: Side, time: i64) -> Result<Vec<Found>, Fault> {
        let earliest = *self.earliest(context, side);
        let open = time.saturating_sub(self.window.hold_ms(side));
        if earliest >= open {
            return Ok(Vec::new());
        }
        let ahead = open.saturating_add(LOOKAHEAD_MS);
        let [first, middle, end] = [earliest, open, ahead].map(|time| local_key(side, time, &[]));
        let store = context.store(self.store);
        let open = Scan::of((Bound::Included(&middle), Bound::Excluded(&end)));
        let next = store.scan(Scan { limit: 1, with_values: false, ..open })?;
        let closed = store.scan(Scan::of((Bound::Included(&first), Bound::Excluded(&middle))))?;
        *self.earliest(context, side) = next.first().map_or(ahead, time_of);
        Ok(closed)
    }
}

fn local_key(side: Side, time: i64, key: &[u8]) -> Vec<u8> {
    [&[side as u8][..], &time.to_be_bytes(), key].concat()
}

fn time_of(found: &Found) -> i64 {
    found.key[1..].first_chunk().map_or(0, |time| i64::from_be_bytes(*time))
}

struct UnmatchedLayout;

impl Layout for UnmatchedLayout {
    fn name(&self) -> &'static str {
        "join-unmatched"
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        let start = out.len();
        out.extend_from_slice(local);
        out[start..start + PREFIX].rotate_left(1);
        true
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        if !matches!(logged.get(..PREFIX), Some([0..0x80, .., 0 | 1])) {
            return Err(DataFault::bad("its key is not that of an unmatched record of a join"));
        }
        out.key.extend_from_slice(logged);
        out.key[..PREFIX].rotate_right(1);
        Ok(())
    }
}
