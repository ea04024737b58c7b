//! `klamm restore`
//!
//! - `flags`: the store and the selection; `view`: the preview and the report
//! - `rehearsal`: `--read-only`; `node`: its temporary node; `check`: the user's command

mod check;
mod flags;
pub mod node;
mod rehearsal;
mod view;

use std::cell::RefCell;

use klamm_operations::Changed;

use crate::context::Context;
use crate::exit::Done;
use crate::output::Progress;
pub use flags::{EXAMPLES, Flags};

pub async fn run(flags: Flags, context: &Context) -> Done {
    if flags.read_only {
        return Box::pin(rehearsal::run(&flags, context)).await;
    }
    let (restore, _) = flags.restore()?;
    let cluster = context.cluster().await?;
    let bar = RefCell::new(Progress::start());
    let progress = |step: &str, done: usize, total: Option<usize>| {
        bar.borrow_mut().update(done as u64, total.map(|total| total as u64), step);
    };
    let survey = restore.survey(&cluster, &progress).await?;
    let run = async |mode| {
        let outcome = survey.run(&cluster, mode, &progress).await;
        bar.borrow_mut().clear();
        let again = "What is done stays; the same command continues.";
        let outcome =
            outcome.map_err(|fault| if fault.remedy.is_none() { fault.with_remedy(again) } else { fault })?;
        Ok(Changed { dry_run: mode.is_dry_run(), command: flags.command().for_cluster(&cluster), outcome })
    };
    context
        .change_with(run, flags.change, Some("Is the old cluster stopped for good? Restore?"), view::describe)
        .await
}
