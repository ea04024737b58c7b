//! The note that is stored before jobs are sent, and the search for them if their sender has not confirmed them.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use klamm_client_core::consumer::{ConsumedRecord, IsolationLevel, OffsetSpec, TimestampType};
use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::brokers::layout::Layout;
use klamm_operations::brokers::offsets;
use klamm_operations::{Fault, FaultKind, Result, now_ms};
use serde::{Deserialize, Serialize};

use super::job::{Job, checksum};
use super::letter::Place;
use super::progress::Handled;
use crate::content::schemas::Schemas;
use crate::read::scan::Scan;
use crate::selection::{Order, Selection};

/// Maximum difference between the time of a note and the time at which a broker appends its jobs.
const APPEND_DELAY_MAX_MS: u64 = 300_000;
/// Maximum time for the lookup of an offset, and for the end of other producers' transactions.
const PATIENCE: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Note {
    /// The timestamp of all these jobs.
    pub timestamp: i64,
    partitions: Vec<NotedPartition>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct NotedPartition {
    topic: String,
    partition: i32,
    /// The end of the partition before the jobs were sent.
    end: i64,
    /// The letter and the checksum of each job.
    jobs: Vec<(Place, u32)>,
}

/// How the jobs of a note are searched.
#[derive(Clone, Copy)]
pub struct Visibility {
    /// The group skips the records of aborted transactions.
    pub reads_committed: bool,
    /// The sender's transaction has ended, so the result must be final. A preview does not wait for that.
    pub is_final: bool,
}

impl Note {
    /// # Errors
    /// The end of a partition is unknown.
    pub async fn of(cluster: &Cluster, jobs: &[Job]) -> Result<Note> {
        let mut by_partition = BTreeMap::<&TopicPartition, Vec<(Place, u32)>>::new();
        for job in jobs {
            by_partition.entry(&job.partition).or_default().push((job.letter, checksum(&job.record)));
        }
        let ids = Vec::from_iter(by_partition.keys().copied().cloned());
        let ends = offsets_of(cluster, &ids, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await?;
        let partitions = by_partition.into_iter().map(|(id, jobs)| NotedPartition {
            topic: id.topic.to_string(),
            partition: id.partition,
            end: ends[id],
            jobs,
        });
        Ok(Note { timestamp: now_ms(), partitions: partitions.collect() })
    }

    /// Adds the letters whose jobs have reached the group. Returns a warning for each partition in which that is
    /// no longer known.
    ///
    /// # Errors
    /// A partition cannot be read.
    pub async fn settle(
        &self,
        cluster: &Cluster,
        visibility: Visibility,
        handled: &mut Handled,
    ) -> Result<Vec<String>> {
        let mut warnings = Vec::new();
        for noted in &self.partitions {
            let id = TopicPartition::new(noted.topic.as_str(), noted.partition);
            // The jobs have gone with their topic.
            if Layout::of(cluster, [&id.topic])
                .await?
                .partition(&id)
                .is_err_and(|it| it.kind == FaultKind::NotFound)
            {
                continue;
            }
            let failure =
                |fault: Fault| fault.context(format!("cannot find out which jobs have reached {id}"));
            if visibility.reads_committed && visibility.is_final {
                wait_for_transactions(cluster, &id).await.map_err(failure)?;
            }
            let absent = self.search(cluster, noted, visibility, handled).await.map_err(failure)?;
            let start = offset_of(cluster, &id, OffsetSpec::Earliest, IsolationLevel::ReadUncommitted);
            if absent > 0 && start.await.map_err(failure)? > noted.end {
                warnings.push(format!(
                    "An earlier redrive was interrupted, and records of {id} were deleted since. Up to {absent} of \
                     its jobs may be sent a second time."
                ));
            }
        }
        Ok(warnings)
    }

    /// Returns the number of jobs that are not in the partition.
    async fn search(
        &self,
        cluster: &Cluster,
        noted: &NotedPartition,
        visibility: Visibility,
        handled: &mut Handled,
    ) -> Result<usize> {
        let mut by_checksum = BTreeMap::<u32, VecDeque<Place>>::new();
        for (letter, checksum) in &noted.jobs {
            by_checksum.entry(*checksum).or_default().push_back(*letter);
        }
        let selection = Selection {
            name: noted.topic.clone(),
            partitions: Some(noted.partition.to_string()),
            order: Order::Oldest,
            offset: Some(noted.end),
            committed: visibility.reads_committed,
            ..Selection::default()
        };
        let mut scan = Scan::stream(cluster, Schemas::default(), &selection).await?;
        let mut absent = noted.jobs.len();
        while absent > 0
            && let Some(records) = scan.next(usize::MAX).await?
        {
            for record in records.iter().filter(|record| self.has_time_of(record)) {
                if let Some(letter) = by_checksum.get_mut(&checksum(record)).and_then(VecDeque::pop_front) {
                    handled.add(letter);
                    absent -= 1;
                }
            }
        }
        scan.check_complete()?;
        Ok(absent)
    }

    fn has_time_of(&self, record: &ConsumedRecord) -> bool {
        match record.timestamp_type {
            Some(TimestampType::LogAppendTime) => {
                record.timestamp_ms.abs_diff(self.timestamp) <= APPEND_DELAY_MAX_MS
            }
            _ => record.timestamp_ms == self.timestamp,
        }
    }
}

/// Committed records cannot be read while an earlier transaction of another producer is open.
async fn wait_for_transactions(cluster: &Cluster, id: &TopicPartition) -> Result<()> {
    let began = Instant::now();
    let end = offset_of(cluster, id, OffsetSpec::Latest, IsolationLevel::ReadUncommitted).await?;
    while offset_of(cluster, id, OffsetSpec::Latest, IsolationLevel::ReadCommitted).await? < end {
        if began.elapsed() > PATIENCE {
            return Err(Fault::new(FaultKind::Conflict, "another producer has an open transaction")
                .with_remedy("Try again when it has ended. `klamm transaction list --open` shows it."));
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
    Ok(())
}

async fn offset_of(
    cluster: &Cluster,
    id: &TopicPartition,
    spec: OffsetSpec,
    level: IsolationLevel,
) -> Result<i64> {
    Ok(offsets_of(cluster, std::slice::from_ref(id), spec, level).await?[id])
}

/// Has an offset for each partition, and waits for leaders that change.
async fn offsets_of(
    cluster: &Cluster,
    ids: &[TopicPartition],
    spec: OffsetSpec,
    level: IsolationLevel,
) -> Result<BTreeMap<TopicPartition, i64>> {
    let began = Instant::now();
    let topics = std::collections::BTreeSet::from_iter(ids.iter().map(|id| &id.topic));
    loop {
        let layout = Layout::of(cluster, &topics).await?;
        let found = offsets::find(cluster, &layout, ids, spec, level).await.into_iter();
        let with_name = |(id, offset): (TopicPartition, Result<i64>)| match offset {
            Ok(offset) => Ok((id, offset)),
            Err(fault) => Err(fault.context(format!("cannot read the offsets of {id}"))),
        };
        match found.map(with_name).collect() {
            Err(Fault { kind: FaultKind::Unavailable, .. }) if began.elapsed() < PATIENCE => {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
            result => return result,
        }
    }
}
