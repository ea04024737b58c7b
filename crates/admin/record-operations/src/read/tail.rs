//! Follows the new records of a topic.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::{Duration, Instant};

use klamm_client_core::Cluster;
use klamm_client_core::consumer::{ConsumedRecord, OffsetSpec};
use klamm_operations::brokers::ask::{Missing, TIME_LIMIT};
use klamm_operations::{Fault, LocalBoxFuture, Result};
use schemars::JsonSchema;
use serde::Serialize;

use super::chunk::{Chunk, Keep};
use super::cursor::{Cursor, Mark};
use super::fetch::{Want, is_out_of_range, is_passing};
use super::pace::Pace;
use super::polls::Polls;
use super::sampling::{Arrivals, Limits, MATCHES_MAX, Position};
use super::source::{Source, missing};
use crate::content::decode::Decoder;
use crate::content::schemas::Schemas;
use crate::content::view::RecordView;
use crate::read::matcher::Matcher;
use crate::selection::{Order, Selection};

/// Time between lookups of leaders and partitions.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// The same while a partition fails.
const RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum size of a response without a pace, and maximum number of matches from one of its partitions.
const BYTES_UNPACED: usize = 2 << 20;
const MATCHES_UNPACED: usize = 20_000;
/// Cost of arrivals above which no further partition is added to them.
const COST_MAX: usize = 64 << 20;

pub struct Tail {
    source: Source,
    matcher: Matcher,
    origin: Cursor,
    /// The selected partitions whose offsets are known.
    positions: BTreeMap<i32, Position>,
    failed: BTreeMap<i32, Fault>,
    polls: Polls,
    refreshed: Instant,
    limits: Option<Limits>,
}

/// What has happened since the previous update.
#[derive(Debug, Serialize, JsonSchema)]
pub struct TailUpdate {
    /// Previews, the oldest first.
    pub records: Vec<RecordView>,
    /// Number of records that were read.
    pub scanned: usize,
    /// Number of offsets that were left out, because records arrive too fast.
    pub skipped: i64,
    /// Resumes the tail after this update.
    pub cursor: String,
    /// Partitions that cannot be read at present.
    pub missing: Vec<Missing>,
}

impl Tail {
    /// Begins where a scan of the selection would, by default at the end. `shared` is the pace of all tails; without it
    /// nothing is skipped.
    ///
    /// # Errors
    /// The selection is invalid, or the topic cannot be described.
    pub fn open<'a>(
        cluster: &'a Cluster,
        schemas: Schemas,
        selection: &'a Selection,
        shared: Option<Rc<Pace>>,
    ) -> LocalBoxFuture<'a, Result<Tail>> {
        Box::pin(async move {
            if selection.until.is_some() {
                return Err(Fault::invalid("following new records has no end time"));
            }
            let patience = if shared.is_some() { TIME_LIMIT } else { TIME_LIMIT * 5 };
            let source = Source::open(cluster, selection, patience).await?;
            let matcher = Matcher::new(selection, schemas)?;
            let origin = source.given_cursor()?;
            let positions = BTreeMap::new();
            let failed = BTreeMap::new();
            let polls = Polls::new(cluster);
            let refreshed = Instant::now();
            let limits = shared.map(Limits::new);
            let mut tail = Tail { source, matcher, origin, positions, failed, polls, refreshed, limits };
            tail.locate().await?;
            Ok(tail)
        })
    }

    pub fn decoder(&self) -> &Decoder {
        &self.matcher.decoder
    }

    pub fn update(
        &self,
        Arrivals { records, scanned, skipped, .. }: Arrivals,
    ) -> LocalBoxFuture<'_, TailUpdate> {
        Box::pin(async move {
            let records = RecordView::previews(&records, self.decoder()).await;
            TailUpdate { records, scanned, skipped, cursor: self.cursor(), missing: self.missing() }
        })
    }

    fn cursor(&self) -> String {
        let mark = |index| self.positions.get(&index).map(|position| Mark::at(position.next));
        self.source.cursor(Order::Oldest, |index| mark(index).or_else(|| self.origin.mark(index))).to_text()
    }

    /// Partitions that cannot be read at present.
    pub fn missing(&self) -> Vec<Missing> {
        missing(&self.failed)
    }

    /// Waits for records, for a few seconds at most.
    ///
    /// # Errors
    /// The topic is gone, or the user may not read it.
    #[expect(clippy::should_implement_trait, reason = "it waits")]
    pub fn next(&mut self) -> LocalBoxFuture<'_, Result<Arrivals>> {
        Box::pin(async move {
            let mut arrivals = Arrivals::default();
            if let Some(limits) = &self.limits {
                tokio::time::sleep(limits.pause).await;
            }
            if self.refreshed.elapsed() >= self.refresh_interval() {
                arrivals.skipped += self.refresh().await?;
            }
            arrivals.skipped += self.skip_ahead().await;
            self.start_polls();
            for (partition, chunk) in self.polls.responses(self.refresh_interval()).await {
                match chunk {
                    // It is fetched again. Small responses can have huge records.
                    Ok(_) if arrivals.cost > COST_MAX => {}
                    Ok(chunk) => self.accept(chunk, &mut arrivals).await,
                    Err(fault) if is_passing(&fault) => drop(self.failed.insert(partition, fault)),
                    Err(fault) => return Err(fault),
                }
            }
            if let Some(limits) = &mut self.limits {
                limits.charge(&mut arrivals, self.positions.len());
            }
            Ok(arrivals)
        })
    }

    fn refresh_interval(&self) -> Duration {
        if self.failed.is_empty() { REFRESH_INTERVAL } else { RETRY_INTERVAL }
    }

    /// Finds the offsets of the selected partitions that have none yet.
    async fn locate(&mut self) -> Result<()> {
        let mut unknown = self.source.selected()?;
        unknown.retain(|partition| !self.positions.contains_key(partition));
        for (partition, start) in self.source.starts(&unknown, &self.origin).await {
            match start.map(|(range, mark)| Position { next: mark.offset, end: range.end }) {
                Ok(position) => drop(self.positions.insert(partition, position)),
                Err(fault) => drop(self.failed.insert(partition, fault)),
            }
        }
        Ok(())
    }

    /// Tries the failed partitions again, and adds new ones. Returns the number of unread offsets that were deleted.
    async fn refresh(&mut self) -> Result<i64> {
        self.source.refresh().await?;
        let failed = std::mem::take(&mut self.failed);
        let mut deleted = 0;
        let known = failed.keys().copied().filter(|index| self.positions.contains_key(index)).collect();
        for (partition, range) in self.source.ranges(&known).await {
            match (range, self.positions.get_mut(&partition)) {
                (Ok(range), Some(position)) if is_out_of_range(&failed[&partition]) => {
                    deleted += (range.start - position.next).max(0);
                    position.next = position.next.clamp(range.start, range.end);
                }
                (range, _) => self.failed.extend(range.err().map(|fault| (partition, fault))),
            }
        }
        self.locate().await?;
        self.refreshed = Instant::now();
        Ok(deleted)
    }

    /// Returns the number of skipped offsets.
    async fn skip_ahead(&mut self) -> i64 {
        let Some(limits) = &mut self.limits else { return 0 };
        if limits.is_sampling {
            let readable =
                self.positions.keys().copied().filter(|it| !self.failed.contains_key(it)).collect();
            for (partition, end) in self.source.offsets(&readable, OffsetSpec::Latest).await {
                match end {
                    Ok(end) => drop(self.positions.entry(partition).and_modify(|it| it.end = end)),
                    Err(fault) => drop(self.failed.insert(partition, fault)),
                }
            }
        }
        limits.skip(self.positions.values_mut())
    }

    fn start_polls(&mut self) {
        let is_sampling = self.limits.as_ref().is_some_and(|limits| limits.is_sampling);
        let bytes = self.limits.as_ref().map_or(BYTES_UNPACED, Limits::response_bytes);
        let wanted = self.positions.iter().filter(|(partition, position)| {
            !self.failed.contains_key(partition) && (!is_sampling || position.next < position.end)
        });
        let wants = wanted.map(|(index, position)| Want { partition: *index, offset: position.next, bytes });
        self.polls.start(self.source.fetches(wants), bytes);
    }

    async fn accept(&mut self, chunk: Chunk, arrivals: &mut Arrivals) {
        let partition = chunk.partition.partition;
        let size = chunk.fetched.bytes.len();
        let Some(position) = self.positions.get_mut(&partition).filter(|it| it.next == chunk.offset) else {
            return;
        };
        position.end = chunk.end;
        let keep = if self.limits.is_some() { Keep::Last(MATCHES_MAX) } else { Keep::First(MATCHES_UNPACED) };
        match chunk.sift(position.next..i64::MAX, keep, &self.matcher).await {
            Ok(Some(sifted)) => {
                position.next = sifted.offsets.end;
                self.limits.iter_mut().for_each(|limits| limits.cost_per_offset = sifted.cost_per_offset());
                arrivals.cost += sifted.cost.max(size);
                arrivals.scanned += sifted.tested;
                arrivals.skipped += sifted.dropped as i64;
                arrivals.records = merged(std::mem::take(&mut arrivals.records), sifted.matches);
            }
            Ok(None) => {}
            Err(fault) => drop(self.failed.insert(partition, fault)),
        }
    }
}

/// Merges two lists by time, without changing the order within either list.
fn merged(left: Vec<ConsumedRecord>, right: impl IntoIterator<Item = ConsumedRecord>) -> Vec<ConsumedRecord> {
    let mut all = Vec::with_capacity(left.len());
    let mut right = right.into_iter().peekable();
    for record in left {
        all.extend(std::iter::from_fn(|| right.next_if(|other| other.timestamp_ms < record.timestamp_ms)));
        all.push(record);
    }
    all.extend(right);
    all
}
