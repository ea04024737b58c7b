//! The outcomes of transactions when a later segment is missing or cannot be read.
//!
//! Usually a transaction counts as committed because no later transaction index has it. If one of these is
//! lost, it counts as committed only if its marker is among the batches, or if it has ended within segments
//! whose indexes were all read. A producer snapshot or the last stable offset of an abort shows that end.
//!
//! ```text
//! from             on                                        to
//! Open             its marker among the batches              Committed, Aborted
//! Open             a gap, or an index that cannot be read    Doubtful
//! Doubtful         a snapshot in which it is still open      Open
//! Open, Doubtful   its entry in a transaction index          Aborted
//! Open             it has ended                              Committed
//! Doubtful         it has ended                              Unknown
//! ```

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_log::AbortedTransaction;
use klamm_log::format::producer_snapshot;
use klamm_log::format::transaction_index::{self, AbortedTxn};
use klamm_records::{AnyBatch, ControlRecordType, Limits, Scratch};

use super::{Batches, ReadFault, Reader, RemoteRead, SEARCH_QUARTERS, Share};
use crate::history::Extent;
use crate::objects::IndexKind;

/// What is known about the transactions that have records in some batches.
struct Outcomes {
    /// By producer id.
    undecided: BTreeMap<i64, Undecided>,
    aborted: Vec<AbortedTransaction>,
    /// The first offset of a transaction whose outcome cannot be known, or else the end of the batches.
    end: i64,
}

struct Undecided {
    /// The offset of its first batch among those that were read.
    offset: i64,
    /// Whether its marker may be in a segment whose aborts are unknown.
    is_doubtful: bool,
}

impl Reader<'_> {
    /// Adds the aborted transactions, and cuts the batches off at the first one whose outcome is unknown.
    pub(super) fn with_outcomes(&mut self, mut batches: Batches) -> Result<RemoteRead, ReadFault> {
        let mut aborted = Vec::new();
        let fault = match self.aborted(batches.offsets.clone(), &mut aborted) {
            Ok(local_markers_from) => return Ok(RemoteRead { batches, aborted, local_markers_from }),
            Err(ReadFault::Pending) => return Err(ReadFault::Pending),
            Err(fault) => fault,
        };
        let mut outcomes = Outcomes::of(&batches);
        let local_markers_from = self.follow(&mut outcomes, batches.offsets.end)?;
        let Outcomes { mut aborted, end, .. } = outcomes;
        cut_off(&mut batches, end);
        if batches.pieces.is_empty() {
            return Err(fault);
        }
        aborted.retain(|transaction| transaction.first_offset < end);
        Ok(RemoteRead { batches, aborted, local_markers_from })
    }

    /// Follows the undecided transactions from `offset` on. Returns the offset from which local markers decide
    /// the remaining ones, if there are any.
    fn follow(&mut self, outcomes: &mut Outcomes, mut offset: i64) -> Result<Option<i64>, ReadFault> {
        let mut share = self.share(SEARCH_QUARTERS);
        for extent in self.history.extents(self.segments, offset) {
            if outcomes.is_decided() || extent.offsets.start >= self.local_start {
                break;
            }
            if extent.offsets.start > offset {
                outcomes.doubt();
            }
            offset = extent.offsets.end;
            if !extent.segment.has_no_aborts {
                match self.intact_index(&extent, IndexKind::Transactions, &mut share)? {
                    Some(index) => outcomes.apply_aborts(&index, &extent),
                    None => outcomes.doubt(),
                }
            }
            // The snapshot describes the end of the segment, which may belong to another history.
            if !outcomes.is_decided()
                && offset == extent.segment.end
                && let Some(snapshot) = self.intact_index(&extent, IndexKind::Producers, &mut share)?
            {
                outcomes.apply_snapshot(&snapshot);
            }
        }
        if offset < self.local_start {
            outcomes.doubt();
        }
        outcomes.close(|_, transaction| transaction.is_doubtful);
        Ok((!outcomes.is_decided()).then_some(offset))
    }

    /// `None` if the index cannot be read.
    fn intact_index(
        &mut self,
        extent: &Extent<'_>,
        kind: IndexKind,
        share: &mut Share,
    ) -> Result<Option<Bytes>, ReadFault> {
        match self.index(extent.segment, kind, share) {
            Err(ReadFault::Pending) => Err(ReadFault::Pending),
            result => Ok(result.ok()),
        }
    }
}

impl Outcomes {
    /// What the markers among the batches tell.
    fn of(batches: &Batches) -> Outcomes {
        let mut outcomes =
            Outcomes { undecided: BTreeMap::new(), aborted: Vec::new(), end: batches.offsets.end };
        let all = batches.pieces.iter().flat_map(|piece| klamm_records::Batches::new(piece));
        for batch in all.map_while(Result::ok).filter(|batch| batch.header().attributes.is_transactional()) {
            let header = batch.header();
            let producer_id = header.producer_id;
            if !header.attributes.is_control() {
                let transaction = Undecided { offset: header.base_offset, is_doubtful: false };
                outcomes.undecided.entry(producer_id).or_insert(transaction);
            } else if let Some(Undecided { offset, .. }) = outcomes.undecided.remove(&producer_id) {
                match marker_type(&batch) {
                    Some(ControlRecordType::Commit) => {}
                    Some(ControlRecordType::Abort) => {
                        outcomes.aborted.push(AbortedTransaction { producer_id, first_offset: offset });
                    }
                    _ => outcomes.end = outcomes.end.min(offset),
                }
            }
        }
        outcomes
    }

    fn is_decided(&self) -> bool {
        self.undecided.values().all(|transaction| transaction.offset >= self.end)
    }

    fn doubt(&mut self) {
        self.undecided.values_mut().for_each(|transaction| transaction.is_doubtful = true);
    }

    fn apply_aborts(&mut self, index: &[u8], extent: &Extent<'_>) {
        let entries = index.as_chunks::<{ transaction_index::ENTRY_BYTES }>().0;
        let aborts = entries.iter().filter_map(|entry| AbortedTxn::read(entry).ok());
        let mut stable_end = 0;
        for abort in aborts.filter(|abort| extent.offsets.contains(&abort.last_offset)) {
            let AbortedTxn { producer_id, first_offset, last_stable_offset, .. } = abort;
            if self.undecided.get(&producer_id).is_some_and(|it| first_offset <= it.offset) {
                self.undecided.remove(&producer_id);
                self.aborted.push(AbortedTransaction { producer_id, first_offset });
            }
            stable_end = stable_end.max(last_stable_offset);
        }
        self.close(|_, transaction| transaction.offset < stable_end);
    }

    /// A producer with an open transaction never expires, so one that the snapshot lacks has none.
    fn apply_snapshot(&mut self, snapshot: &[u8]) {
        // A segment that was copied without a snapshot tells nothing.
        let Ok(producers) = producer_snapshot::decode(snapshot) else { return };
        let open = producers.iter().filter(|it| it.current_txn_first_offset >= 0);
        let starts: BTreeMap<i64, i64> =
            open.map(|it| (it.producer_id, it.current_txn_first_offset)).collect();
        self.close(|producer_id, it| starts.get(&producer_id).is_none_or(|start| *start > it.offset));
        self.undecided.values_mut().for_each(|transaction| transaction.is_doubtful = false);
    }

    /// Stops following the transactions that have ended without a known abort.
    fn close(&mut self, has_ended: impl Fn(i64, &Undecided) -> bool) {
        for (_, transaction) in self.undecided.extract_if(.., |producer_id, it| has_ended(*producer_id, it)) {
            if transaction.is_doubtful {
                self.end = self.end.min(transaction.offset);
            }
        }
    }
}

/// The type of the record in a control batch; `None` if it has no readable one.
pub(crate) fn marker_type(batch: &AnyBatch<'_>) -> Option<ControlRecordType> {
    let AnyBatch::V2(view) = batch else { return None };
    let mut scratch = Scratch::default();
    let mut records = view.records(&mut scratch, &Limits::default()).ok()?;
    ControlRecordType::from_key(records.next()?.ok()?.key)
}

/// Drops the batches from the offset `end` on.
fn cut_off(batches: &mut Batches, end: i64) {
    for piece in &mut batches.pieces {
        let mut len = 0;
        let all = klamm_records::Batches::new(piece).map_while(Result::ok);
        for batch in all.take_while(|batch| batch.last_offset() < end) {
            len += batch.bytes().len();
            batches.offsets.end = batch.last_offset() + 1;
        }
        piece.truncate(len);
    }
    batches.pieces.retain(|piece| !piece.is_empty());
}
