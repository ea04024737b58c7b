//! The topic that is read: its leaders and offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::brokers::ask::{Missing, TIME_LIMIT};
use klamm_operations::brokers::layout::{Layout, TopicLayout};
use klamm_operations::brokers::offsets;
use klamm_operations::{Fault, FaultKind, Result};

use super::cursor::{Cursor, Mark};
use super::fetch::{Fetch, Want};
use crate::selection::{Order, Selection};

pub type ByIndex<T> = BTreeMap<i32, Result<T>>;

pub struct Source {
    pub cluster: Cluster,
    pub selection: Selection,
    /// Maximum time for a response, and for the retries of a partition.
    pub patience: Duration,
    layout: Layout,
    topic: TopicLayout,
}

impl Source {
    pub async fn open(cluster: &Cluster, selection: &Selection, patience: Duration) -> Result<Source> {
        if selection.offset.is_some() && selection.time.is_some() {
            return Err(Fault::invalid("reading begins either at an offset or at a time, not at both"));
        }
        if selection.until.is_some_and(|until| until < selection.time.unwrap_or(0)) {
            return Err(Fault::invalid("the end time is before the start"));
        }
        let layout = Layout::of(cluster, [&selection.name]).await?;
        let topic = layout.topic(&selection.name)?.clone();
        Ok(Source { cluster: cluster.clone(), selection: selection.clone(), patience, layout, topic })
    }

    /// Looks up leaders and partitions again. They stay as they are while no broker responds.
    pub async fn refresh(&mut self) -> Result<()> {
        let layout = match Layout::of(&self.cluster, [&self.topic.name]).await {
            Err(fault) if fault.kind == FaultKind::Unavailable => return Ok(()),
            layout => layout?,
        };
        let topic = layout.topic(&self.topic.name)?.clone();
        if topic.id != self.topic.id {
            return Err(self.replaced());
        }
        // A broker that has just started may not know the newest partitions yet.
        if topic.partitions.len() >= self.topic.partitions.len() {
            self.layout = layout;
            self.topic = topic;
        }
        Ok(())
    }

    fn replaced(&self) -> Fault {
        Fault::new(FaultKind::Conflict, format!("topic {} was deleted and created again", self.topic.name))
            .with_remedy("Begin to read it again.")
    }

    pub fn partition_count(&self) -> i32 {
        self.topic.partitions.len() as i32
    }

    pub fn selected(&self) -> Result<BTreeSet<i32>> {
        self.selection.partitions_of(self.partition_count())
    }

    fn short_id(&self) -> i32 {
        self.topic.id.halves().1 as i32
    }

    pub fn cursor(&self, order: Order, mark: impl Fn(i32) -> Option<Mark>) -> Cursor {
        Cursor { order, topic: self.short_id(), marks: (0..self.partition_count()).map(mark).collect() }
    }

    /// The cursor of the selection, or one without marks.
    pub fn given_cursor(&self) -> Result<Cursor> {
        match self.selection.cursor.as_deref().map(Cursor::parse).transpose()? {
            Some(cursor) if cursor.topic != self.short_id() => Err(self.replaced()),
            Some(cursor) => Ok(cursor),
            None => Ok(self.cursor(self.selection.order, |_| None)),
        }
    }

    pub async fn offsets(&self, partitions: &BTreeSet<i32>, spec: OffsetSpec) -> ByIndex<i64> {
        self.offsets_if(self.selection.committed, partitions, spec).await
    }

    /// The selected partitions that have records behind the start of an open transaction.
    pub async fn held_back(&self) -> Vec<i32> {
        let partitions = self.selected().unwrap_or_default();
        // In this order, records that arrive in between do not look as if they were held back.
        let all = self.offsets_if(false, &partitions, OffsetSpec::Latest).await;
        let stable = self.offsets_if(true, &partitions, OffsetSpec::Latest).await;
        let is_held = combine(all, stable, |all, stable| stable < all);
        is_held
            .into_iter()
            .filter(|(_, is_held)| *is_held == Ok(true))
            .map(|(partition, _)| partition)
            .collect()
    }

    async fn offsets_if(
        &self,
        committed: bool,
        partitions: &BTreeSet<i32>,
        spec: OffsetSpec,
    ) -> ByIndex<i64> {
        let ids = partitions.iter().map(|index| TopicPartition::new(self.topic.name.clone(), *index));
        let isolation = match committed {
            true => IsolationLevel::ReadCommitted,
            false => IsolationLevel::ReadUncommitted,
        };
        // A search by time may have to read remote storage.
        let limit = if matches!(spec, OffsetSpec::Timestamp(_)) { self.patience } else { TIME_LIMIT };
        let ids = Vec::from_iter(ids);
        let found = offsets::find_within(&self.cluster, &self.layout, &ids, spec, isolation, limit).await;
        found.into_iter().map(|(id, offset)| (id.partition, offset)).collect()
    }

    /// The readable offsets.
    pub async fn ranges(&self, partitions: &BTreeSet<i32>) -> ByIndex<Range<i64>> {
        let at = |spec| self.offsets(partitions, spec);
        let (starts, mut ends) = tokio::join!(at(OffsetSpec::Earliest), at(OffsetSpec::Latest));
        if let Some(until) = self.selection.until {
            let limits = at(OffsetSpec::Timestamp(until)).await;
            ends = combine(ends, limits, |end, limit| if limit < 0 { end } else { end.min(limit) });
        }
        combine(starts, ends, |start, end| start..end.max(start))
    }

    /// The readable offsets, and the mark among them at which reading begins: that of the cursor, if it has one.
    pub async fn starts(&self, partitions: &BTreeSet<i32>, cursor: &Cursor) -> ByIndex<(Range<i64>, Mark)> {
        let (ranges, offsets) = tokio::join!(self.ranges(partitions), self.asked_offsets(partitions, cursor));
        let mut starts = combine(ranges, offsets, |range, offset| {
            let mark = Mark::at(offset.clamp(range.start, range.end));
            (range, mark)
        });
        for (partition, start) in &mut starts {
            if let (Ok((_, mark)), Some(given)) = (start, cursor.mark(*partition)) {
                *mark = given;
            }
        }
        starts
    }

    /// Backwards, reading begins after the record that the user has named.
    async fn asked_offsets(&self, partitions: &BTreeSet<i32>, cursor: &Cursor) -> ByIndex<i64> {
        let Selection { order, offset, time, .. } = self.selection;
        let inclusive = |number: i64| number.saturating_add((order == Order::Newest).into()).max(0);
        let fixed = offset.map_or(if order == Order::Newest { i64::MAX } else { 0 }, inclusive);
        let mut offsets: ByIndex<i64> = partitions.iter().map(|partition| (*partition, Ok(fixed))).collect();
        if let Some(time) = time {
            let unmarked = partitions.iter().copied().filter(|index| cursor.mark(*index).is_none()).collect();
            let found = self.offsets(&unmarked, OffsetSpec::Timestamp(inclusive(time))).await;
            let or_end = |offset: i64| if offset < 0 { i64::MAX } else { offset };
            offsets.extend(found.into_iter().map(|(partition, offset)| (partition, offset.map(or_end))));
        }
        offsets
    }

    /// One request for each leader. Its partitions stay in their order.
    pub fn fetches(&self, wants: impl IntoIterator<Item = Want>) -> Vec<Fetch> {
        let mut led = BTreeMap::<Option<i32>, Vec<Want>>::new();
        for want in wants {
            let leader = self.topic.partitions.get(want.partition as usize).and_then(|it| it.leader);
            led.entry(leader).or_default().push(want);
        }
        let topic_id = self.topic.id;
        let committed = self.selection.committed;
        let patience = self.patience;
        let fetch = |(leader, wants)| Fetch {
            topic: self.topic.name.clone(),
            topic_id,
            committed,
            leader,
            wants,
            patience,
        };
        led.into_iter().map(fetch).collect()
    }
}

fn combine<A, B, T>(left: ByIndex<A>, right: ByIndex<B>, both: impl Fn(A, B) -> T) -> ByIndex<T> {
    let pairs = left.into_iter().zip(right.into_values());
    pairs
        .map(|((partition, left), right)| (partition, left.and_then(|left| Ok(both(left, right?)))))
        .collect()
}

/// One entry for each cause, such as `partitions 1, 4`.
pub fn missing(faults: &BTreeMap<i32, Fault>) -> Vec<Missing> {
    let mut causes = BTreeMap::<&str, (&Fault, Vec<String>)>::new();
    for (partition, fault) in faults {
        causes.entry(&fault.message).or_insert((fault, Vec::new())).1.push(partition.to_string());
    }
    let entry = |(fault, partitions): (&Fault, Vec<String>)| {
        let what = match partitions.len() {
            1 => format!("partition {}", partitions[0]),
            2..=10 => format!("partitions {}", partitions.join(", ")),
            count => format!("{count} partitions"),
        };
        Missing::new(what, fault.clone())
    };
    causes.into_values().map(entry).collect()
}
