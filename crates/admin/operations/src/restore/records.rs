//! Appends the records that no segment of the catalogue has, at their own offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use bytes::{Bytes, BytesMut};
use klamm_client_core::admin::transactions::describe_producers;
use klamm_client_core::{Cluster, ErrorCode};
use klamm_records::{BatchHeader, BatchView, patch};
use klamm_wire::ProduceRequest;

use super::backup::{Backup, EXCLUDE};
use super::partition::PlannedPartition;
use super::store::Reader;
use super::supply::{Batch, Supply};
use crate::brokers::ask::only;
use crate::brokers::batches;
use crate::brokers::leaders::{FOREIGN_PRODUCER, abort_transactions};
use crate::brokers::permission::refusal;
use crate::{Fault, FaultKind, Result, cut};

/// Size after which a request ends.
const REQUEST_BYTES: usize = 1 << 20;

/// What was done about the transactions that are open at gaps.
#[derive(Default)]
pub struct AtGaps {
    pub aborted: usize,
    /// The offsets whose records are left out, because a gap had fewer offsets than its markers need.
    pub replaced: Vec<Range<i64>>,
}

/// The store and the log of one partition.
pub struct Records<'a> {
    pub cluster: &'a Cluster,
    pub store: &'a Reader,
    pub backup: Option<&'a Backup>,
    pub partition: &'a PlannedPartition,
    /// The log is the one from which the store has its records, and not one that a restore has begun.
    pub is_original: bool,
}

impl Records<'_> {
    pub fn supply(&self, from: i64) -> Supply<'_> {
        Supply::new(self.store, &self.partition.name, &self.partition.newer, self.backup, from)
    }

    /// Fails unless a log that ends at `end` and the store have the same batch where the shorter of the two ends.
    pub async fn check(&self, end: i64) -> Result<()> {
        let PlannedPartition { name, present, offsets, newer, appends_from, gaps, .. } = self.partition;
        let offset = end.min(offsets.end) - 1;
        let saved = self.backup.and_then(|backup| backup.logs.get(&name.id));
        let head = saved.map(|log| &log.head);
        let is_supplied = newer.iter().any(|(_, it)| it.contains(&offset))
            || head.is_some_and(|it| (it.chunks.start..it.end).contains(&offset));
        // A log that a restore has begun has only supplied batches, unless it is complete and has copied them again.
        let needs_supplied = !self.is_original && end < offsets.end;
        if offset < present.map_or(*appends_from, |it| it.local_start) || !(is_supplied || needs_supplied) {
            return Ok(());
        }
        let fetched = self.fetch(offset).await?;
        let own = BatchView::parse(&fetched)
            .ok()
            .filter(|it| it.header().base_offset <= offset && it.header().record_count > 0);
        let stored = self.supply(offset).next().await?.filter(|(header, _)| header.base_offset <= offset);
        // An interrupted run may have aborted a transaction at a gap.
        let has_gaps = !gaps.is_empty() || saved.is_some_and(|log| !log.gaps.is_empty());
        let is_marker = own.as_ref().is_some_and(|own| own.header().attributes.is_control());
        if is_marker && !self.is_original && (stored.is_none() || has_gaps) {
            return Ok(());
        }
        // Compaction may have removed the batch on either side, but the store has what a restore has appended.
        let is_same =
            own.is_none_or(|own| stored.map_or(self.is_original, |stored| is_same_batch(&own, &stored)));
        if is_same { Ok(()) } else { Err(self.diverged(offset)) }
    }

    fn diverged(&self, offset: i64) -> Fault {
        let text = format!("{} has other records than the store at offset {offset}", self.partition.id);
        Fault::new(FaultKind::Conflict, text).with_remedy(format!(
            "Begin again with a new cluster or the same copy of the disks, and keep clients away. {EXCLUDE}"
        ))
    }

    /// Appends all records after the end of the log.
    ///
    /// A gap may have had the marker that has aborted a transaction. The producer's next commit must not cover its records.
    pub async fn append(&self) -> Result<AtGaps> {
        let PlannedPartition { id, offsets, appends_from, gaps, .. } = self.partition;
        let known = self.known_producers().await?;
        let mut end = *appends_from;
        let mut at_gaps = AtGaps::default();
        let mut gaps =
            Vec::from_iter(gaps.iter().filter(|gap| offsets.start < gap.start && gap.end < offsets.end));
        gaps.sort_by_key(|gap| gap.start);
        for gap in gaps {
            end = self.append_until(end, gap.start, known.as_ref()).await?;
            let earlier_end = if end < gap.end { Some(end) } else { self.end_of_markers(gap, end).await? };
            let Some(mut markers_end) = earlier_end else { continue };
            if markers_end == end {
                let open = BTreeMap::from([(id.clone(), 0..end)]);
                let markers = abort_transactions(self.cluster, &open, &|_, _, _| ()).await?.len();
                at_gaps.aborted += markers;
                end += markers as i64;
                markers_end = end;
            }
            if markers_end > gap.end {
                let next = self.supply(markers_end).next().await?;
                let torn = next.filter(|(header, _)| header.base_offset < markers_end);
                at_gaps.replaced.push(gap.end..torn.map_or(markers_end, |(header, _)| header.next_offset()));
            }
        }
        self.append_until(end, offsets.end, known.as_ref()).await?;
        Ok(at_gaps)
    }

    /// The offset after the markers of an interrupted run, if they have filled this gap of a log that ends at `end`.
    async fn end_of_markers(&self, gap: &Range<i64>, end: i64) -> Result<Option<i64>> {
        let local_start = self.partition.present.map_or(end, |present| present.local_start);
        if self.is_original || gap.end <= local_start {
            return Ok(None);
        }
        let mut offset = gap.end - 1;
        while offset < end {
            let fetched = self.fetch(offset).await?;
            let marker = BatchView::parse(&fetched)
                .ok()
                .filter(|own| own.header().base_offset == offset && own.header().attributes.is_control());
            let Some(marker) = marker else { break };
            if self.supply(offset).next().await?.is_some_and(|stored| is_same_batch(&marker, &stored)) {
                break;
            }
            offset += 1;
        }
        Ok((offset >= gap.end).then_some(offset))
    }

    async fn fetch(&self, offset: i64) -> Result<Bytes> {
        let id = &self.partition.id;
        let fetched = batches::fetch(self.cluster, id, offset).await;
        fetched.map_err(|fault| refusal(fault, format!("cannot read {id}"), "Read on the topic"))
    }

    /// Appends the batches that begin before `limit` to a log that ends at `end`. Returns its new end.
    async fn append_until(&self, mut end: i64, limit: i64, known: Option<&BTreeSet<i64>>) -> Result<i64> {
        let id = &self.partition.id;
        let mut supply = self.supply(end);
        while end < limit {
            let (request, next) = next_request(&mut supply, end..limit, known).await?;
            match batches::produce(self.cluster, id, request, ProduceRequest::ACKS_OF_RESTORE).await {
                Ok(end_before) if end_before == end => end = next,
                Ok(_) => return Err(self.diverged(end)),
                // An attempt whose response was lost may have appended some of the batches.
                Err(fault) if fault.code == Some(ErrorCode::OffsetOutOfRange.name()) => {
                    end = cut::end_after(self.cluster, id, end, fault).await?;
                    self.check(end).await?;
                    supply = self.supply(end);
                }
                Err(fault) => {
                    let rights = "Write on the topic, and Alter on the cluster";
                    return Err(refusal(fault, format!("cannot append the records of {id}"), rights));
                }
            }
        }
        Ok(end)
    }

    /// A cluster on restored disks will assign the producer ids again that it has forgotten, and would take the new
    /// producers' records for duplicates. So in its logs, only the ids that this returns are kept.
    async fn known_producers(&self) -> Result<Option<BTreeSet<i64>>> {
        if !self.is_original {
            return Ok(None);
        }
        let id = &self.partition.id;
        let producers = only(describe_producers(self.cluster, BTreeSet::from([id.clone()]), None).await);
        let producers = producers.map_err(|fault| {
            refusal(fault, format!("cannot read the producers of {id}"), "Read on the topic")
        })?;
        Ok(Some(producers.iter().map(|producer| producer.producer_id).collect()))
    }
}

/// The batches of the next request, and the offset after them.
async fn next_request(
    supply: &mut Supply<'_>,
    offsets: Range<i64>,
    known: Option<&BTreeSet<i64>>,
) -> Result<(Bytes, i64)> {
    let mut request = BytesMut::new();
    let mut next = offsets.end;
    while request.len() < REQUEST_BYTES
        && let Some((header, batch)) = supply.next().await?
        && header.base_offset < offsets.end
    {
        // A marker has taken the batch's first offset.
        if header.base_offset < offsets.start {
            continue;
        }
        let position = request.len();
        request.extend_from_slice(&batch);
        let BatchHeader { producer_id, producer_epoch, base_sequence, .. } = header;
        if (0..FOREIGN_PRODUCER).contains(&producer_id)
            && known.is_some_and(|known| !known.contains(&producer_id))
        {
            patch::set_producer(
                &mut request[position..],
                producer_id | FOREIGN_PRODUCER,
                producer_epoch,
                base_sequence,
            );
        }
        next = header.next_offset();
    }
    // The last records were deleted, but their offsets must not be used again.
    if request.is_empty() {
        return Ok((empty_batch(next - 1), next));
    }
    Ok((request.freeze(), next))
}

/// A batch without records, as compaction leaves it at the end of a log.
fn empty_batch(offset: i64) -> Bytes {
    let mut batch = [0; BatchHeader::SIZE];
    let length = (BatchHeader::SIZE - BatchHeader::LOG_OVERHEAD) as i32;
    BatchHeader {
        base_offset: offset,
        length,
        magic: 2,
        base_timestamp: -1,
        max_timestamp: -1,
        ..BatchHeader::read(&batch)
    }
    .write(&mut batch);
    // This also sets the checksum.
    patch::set_producer(&mut batch, -1, -1, -1);
    Bytes::copy_from_slice(&batch)
}

/// Compaction keeps the offsets of a batch, but may remove records or rewrite their timestamps.
fn is_same_batch(own: &BatchView<'_>, (stored, bytes): &Batch) -> bool {
    let header = own.header();
    let is_compacted =
        |it: &BatchHeader| it.record_count <= it.last_offset_delta || it.attributes.has_delete_horizon();
    let has_same_records =
        header.max_timestamp == stored.max_timestamp && own.payload() == &bytes[BatchHeader::SIZE..];
    let has_same_offsets =
        (header.base_offset, header.last_offset_delta) == (stored.base_offset, stored.last_offset_delta);
    has_same_offsets && (has_same_records || is_compacted(header) || is_compacted(stored))
}
