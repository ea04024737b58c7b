//! The list of unfinished jobs.

use klamm_client_core::Cluster;
use klamm_operations::brokers::ask::Missing;
use klamm_operations::groups::jobs::JobState;
use klamm_operations::groups::jobs::list::Job;
use klamm_operations::{LocalBoxFuture, Result};
use schemars::JsonSchema;
use serde::Serialize;

use super::search::{Found, JobSelection, Reading, Search};
use crate::content::view::RecordView;

/// Number of jobs in a list without a limit.
pub const DEFAULT_LIMIT: usize = 100;

#[derive(Debug, Serialize, JsonSchema)]
pub struct JobList {
    /// The jobs, sorted by time.
    pub items: Vec<ListedJob>,
    /// The states that were listed.
    pub states: Vec<JobState>,
    /// The limit has left out further jobs.
    pub has_more: bool,
    pub missing: Vec<Missing>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ListedJob {
    #[serde(flatten)]
    pub job: Job,
    /// A preview. Null if the record cannot be read.
    pub record: Option<RecordView>,
}

/// Without states, the list has the scheduled jobs. A search by offset, key or filter then covers all states.
///
/// # Errors
/// The selection is invalid, or the group cannot be described.
pub fn list<'a>(
    cluster: &'a Cluster,
    selection: &'a JobSelection,
    reading: &'a Reading,
) -> LocalBoxFuture<'a, Result<JobList>> {
    Box::pin(async move {
        let is_search = selection.choice.offsets.is_some() || selection.choice.reads_records();
        let states = match &selection.states[..] {
            [] if is_search => JobState::ALL.to_vec(),
            [] => vec![JobState::Scheduled],
            states => states.to_vec(),
        };
        let mut search = Search::open(cluster, selection, reading).await?;
        let Found { jobs, has_more, mut missing } =
            search.find(&states, selection.limit.unwrap_or(DEFAULT_LIMIT)).await?;
        let records = search.previews(&Vec::from_iter(jobs.iter().map(|job| &job.id)), &mut missing).await;
        let items = jobs.into_iter().zip(records).map(|(job, record)| ListedJob { job, record }).collect();
        Ok(JobList { items, states, has_more, missing })
    })
}
