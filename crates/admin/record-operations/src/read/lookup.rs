//! Reads the records at scattered offsets, also those of open and aborted transactions.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::{Fault, FaultKind, Result};

use super::chunk::{FilteredRecords, Keep};
use super::fetch::{Bounds, Want, is_out_of_range, is_passing};
use super::matcher::Matcher;
use super::source::Source;
use crate::content::schemas::Schemas;
use crate::selection::Selection;

/// Size of a request. Its response usually has the records that are looked up next.
const FETCH_BYTES: usize = 64 << 10;
/// Maximum cost of the responses that are kept.
const KEPT_MAX: usize = 64 << 20;
/// Maximum time for the retries of one record.
const PATIENCE: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Keeps the last response of each partition, so ascending offsets need the fewest requests.
pub struct Lookup {
    cluster: Cluster,
    sources: BTreeMap<String, Source>,
    kept: BTreeMap<TopicPartition, FilteredRecords>,
}

impl Lookup {
    pub fn new(cluster: &Cluster) -> Lookup {
        Lookup { cluster: cluster.clone(), sources: BTreeMap::new(), kept: BTreeMap::new() }
    }

    /// `None` if the partition has no record at this offset, for example after retention or compaction.
    ///
    /// # Errors
    /// The topic does not exist, the user may not read it, or the leader does not return the record.
    pub async fn record(&mut self, id: &TopicPartition, offset: i64) -> Result<Option<ConsumedRecord>> {
        let Some((_, records)) = self.around(id, offset).await? else { return Ok(None) };
        let place = records.binary_search_by_key(&offset, |record| record.offset);
        Ok(place.ok().map(|place| records[place].clone()))
    }

    /// Some offsets that include this one, and all their records. `None` if the offset is outside the log.
    ///
    /// # Errors
    /// Those of [`Lookup::record`].
    pub async fn around(
        &mut self,
        id: &TopicPartition,
        offset: i64,
    ) -> Result<Option<(Range<i64>, &VecDeque<ConsumedRecord>)>> {
        if !self.kept.get(id).is_some_and(|kept| kept.offsets.contains(&offset)) {
            let fetched = self.fetch(id, offset).await;
            let failure = |fault: Fault| fault.context(format!("cannot read offset {offset} of {id}"));
            let Some(fetched) = fetched.map_err(failure)? else { return Ok(None) };
            if self.kept.values().map(|kept| kept.cost).sum::<usize>() > KEPT_MAX {
                self.kept.clear();
            }
            self.kept.insert(id.clone(), fetched);
        }
        let kept = &self.kept[id];
        Ok(Some((kept.offsets.clone(), &kept.matches)))
    }

    /// The records from the batch with the offset on; `None` if the offset is outside the log.
    async fn fetch(&mut self, id: &TopicPartition, offset: i64) -> Result<Option<FilteredRecords>> {
        let source = match self.sources.entry(id.topic.to_string()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let selection = Selection { name: new.key().clone(), ..Selection::default() };
                new.insert(Source::open(&self.cluster, &selection, PATIENCE).await?)
            }
        };
        let began = Instant::now();
        loop {
            match fetch_once(source, id.partition, offset).await {
                Err(fault) if is_out_of_range(&fault) => return Ok(None),
                Err(fault) if is_passing(&fault) && began.elapsed() < PATIENCE => {
                    tokio::time::sleep(RETRY_PAUSE).await;
                    source.refresh().await?;
                }
                result => return result,
            }
        }
    }
}

async fn fetch_once(source: &Source, partition: i32, offset: i64) -> Result<Option<FilteredRecords>> {
    let everything = Matcher::new(&Selection::default(), Schemas::default())?;
    let bounds = Bounds { bytes: FETCH_BYTES, wait: Duration::ZERO };
    for fetch in source.fetches([Want { partition, offset, bytes: FETCH_BYTES }]) {
        for (_, chunk) in fetch.run(source.cluster.clone(), bounds).await {
            let chunk = chunk?;
            if offset >= chunk.end {
                return Ok(None);
            }
            if let Some(records) = chunk.sift(0..i64::MAX, Keep::First(usize::MAX), &everything).await? {
                return Ok(Some(records));
            }
        }
    }
    // A leader does this while it reads remote storage.
    Err(Fault::new(FaultKind::Unavailable, "the leader returns no records"))
}
