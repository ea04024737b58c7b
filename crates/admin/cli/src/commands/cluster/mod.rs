//! `klamm cluster`

mod describe;
mod disks;
mod health;

use clap::Subcommand;

use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Verb {
    /// Show the nodes, and the counts of topics and partitions
    #[command(visible_alias = "info")]
    Describe,
    /// List problems, and what to do about them
    ///
    /// Exits with status 1 if there are warnings or critical problems.
    #[command(
        after_help = "Examples:\n  klamm cluster health\n  klamm cluster health --wait 5m && restart-next-broker"
    )]
    Health(health::Flags),
    /// Show the active controller, and how far the other nodes are behind it
    Quorum,
    /// Show the log directories, and the space on their disks
    Disks {
        /// Only this broker, with its largest topics
        #[arg(value_name = "BROKER_ID")]
        broker: Option<i32>,
    },
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Describe => describe::cluster(context).await,
        Verb::Health(flags) => health::run(&flags, context).await,
        Verb::Quorum => describe::quorum(context).await,
        Verb::Disks { broker: None } => disks::of_cluster(context).await,
        Verb::Disks { broker: Some(id) } => disks::of_broker(id, context).await,
    }
}
