//! `klamm group redrive`

use clap::Args;
use klamm_operations::Mode;
use klamm_operations::change::perform;
use klamm_record_operations::letters::redrive::{Redrive, RedriveRequest};
use klamm_record_operations::letters::report::{DeadLetter, LISTED_MAX, Redriven};

use super::choice::{self, ChoiceFlags};
use super::jobs::name;
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::Page;
use crate::output::units::{count, time};

/// Maximum number of rows in a table, unless the output is wide.
const ROWS_MAX: usize = 20;

pub const EXAMPLES: &str = "Examples:
  klamm group redrive mailers --dry-run
  klamm group redrive mailers --limit 10
  klamm group redrive mailers --filter header.task=mail.send --yes";

#[derive(Args)]
pub struct Flags {
    /// Id of the share group
    group: String,
    #[command(flatten)]
    choice: ChoiceFlags,
    /// Maximum number of jobs, the oldest letters first
    #[arg(short = 'n', long, value_name = "COUNT")]
    limit: Option<usize>,
    /// Remove a klamm.deliver.at that is invalid or in the future, so that the job runs at once
    #[arg(long)]
    now: bool,
    /// Give up the letters that cannot be sent, so that later redrives do not report them
    #[arg(long)]
    dismiss: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Flags {
    pub fn request(&self) -> RedriveRequest {
        let Flags { limit, now, dismiss, .. } = *self;
        RedriveRequest { group: self.group.clone(), choice: self.choice.choice(), limit, now, dismiss }
    }
}

/// After a confirmation, no more jobs are sent than the preview has counted.
pub async fn run(flags: Flags, context: &Context) -> Done {
    let cluster = context.cluster().await?;
    let mut redrive = Redrive { request: flags.request(), reading: choice::reading(context).await? };
    let describe = |page: &mut Page, redriven: &Redriven| show(page, redriven, flags.dismiss);
    if flags.flags.needs_confirmation() {
        let preview = perform(&redrive, &cluster, Mode::DryRun).await?;
        let describe = |page: &mut Page| describe(page, &preview.outcome);
        let dismisses = flags.dismiss && preview.outcome.left > 0;
        if preview.outcome.sent == 0 && !dismisses {
            return context.show_unchanged(&preview, &describe);
        }
        context.confirm_preview(&preview.command, "Redrive the dead letters?", &describe)?;
        redrive.request.limit = Some(preview.outcome.sent);
    }
    context
        .change_with(async |mode| perform(&redrive, &cluster, mode).await, flags.flags, None, describe)
        .await
}

fn show(page: &mut Page, redriven: &Redriven, dismisses: bool) {
    let Redriven { group, dead_letter_topic, sent, left, duplicates, .. } = redriven;
    let (blocked, sendable): (Vec<_>, Vec<_>) = redriven.letters.iter().partition(|it| it.obstacle.is_some());
    page.names([group]);
    if !sendable.is_empty() {
        letters(page, &sendable, *sent);
    }
    if !blocked.is_empty() {
        letters(page.section("Letters that cannot be sent"), &blocked, *left);
    }
    let verb = page.tense("Sent", "Would send");
    let topics = redriven.sent_by_topic.iter().map(|(topic, jobs)| format!("{jobs} to {topic}"));
    let topics = if *sent > 0 { format!(": {}", Vec::from_iter(topics).join(", ")) } else { String::new() };
    page.gap().line(format_args!(
        "{verb} {} of group {group} back from {dead_letter_topic}{topics}.",
        count(sent, "job")
    ));
    if *duplicates > 0 {
        let verb = page.tense("Skipped", "Would skip");
        page.line(format_args!("{verb} {} for a job that has another one.", count(duplicates, "letter")));
    }
    if *left > 0 && dismisses {
        let verb = page.tense("Dismissed", "Would dismiss");
        page.line(format_args!("{verb} {} that cannot be sent.", count(left, "letter")));
    } else if *left > 0 {
        page.fail(format_args!("{} cannot be sent; --dismiss gives up such letters", count(left, "letter")));
    }
    if redriven.has_more {
        page.note("further letters are waiting");
    }
    page.warn_all(&redriven.warnings);
}

/// `total` includes the letters that are not listed.
fn letters(page: &mut Page, letters: &[&DeadLetter], total: usize) {
    let rows = letters.iter().take(if page.is_wide() { LISTED_MAX } else { ROWS_MAX });
    let others = total - rows.len();
    let has_obstacles = letters.iter().any(|letter| letter.obstacle.is_some());
    page.table(rows)
        .column("JOB", |letter| letter.job.as_ref().map(name))
        .column("DIED", |letter| time(letter.timestamp))
        .column("DELIVERIES", |letter| letter.deliveries)
        .wide("LETTER-PARTITION", |letter| letter.partition)
        .wide("LETTER-OFFSET", |letter| letter.offset)
        .column("KEY", |letter| choice::key(letter.record.as_ref()))
        .column("VALUE", |letter| choice::value(letter.record.as_ref()))
        .wide("CAUSE", |letter| &letter.cause)
        .column_if(has_obstacles, "OBSTACLE", |letter| &letter.obstacle);
    if others > 0 {
        page.line(format_args!("and {others} more"));
    }
}
