//! The log that the segments of one partition form, as its new leader will see it.

use std::ops::Range;
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_log::format::producer_snapshot::{self, ProducerSnapshotEntry};

use super::describe::{NO_BROKER, NO_TIME, ReadFault, Source, Unusable, named_segment};
use super::forks::Lineage;
use super::inventory::SegmentObjects;
use crate::catalogue::{Catalogue, RemoteSegments};
use crate::event::Event;
use crate::history::{History, newest_segment};
use crate::objects::{IndexKind, LOG};
use crate::segment::{RemotePartition, RemoteSegment, SegmentState};
use crate::store::StoreFault;

/// What a store has of a partition.
#[derive(Clone, Debug)]
pub struct StoredLog {
    pub partition: RemotePartition,
    /// All usable segments, ascending by end. Those of other histories are restored too, so that retention
    /// deletes them.
    pub segments: Vec<RemoteSegment>,
    /// The location of each other segment, and why it cannot be used.
    pub unusable: Vec<(String, Unusable)>,
    /// The offsets that the restored log has; empty without segments.
    pub offsets: Range<i64>,
    /// The log start when the newest segment was uploaded. Segments after it may have expired or be missing.
    pub upload_start: i64,
    /// The segments that have them, each with its part.
    pub extents: Vec<(Uuid, Range<i64>)>,
    /// The parts of `offsets` that no segment has.
    pub gaps: Vec<Range<i64>>,
    /// The starts of the gaps at which a transaction is open. Consumers would not learn of its abort, which only a log
    /// that gets the records appended can have there.
    pub torn_gaps: Vec<i64>,
    /// Number of segments whose records were all deleted, or replaced after an unclean election.
    pub obsolete: usize,
    /// The highest leader epoch of all segments, also of forked ones, which must not be taken for those of the new log.
    pub highest_epoch: i32,
    /// The producers at the end.
    pub producers: Vec<ProducerSnapshotEntry>,
}

impl Source<'_> {
    /// Combines the results of [`Source::describe`] for all segments of a partition.
    ///
    /// # Errors
    /// The store is unavailable or refuses.
    pub async fn log(
        &self,
        partition: RemotePartition,
        described: Vec<(&SegmentObjects, Result<RemoteSegment, Unusable>)>,
        lineage: Lineage<'_>,
    ) -> Result<StoredLog, StoreFault> {
        let mut log = StoredLog::empty(partition);
        for (objects, segment) in described {
            match segment {
                Ok(segment) => log.segments.push(segment),
                Err(cause) => self.reject(&mut log, &named_segment(objects), cause),
            }
        }
        log.highest_epoch =
            log.segments.iter().flat_map(|it| &it.epochs).map(|entry| entry.epoch).fold(0, i32::max);
        log.segments.retain(|segment| lineage.is_early_enough(segment));
        for segment in lineage.remove_forked(&mut log.segments) {
            self.reject(&mut log, &segment, Unusable::Forked);
        }
        log.segments.sort_by_key(|segment| segment.end);
        let all = std::mem::take(&mut log.segments);
        for segment in &all {
            let checked = self.check_aborts(&log.partition, segment, &all).await;
            match checked {
                Ok(()) => log.segments.push(segment.clone()),
                Err(ReadFault::Unusable(cause)) => self.reject(&mut log, segment, cause),
                Err(ReadFault::Store(fault)) => return Err(fault),
            }
        }
        // The log ends with the newest segment whose epochs and producers can be read.
        loop {
            let mut catalogue = Catalogue::default();
            for event in log.events(None, self.now_ms).into_iter().flatten() {
                catalogue.replay(event);
            }
            let Some(segments) = catalogue.of(log.partition.id) else { return Ok(log) };
            let Some(last) = newest_segment(segments) else { return Ok(log) };
            match self.state_after(&log.partition, last).await {
                Ok((history, producers)) => {
                    log.apply_history(&history, segments);
                    log.producers = producers;
                    log.torn_gaps =
                        self.torn_gaps(&log, lineage.head.map_or(0, |head| head.log_start)).await?;
                    return Ok(log);
                }
                Err(ReadFault::Store(fault)) => return Err(fault),
                // A leader could not begin after it.
                Err(ReadFault::Unusable(cause)) => {
                    log.segments.retain(|segment| segment.id != last.id);
                    self.reject(&mut log, last, cause);
                }
            }
        }
    }

    async fn torn_gaps(&self, log: &StoredLog, log_start: i64) -> Result<Vec<i64>, StoreFault> {
        let mut starts = Vec::new();
        let is_before_gap = |segment: &&RemoteSegment| log.gaps.iter().any(|gap| gap.start == segment.end);
        for segment in log.segments.iter().filter(|segment| segment.end > log_start).filter(is_before_gap) {
            match self.state_after(&log.partition, segment).await {
                Ok((_, producers)) if producers.iter().all(|it| it.current_txn_first_offset < 0) => {}
                Err(ReadFault::Store(fault)) => return Err(fault),
                _ => starts.push(segment.end),
            }
        }
        Ok(starts)
    }

    fn reject(&self, log: &mut StoredLog, segment: &RemoteSegment, cause: Unusable) {
        let key = self.layout.key(&log.partition, segment, LOG);
        log.unusable.push((format!("{}{key}", self.layout.root), cause));
    }

    /// The leader epochs and the producers at the end of a segment.
    async fn state_after(
        &self,
        partition: &RemotePartition,
        last: &RemoteSegment,
    ) -> Result<(History, Vec<ProducerSnapshotEntry>), ReadFault> {
        let manifest = match self.layout.implied_manifest(last) {
            Some(manifest) => manifest,
            None => {
                let (manifest, _) = self.manifest(partition, last).await?;
                Arc::new(manifest)
            }
        };
        let epochs = self.epochs(partition, last, &manifest).await?;
        let snapshot = self.index(partition, last, &manifest, IndexKind::Producers).await?;
        // The load has checked a snapshot that is not empty.
        let producers = producer_snapshot::decode(&snapshot).unwrap_or_default();
        Ok((History { epochs, log_end: last.end }, producers))
    }
}

impl StoredLog {
    pub fn empty(partition: RemotePartition) -> StoredLog {
        StoredLog {
            partition,
            segments: Vec::new(),
            unusable: Vec::new(),
            offsets: 0..0,
            upload_start: 0,
            extents: Vec::new(),
            gaps: Vec::new(),
            torn_gaps: Vec::new(),
            obsolete: 0,
            highest_epoch: 0,
            producers: Vec::new(),
        }
    }

    /// Sets `offsets`, `gaps` and `obsolete` for a leader with this history.
    fn apply_history(&mut self, history: &History, segments: &RemoteSegments) {
        let first_epoch_start = history.epochs.first().map_or(0, |entry| entry.start_offset);
        self.extents =
            history.extents(segments, first_epoch_start).map(|it| (it.segment.id, it.offsets)).collect();
        let extents = Vec::from_iter(self.extents.iter().map(|(_, offsets)| offsets));
        let start = extents.first().map_or(history.log_end, |first| first.start);
        self.offsets = start..history.log_end;
        self.upload_start = first_epoch_start;
        let between = extents.windows(2).map(|pair| pair[0].end..pair[1].start);
        self.gaps = between.filter(|gap| !gap.is_empty()).collect();
        self.obsolete = self.segments.iter().filter(|segment| history.valid_end(segment).is_none()).count();
    }

    /// The two records of each segment that `known` lacks or has as unfinished. Repeating the first has no
    /// effect.
    pub fn events(&self, known: Option<&RemoteSegments>, now_ms: i64) -> Vec<[Event; 2]> {
        let readable = known.into_iter().flat_map(|known| known.readable_after(0));
        let readable_ids: std::collections::BTreeSet<_> = readable.map(|segment| segment.id).collect();
        let events = |segment: &RemoteSegment| {
            let copied = Event::change(&self.partition, segment, SegmentState::Copied, (NO_BROKER, now_ms));
            [Event::Added(self.partition.clone(), segment.clone()), copied]
        };
        self.segments.iter().filter(|segment| !readable_ids.contains(&segment.id)).map(events).collect()
    }

    /// When the last upload began; `None` without segments, and in a layout that does not record it.
    pub fn upload_ms(&self) -> Option<i64> {
        self.segments.iter().map(|segment| segment.upload_ms).max().filter(|time| *time != NO_TIME)
    }

    pub fn is_encrypted(&self) -> bool {
        self.unusable.iter().any(|(_, cause)| *cause == Unusable::Encrypted)
    }

    /// The segments have the ends of all transactions that begin below this offset.
    pub fn stable_end(&self) -> i64 {
        let open = self.producers.iter().map(|producer| producer.current_txn_first_offset);
        open.filter(|offset| *offset >= 0).fold(self.offsets.end, i64::min)
    }
}
