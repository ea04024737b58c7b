//! Checks that the segments and the newest head of each partition together are its committed records.

use bytes::Bytes;
use klamm_remote::backup::log::{HEAD, Head};

use super::audit::Audit;
use super::committed::batches_of;
use crate::cluster::Cluster;
use crate::store::SimStore;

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

impl Cluster {
    pub(super) fn wait_for_complete_backup(&mut self) {
        self.store.land_late_puts(self.now.mono);
        self.run_until(|cluster| cluster.store.is_idle());
        // A leader notices a late head of the last one only after a while.
        self.skip_grace_period();
        self.run_until(|cluster| cluster.audit.as_ref().is_some_and(|audit| check(audit, &cluster.store)));
    }
}
