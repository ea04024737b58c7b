//! The unfinished jobs and the dead letters of share groups.

use std::time::Duration;

use klamm_operations::change::perform;
use klamm_operations::groups::jobs::actions::Action;
use klamm_operations::{Change, Changed, Fault, Mode, Result};
use klamm_record_operations::jobs::change::{ChangedJobs, JobChange, JobChangeRequest};
use klamm_record_operations::jobs::list::{self, JobList};
use klamm_record_operations::jobs::search::{JobSelection, Reading};
use klamm_record_operations::letters::redrive::{Redrive, RedriveRequest};
use klamm_record_operations::letters::report::Redriven;

use super::records::schemas;
use crate::routing::{Call, Method, Routes};

/// Maximum time for a search, so that the change that follows it ends within the time of a request.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(15);
/// Maximum number of jobs in a list, each with the preview of its record.
const LISTED_MAX: usize = 500;
/// Maximum number of jobs that one request changes.
const CHANGED_MAX: usize = 10_000;

pub fn routes(api: &mut Routes) {
    api.records("/groups/{group}/jobs", "List the unfinished jobs of a share group", jobs);
    api.action(Method::Post, "/groups/{group}/cancel", "Cancel jobs", async |call, request, mode| {
        change(Action::Cancel, call, request, mode).await
    });
    api.action(Method::Post, "/groups/{group}/run-now", "Make jobs due", async |call, request, mode| {
        change(Action::RunNow, call, request, mode).await
    });
    api.action(
        Method::Post,
        "/groups/{group}/unlock",
        "End the locks of jobs",
        async |call, request, mode| change(Action::Unlock, call, request, mode).await,
    );
    api.records(
        "/groups/{group}/dead-letters",
        "List the dead letters that a redrive would find",
        dead_letters,
    );
    api.action(Method::Post, "/groups/{group}/redrive", "Send dead letters back", redrive);
}

fn reading(call: &Call) -> Reading {
    Reading { schemas: schemas(call), time_max: Some(SEARCH_TIME_MAX) }
}

fn too_many(most: usize) -> Fault {
    Fault::invalid(format!("the console handles at most {most} jobs at once"))
        .with_remedy("Set a lower limit, or use `klamm group` on the command line.")
}

async fn jobs(call: Call, selection: JobSelection) -> Result<JobList> {
    if selection.limit.is_some_and(|limit| limit > LISTED_MAX) {
        return Err(too_many(LISTED_MAX));
    }
    list::list(call.cluster(), &selection, &reading(&call)).await
}

/// Without a limit, `has_more` says whether more jobs match than one request changes.
async fn change(
    action: Action,
    call: Call,
    request: JobChangeRequest,
    mode: Mode,
) -> Result<Changed<ChangedJobs>> {
    let previewed = request.previewed.as_ref().map(Vec::len);
    if request.selection.limit.max(previewed).is_some_and(|jobs| jobs > CHANGED_MAX) {
        return Err(too_many(CHANGED_MAX));
    }
    let mut change = JobChange { action, request, reading: reading(&call) };
    let unlimited = change.command().for_cluster(call.cluster());
    change.request.selection.limit.get_or_insert(CHANGED_MAX);
    let changed = perform(&change, call.cluster(), mode).await?;
    Ok(if changed.outcome.has_more { changed } else { Changed { command: unlimited, ..changed } })
}

async fn dead_letters(call: Call, request: RedriveRequest) -> Result<Redriven> {
    Redrive { request, reading: reading(&call) }.list(call.cluster()).await
}

/// If the time of the request ends first, the next redrive sends the rest.
async fn redrive(call: Call, request: RedriveRequest, mode: Mode) -> Result<Changed<Redriven>> {
    perform(&Redrive { request, reading: reading(&call) }, call.cluster(), mode).await
}
