//! Transactions that are open in a partition, although their coordinator has ended them or does not know them. They
//! stop consumers with `read_committed`, and compaction, until they are aborted.

use klamm_client_core::admin::plans::hanging::{
    Coordinated, DEFAULT_AGE_MS, is_suspect, open_transaction, starting_at,
};
use klamm_client_core::admin::transactions::{ProducerState, abort_transaction};
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::Deserialize;

use super::list::Transactions;
use super::producers::{self, PartitionProducer, Producers};
use crate::brokers::layout::Layout;
use crate::brokers::permission::{may_alter_cluster, refusal};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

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
    let now_ms = crate::now_ms();
    let age_ms = query.min_age_ms.unwrap_or(DEFAULT_AGE_MS);
    let is_old = |producer: &ProducerState| is_suspect(producer, now_ms, age_ms);
    let mut found = Producers::from(
        producers::describe(cluster, &layout, layout.partition_ids().collect(), &is_old).await,
    );
    if !found.items.is_empty() {
        let known = coordinated(cluster).await?;
        found.items.retain(|open| {
            open.producer_id.parse().is_ok_and(|id| known.owner(id, &open.partition_id()).is_none())
        });
        // A transaction that has ended between the two questions looks like a hanging one.
        let mut ids = Vec::from_iter(found.items.iter().map(PartitionProducer::partition_id));
        ids.dedup();
        let mut again = Producers::from(producers::describe(cluster, &layout, ids, &is_old).await);
        found.items.retain(|open| again.items.contains(open));
        found.missing.append(&mut again.missing);
    }
    Ok(found)
}

/// The open transactions of all coordinators. With a part of them, others would seem to hang.
async fn coordinated(cluster: &Cluster) -> Result<Coordinated> {
    let Transactions { all, missing } = Transactions::load(cluster, true).await?;
    if let Some(missing) = missing.into_iter().next() {
        return Err(missing.fault.context(format!("cannot tell what hangs without {}", missing.what)));
    }
    let mut known = Coordinated::default();
    for transaction in all {
        let producer_id = transaction.producer_id.parse().map_err(Fault::invalid)?;
        for topic in &transaction.topics {
            topic.ids().for_each(|id| known.add(&transaction.transactional_id, producer_id, id));
        }
    }
    Ok(known)
}

impl Change for AbortHanging {
    type Outcome = PartitionProducer;

    fn command(&self) -> CommandLine {
        let command = CommandLine::new("transaction abort").option("topic", [&self.topic]);
        command.option("partition", [self.partition]).option("start-offset", [self.start_offset])
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<PartitionProducer>> {
        Box::pin(async move {
            let layout = Layout::of(cluster, [&self.topic]).await?;
            let partition = TopicPartition::new(self.topic.as_str(), self.partition);
            let open = self.open(cluster, &layout, &partition).await?;
            if let Some(id) = coordinated(cluster).await?.owner(open.producer_id, &partition) {
                let message =
                    format!("the transaction does not hang: it belongs to the transactional id {id}");
                return Err(Fault::new(FaultKind::Conflict, message)
                    .with_remedy("`klamm transaction terminate` aborts it in all of its partitions."));
            }
            // It may have ended meanwhile, and the marker would abort the producer's next one.
            let open = self.open(cluster, &layout, &partition).await?;
            let aborted = match mode {
                Mode::DryRun => may_alter_cluster(cluster).await,
                Mode::Apply => abort_transaction(cluster, &open_transaction(partition.clone(), &open))
                    .await
                    .map_err(Fault::from),
            };
            aborted
                .map_err(|fault| refusal(fault, "cannot abort the transaction", "Alter on the cluster"))?;
            Ok(PartitionProducer::new(&partition, &open))
        })
    }
}

impl AbortHanging {
    /// The producer whose transaction begins at the start offset.
    async fn open(&self, cluster: &Cluster, layout: &Layout, id: &TopicPartition) -> Result<ProducerState> {
        layout.partition(id)?;
        let found = producers::describe(cluster, layout, vec![id.clone()], &|_| true).await.remove(id);
        let found =
            found.transpose().map_err(|fault| fault.context(format!("cannot read the producers of {id}")))?;
        starting_at(found.unwrap_or_default(), self.start_offset).ok_or_else(|| {
            Fault::not_found(format!("no open transaction begins at offset {} of {id}", self.start_offset))
                .with_remedy("`klamm transaction hanging` shows the start offsets.")
        })
    }
}
