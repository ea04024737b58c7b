//! Which batches belong to aborted transactions, and which markers are still needed
//! (Kafka: `CleanedTransactionMetadata`).
//!
//! A marker stays until no record of its transaction is left, and then for `delete.retention.ms`, so that slow readers
//! see how the transaction ended.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_records::BatchView;

use crate::fault::LogFault;
use crate::format::transaction_index::AbortedTxn;
use crate::producer::marker::read_marker;
use crate::segment::Segment;

/// The transactions around the current batch. Batches must come in order.
#[derive(Debug)]
pub struct CleanedTransactions {
    /// Aborted ones that begin behind the current batch, the next one last.
    ahead: Vec<AbortedTxn>,
    /// Aborted ones that are open at the current batch, by producer id; true once a batch of it has come.
    aborted: BTreeMap<i64, (AbortedTxn, bool)>,
    /// Producers with an open transaction that is not aborted.
    committed: BTreeSet<i64>,
}

/// The aborted transactions of all segments.
pub fn all_aborted(segments: &[Arc<Segment>]) -> Result<Vec<AbortedTxn>, LogFault> {
    let mut all = Vec::new();
    for segment in segments {
        segment.with_aborted(|aborted| all.extend_from_slice(aborted))?;
    }
    Ok(all)
}

impl CleanedTransactions {
    /// Tracks the transactions of the batches from `first_offset` on. Transactions that end before it are left out: their
    /// markers are never read, so all later batches of their producers would count as aborted.
    pub fn new(aborted: &[AbortedTxn], first_offset: i64) -> CleanedTransactions {
        let mut ahead: Vec<_> =
            aborted.iter().filter(|txn| txn.last_offset >= first_offset).copied().collect();
        ahead.sort_by_cached_key(|txn| std::cmp::Reverse(txn.first_offset));
        CleanedTransactions { ahead, aborted: BTreeMap::new(), committed: BTreeSet::new() }
    }

    /// True when the batch can be discarded: a record batch of an aborted transaction, or the marker of a transaction
    /// without batches. An aborted transaction that still has batches is added to `kept`.
    pub fn on_batch(
        &mut self,
        batch: &BatchView<'_>,
        kept: Option<&mut Vec<AbortedTxn>>,
    ) -> Result<bool, LogFault> {
        let header = batch.header();
        while let Some(txn) = self.ahead.pop_if(|txn| txn.first_offset <= header.last_offset()) {
            self.aborted.entry(txn.producer_id).or_insert((txn, false));
        }
        if header.attributes.is_control() {
            return Ok(self.on_marker(batch, kept));
        }
        if !header.attributes.is_transactional() {
            return Ok(false);
        }
        if let Some((_, was_seen)) = self.aborted.get_mut(&header.producer_id) {
            *was_seen = true;
            return Ok(true);
        }
        self.committed.insert(header.producer_id);
        Ok(false)
    }

    fn on_marker(&mut self, batch: &BatchView<'_>, kept: Option<&mut Vec<AbortedTxn>>) -> bool {
        let producer_id = batch.header().producer_id;
        match read_marker(batch.bytes()) {
            // An empty batch: the marker was discarded before.
            Ok(None) => true,
            // Not the end of a transaction.
            Err(_) => false,
            Ok(Some(marker)) if marker.commit => !self.committed.remove(&producer_id),
            Ok(Some(_)) => match self.aborted.remove(&producer_id) {
                Some((txn, true)) => {
                    if let Some(kept) = kept {
                        kept.push(txn);
                    }
                    false
                }
                Some((_, false)) | None => true,
            },
        }
    }
}
