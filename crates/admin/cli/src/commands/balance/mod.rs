//! `klamm balance`, and in `broker`, `klamm broker`.

pub mod broker;
mod view;
mod wait;

use std::cell::Cell;
use std::num::NonZeroU64;

use clap::{Args, Subcommand};
use klamm_operations::balance::{
    self, BalancePlan, Control, ControlBalance, Controlled, Driver, Overrides, StartBalance,
};
use klamm_operations::{Fault, FaultKind};
use klamm_settings::BalanceSettings;

use super::reassignment::start::rate;
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::count;
use crate::output::{Page, Tone, notify};

pub const EXAMPLES: &str =
    "Without a command, it shows what would move. `-o json` prints a file for kafka-reassign-partitions.

Examples:
  klamm balance
  klamm balance start --throttle 100MB --wait
  klamm config set broker default klamm.balance.mode=on-join";

#[derive(Args)]
pub struct Flags {
    #[command(subcommand)]
    verb: Option<Verb>,
    #[command(flatten)]
    settings: SettingFlags,
}

#[derive(Subcommand)]
enum Verb {
    /// Even out replicas, leaders and disks; the controller continues when the command has ended
    Start {
        /// Wait until the cluster is balanced; with Kafka's controller, move the replicas from here
        #[arg(short, long)]
        wait: bool,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Show the moves, and what keeps others from starting
    Status {
        /// First wait until the run has ended
        #[arg(short, long)]
        wait: bool,
    },
    /// Start no more moves, also for brokers that are decommissioned; those that are running finish
    Pause(ChangeFlags),
    /// Continue after a pause
    Resume(ChangeFlags),
    /// Stop balancing; the partitions that are moving keep their former replicas
    Cancel(ChangeFlags),
}

#[derive(Args, Clone)]
struct SettingFlags {
    /// Maximum that each broker sends or receives per second, such as 100MB; sets klamm.balance.bytes.per.second
    #[arg(long, value_name = "RATE", value_parser = rate, global = true)]
    throttle: Option<NonZeroU64>,
    /// A value of klamm.balance.*; a start sets it for the cluster
    #[arg(long = "setting", value_name = "NAME=VALUE", value_parser = crate::parse::pair, global = true)]
    settings: Vec<(String, String)>,
}

impl SettingFlags {
    fn overrides(&self) -> Overrides {
        let mut overrides = Overrides::new();
        overrides.extend(self.settings.iter().cloned());
        overrides.extend(
            self.throttle.map(|rate| (BalanceSettings::BYTES_PER_SECOND.to_owned(), rate.to_string())),
        );
        overrides
    }
}

pub async fn run(Flags { verb, settings }: Flags, context: &Context) -> Done {
    let settings = settings.overrides();
    let (action, flags) = match verb {
        None => return preview(&settings, context).await,
        Some(Verb::Start { wait, flags }) => return start(settings, wait, flags, context).await,
        Some(_) if !settings.is_empty() => {
            let fault = Fault::invalid("--throttle and --setting need `klamm balance start`");
            return Err(fault.with_remedy("It also changes the settings of a run that is active.").into());
        }
        Some(Verb::Status { wait }) => return status(wait, context).await,
        Some(Verb::Pause(flags)) => (Control::Pause, flags),
        Some(Verb::Resume(flags)) => (Control::Resume, flags),
        Some(Verb::Cancel(flags)) => (Control::Cancel, flags),
    };
    context
        .change(&ControlBalance { action }, flags, |page, outcome| show_control(page, action, outcome))
        .await
}

async fn preview(settings: &Overrides, context: &Context) -> Done {
    let plan = balance::preview(&context.cluster().await?, settings).await?;
    context.show(&plan, |page| {
        if view::plan(page, &plan, "Balancing would change") {
            page.note("`klamm balance start` does that; `-o wide` lists the moves");
        }
    })
}

async fn start(settings: Overrides, wait: bool, flags: ChangeFlags, context: &Context) -> Done {
    let change = StartBalance { settings, can_drive: wait };
    let must_drive = Cell::new(false);
    let describe = |page: &mut Page, plan: &BalancePlan| {
        must_drive.set(!plan.controller_balances);
        let verb = page.tense("Started to change", "Would change");
        if view::plan(page, plan, verb) && !wait && !flags.dry_run {
            page.note("`klamm balance status` shows the progress");
        }
    };
    context.change(&change, flags, describe).await?;
    if !wait || flags.dry_run {
        return Ok(());
    }
    let cluster = context.cluster().await?;
    let driver =
        if must_drive.get() { Some(Driver::new(&cluster, &change.settings, None).await?) } else { None };
    let status = wait::until_done(&cluster, driver, &[]).await?;
    if status.was_cancelled {
        return Err(Fault::new(FaultKind::Conflict, "balancing was cancelled").into());
    }
    let text = if status.obstacle_count == 0 { "" } else { ", as far as possible" };
    notify(Tone::Good, "done", &format!("the cluster is balanced{text}"));
    Ok(())
}

async fn status(wait: bool, context: &Context) -> Done {
    let cluster = context.cluster().await?;
    let status =
        if wait { wait::until_done(&cluster, None, &[]).await? } else { balance::status(&cluster).await? };
    context.show(&status, |page| view::status(page, &status))
}

fn show_control(page: &mut Page, action: Control, Controlled { running, warnings }: &Controlled) {
    let (verb, rest) = match action {
        Control::Pause => (page.tense("Paused", "Would pause"), "will still finish"),
        Control::Resume => (page.tense("Resumed", "Would resume"), "in progress"),
        Control::Cancel => (page.tense("Cancelled", "Would cancel"), "in progress"),
    };
    let moves = if *running > 0 { format!("; {} {rest}", count(running, "move")) } else { String::new() };
    page.line(format_args!("{verb} balancing{moves}.")).warn_all(warnings);
}
