//! `klamm reassignment start`

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::num::{NonZeroU16, NonZeroU64};

use clap::{ArgGroup, Args};
use klamm_client_core::Cluster;
use klamm_operations::reassignments::{self, Move, Moves, RemoveThrottle, StartReassignment};
use klamm_operations::{Change, Mode};

use super::list::wait;
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{bytes, count};
use crate::output::{Page, Tone, notify};
use crate::parse;

pub const EXAMPLES: &str = "Examples:
  klamm reassignment start orders --replication-factor 3 --dry-run
  klamm reassignment start orders --partition 0 --replicas 2,3,1
  klamm reassignment start --all-topics --exclude 4 --throttle 50MB --wait";
const THROTTLE_STAYS: &str = "the throttle stays until `klamm reassignment unthrottle` removes it";

#[derive(Args)]
#[command(group(ArgGroup::new("goal").required(true).multiple(true)))]
pub struct Start {
    #[arg(value_name = "TOPIC", required_unless_present = "all_topics")]
    topics: Vec<String>,
    /// All topics, also internal ones
    #[arg(long, conflicts_with = "topics")]
    all_topics: bool,
    /// Only these partitions
    #[arg(short, long = "partition", value_name = "INDEXES", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// Exactly these brokers; the first one is the preferred leader
    #[arg(long, value_name = "IDS", value_delimiter = ',', group = "goal")]
    #[arg(conflicts_with_all = ["replication_factor", "brokers", "exclude"])]
    replicas: Vec<i32>,
    /// Number of replicas of each partition
    #[arg(short, long, value_name = "COUNT", group = "goal")]
    replication_factor: Option<NonZeroU16>,
    /// Spread the replicas evenly over these brokers
    #[arg(long, value_name = "IDS", value_delimiter = ',', group = "goal")]
    brokers: Vec<i32>,
    /// Move all replicas off these brokers
    #[arg(long, value_name = "IDS", value_delimiter = ',', group = "goal")]
    exclude: Vec<i32>,
    /// Maximum that each broker sends or receives per second, such as 50MB
    #[arg(long, value_name = "RATE", value_parser = rate)]
    throttle: Option<NonZeroU64>,
    /// Wait until the partitions have moved, then remove the throttle
    #[arg(short, long)]
    wait: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub fn rate(text: &str) -> Result<NonZeroU64, String> {
    NonZeroU64::new(parse::size(text.trim_end_matches("/s"))?)
        .ok_or_else(|| "expected more than 0".to_owned())
}

impl Start {
    pub fn change(&self) -> StartReassignment {
        StartReassignment {
            topics: self.topics.clone(),
            all_topics: self.all_topics,
            partitions: self.partitions.clone(),
            replicas: self.replicas.clone(),
            replication_factor: self.replication_factor,
            brokers: self.brokers.clone(),
            exclude: self.exclude.clone(),
            throttle: self.throttle,
        }
    }

    pub async fn run(self, context: &Context) -> Done {
        let started = RefCell::new(Vec::new());
        let describe = |page: &mut Page, outcome: &Moves| {
            started.replace(outcome.moves.clone());
            self.show(page, outcome);
        };
        context.change(&self.change(), self.flags, describe).await?;
        let moves = started.take();
        if !self.wait || self.flags.dry_run || moves.is_empty() {
            return Ok(());
        }
        self.finish(&context.cluster().await?, &moves).await
    }

    fn show(&self, page: &mut Page, Moves { moves, copy_bytes, warnings }: &Moves) {
        if moves.is_empty() {
            page.line("No replica has to move.");
            return;
        }
        let copies = copy_bytes
            .filter(|size| *size > 0)
            .map(|size| format!(", which copies {}", bytes(size)))
            .unwrap_or_default();
        let verb = page.tense("Started to reassign", "Would reassign");
        page.line(format_args!("{verb} {}{copies}.", count(moves.len(), "partition")));
        page.table(moves)
            .column("TOPIC", |change| &change.topic)
            .column("PARTITION", |change| change.partition)
            .column("FROM", |change| &change.from)
            .column("TO", |change| &change.to);
        page.warn_all(warnings);
        if self.throttle.is_some() && !self.wait {
            page.note(THROTTLE_STAYS);
        }
    }

    async fn finish(&self, cluster: &Cluster, moves: &[Move]) -> Done {
        let ids: BTreeSet<_> = moves.iter().map(Move::id).collect();
        let others = wait(cluster, |change| ids.contains(&change.id())).await?.total;
        match (self.throttle, others) {
            (Some(_), 0) => drop(RemoveThrottle {}.run(cluster, Mode::Apply).await?),
            (Some(_), _) => {
                notify(Tone::Warning, "warning", &format!("other partitions are moving, so {THROTTLE_STAYS}"))
            }
            (None, _) => {}
        }
        reassignments::verify(cluster, moves).await?;
        notify(Tone::Good, "done", &format!("reassigned {}", count(moves.len(), "partition")));
        Ok(())
    }
}
