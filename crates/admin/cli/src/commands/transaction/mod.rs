//! `klamm transaction`

mod view;

use std::time::Duration;

use clap::Subcommand;
use klamm_operations::transactions::hanging::{AbortHanging, HangingQuery};
use klamm_operations::transactions::list::{TransactionQuery, TransactionSort};
use klamm_operations::transactions::producers::ProducerQuery;
use klamm_operations::transactions::terminate::TerminateTransaction;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::parse;

#[derive(Subcommand)]
pub enum Verb {
    /// List transactional ids
    #[command(visible_alias = "ls")]
    List {
        /// Words that occur in the transactional id or in the producer id
        search: Vec<String>,
        /// Only ids with an open transaction, the oldest first
        #[arg(long)]
        open: bool,
    },
    /// Show the state of a transactional id, and the partitions of its transaction
    Describe {
        /// The producer's transactional.id
        transactional_id: String,
    },
    /// Abort the transaction of a transactional id, and fence its producer
    Terminate {
        /// The producer's transactional.id
        transactional_id: String,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// List the idempotent and transactional producers that the partitions of a topic remember
    Producers {
        /// Name of the topic
        topic: String,
        /// Only this partition
        #[arg(long)]
        partition: Option<i32>,
    },
    /// Find transactions that are open in a partition, and that no coordinator will end
    ///
    /// They stop consumers with read_committed. A transaction whose id you may not describe is reported too.
    Hanging {
        /// Search only this topic
        #[arg(short, long)]
        topic: Option<String>,
        /// Minimum age of the transaction's last record [default: 15m]
        #[arg(long, value_name = "DURATION", value_parser = parse::duration)]
        min_age: Option<Duration>,
    },
    /// Abort a hanging transaction in one partition
    Abort {
        /// Name of the topic
        #[arg(short, long)]
        topic: String,
        /// Index of the partition
        #[arg(long)]
        partition: i32,
        /// First offset of the transaction, as `klamm transaction hanging` shows it
        #[arg(long, value_name = "OFFSET")]
        start_offset: i64,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List { search, open } => {
            let sort = if open { TransactionSort::Duration } else { TransactionSort::Id };
            let query = TransactionQuery {
                search: search.join(" "),
                sort,
                descending: open,
                open,
                ..Default::default()
            };
            view::list(&query, context).await
        }
        Verb::Describe { transactional_id } => view::describe(&transactional_id, context).await,
        Verb::Terminate { transactional_id, flags } => {
            let change = TerminateTransaction { transactional_id };
            context.destructive_change(&change, flags, "Fence the producer?", view::terminated).await
        }
        Verb::Producers { topic, partition } => {
            view::producers(&ProducerQuery { topic, partition }, context).await
        }
        Verb::Hanging { topic, min_age } => {
            let min_age_ms = min_age.map(|age| age.as_millis() as i64);
            view::hanging(&HangingQuery { topic, min_age_ms }, context).await
        }
        Verb::Abort { topic, partition, start_offset, flags } => {
            let change = AbortHanging { topic, partition, start_offset };
            context.destructive_change(&change, flags, "Abort the transaction?", view::aborted).await
        }
    }
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_change() {
        let terminate = TerminateTransaction { transactional_id: "-a b".to_owned() }.command();
        assert!(
            matches!(parsed(&terminate), Verb::Terminate { transactional_id, .. } if transactional_id == "-a b")
        );
        let abort = AbortHanging { topic: "-t".to_owned(), partition: 2, start_offset: 9 }.command();
        assert!(
            matches!(parsed(&abort), Verb::Abort { topic, partition: 2, start_offset: 9, .. } if topic == "-t")
        );
    }
}
