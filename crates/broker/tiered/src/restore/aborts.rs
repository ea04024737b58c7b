//! Finds segments that have lost their transaction index, without which consumers would get aborted records.
//!
//! In the layout of `LocalTieredStorage`, such a segment has the same objects as one without aborts. Only its batches show
//! the difference. They are read unless the producer snapshots show no transactions, so a loss is not found if all
//! transactional producers had expired when the segment was closed.

use std::collections::BTreeSet;

use klamm_log::format::producer_snapshot::{self, ProducerSnapshotEntry};
use klamm_records::{AnyBatch, BatchFault, Batches, ControlRecordType};
use klamm_settings::remote::LayoutSettings;

use super::describe::{ReadFault, Source, Unusable};
use crate::objects::IndexKind;
use crate::objects::load::Loaded;
use crate::objects::manifest::Manifest;
use crate::reader::marker_type;
use crate::segment::{RemotePartition, RemoteSegment};

impl Source<'_> {
    /// Fails if `segment` needs a transaction index and has none. `all` are the partition's segments, ascending by end.
    pub(super) async fn check_aborts(
        &self,
        partition: &RemotePartition,
        segment: &RemoteSegment,
        all: &[RemoteSegment],
    ) -> Result<(), ReadFault> {
        if self.layout.settings != LayoutSettings::LocalTieredStorage || !segment.has_no_aborts {
            return Ok(());
        }
        let mut open = BTreeSet::new();
        let candidates = &all[all.partition_point(|it| it.end < segment.start)..];
        if let Some(previous) = candidates.iter().find(|it| it.start < segment.start) {
            let producers = self.producers(partition, previous).await?.unwrap_or_default();
            let begun =
                producers.iter().filter(|it| (0..segment.start).contains(&it.current_txn_first_offset));
            open.extend(begun.map(|it| it.producer_id));
        }
        let producers = self.producers(partition, segment).await?;
        // A producer gets a coordinator epoch with its first marker.
        let may_have_markers =
            producers.is_none_or(|entries| entries.iter().any(|it| it.coordinator_epoch >= 0));
        if open.is_empty() && !may_have_markers {
            return Ok(());
        }
        self.scan(partition, segment, open).await
    }

    /// The producers at the end of a segment; `None` if its snapshot is empty or damaged.
    async fn producers(
        &self,
        partition: &RemotePartition,
        segment: &RemoteSegment,
    ) -> Result<Option<Vec<ProducerSnapshotEntry>>, ReadFault> {
        match self.index(partition, segment, &Manifest::default(), IndexKind::Producers).await {
            Ok(snapshot) => Ok(producer_snapshot::decode(&snapshot).ok()),
            Err(ReadFault::Unusable(_)) => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// Fails at the first abort. `open` has the producers whose transactions have begun before the segment.
    async fn scan(
        &self,
        partition: &RemotePartition,
        segment: &RemoteSegment,
        mut open: BTreeSet<i64>,
    ) -> Result<(), ReadFault> {
        let mut pending: Vec<u8> = Vec::new();
        for load in self.blocks(partition, segment).await? {
            match load.decode((self.get)(load.request()).await?)? {
                Loaded::Bytes(block) => pending.extend_from_slice(&block),
                Loaded::Manifest(_) => unreachable!("a block is loaded as bytes"),
            }
            let mut batches = Batches::new(&pending);
            for batch in batches.by_ref() {
                match batch {
                    Ok(batch) => track(&batch, &mut open)?,
                    // The batch continues in the next block.
                    Err(BatchFault::Truncated { .. }) => break,
                    Err(_) => return Err(Unusable::Malformed.into()),
                }
            }
            let len = batches.position();
            pending.drain(..len);
        }
        if pending.is_empty() { Ok(()) } else { Err(Unusable::Malformed.into()) }
    }
}

/// Updates the producers with an open transaction, and fails if the batch aborts one. A marker that is repeated, or ends a
/// transaction without records, has no entry in the index.
fn track(batch: &AnyBatch<'_>, open: &mut BTreeSet<i64>) -> Result<(), Unusable> {
    let AnyBatch::V2(view) = batch else { return Ok(()) };
    let header = view.header();
    if header.attributes.is_control() {
        if open.remove(&header.producer_id) && marker_type(batch) == Some(ControlRecordType::Abort) {
            return Err(Unusable::Incomplete);
        }
    } else if header.attributes.is_transactional() {
        open.insert(header.producer_id);
    }
    Ok(())
}
