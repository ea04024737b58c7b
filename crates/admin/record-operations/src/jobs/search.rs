//! Finds the unfinished jobs that meet some conditions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::brokers::ask::Missing;
use klamm_operations::groups::jobs::list::{Job, JobPages};
use klamm_operations::groups::jobs::{JobId, JobState, Queue};
use klamm_operations::units::time_text;
use klamm_operations::{CommandLine, Fault, Result};
use schemars::JsonSchema;
use serde::Deserialize;

use super::choice::{Chooser, JobChoice};
use crate::content::schemas::Schemas;
use crate::content::view::{Extent, RecordView};
use crate::read::lookup::Lookup;

/// The unfinished jobs of a share group that meet all conditions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct JobSelection {
    pub group: String,
    #[serde(flatten)]
    pub choice: JobChoice,
    /// Only jobs in one of these states.
    #[serde(default)]
    pub states: Vec<JobState>,
    /// Only jobs with this time or a later one, in ms since 1970.
    pub from: Option<i64>,
    /// Only jobs with a time before this one.
    pub until: Option<i64>,
    /// Maximum number of jobs, the earliest first.
    pub limit: Option<usize>,
}

impl JobSelection {
    pub(super) fn has_times(&self) -> bool {
        self.from.is_some() || self.until.is_some()
    }

    pub(super) fn command(&self, name: &'static str) -> CommandLine {
        self.choice
            .add_to(CommandLine::new(name).operand(&self.group))
            .option("state", self.states.iter().map(|state| state.name()))
            .option("from", self.from.map(time_text))
            .option("until", self.until.map(time_text))
            .option("limit", self.limit)
    }
}

/// What reading records needs besides a cluster.
#[derive(Clone, Default)]
pub struct Reading {
    /// For filters and previews of records with a schema.
    pub schemas: Schemas,
    /// Maximum time for a search. The console has one, and the command line has none.
    pub time_max: Option<Duration>,
}

impl Reading {
    pub(crate) fn check_time(&self, began: Instant) -> Result<()> {
        match self.time_max.filter(|most| began.elapsed() > *most) {
            Some(most) => Err(Fault::invalid(format!("the search takes more than {} s", most.as_secs()))
                .with_remedy("Use `klamm group` on the command line, which has no time limit.")),
            None => Ok(()),
        }
    }
}

#[derive(Default)]
pub(super) struct Found {
    /// Sorted by time.
    pub jobs: Vec<Job>,
    /// The limit has left out further jobs.
    pub has_more: bool,
    pub missing: Vec<Missing>,
}

/// The records of a partition that were compared with the key and the filter.
#[derive(Default)]
struct Tested {
    /// The start and the end of each range of offsets.
    ranges: BTreeMap<i64, i64>,
    matches: BTreeSet<i64>,
}

pub(super) struct Search<'a> {
    cluster: &'a Cluster,
    selection: &'a JobSelection,
    reading: &'a Reading,
    pub queue: Queue,
    pub chooser: Chooser,
    lookup: Lookup,
    tested: BTreeMap<TopicPartition, Tested>,
    began: Instant,
}

impl<'a> Search<'a> {
    pub async fn open(
        cluster: &'a Cluster,
        selection: &'a JobSelection,
        reading: &'a Reading,
    ) -> Result<Search<'a>> {
        if selection.until.is_some_and(|until| until < selection.from.unwrap_or(0)) {
            return Err(Fault::invalid("the end time is before the start"));
        }
        let queue = Queue::open(cluster, &selection.group).await?;
        let chooser = Chooser::new(&selection.choice, &queue, reading.schemas.clone())?;
        let lookup = Lookup::new(cluster);
        Ok(Search {
            cluster,
            selection,
            reading,
            queue,
            chooser,
            lookup,
            tested: BTreeMap::new(),
            began: Instant::now(),
        })
    }

    /// The earliest `limit` jobs that are in one of the states and meet the conditions.
    pub async fn find(&mut self, states: &[JobState], limit: usize) -> Result<Found> {
        let JobSelection { group, from, until, .. } = self.selection;
        let partitions = self.chooser.partitions.clone();
        let unread = self.queue.wait_for_leaders(self.cluster, &partitions).await?;
        let times = self.selection.has_times().then(|| from.unwrap_or(0)..until.unwrap_or(i64::MAX));
        let mut pages =
            JobPages::new(self.cluster, group, partitions, states, times, limit.saturating_add(1));
        let mut jobs = Vec::new();
        let mut seen = BTreeSet::new();
        while jobs.len() <= limit
            && let Some(mut page) = pages.next_page().await?
        {
            self.reading.check_time(self.began)?;
            page.retain(|job| self.chooser.has_place(&job.id.topic_partition(), job.id.offset));
            let matching = self.matching(page.iter().map(|job| job.id.clone()).collect()).await?;
            jobs.extend(
                page.into_iter().filter(|job| matching.contains(&job.id) && seen.insert(job.id.clone())),
            );
        }
        let has_more = jobs.len() > limit;
        jobs.truncate(limit);
        Ok(Found { jobs, has_more, missing: pages.missing().into_iter().chain(unread).collect() })
    }

    /// Keeps the jobs whose records have the key and match the filter.
    pub async fn matching(&mut self, ids: BTreeSet<JobId>) -> Result<BTreeSet<JobId>> {
        if !self.selection.choice.reads_records() {
            return Ok(ids);
        }
        let mut matching = BTreeSet::new();
        for id in ids {
            self.reading.check_time(self.began)?;
            if self.matches(&id).await? {
                matching.insert(id);
            }
        }
        self.chooser.check_decoded()?;
        Ok(matching)
    }

    /// The jobs of a page are scattered over the log. All records of a response are tested at once, so that later pages
    /// do not read the log again.
    async fn matches(&mut self, job: &JobId) -> Result<bool> {
        let id = job.topic_partition();
        let tested = self.tested.entry(id.clone()).or_default();
        let is_tested =
            tested.ranges.range(..=job.offset).next_back().is_some_and(|(_, end)| job.offset < *end);
        if !is_tested && let Some((offsets, records)) = self.lookup.around(&id, job.offset).await? {
            for record in records {
                if self.chooser.matcher.matches(record).await {
                    tested.matches.insert(record.offset);
                }
            }
            tested.ranges.insert(offsets.start, offsets.end);
        }
        Ok(tested.matches.contains(&job.offset))
    }

    /// The previews of the records, in the order of `ids`. A topic that cannot be read is added to `missing`.
    pub async fn previews(&mut self, ids: &[&JobId], missing: &mut Vec<Missing>) -> Vec<Option<RecordView>> {
        let mut previews = vec![None; ids.len()];
        let mut by_offset = Vec::from_iter(ids.iter().enumerate());
        by_offset.sort_by_key(|(_, id)| *id);
        let mut failed_topic = None;
        for (place, id) in by_offset {
            if failed_topic == Some(&id.topic) {
                continue;
            }
            match self.lookup.record(&id.topic_partition(), id.offset).await {
                Ok(Some(record)) => {
                    let decoder = &self.chooser.matcher.decoder;
                    previews[place] = Some(RecordView::new(&record, decoder, Extent::PREVIEW).await);
                }
                Ok(None) => {}
                Err(fault) => {
                    missing.push(Missing::new(format!("the keys and values in {}", id.topic), fault));
                    failed_topic = Some(&id.topic);
                }
            }
        }
        previews
    }
}
