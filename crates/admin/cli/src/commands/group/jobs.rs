//! `klamm group jobs`, `cancel`, `run-now` and `unlock`

use std::collections::BTreeMap;

use clap::Args;
use klamm_operations::Mode;
use klamm_operations::change::perform;
use klamm_operations::groups::jobs::JobId;
use klamm_operations::groups::jobs::actions::{Action, JobOutcome};
use klamm_record_operations::jobs::change::{ChangedJob, ChangedJobs, JobChange, JobChangeRequest, PREVIEWS};
use klamm_record_operations::jobs::list::{self, JobList};

use super::choice::{self, SelectionFlags};
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{count, time};
use crate::output::{Cell, Page, Tone};

pub const LIST_EXAMPLES: &str = "States:
  due          waits only for a worker
  scheduled    waits for its time, or for the end of a back-off
  behind-key   waits for an earlier job with its key
  locked       a worker has it; its time is the end of the lock
  held         has no valid time, and the group has no dead-letter topic

Examples:
  klamm group jobs mailers --until +1d
  klamm group jobs mailers --state locked,held
  klamm group jobs mailers --key customer-7";

pub const CHANGE_EXAMPLES: &str = "Examples:
  klamm group cancel mailers --topic mails --partition 0 --offset 17,20-25
  klamm group cancel mailers --key customer-7
  klamm group run-now mailers --until +1h --dry-run
  klamm group unlock mailers --all";

#[derive(Args)]
pub struct Flags {
    #[command(flatten)]
    selection: SelectionFlags,
    /// Choose all jobs; not needed with offsets, a key, a filter, a state or a time
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Flags {
    pub fn request(&self) -> JobChangeRequest {
        JobChangeRequest { selection: self.selection.selection(), all: self.all, previewed: None }
    }
}

pub async fn list(flags: SelectionFlags, context: &Context) -> Done {
    let cluster = context.cluster().await?;
    let jobs = list::list(&cluster, &flags.selection(), &choice::reading(context).await?).await?;
    context.show(&jobs, |page| {
        show_list(page, &jobs);
        flags.note_times(page);
    })
}

fn show_list(page: &mut Page, jobs: &JobList) {
    page.names(jobs.items.iter().map(|it| name(&it.job.id)))
        .table(&jobs.items)
        .column("TOPIC", |it| &it.job.id.topic)
        .column("PARTITION", |it| it.job.id.partition)
        .column("OFFSET", |it| it.job.id.offset)
        .column("STATE", |it| it.job.state.name())
        .column("TIME", |it| it.job.time.map(time))
        .column("DELIVERIES", |it| it.job.deliveries)
        .column("KEY", |it| choice::key(it.record.as_ref()))
        .column("VALUE", |it| choice::value(it.record.as_ref()));
    if jobs.items.is_empty() && !jobs.has_more {
        page.note(format_args!(
            "no job was found in the states {}",
            Cell::list(jobs.states.iter().map(|it| it.name()))
        ));
    }
    if jobs.has_more {
        page.warn(format_args!("only the first {} are shown; raise --limit", count(jobs.items.len(), "job")));
    }
    page.missing(&jobs.missing);
}

/// After a confirmation, the jobs that were counted in the preview are changed.
pub async fn change(action: Action, flags: Flags, context: &Context) -> Done {
    let cluster = context.cluster().await?;
    let mut change = JobChange { action, request: flags.request(), reading: choice::reading(context).await? };
    let describe = |page: &mut Page, changed: &ChangedJobs| {
        show_changed(page, action, changed);
        flags.selection.note_times(page);
    };
    let mut left_out = None;
    if flags.flags.needs_confirmation() {
        let preview = perform(&change, &cluster, Mode::DryRun).await?;
        if preview.outcome.changed == 0 {
            return context.show_unchanged(&preview, &|page| describe(page, &preview.outcome));
        }
        context.confirm_preview(&preview.command, words(action).question, &|page| {
            describe(page, &preview.outcome)
        })?;
        let ChangedJobs { jobs, has_more, missing, .. } = preview.outcome;
        change.request.previewed = Some(jobs.into_iter().map(|job| job.id).collect());
        left_out = Some((has_more, missing));
    }
    let run = async |mode| {
        let mut changed = perform(&change, &cluster, mode).await?;
        if let Some(left_out) = left_out.clone() {
            (changed.outcome.has_more, changed.outcome.missing) = left_out;
        }
        Ok(changed)
    };
    context.change_with(run, flags.flags, None, describe).await
}

struct Words {
    question: &'static str,
    applied: &'static str,
    tried: &'static str,
}

fn words(action: Action) -> Words {
    match action {
        Action::Cancel => Words { question: "Cancel the jobs?", applied: "Cancelled", tried: "Would cancel" },
        Action::RunNow => Words { question: "Run the jobs now?", applied: "Made", tried: "Would make" },
        Action::Unlock => Words { question: "End the locks?", applied: "Unlocked", tried: "Would unlock" },
    }
}

fn show_changed(page: &mut Page, action: Action, changed: &ChangedJobs) {
    let is_done = |job: &&ChangedJob| job.outcome == JobOutcome::Done;
    let rows_max = if page.is_dry_run() && !page.is_wide() { PREVIEWS } else { usize::MAX };
    let rows = changed.jobs.iter().take(rows_max);
    let has_states = rows.clone().any(|job| job.state.is_some());
    let has_records = rows.clone().any(|job| job.record.is_some());
    page.names(changed.jobs.iter().filter(is_done).map(|job| name(&job.id)))
        .table(rows)
        .column("TOPIC", |job| &job.id.topic)
        .column("PARTITION", |job| job.id.partition)
        .column("OFFSET", |job| job.id.offset)
        .column("RESULT", |job| Cell::variant(job.outcome).tone_if(!is_done(&job), Tone::Warning))
        .column_if(has_states, "STATE", |job| job.state.map(|state| state.name()))
        .column_if(has_states, "TIME", |job| job.time.map(time))
        .column_if(has_records, "KEY", |job| choice::key(job.record.as_deref()))
        .column_if(has_records, "VALUE", |job| choice::value(job.record.as_deref()));
    if changed.jobs.len() > rows_max {
        page.line(format_args!("and {} more", changed.jobs.len() - rows_max));
    }
    let verb = page.tense(words(action).applied, words(action).tried);
    if !changed.jobs.is_empty() {
        page.gap();
    }
    let state = if action == Action::RunNow { " due" } else { "" };
    page.line(format_args!("{verb} {} of group {}{state}.", count(changed.changed, "job"), changed.group));
    if action == Action::Unlock && changed.changed > 0 {
        page.warn("a worker that has one of these jobs is not stopped, so the job may run twice");
    }
    if changed.has_more {
        page.warn("--limit has left out further jobs");
    }
    failures(page, changed);
}

fn failures(page: &mut Page, changed: &ChangedJobs) {
    let mut counts = BTreeMap::<JobOutcome, usize>::new();
    changed.jobs.iter().for_each(|job| *counts.entry(job.outcome).or_default() += 1);
    for (outcome, number) in counts {
        let cause = match outcome {
            JobOutcome::Done => continue,
            JobOutcome::Locked => "locked by a worker; `klamm group unlock` ends a lock",
            JobOutcome::NotLocked => "not locked",
            JobOutcome::Finished => "already finished or dead",
            JobOutcome::Unknown => "not in the log",
            JobOutcome::NotReady => "not read by the leader yet, or at a limit of the group; try again",
            JobOutcome::Failed => "not confirmed by the leader",
        };
        page.fail(format_args!(
            "{} {} {cause}",
            count(number, "job"),
            if number == 1 { "is" } else { "are" }
        ));
    }
    for fault in &changed.faults {
        page.fail(format_args!("{fault}. {}", fault.remedy.as_deref().unwrap_or_default()));
    }
    for part in &changed.missing {
        page.fail(format_args!("cannot read {}: {}", part.what, part.fault));
    }
}

/// `mails-0@17`
pub fn name(id: &JobId) -> String {
    format!("{}-{}@{}", id.topic, id.partition, id.offset)
}
