//! Transactions that are open in a partition, although their coordinator has ended them or does not know them. They
//! stop consumers with `read_committed`, and compaction, until they are aborted.

use std::collections::BTreeSet;

use klamm_client_core::admin::transactions::{OpenTransaction, abort_transaction};
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Deserialize;

use super::list::Transactions;
use super::producers::{self, PartitionProducer, Producers};
use super::transaction::Transaction;
use crate::brokers::layout::Layout;
use crate::brokers::permission::{may_alter_cluster, refusal};
use crate::{Change, CommandLine, Fault, FaultKind, Mode, Result};

/// The default of `transaction.max.timeout.ms`.
const MIN_AGE_MS: i64 = 900_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HangingQuery {
    /// Default: all.
    pub topic: Option<String>,
    /// Minimum age of the transaction's last record. Default: 15 minutes.
    pub min_age_ms: Option<i64>,
}

/// Aborts a hanging transaction in one partition. It is refused if a coordinator will still end the transaction.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AbortHanging {
    pub topic: String,
    pub partition: i32,
    /// The first offset of the transaction.
    pub start_offset: i64,
}

/// Searches the partitions that the user may read.
///
/// # Errors
/// The topic does not exist, or some coordinator does not respond.
pub async fn find(cluster: &Cluster, query: &HangingQuery) -> Result<Producers> {
    let layout = match &query.topic {
        Some(name) => Layout::of(cluster, [name]).await?,
        None => Layout::all(cluster).await?,
    };
    query.topic.as_ref().map(|name| layout.topic(name)).transpose()?;
    let mut found = open_in(cluster, &layout, layout.partition_ids()).await;
    let newest_ms = crate::now_ms().saturating_sub(query.min_age_ms.unwrap_or(MIN_AGE_MS));
    found.items.retain(|open| open.last_timestamp_ms.is_none_or(|last| last <= newest_ms));
    if !found.items.is_empty() {
        let known = coordinated(cluster).await?;
        found.items.retain(|open| owner(&known, open).is_none());
        // A transaction that has ended between the two questions looks like a hanging one.
        let ids = BTreeSet::from_iter(found.items.iter().map(PartitionProducer::partition_id));
        let mut again = open_in(cluster, &layout, ids).await;
        found.items.retain(|open| again.items.contains(open));
        found.missing.append(&mut again.missing);
    }
    Ok(found)
}

async fn open_in(
    cluster: &Cluster,
    layout: &Layout,
    ids: impl IntoIterator<Item = TopicPartition>,
) -> Producers {
    producers::describe(cluster, layout, ids, |producer| producer.current_txn_start_offset >= 0).await.into()
}

/// The open transactions of all coordinators. With a part of them, others would seem to hang.
async fn coordinated(cluster: &Cluster) -> Result<Vec<Transaction>> {
    let Transactions { all, missing } = Transactions::load(cluster, true).await?;
    match missing.into_iter().next() {
        Some(missing) => {
            Err(missing.fault.context(format!("cannot tell what hangs without {}", missing.what)))
        }
        None => Ok(all),
    }
}

/// The transaction whose coordinator will write a marker to this partition.
fn owner<'a>(known: &'a [Transaction], open: &PartitionProducer) -> Option<&'a Transaction> {
    known.iter().filter(|known| known.producer_id == open.producer_id).find(|known| {
        known
            .topics
            .iter()
            .any(|topic| topic.topic == open.topic && topic.partitions.contains(&open.partition))
    })
}

impl Change for AbortHanging {
    type Outcome = PartitionProducer;

    fn command(&self) -> CommandLine {
        let command = CommandLine::new("transaction abort").option("topic", [&self.topic]);
        command.option("partition", [self.partition]).option("start-offset", [self.start_offset])
    }

    async fn run(&self, cluster: &Cluster, mode: Mode) -> Result<PartitionProducer> {
        let layout = Layout::of(cluster, [&self.topic]).await?;
        let open = self.open(cluster, &layout).await?;
        if let Some(Transaction { transactional_id: id, .. }) = owner(&coordinated(cluster).await?, &open) {
            let message = format!("the transaction does not hang: it belongs to the transactional id {id}");
            return Err(Fault::new(FaultKind::Conflict, message)
                .with_remedy("`klamm transaction terminate` aborts it in all of its partitions."));
        }
        // It may have ended meanwhile, and the marker would abort the producer's next one.
        let open = self.open(cluster, &layout).await?;
        let aborted = match mode {
            Mode::DryRun => may_alter_cluster(cluster).await,
            Mode::Apply => abort_transaction(cluster, &marker(&open)?).await.map_err(Fault::from),
        };
        aborted.map_err(|fault| refusal(fault, "cannot abort the transaction", "Alter on the cluster"))?;
        Ok(open)
    }
}

impl AbortHanging {
    async fn open(&self, cluster: &Cluster, layout: &Layout) -> Result<PartitionProducer> {
        let (id, offset) = (TopicPartition::new(self.topic.as_str(), self.partition), self.start_offset);
        layout.partition(&id)?;
        let Producers { items, mut missing } = open_in(cluster, layout, [id.clone()]).await;
        if let Some(missing) = missing.pop() {
            return Err(missing.fault.context(format!("cannot read the {}", missing.what)));
        }
        items.into_iter().find(|open| open.transaction_start_offset == Some(offset)).ok_or_else(|| {
            Fault::not_found(format!("no open transaction begins at offset {offset} of {id}"))
                .with_remedy("`klamm transaction hanging` shows the start offsets.")
        })
    }
}

fn marker(open: &PartitionProducer) -> Result<OpenTransaction> {
    Ok(OpenTransaction {
        partition: open.partition_id(),
        producer_id: open.producer_id.parse().map_err(Fault::invalid)?,
        producer_epoch: open.producer_epoch.try_into().map_err(Fault::invalid)?,
        // A producer whose first transaction hangs has no epoch of a coordinator yet.
        coordinator_epoch: open.coordinator_epoch.unwrap_or(0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::group::TopicPartitions;

    #[test]
    fn a_transaction_hangs_in_partitions_that_its_coordinator_does_not_name() {
        let topics = vec![TopicPartitions { topic: "t".to_owned(), partitions: vec![0, 2] }];
        let known = [Transaction { producer_id: "7".to_owned(), topics, ..Transaction::default() }];
        let hangs = |producer_id: &str, topic: &str, partition| {
            let (producer_id, topic) = (producer_id.to_owned(), topic.to_owned());
            owner(&known, &PartitionProducer { producer_id, topic, partition, ..Default::default() })
                .is_none()
        };
        assert!(!hangs("7", "t", 2));
        assert!(hangs("7", "t", 1) && hangs("7", "u", 0) && hangs("8", "t", 0));
    }
}
