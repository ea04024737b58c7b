//! Runs changes: dry runs, confirmations and output.

use clap::Args;
use klamm_operations::change::perform;
use klamm_operations::{Change, Changed, Fault, Mode, Result};
use serde::Serialize;

use crate::context::Context;
use crate::exit::Done;
use crate::input;
use crate::output::{Format, Page};

// The flags of every change, for `#[command(flatten)]`.
#[derive(Args, Clone, Copy, Debug, Default)]
pub struct ChangeFlags {
    /// Check the change and show its effect, but change nothing
    #[arg(long, display_order = 100)]
    pub dry_run: bool,
    /// Do not ask before a change that cannot be undone
    #[arg(short, long, display_order = 101)]
    pub yes: bool,
}

impl ChangeFlags {
    pub fn mode(self) -> Mode {
        if self.dry_run { Mode::DryRun } else { Mode::Apply }
    }

    pub fn needs_confirmation(self) -> bool {
        !self.dry_run && !self.yes
    }
}

impl Context {
    /// Runs a change and prints its outcome. `describe` chooses its words with [`Page::tense`].
    pub async fn change<C: Change>(
        &self,
        change: &C,
        flags: ChangeFlags,
        describe: impl Fn(&mut Page, &C::Outcome),
    ) -> Done {
        let run = async |mode| perform(change, &self.cluster().await?, mode).await;
        self.change_with(run, flags, None, describe).await
    }

    /// As [`Context::change`], but shows the dry run and asks `question` first. Without a terminal it needs `--yes`.
    pub async fn destructive_change<C: Change>(
        &self,
        change: &C,
        flags: ChangeFlags,
        question: &str,
        describe: impl Fn(&mut Page, &C::Outcome),
    ) -> Done {
        let run = async |mode| perform(change, &self.cluster().await?, mode).await;
        self.change_with(run, flags, Some(question), describe).await
    }

    /// For a change that needs more than a cluster. It is destructive if there is a `question`.
    pub async fn change_with<T: Serialize>(
        &self,
        run: impl AsyncFn(Mode) -> Result<Changed<T>>,
        flags: ChangeFlags,
        question: Option<&str>,
        describe: impl Fn(&mut Page, &T),
    ) -> Done {
        if let Some(question) = question.filter(|_| flags.needs_confirmation()) {
            let mut preview = Page::new(Format::Table, true);
            describe(&mut preview, &run(Mode::DryRun).await?.outcome);
            preview.print_preview();
            confirm(question)?;
        }
        let changed = run(flags.mode()).await?;
        let mut page = Page::new(self.format, changed.dry_run);
        describe(&mut page, &changed.outcome);
        if changed.dry_run {
            page.note("this was a dry run; nothing has changed");
        }
        self.print(&changed, &page)
    }
}

/// Succeeds if the user agrees on a terminal.
pub fn confirm(question: &str) -> Done {
    if !input::is_interactive() {
        let fault = Fault::invalid("this change needs a confirmation; nothing has changed");
        return Err(fault.with_remedy("add --yes to confirm it").into());
    }
    match input::confirm(question)? {
        true => Ok(()),
        false => Err(Fault::invalid("not confirmed; nothing has changed").into()),
    }
}
