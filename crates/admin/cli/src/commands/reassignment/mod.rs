//! `klamm reassignment`

pub mod list;
pub mod start;

use std::num::NonZeroU64;

use clap::{Args, Subcommand};
use klamm_operations::reassignments::{CancelReassignments, Moves, RemoveThrottle, SetThrottle, Throttled};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::Page;
use crate::output::units::count;

#[derive(Subcommand)]
pub enum Verb {
    /// List the partitions that are moving, with their progress
    #[command(visible_alias = "ls")]
    List(list::List),
    /// Change the replication factor, or move replicas onto or off brokers
    #[command(after_help = start::EXAMPLES)]
    Start(start::Start),
    /// Stop reassignments; the partitions keep their former replicas
    Cancel(Cancel),
    /// Limit the traffic of the running reassignments
    Throttle {
        /// Maximum that each broker sends or receives per second, such as 50MB
        #[arg(value_parser = start::rate)]
        rate: NonZeroU64,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Remove the throttles of replication from all brokers and topics
    Unthrottle(ChangeFlags),
}

#[derive(Args)]
pub struct Cancel {
    #[arg(value_name = "TOPIC", required_unless_present = "all_topics")]
    topic: Option<String>,
    /// Cancel the reassignments of all topics
    #[arg(long, conflicts_with = "topic")]
    all_topics: bool,
    /// Only these partitions
    #[arg(short, long = "partition", value_name = "INDEXES", value_delimiter = ',')]
    partitions: Vec<i32>,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Cancel {
    fn change(&self) -> CancelReassignments {
        CancelReassignments { topic: self.topic.clone(), partitions: self.partitions.clone() }
    }
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List(flags) => flags.run(context).await,
        Verb::Start(flags) => flags.run(context).await,
        Verb::Cancel(cancel) => context.change(&cancel.change(), cancel.flags, show_cancelled).await,
        Verb::Throttle { rate, flags } => {
            context
                .change(&SetThrottle { bytes_per_second: rate }, flags, throttled("Set", "Would set"))
                .await
        }
        Verb::Unthrottle(flags) => {
            context.change(&RemoveThrottle {}, flags, throttled("Removed", "Would remove")).await
        }
    }
}

fn show_cancelled(page: &mut Page, cancelled: &Moves) {
    let verb = page.tense("Cancelled", "Would cancel");
    page.line(format_args!("{verb} {}.", count(cancelled.moves.len(), "reassignment")));
    page.table(&cancelled.moves)
        .column("TOPIC", |change| &change.topic)
        .column("PARTITION", |change| change.partition)
        .column("REPLICAS", |change| &change.to);
}

fn throttled(applied: &'static str, dry_run: &'static str) -> impl Fn(&mut Page, &Throttled) {
    move |page, Throttled { brokers, topics }| {
        let brokers = count(brokers.len(), "broker");
        let topics = count(topics.len(), "topic");
        let verb = page.tense(applied, dry_run);
        page.line(format_args!("{verb} the throttle of {brokers} and {topics}."));
    }
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;
    use klamm_operations::reassignments::StartReassignment;

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let (topics, throttle) = (vec!["-a".to_owned(), "b".to_owned()], NonZeroU64::new(1001));
        let fixed = StartReassignment {
            topics,
            partitions: vec![0, 4],
            replicas: vec![3, 1],
            throttle,
            ..Default::default()
        };
        let (brokers, replication_factor) = (vec![1, 2], 2.try_into().ok());
        let planned = StartReassignment {
            all_topics: true,
            brokers,
            exclude: vec![3],
            replication_factor,
            ..Default::default()
        };
        for change in [fixed, planned] {
            assert!(
                matches!(parsed(&change.command()), Verb::Start(flags) if flags.change() == change),
                "{change:?}"
            );
        }
        for change in [
            CancelReassignments::default(),
            CancelReassignments { topic: Some("a".into()), partitions: vec![1, 2] },
        ] {
            assert!(
                matches!(parsed(&change.command()), Verb::Cancel(flags) if flags.change() == change),
                "{change:?}"
            );
        }
        let command = SetThrottle { bytes_per_second: throttle.unwrap() }.command();
        assert!(matches!(parsed(&command), Verb::Throttle { rate, .. } if Some(rate) == throttle));
        assert!(matches!(parsed(&RemoveThrottle {}.command()), Verb::Unthrottle(_)));
    }
}
