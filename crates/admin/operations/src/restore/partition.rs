//! What happens to each partition whose records the store has.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec};
use klamm_client_core::{Cluster, TopicPartition};
use klamm_remote::backup::cut::SavedCut;
use klamm_remote::backup::journal::Journal;
use klamm_remote::restore::{Action, Plan, PlannedTopic, StoredLog, Target};
use klamm_remote::{METADATA_TOPIC, RemotePartition, RemoteSegment, RemoteSegments, Retention};

use super::backup::{Backup, EXCLUDE};
use super::catalogue;
use super::saved_logs::{SavedLog, uncovered};
use crate::brokers::layout::Layout;
use crate::brokers::leaders;
use crate::brokers::offsets;
use crate::brokers::workers::Progress;
use crate::cut::Tail;
use crate::{Fault, FaultKind, Result};

/// The offsets of a partition that the cluster has.
#[derive(Clone, Copy, Debug)]
pub struct Present {
    pub start: i64,
    pub local_start: i64,
    pub end: i64,
}

pub struct PlannedPartition {
    pub id: TopicPartition,
    /// As the store has it.
    pub name: RemotePartition,
    /// See [`PlannedTopic::is_copy`].
    pub is_copy: bool,
    /// `None` if the topic is created.
    pub present: Option<Present>,
    /// The segments that are added to the catalogue.
    pub listed: StoredLog,
    /// The segments whose records are appended instead, because the log exists and ends before them.
    pub newer: Vec<(RemoteSegment, Range<i64>)>,
    /// The end of the log before records are appended.
    pub appends_from: i64,
    /// The log start and the end according to the store.
    pub offsets: Range<i64>,
    /// The first offset that the store has, which may be below the log start.
    pub first_stored: i64,
    /// The offset after the last one that the store has. The restored log may end earlier on purpose.
    pub stored_end: i64,
    /// The store has the ends of all transactions that begin below this offset.
    pub stable_end: i64,
    pub gaps: Vec<Range<i64>>,
}

pub type Segments = Vec<(RemoteSegment, Range<i64>)>;

/// The plan of a restore that cuts.
pub struct Cutting {
    pub saved: SavedCut,
    pub tails: Vec<Tail>,
    /// For each tail: the segments that have its records.
    pub sources: BTreeMap<TopicPartition, (RemotePartition, Segments)>,
}

/// The partitions of all topics that get records.
pub async fn plan(
    cluster: &Cluster,
    plan: &Plan,
    target: &Target,
    backup: Option<&Backup>,
    progress: Progress<'_>,
) -> Result<Vec<PlannedPartition>> {
    let present = present(cluster, plan, progress).await?;
    let has_window = backup.is_some_and(|backup| backup.window.window_ms() > Some(0));
    let mut all = Vec::new();
    for topic in plan.topics.iter().filter(|topic| topic.action.has_records()) {
        for id in ids(topic) {
            let name = topic.key.partition(id.partition);
            let saved = backup.and_then(|backup| backup.logs.get(&name.id));
            let log = topic.log(id.partition).cloned().unwrap_or_else(|| StoredLog::empty(name));
            let mut partition = PlannedPartition::of_segments(id, log);
            let present = present.get(&partition.id);
            if let Some(present) = present.filter(|_| !topic.is_copy) {
                // The two starts are read one after the other, and differ only in a tiered log.
                let start = if topic.is_tiered { present.start } else { present.local_start };
                partition.continue_log(
                    Present { start, ..*present },
                    target.segments_of(topic.key.id, partition.id.partition),
                );
            }
            saved.into_iter().for_each(|saved| partition.add_saved(saved, has_window));
            if topic.is_copy {
                partition.append_everything(present.copied());
            }
            partition.stored_end = partition.offsets.end;
            all.push(partition);
        }
    }
    if all.iter().any(|partition| partition.continues_log() && !partition.gaps.is_empty()) {
        confirm_gaps(cluster, &mut all, progress).await?;
    }
    Ok(all)
}

/// A running cluster may have copied a segment and deleted its local file since its catalogue was read.
async fn confirm_gaps(cluster: &Cluster, all: &mut [PlannedPartition], progress: Progress<'_>) -> Result<()> {
    let layout = Layout::all(cluster).await?;
    let Some(topic) = layout.topics.get(METADATA_TOPIC) else { return Ok(()) };
    let catalogue = catalogue::read(cluster, topic, progress).await?;
    for partition in all.iter_mut().filter(|partition| partition.continues_log()) {
        let Some(known) = catalogue.of(partition.name.id) else { continue };
        let named = || known.readable_after(0).map(|segment| segment.start..segment.end);
        partition.gaps = partition.gaps.iter().flat_map(|gap| uncovered(gap.clone(), named())).collect();
    }
    Ok(())
}

fn ids(topic: &PlannedTopic) -> impl Iterator<Item = TopicPartition> {
    (0..topic.partitions).map(|index| TopicPartition::new(topic.target.name.as_str(), index))
}

async fn present(
    cluster: &Cluster,
    plan: &Plan,
    progress: Progress<'_>,
) -> Result<BTreeMap<TopicPartition, Present>> {
    let existing = plan.topics.iter().filter(|topic| matches!(topic.action, Action::Resume | Action::Fill));
    let ids = Vec::from_iter(existing.flat_map(ids));
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let ranges = leaders::wait(cluster, ids.iter().map(|id| (id.clone(), 0)).collect(), progress).await?;
    let layout = Layout::of(cluster, BTreeSet::from_iter(ids.iter().map(|id| &id.topic))).await?;
    let local =
        offsets::find(cluster, &layout, &ids, OffsetSpec::EarliestLocal, IsolationLevel::ReadUncommitted)
            .await;
    let mut all = BTreeMap::new();
    for (id, range) in ranges {
        let found = range
            .and_then(|it| Ok(Present { start: it.start, local_start: local[&id].clone()?, end: it.end }));
        let found = found.map_err(|fault| {
            fault.context(format!("cannot read the offsets of {id}")).with_remedy(EXCLUDE)
        })?;
        all.insert(id, found);
    }
    Ok(all)
}

impl PlannedPartition {
    /// A new log that continues after these segments.
    fn of_segments(id: TopicPartition, log: StoredLog) -> PlannedPartition {
        PlannedPartition {
            id,
            name: log.partition.clone(),
            is_copy: false,
            present: None,
            stored_end: log.offsets.end,
            newer: Vec::new(),
            appends_from: log.offsets.end,
            offsets: log.offsets.clone(),
            first_stored: log.offsets.start,
            stable_end: log.stable_end(),
            gaps: log.gaps.clone(),
            listed: log,
        }
    }

    /// The log exists, and its catalogue `known` lacks the segments. Some may fill its gaps, and some follow its end.
    fn continue_log(&mut self, present: Present, known: Option<&RemoteSegments>) {
        let by_id = BTreeMap::from_iter(self.listed.segments.iter().map(|segment| (segment.id, segment)));
        // The one with the last record of the log shows whether the two have the same history.
        let newer = self
            .listed
            .extents
            .iter()
            .filter(|(_, offsets)| offsets.end >= present.end && offsets.end > present.local_start);
        self.newer = newer.map(|(id, offsets)| (by_id[id].clone(), offsets.clone())).collect();
        let named = Vec::from_iter(
            known.into_iter().flat_map(|known| known.readable_after(0)).map(|it| it.start..it.end),
        );
        let unnamed = uncovered(present.start..present.local_start, named.iter().cloned());
        self.listed.segments.retain(|it| unnamed.iter().any(|gap| it.start < gap.end && gap.start < it.end));

        let named_end = named.last().map_or(0, |last| last.end.min(present.end));
        self.offsets = present.start..self.offsets.end.max(named_end).max(present.start);
        self.first_stored = present.start;
        self.stable_end = self.stable_end.max(named_end);
        let added = self
            .listed
            .segments
            .iter()
            .map(|it| it.start..it.end)
            .chain(self.newer.iter().map(|(_, it)| it.clone()));
        let available =
            named.into_iter().chain(added).chain(std::iter::once(present.local_start..present.end));
        self.gaps = uncovered(present.start..self.offsets.end.max(present.end), available);
        self.appends_from = present.end;
        self.present = Some(present);
    }

    fn continues_log(&self) -> bool {
        self.present.is_some() && !self.is_copy
    }

    /// Takes no segment into the catalogue, and appends their records too.
    fn append_everything(&mut self, present: Option<Present>) {
        let log = std::mem::replace(&mut self.listed, StoredLog::empty(self.name.clone()));
        self.newer = segments_after(&log, self.offsets.start);
        self.appends_from = present.map_or(0, |present| present.end);
        self.present = present;
        self.is_copy = true;
    }

    /// Adds the records of the backup. With a window, the store keeps the segments that have expired since its head.
    fn add_saved(&mut self, SavedLog { head, gaps, .. }: &SavedLog, has_window: bool) {
        let end = self.offsets.end.max(self.appends_from);
        if end == 0 {
            self.offsets.start = head.chunks.start;
            self.first_stored = head.chunks.start;
        }
        if self.present.is_none() && end > 0 {
            if head.topic.retention == Retention::UNLIMITED {
                self.gaps.insert(0, 0..self.offsets.start);
            } else if has_window {
                self.gaps.insert(0, self.listed.upload_start..self.offsets.start);
            }
        }
        self.gaps.push(end..head.chunks.start);
        // The log of the cluster has what is before its end, but the backup that lacks it is worth a report too.
        let needed_from = if self.present.is_some() && !head.topic.is_tiered { 0 } else { end };
        self.gaps.extend(gaps.iter().map(|gap| gap.start.max(needed_from)..gap.end));
        // Segments that are older than the head may have expired since, so the log start is not lowered.
        self.offsets = self.offsets.start.max(head.log_start)..self.offsets.end.max(head.end);
        self.gaps.iter_mut().for_each(|gap| gap.start = gap.start.max(head.log_start));
        self.gaps.retain(|gap| !gap.is_empty());
        // Which transactions are open at the end of a segment in the catalogue is not known.
        self.stable_end = self.listed.stable_end().max(head.stable_end);
    }

    /// Adds the gaps behind which an interrupted run has continued the log, unless their segments are back.
    pub fn add_passed_gaps(&mut self, journal: &Journal) {
        let earlier = journal.gaps.iter().filter(|(id, _)| *id == self.name.id && self.continues_log());
        let added = || self.listed.segments.iter().map(|segment| segment.start..segment.end);
        let passed = Vec::from_iter(
            earlier.flat_map(|(_, gap)| uncovered(gap.start..gap.end.min(self.appends_from), added())),
        );
        if !passed.is_empty() {
            // The rest of a gap that has got its markers must be joined with its beginning.
            let present = uncovered(0..i64::MAX, self.gaps.drain(..).chain(passed));
            self.gaps = uncovered(0..i64::MAX, present.into_iter());
        }
    }

    /// Ends the log at a cut. The `later` segments must not join the catalogue, so their first records are appended instead.
    pub fn end_at(&mut self, cut: i64, later: &[(RemoteSegment, Range<i64>)]) {
        self.offsets.end = cut;
        self.stable_end = self.stable_end.min(cut);
        self.gaps.retain(|gap| gap.start < cut);
        let Some((_, first)) = later.first().filter(|_| self.present.is_none() && !self.is_copy) else {
            return;
        };
        self.listed.extents.retain(|(_, offsets)| offsets.end <= first.start);
        self.listed.segments.retain(|segment| segment.end <= first.start);
        self.appends_from = self.listed.extents.last().map_or(0, |(_, offsets)| offsets.end);
        self.listed.offsets = self.listed.offsets.start.min(self.appends_from)..self.appends_from;
        self.listed.producers.clear();
        self.newer = later.to_vec();
    }

    /// Fails if a segment that joins the catalogue ends inside a transaction, and the next one is missing. That one may
    /// have aborted the transaction, and no marker can be added before the end of a log.
    pub fn check_transactions(&self) -> Result<()> {
        let listed = &self.listed;
        let is_torn = |offset: i64| {
            listed.torn_gaps.contains(&offset)
                || (offset == listed.offsets.end && listed.stable_end() < offset)
        };
        let is_added = |offset: i64| listed.segments.iter().any(|segment| segment.end == offset);
        let mut starts = self.gaps.iter().map(|gap| gap.start).filter(|start| *start < self.appends_from);
        let Some(offset) = starts.find(|start| is_torn(*start) && is_added(*start)) else { return Ok(()) };
        let text = format!(
            "the store lacks the segment of {} at offset {offset}, where a transaction is open, so consumers could take \
             aborted records for committed ones",
            self.id
        );
        let topic = &self.id.topic;
        Err(Fault::new(FaultKind::Conflict, text).with_remedy(format!(
            "Put the segment back, or restore a copy with `--topic {topic} --as NAME`, which aborts the transaction. {EXCLUDE}"
        )))
    }

    pub fn gets_records(&self) -> bool {
        self.appends_from < self.offsets.end
    }
}

/// The segments with the records from an offset on.
pub fn segments_after(log: &StoredLog, offset: i64) -> Segments {
    let by_id = BTreeMap::from_iter(log.segments.iter().map(|segment| (segment.id, segment)));
    let extents = log.extents.iter().filter(|(_, offsets)| offsets.end > offset);
    extents.filter_map(|(id, offsets)| Some(((*by_id.get(id)?).clone(), offsets.clone()))).collect()
}
