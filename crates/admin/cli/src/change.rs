//! Runs changes: dry runs, confirmations and output.

use clap::Args;
use klamm_operations::change::perform;
use klamm_operations::{Change, Changed, Fault, Mode, Result};
use serde::Serialize;

use crate::client::{BOOTSTRAP, CONNECT, REGISTRY};
use crate::context::Context;
use crate::exit::Done;
use crate::input;
use crate::output::{Format, Json, Page};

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
    pub fn change<C: Change>(
        &self,
        change: &C,
        flags: ChangeFlags,
        describe: impl Fn(&mut Page, &C::Outcome),
    ) -> impl Future<Output = Done> {
        self.change_with(move |mode| self.perform(change, mode), flags, None, describe)
    }

    /// Shows the dry run of a change and asks `question` before it runs the change. Without a terminal it needs `--yes`.
    pub fn destructive_change<C: Change>(
        &self,
        change: &C,
        flags: ChangeFlags,
        question: &str,
        describe: impl Fn(&mut Page, &C::Outcome),
    ) -> impl Future<Output = Done> {
        self.change_with(move |mode| self.perform(change, mode), flags, Some(question), describe)
    }

    async fn perform<C: Change>(&self, change: &C, mode: Mode) -> Result<Changed<C::Outcome>> {
        perform(change, &self.cluster().await?, mode).await
    }

    /// Runs a change that needs more than a cluster. It is destructive if there is a `question`.
    pub async fn change_with<T: Serialize>(
        &self,
        run: impl AsyncFn(Mode) -> Result<Changed<T>>,
        flags: ChangeFlags,
        question: Option<&str>,
        describe: impl Fn(&mut Page, &T),
    ) -> Done {
        // This function is compiled for each change, so it awaits in one place and leaves the rest to others.
        let mut question = if flags.needs_confirmation() { question } else { None };
        loop {
            let changed = run(if question.is_some() { Mode::DryRun } else { flags.mode() }).await?;
            let describe = |page: &mut Page| describe(page, &changed.outcome);
            match question.take() {
                Some(question) => self.confirm_preview(&changed.command, question, &describe)?,
                None => {
                    return self.show_change(
                        &changed,
                        changed.dry_run.then_some(&changed.command),
                        &describe,
                    );
                }
            }
        }
    }

    /// Shows the outcome of the dry run of `command`, and succeeds if the user agrees to the change.
    pub fn confirm_preview(&self, command: &str, question: &str, describe: &dyn Fn(&mut Page)) -> Done {
        let mut page = Page::new(Format::Table, true);
        describe(&mut page);
        page.line(format_args!("This changes {}.", self.place(command))).print_preview();
        confirm(question)
    }

    /// Shows a dry run that has found nothing to change as the result, since there is nothing to confirm.
    pub fn show_unchanged(&self, changed: &dyn Json, describe: &dyn Fn(&mut Page)) -> Done {
        self.show_change(changed, None, describe)
    }

    /// The cluster, registry or Connect cluster that a command changes.
    fn place(&self, command: &str) -> String {
        let (kind, property) = if command.starts_with("klamm schema ") {
            ("registry", REGISTRY)
        } else if command.starts_with("klamm connector ") {
            ("Connect cluster", CONNECT)
        } else {
            ("cluster", BOOTSTRAP)
        };
        format!("the {kind} at {}", self.target().map(|target| target.name(property)).unwrap_or_default())
    }

    /// `tried` is the command of a dry run.
    fn show_change(&self, changed: &dyn Json, tried: Option<&String>, describe: &dyn Fn(&mut Page)) -> Done {
        let mut page = Page::new(self.format, tried.is_some());
        describe(&mut page);
        if let Some(command) = tried {
            page.note(format_args!("this was a dry run; nothing has changed in {}", self.place(command)));
        }
        self.print(changed, &page)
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
