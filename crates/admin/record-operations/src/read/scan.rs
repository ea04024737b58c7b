//! Reads the selected partitions up to the ends that they have at the start, and merges their matches by time. Within a
//! partition the order is always that of the offsets.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};
use std::time::{Duration, Instant};

use klamm_client_core::Cluster;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::runtime::concurrent::join_all;
use klamm_operations::brokers::ask::Missing;
use klamm_operations::{Fault, FaultKind, LocalBoxFuture, Result};

use super::chunk::Chunk;
use super::cursor::Cursor;
use super::fetch::{Bounds, Want, is_out_of_range, is_passing};
use super::partition_reader::{FirstStep, PartitionReader};
use super::source::{Source, missing};
use crate::content::decode::Decoder;
use crate::content::schemas::Schemas;
use crate::read::matcher::Matcher;
use crate::selection::{Order, Selection};

/// Maximum size of the requests that are sent together.
const ROUND_BYTES: usize = 6 << 20;
/// Cost of waiting matches above which they are returned although other partitions may have earlier ones.
const HELD_MAX: usize = 64 << 20;
/// Maximum number of matches that a stream takes from one response.
const STREAM_STEP: usize = 20_000;
const STREAM_PATIENCE: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Factor of the patience for a leader that has records but returns none yet, as while it reads remote storage.
const LOADING_FACTOR: u32 = 4;

/// Partitions are read in this order: by the likelihood of the key, by time, by index.
type Rank = (usize, i64, i64);

pub struct Scan {
    source: Source,
    matcher: Matcher,
    /// Where the scan has begun.
    origin: Cursor,
    lanes: BTreeMap<i32, PartitionReader>,
    likely: Vec<i32>,
    /// Maximum number of matches from one response.
    step: usize,
    /// With the factor of the patience.
    failing_since: BTreeMap<i32, (Instant, u32)>,
    /// Partitions that are no longer read. Their marks stay in the cursor.
    failed: BTreeMap<i32, Fault>,
    pub(super) work: Work,
}

#[derive(Clone, Copy, Default)]
pub(super) struct Work {
    pub cost: usize,
    /// A scan from the present cursor would not repeat all of the work.
    pub has_advanced: bool,
}

impl Scan {
    /// Starts a scan for reading many records with [`Scan::next`].
    ///
    /// # Errors
    /// The selection is invalid, or the topic cannot be described.
    pub fn stream<'a>(
        cluster: &'a Cluster,
        schemas: Schemas,
        selection: &'a Selection,
    ) -> LocalBoxFuture<'a, Result<Scan>> {
        Box::pin(async move {
            let step = selection.limit.unwrap_or(STREAM_STEP).clamp(1, STREAM_STEP);
            Scan::open(Source::open(cluster, selection, STREAM_PATIENCE).await?, schemas, step).await
        })
    }

    pub(super) async fn open(source: Source, schemas: Schemas, step: usize) -> Result<Scan> {
        let matcher = Matcher::new(&source.selection, schemas)?;
        let given = source.given_cursor()?;
        let selected = source.selected()?;
        let first = FirstStep { offsets: step, bytes: ((1 << 20) / selected.len().max(8)).max(4096) };
        let mut lanes = BTreeMap::new();
        let mut failed = BTreeMap::new();
        for (partition, start) in source.starts(&selected, &given).await {
            match start {
                Ok((range, mark)) => {
                    lanes.insert(partition, PartitionReader::new(partition, given.order, range, mark, first));
                }
                Err(fault) => drop(failed.insert(partition, fault)),
            }
        }
        let origin = cursor_of(&source, &lanes, &given);
        let likely = matcher.likely_partitions(source.partition_count());
        let (failing_since, work) = Default::default();
        Ok(Scan { source, matcher, origin, lanes, likely, step, failing_since, failed, work })
    }

    pub fn decoder(&self) -> &Decoder {
        &self.matcher.decoder
    }

    /// The filter in words.
    pub fn filter_reading(&self) -> Option<String> {
        self.matcher.filter_reading()
    }

    pub fn partition_count(&self) -> i32 {
        self.source.partition_count()
    }

    /// A warning if reading only committed records ends early.
    pub fn open_transactions(&self) -> LocalBoxFuture<'_, Option<String>> {
        Box::pin(async move {
            let held = Vec::from_iter(self.source.held_back().await.iter().map(i32::to_string));
            (!held.is_empty()).then(|| {
                format!(
                    "Records from the start of an open transaction on are left out in partition {}.",
                    held.join(", ")
                )
            })
        })
    }

    pub fn order(&self) -> Order {
        self.origin.order
    }

    /// Continues after the records that were returned.
    pub fn cursor(&self) -> String {
        cursor_of(&self.source, &self.lanes, &self.origin).to_text()
    }

    /// Reads the records that were returned again, in the opposite direction.
    pub fn cursor_back(&self) -> String {
        cursor_of(&self.source, &self.lanes, &self.origin).reversed().to_text()
    }

    /// Reads away from this scan, from its start.
    pub(super) fn cursor_behind(&self) -> String {
        self.origin.reversed().to_text()
    }

    /// Number of offsets that are left in this direction.
    pub fn offsets_towards(&self, order: Order) -> i64 {
        self.readable().map(|(_, lane)| lane.offsets_towards(order)).sum()
    }

    pub fn missing(&self) -> Vec<Missing> {
        let fault = self.matcher.undecoded.get().map(|note| Fault::new(FaultKind::Unavailable, note));
        missing(&self.failed)
            .into_iter()
            .chain(fault.map(|fault| Missing::new("the fields for the filter", fault)))
            .collect()
    }

    /// # Errors
    /// Some partitions could not be read, or the filter lacked a schema.
    pub fn check_complete(&self) -> Result<()> {
        let first = self.missing().into_iter().next();
        first.map_or(Ok(()), |Missing { what, fault }| Err(fault.context(format!("cannot read {what}"))))
    }

    fn readable(&self) -> impl Iterator<Item = (i32, &PartitionReader)> {
        let lanes = self.lanes.iter().map(|(partition, lane)| (*partition, lane));
        lanes.filter(|(partition, _)| !self.failed.contains_key(partition))
    }

    fn rank(&self, partition: i32, lane: &PartitionReader) -> Rank {
        let likelihood = self.likely.iter().position(|likely| *likely == partition).unwrap_or(usize::MAX);
        (likelihood, lane.mark().time, self.order().rank(partition.into()))
    }

    /// Returns at most `limit` further records, perhaps none, after at most one round of requests. `None` at the end.
    ///
    /// # Errors
    /// The topic is gone, or the user may not read it. Faults of single partitions are in [`Scan::missing`].
    pub fn next(&mut self, limit: usize) -> LocalBoxFuture<'_, Result<Option<Vec<ConsumedRecord>>>> {
        Box::pin(async move {
            if self.readable().all(|(_, lane)| lane.is_done()) {
                return Ok(None);
            }
            let waiting = self.take(limit);
            if !waiting.is_empty() {
                return Ok(Some(waiting));
            }
            self.read().await?;
            Ok(Some(self.take(limit)))
        })
    }

    fn is_crowded(&self) -> bool {
        self.lanes.values().map(PartitionReader::held).sum::<usize>() > HELD_MAX
    }

    /// The matches before which no partition can have another one.
    fn take(&mut self, limit: usize) -> Vec<ConsumedRecord> {
        let is_crowded = self.is_crowded();
        let has_turn = |lane: &PartitionReader| if is_crowded { lane.has_match() } else { !lane.is_done() };
        let turns = self.readable().filter(|(_, lane)| has_turn(lane));
        let mut turns: BinaryHeap<_> =
            turns.map(|(index, lane)| Reverse((self.rank(index, lane), index))).collect();
        let mut taken = Vec::new();
        while taken.len() < limit
            && let Some(Reverse((_, partition))) = turns.pop()
            && let Some(lane) = self.lanes.get_mut(&partition).filter(|lane| lane.has_match())
        {
            taken.extend(lane.take());
            let lane = &self.lanes[&partition];
            turns.extend(has_turn(lane).then(|| Reverse((self.rank(partition, lane), partition))));
        }
        taken
    }

    /// The requests of the partitions without a waiting match, the most urgent first.
    fn wants(&self) -> Vec<Want> {
        let unread = self.readable().filter(|(_, lane)| !lane.has_match() && !lane.is_done());
        let ranked: BTreeMap<Rank, Want> =
            unread.map(|(index, lane)| (self.rank(index, lane), lane.want())).collect();
        let likelihood = ranked.keys().next().map(|rank| rank.0);
        let mut bytes = 0;
        let fits = |(rank, want): &(Rank, Want)| {
            bytes += want.bytes;
            Some(rank.0) == likelihood && bytes <= ROUND_BYTES
        };
        ranked.into_iter().take_while(fits).map(|(_, want)| want).collect()
    }

    async fn read(&mut self) -> Result<()> {
        let wants = self.wants();
        let bounds = Bounds { bytes: ROUND_BYTES, wait: Duration::ZERO };
        let urgent = wants.first().map(|want| want.partition);
        let fetches = self.source.fetches(wants).into_iter();
        let responses =
            join_all(fetches.map(|it| it.run(self.source.cluster.clone(), bounds)).collect()).await;
        let mut faults = BTreeMap::new();
        let mut loading = BTreeSet::new();
        // If any partition has a batch, the others may merely have had no room.
        let is_empty = responses.iter().flatten().flat_map(|it| &it.1).all(|it| it.first_batch().is_none());
        for (partition, chunk) in responses.into_iter().flatten() {
            match chunk {
                Ok(chunk)
                    if chunk.first_batch().is_none()
                        && (Some(partition) == urgent || (is_empty && chunk.offset < chunk.end)) =>
                {
                    loading.extend((chunk.offset < chunk.end).then_some(partition));
                    faults.insert(partition, no_records(chunk.offset));
                }
                // It is fetched again. Small responses can have huge records.
                Ok(_) if Some(partition) != urgent && self.is_crowded() => {}
                Ok(chunk) => self.work.has_advanced |= self.accept(chunk).await && Some(partition) == urgent,
                Err(fault) if is_passing(&fault) => drop(faults.insert(partition, fault)),
                Err(fault) => return Err(fault),
            }
        }
        if faults.is_empty() { Ok(()) } else { self.recover(faults, loading).await }
    }

    /// Returns whether the partition has advanced.
    async fn accept(&mut self, chunk: Chunk) -> bool {
        let partition = chunk.partition.partition;
        let size = chunk.fetched.bytes.len();
        let Some(lane) = self.lanes.get_mut(&partition) else { return false };
        self.failing_since.remove(&partition);
        match chunk.sift(lane.unread(), lane.keep(self.step), &self.matcher).await {
            Ok(sifted) => {
                self.work.cost += sifted.as_ref().map_or(0, |sifted| sifted.cost).max(size);
                lane.accept(sifted)
            }
            Err(fault) => {
                self.failed.insert(partition, fault);
                false
            }
        }
    }

    async fn recover(&mut self, faults: BTreeMap<i32, Fault>, loading: BTreeSet<i32>) -> Result<()> {
        let mut shortened = BTreeSet::new();
        for (partition, fault) in faults {
            shortened.extend(is_out_of_range(&fault).then_some(partition));
            let (since, factor) = self.failing_since.entry(partition).or_insert_with(|| (Instant::now(), 1));
            if loading.contains(&partition) {
                *factor = LOADING_FACTOR;
            }
            if since.elapsed() > self.source.patience * *factor {
                self.failed.insert(partition, fault);
            }
        }
        tokio::time::sleep(RETRY_PAUSE).await;
        self.source.refresh().await?;
        for (partition, range) in self.source.ranges(&shortened).await {
            if let (Some(lane), Ok(range)) = (self.lanes.get_mut(&partition), range) {
                lane.narrow(&range);
            }
        }
        Ok(())
    }
}

fn cursor_of(source: &Source, lanes: &BTreeMap<i32, PartitionReader>, earlier: &Cursor) -> Cursor {
    source.cursor(earlier.order, |index| {
        lanes.get(&index).map(PartitionReader::mark).or_else(|| earlier.mark(index))
    })
}

fn no_records(offset: i64) -> Fault {
    Fault::new(FaultKind::Unavailable, format!("the leader returns no records at offset {offset}"))
        .with_remedy("If the topic is tiered, its remote storage is slow or throttled. Try again.")
}
