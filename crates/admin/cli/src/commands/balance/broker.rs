//! `klamm broker`

use std::cell::Cell;

use clap::{Args, Subcommand};
use klamm_client_core::Cluster;
use klamm_operations::balance::{BalancePlan, Decommission, Driver, Recommission, Recommissioned};

use super::{SettingFlags, view, wait};
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Page, Tone, notify};

const EXAMPLES: &str = "Examples:
  klamm broker decommission 4 --dry-run
  klamm broker decommission 4 5 --throttle 100MB --wait
  klamm broker decommission 2 --log-dir /mnt/old --wait";

#[derive(Subcommand)]
pub enum Verb {
    /// Move all replicas off brokers, or out of one log directory, and place no new ones there
    #[command(after_help = EXAMPLES)]
    Decommission(Empty),
    /// Stop decommissioning a broker or a log directory, and place new replicas there again
    Recommission {
        #[arg(value_name = "BROKER_ID")]
        broker: i32,
        /// Only this log directory
        #[arg(long, value_name = "PATH")]
        log_dir: Option<String>,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

#[derive(Args)]
pub struct Empty {
    #[arg(value_name = "BROKER_ID", required = true, value_delimiter = ',')]
    brokers: Vec<i32>,
    /// Only this log directory; its replicas move to the broker's other ones
    #[arg(long, value_name = "PATH")]
    log_dir: Option<String>,
    /// Accept that partitions are in fewer racks afterwards, or spread over them less evenly
    #[arg(long, conflicts_with = "log_dir")]
    allow_fewer_racks: bool,
    /// The nodes keep running as controllers; empty their brokers even if the quorum needs them
    #[arg(long, conflicts_with = "log_dir")]
    keep_controllers: bool,
    /// Wait until the brokers are safe to stop; with Kafka's controller, move the replicas from here
    #[arg(short, long)]
    wait: bool,
    #[command(flatten)]
    settings: SettingFlags,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Decommission(empty) => empty.run(context).await,
        Verb::Recommission { broker, log_dir, flags } => {
            let subject = log_dir.as_ref().map(|path| format!("{path} of ")).unwrap_or_default();
            let describe = |page: &mut Page, Recommissioned { warnings }: &Recommissioned| {
                let verb = page.tense("Recommissioned", "Would recommission");
                page.line(format_args!("{verb} {subject}broker {broker}.")).warn_all(warnings);
                page.note(
                    "running moves finish unless `klamm balance cancel` stops them; `klamm balance start` evens out the replicas",
                );
            };
            context.change(&Recommission { broker, log_dir }, flags, describe).await
        }
    }
}

impl Empty {
    async fn run(self, context: &Context) -> Done {
        let Empty { brokers, log_dir, allow_fewer_racks, keep_controllers, wait, settings, flags } = self;
        let change = Decommission {
            brokers,
            log_dir,
            allow_fewer_racks,
            keep_controllers,
            settings: settings.overrides(),
            can_drive: wait,
        };
        let must_drive = Cell::new(false);
        let describe = |page: &mut Page, plan: &BalancePlan| {
            must_drive.set(!plan.controller_balances);
            let verb = page.tense("Started to change", "Would change");
            view::plan(page, plan, verb);
            if !wait && !flags.dry_run {
                page.note("the same command with --wait returns when the replicas have moved");
            }
        };
        context.change(&change, flags, describe).await?;
        if !wait || flags.dry_run {
            return Ok(());
        }
        finish(&context.cluster().await?, &change, must_drive.get()).await
    }
}

async fn finish(cluster: &Cluster, change: &Decommission, must_drive: bool) -> Done {
    if let Some(path) = &change.log_dir {
        wait::until_empty(cluster, change.brokers[0], path).await?;
        notify(Tone::Good, "done", &format!("{path} has no replicas"));
        return Ok(());
    }
    let driver =
        if must_drive { Some(Driver::new(cluster, &change.settings, Some(change)).await?) } else { None };
    wait::until_done(cluster, driver, &change.brokers).await?;
    let needed = wait::until_spared(cluster, &change.brokers, change.keep_controllers).await?;
    for id in &change.brokers {
        if needed.contains(id) {
            let text =
                format!("broker {id} has no replicas; keep the node running, because the quorum needs it");
            notify(Tone::Good, "done", &text);
            continue;
        }
        let then = match must_drive {
            true => format!(
                "afterwards, run `kafka-cluster unregister --id {id}`. A later broker with this id needs `klamm broker recommission {id}`"
            ),
            false => "the controller unregisters it a minute later".to_owned(),
        };
        notify(Tone::Good, "done", &format!("broker {id} is safe to stop; {then}"));
    }
    Ok(())
}
