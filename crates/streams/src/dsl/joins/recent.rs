//! The store of one side's recent records (Kafka: `KStreamJoinWindow`).
//!
//! | Key | Bytes |
//! |---|---|
//! | local | length u32, key, time i64, number i64 |
//! | logged | key, time i64, sequence i32 |
//!
//! Java's sequence begins again at each start, so only the number is unique: it is the offset in the changelog, or below it.

use std::any::Any;
use std::ops::{Bound, RangeInclusive};
use std::sync::Arc;

use klamm_streams_task::context::Dropped;
use klamm_streams_task::plan::{Layout, NodeId, Restored, StoreId, ValueCodec};
use klamm_streams_task::storage::KEY_BYTES_MAX;
use klamm_streams_task::store::{Found, Scan};
use klamm_streams_task::{Context, DataFault, Fault, Headers};

use super::window::JoinWindow;
use crate::graph::{Graph, NewStore};

#[derive(Clone, Copy)]
pub(super) struct Recent {
    pub store: StoreId,
    in_memory: bool,
}

impl Recent {
    pub fn add(
        graph: &Graph,
        node: NodeId,
        name: String,
        window: &JoinWindow,
        values: Arc<dyn ValueCodec>,
    ) -> Recent {
        let store = NewStore {
            layout: Arc::new(RecentLayout),
            retention_ms: Some(window.retention_ms()),
            is_compacted: false,
            ..NewStore::key_value(&name, window.in_memory)
        };
        Recent { store: graph.draft().add_store(node, store, values), in_memory: window.in_memory }
    }

    /// Returns false if the key is too long, and the record is skipped.
    pub fn check_key(self, context: &mut Context, key: &[u8]) -> Result<bool, Fault> {
        // The local key is built only if it can be too long.
        Ok(key.len() < KEY_BYTES_MAX / 2 || context.check_key(self.store, &local_key(key, 0, 0))?)
    }

    /// The earliest time that has not expired.
    fn horizon(self, context: &Context) -> i64 {
        let expiry = context.application().store(self.store).expiry;
        expiry.map_or(0, |expiry| expiry.horizon(context.mark(expiry.latest)).max(0))
    }

    /// The records of a key in the order of their times, and of their arrival.
    pub fn fetch(
        self,
        context: &mut Context,
        key: &[u8],
        times: RangeInclusive<i64>,
    ) -> Result<Vec<Found>, Fault> {
        let first = local_key(key, self.horizon(context).max(*times.start()), 0);
        let last = local_key(key, *times.end(), i64::MAX);
        let mut found =
            context.store(self.store).scan(Scan::of((Bound::Included(&first), Bound::Included(&last))))?;
        // A changelog with LogAppendTime has other timestamps.
        found.iter_mut().for_each(|found| found.timestamp_ms = RecentLayout.time(&found.key));
        Ok(found)
    }

    /// As in Java, a null value is logged but not stored, and lets records expire only in memory.
    pub fn append(
        self,
        context: &mut Context,
        key: &[u8],
        (value, time): (Option<Box<dyn Any>>, i64),
        headers: Headers,
    ) -> Result<(), Fault> {
        if let (true, Some(expiry)) = (self.in_memory, context.application().store(self.store).expiry) {
            context.raise_mark(expiry.latest, time);
        }
        if time < self.horizon(context) {
            // Later partners cannot find it.
            context.drop_record(Dropped::Late);
        }
        let number = context.store(self.store).next_sequence();
        context.put(self.store, &local_key(key, time, number), (value, time), headers)
    }
}

fn local_key(key: &[u8], time: i64, number: i64) -> Vec<u8> {
    [&(key.len() as u32).to_be_bytes()[..], key, &time.to_be_bytes(), &number.to_be_bytes()].concat()
}

/// The bytes before the last eight, and those as a number.
fn split_number(bytes: &[u8]) -> Option<(&[u8], i64)> {
    bytes.split_last_chunk().map(|(rest, number)| (rest, i64::from_be_bytes(*number)))
}

struct RecentLayout;

impl Layout for RecentLayout {
    fn name(&self) -> &'static str {
        "join-window"
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        let Some((key_and_time, number)) = local.get(4..).and_then(split_number) else { return false };
        out.extend_from_slice(key_and_time);
        out.extend(((number + 1) as i32 & i32::MAX).to_be_bytes());
        true
    }

    fn restore(&self, logged: &[u8], offset: i64, out: &mut Restored) -> Result<(), DataFault> {
        let parts = logged.split_last_chunk::<4>().and_then(|(rest, _)| split_number(rest));
        let (key, time) =
            parts.ok_or_else(|| DataFault::bad("its key is too short for the store of a join"))?;
        out.key = local_key(key, time, offset);
        Ok(())
    }

    fn time(&self, local: &[u8]) -> i64 {
        split_number(local).and_then(|(rest, _)| split_number(rest)).map_or(i64::MAX, |(_, time)| time)
    }

    fn is_appended(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restored(logged: &[u8], offset: i64) -> Option<Vec<u8>> {
        let mut out = Restored::default();
        RecentLayout.restore(logged, offset, &mut out).ok().map(|()| out.key)
    }

    #[test]
    fn equal_keys_from_two_runs_of_java_are_both_kept() {
        let logged = b"k\0\0\0\0\0\0\0\x07\0\0\0\x01";
        assert_eq!(restored(logged, 0), Some(local_key(b"k", 7, 0)));
        assert_eq!(restored(logged, 9), Some(local_key(b"k", 7, 9)));
        assert_eq!(restored(&logged[2..], 0), None);
    }
}
