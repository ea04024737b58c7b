//! Cancels, starts or unlocks the chosen jobs of a share group.

use std::collections::BTreeMap;

use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::brokers::ask::Missing;
use klamm_operations::groups::jobs::actions::{ACTIONS_MAX, Action, JobOutcome};
use klamm_operations::groups::jobs::{JobId, JobState};
use klamm_operations::{Change, CommandLine, Fault, LocalBoxFuture, Mode, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::search::{Found, JobSelection, Reading, Search};
use crate::content::view::RecordView;

/// Maximum number of jobs that are named by their offsets.
const OFFSETS_MAX: usize = 1_000_000;
/// Maximum number of unfinished jobs in a partition that a dry run lists to find the states of named offsets.
const LISTED_MAX: i64 = 200_000;
/// Number of jobs whose records a dry run shows.
pub const PREVIEWS: usize = 20;

/// The jobs to change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct JobChangeRequest {
    #[serde(flatten)]
    pub selection: JobSelection,
    /// Allows a selection without offsets, key, filter, state or time.
    #[serde(default)]
    pub all: bool,
    /// The jobs of a dry run. If given, exactly these are changed, although others may match by now.
    pub previewed: Option<Vec<JobId>>,
}

pub struct JobChange {
    pub action: Action,
    pub request: JobChangeRequest,
    pub reading: Reading,
}

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct ChangedJobs {
    pub group: String,
    /// Number of jobs with the outcome `done`.
    pub changed: usize,
    pub jobs: Vec<ChangedJob>,
    /// The limit has left out further jobs.
    pub has_more: bool,
    /// Jobs that may match, but could not be listed or read.
    pub missing: Vec<Missing>,
    /// The causes of the outcome `failed`.
    pub faults: Vec<Fault>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ChangedJob {
    #[serde(flatten)]
    pub id: JobId,
    /// The state before the change, if it was looked up.
    pub state: Option<JobState>,
    /// When the job was due, or when its lock would have ended, if that was looked up.
    pub time: Option<i64>,
    /// In a dry run, the outcome that is to be expected.
    pub outcome: JobOutcome,
    /// A preview; only for the first jobs of a dry run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<Box<RecordView>>,
}

impl ChangedJob {
    fn new(id: JobId) -> ChangedJob {
        ChangedJob { id, state: None, time: None, outcome: JobOutcome::Done, record: None }
    }
}

impl Change for JobChange {
    type Outcome = ChangedJobs;

    fn command(&self) -> CommandLine {
        let name = match self.action {
            Action::Cancel => "group cancel",
            Action::RunNow => "group run-now",
            Action::Unlock => "group unlock",
        };
        self.request.selection.command(name).flag("all", self.request.all)
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedJobs>> {
        Box::pin(async move {
            self.check_conditions()?;
            let selection = &self.request.selection;
            let mut search = Search::open(cluster, selection, &self.reading).await?;
            search.queue.check_may_change()?;
            let mut changed = match &self.request.previewed {
                Some(ids) => ChangedJobs {
                    jobs: ids.iter().cloned().map(ChangedJob::new).collect(),
                    ..ChangedJobs::default()
                },
                None if self.names_offsets() => self.named(&mut search, mode).await?,
                None => {
                    self.of_found(search.find(self.states(), selection.limit.unwrap_or(usize::MAX)).await?)
                }
            };
            changed.group = selection.group.clone();
            match mode {
                Mode::DryRun => add_previews(&mut search, &mut changed).await,
                Mode::Apply => self.apply(cluster, &mut changed).await,
            }
            changed.changed = changed.jobs.iter().filter(|job| job.outcome == JobOutcome::Done).count();
            Ok(changed)
        })
    }
}

impl JobChange {
    fn check_conditions(&self) -> Result<()> {
        let JobChangeRequest { selection, all, .. } = &self.request;
        let has_condition = selection.choice.offsets.is_some()
            || selection.choice.reads_records()
            || selection.has_times()
            || !selection.states.is_empty();
        if has_condition || *all {
            return Ok(());
        }
        Err(Fault::invalid("no jobs are chosen")
            .with_remedy("Name offsets, a key, a filter, a state or a time, or add --all."))
    }

    /// Whether the jobs are known without a list from the leader.
    fn names_offsets(&self) -> bool {
        let selection = &self.request.selection;
        selection.choice.offsets.is_some() && selection.states.is_empty() && !selection.has_times()
    }

    fn states(&self) -> &[JobState] {
        match (&self.request.selection.states[..], self.action) {
            // Locked jobs are included, so that the user learns that they are not cancelled.
            ([], Action::Cancel) => &JobState::ALL,
            ([], Action::RunNow) => &[JobState::Scheduled, JobState::BehindKey, JobState::Held],
            ([], Action::Unlock) => &[JobState::Locked],
            (states, _) => states,
        }
    }

    fn of_found(&self, Found { jobs, has_more, missing }: Found) -> ChangedJobs {
        let jobs = jobs.into_iter().map(|job| ChangedJob {
            state: Some(job.state),
            time: job.time,
            outcome: self.action.expected(job.state),
            ..ChangedJob::new(job.id)
        });
        ChangedJobs { jobs: jobs.collect(), has_more, missing, ..ChangedJobs::default() }
    }

    /// The jobs at the named offsets, including finished ones: the user gets an outcome for each.
    async fn named(&self, search: &mut Search<'_>, mode: Mode) -> Result<ChangedJobs> {
        let offsets = search.chooser.offsets.iter().flatten().cloned().flatten();
        let offsets = Vec::from_iter(offsets.take(OFFSETS_MAX + 1));
        if offsets.len() > OFFSETS_MAX {
            return Err(Fault::invalid(format!("more than {OFFSETS_MAX} offsets are named"))
                .with_remedy("Name the states too. Then only unfinished jobs count."));
        }
        let Some(id) = search.chooser.partitions.first().cloned() else { return Ok(ChangedJobs::default()) };
        let ids =
            search.matching(offsets.into_iter().map(|offset| JobId::new(&id, offset)).collect()).await?;
        let limit = self.request.selection.limit.unwrap_or(usize::MAX);
        let has_more = ids.len() > limit;
        let mut jobs = Vec::from_iter(ids.into_iter().take(limit).map(ChangedJob::new));
        if mode.is_dry_run() {
            self.predict(search, &id, &mut jobs).await?;
        }
        Ok(ChangedJobs { jobs, has_more, ..ChangedJobs::default() })
    }

    /// Adds states and expected outcomes, unless the partition has too many jobs for a quick list.
    async fn predict(
        &self,
        search: &mut Search<'_>,
        id: &TopicPartition,
        jobs: &mut [ChangedJob],
    ) -> Result<()> {
        let position = search.queue.group.partition(id).cloned().unwrap_or_default();
        let mut listed = BTreeMap::new();
        let mut is_complete = false;
        if position.lag.is_some_and(|lag| lag <= LISTED_MAX) {
            let found = search.find(&JobState::ALL, usize::MAX).await?;
            is_complete = found.missing.is_empty();
            listed.extend(self.of_found(found).jobs.into_iter().map(|job| (job.id.offset, job)));
        }
        for job in jobs {
            match listed.remove(&job.id.offset) {
                Some(listed) => *job = listed,
                None if position.end_offset.is_some_and(|end| job.id.offset >= end) => {
                    job.outcome = JobOutcome::Unknown;
                }
                None if is_complete => job.outcome = JobOutcome::Finished,
                None => {}
            }
        }
        Ok(())
    }

    /// A partition that fails does not stop the others.
    async fn apply(&self, cluster: &Cluster, changed: &mut ChangedJobs) {
        let mut by_partition = BTreeMap::<TopicPartition, Vec<&mut ChangedJob>>::new();
        for job in &mut changed.jobs {
            job.outcome = JobOutcome::Failed;
            by_partition.entry(job.id.topic_partition()).or_default().push(job);
        }
        for (id, mut jobs) in by_partition {
            for step in jobs.chunks_mut(ACTIONS_MAX) {
                let offsets = Vec::from_iter(step.iter().map(|job| job.id.offset));
                match self.action.apply(cluster, &changed.group, &id, &offsets).await {
                    Ok(outcomes) => {
                        step.iter_mut().zip(outcomes).for_each(|(job, outcome)| job.outcome = outcome)
                    }
                    Err(fault) => {
                        changed.faults.push(fault);
                        break;
                    }
                }
            }
        }
    }
}

async fn add_previews(search: &mut Search<'_>, changed: &mut ChangedJobs) {
    let ids = Vec::from_iter(changed.jobs.iter().take(PREVIEWS).map(|job| &job.id));
    let records = search.previews(&ids, &mut changed.missing).await;
    for (job, record) in changed.jobs.iter_mut().zip(records) {
        job.record = record.map(Box::new);
    }
}
