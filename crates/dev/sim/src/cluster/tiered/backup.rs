//! Checks that the segments and the newest head of each partition together are its committed records, and that
//! each such state stays in the store for the window.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::Mono;
use klamm_remote::backup::log::{HEAD, Head};

use super::audit::Audit;
use super::committed::batches_of;
use crate::cluster::Cluster;
use crate::store::SimStore;

/// The window of the brokers, less the differences between their clocks.
const KEPT_MS: i64 = 120_000;

/// Also returns its chunks and its tail. Only the tiered topic has copies.
fn newest_head(store: &SimStore, partition: i32) -> Option<(Head, Vec<Bytes>)> {
    let ending = format!("/{partition}");
    store.objects.iter().rev().filter(|(key, _)| key.ends_with(HEAD)).find_map(|(key, object)| {
        let (folder, _) = key.rsplit_once('/').filter(|(folder, _)| folder.ends_with(&ending))?;
        let (head, tail) = Head::decode(object).expect("brokers write valid heads");
        let chunks = head.chunks.all.iter().map(|it| store.objects[&format!("{folder}/{}", it.name)].clone());
        let pieces = chunks
            .chain([tail])
            .map(|it| head.chunks.batches(it).expect("brokers write valid frames"))
            .collect();
        Some((head, pieces))
    })
}

/// Returns whether the heads also reach the ends of the logs.
pub fn check(audit: &Audit, store: &SimStore) -> bool {
    let mut is_complete = true;
    for (index, known) in (0..).zip(&audit.partitions) {
        let mut end = 0;
        if let Some((head, pieces)) = newest_head(store, index) {
            end = head.chunks.start;
            assert!(end <= audit.stored_end(store, index), "the segments end before {head:?}");
            for batch in pieces.iter().flat_map(batches_of) {
                assert!(known.committed.has(&batch), "{:?} of {head:?} is not committed", batch.0);
                assert!(batch.0.base_offset <= end, "{head:?} has a gap at {end}");
                end = end.max(batch.0.next_offset());
            }
            assert_eq!(end, head.end, "{head:?}");
        }
        is_complete &= end == known.committed.end();
    }
    is_complete
}

/// The objects of the states that [`check`] has accepted, each with its content and the last time at which it was needed.
#[derive(Default)]
pub struct Window(BTreeMap<String, (Bytes, Mono)>);

impl Window {
    /// Checks that no object of an earlier state is changed or gone, and adds the present state.
    pub fn check(&mut self, audit: &Audit, store: &SimStore, now: Mono) {
        self.0.retain(|_, (_, needed)| now < needed.plus_ms(KEPT_MS));
        for (key, (content, needed)) in &self.0 {
            assert!(store.objects.get(key) == Some(content), "a restore to {needed:?} lacks {key}");
        }
        let copies = store.objects.keys().filter(|key| key.contains("klamm-records/")).cloned();
        let present = audit.readable_keys().chain(copies);
        self.0.extend(present.filter_map(|key| Some((key.clone(), (store.objects.get(&key)?.clone(), now)))));
    }
}

impl Cluster {
    pub(super) fn wait_for_complete_backup(&mut self) {
        self.store.land_late_puts(self.now.mono);
        self.run_until(|cluster| cluster.store.is_idle());
        // A leader notices a late head of the last one only after a while.
        self.skip_grace_period();
        self.run_until(|cluster| cluster.audit.as_ref().is_some_and(|audit| check(audit, &cluster.store)));
    }
}
