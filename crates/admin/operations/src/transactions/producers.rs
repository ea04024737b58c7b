//! The producers that the leaders of partitions remember.

use std::collections::BTreeMap;

use klamm_client_core::admin::transactions::{ProducerState, describe_producers};
use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{Cluster, TopicPartition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::brokers::ask::{self, Missing};
use crate::brokers::layout::Layout;
use crate::brokers::offsets::ByPartition;
use crate::{Fault, FaultKind, Result};

/// Maximum number of partitions in a request.
const BATCH: usize = 500;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProducerQuery {
    pub topic: String,
    /// Default: all.
    pub partition: Option<i32>,
}

/// An idempotent or transactional producer in one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PartitionProducer {
    pub topic: String,
    pub partition: i32,
    pub producer_id: String,
    pub producer_epoch: i32,
    pub last_sequence: Option<i32>,
    /// The timestamp of its last record or marker, in milliseconds since 1970.
    pub last_timestamp_ms: Option<i64>,
    pub coordinator_epoch: Option<i32>,
    /// The first offset of its open transaction.
    pub transaction_start_offset: Option<i64>,
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct Producers {
    pub items: Vec<PartitionProducer>,
    pub missing: Vec<Missing>,
}

/// # Errors
/// The topic or the partition does not exist, or no partition can be asked.
pub async fn of_topic(cluster: &Cluster, query: &ProducerQuery) -> Result<Producers> {
    let layout = Layout::of(cluster, [&query.topic]).await?;
    layout.topic(&query.topic)?;
    let ids = match query.partition.map(|index| TopicPartition::new(query.topic.as_str(), index)) {
        Some(id) => layout.partition(&id).map(|_| vec![id])?,
        None => layout.partition_ids().collect(),
    };
    let found = describe(cluster, &layout, ids, &|_| true).await;
    match found.values().all(Result::is_err).then(|| found.values().find_map(|found| found.as_ref().err())) {
        Some(Some(fault)) => {
            Err(fault.clone().context(format!("cannot read the producers of {}", query.topic)))
        }
        _ => Ok(Producers::from(found)),
    }
}

/// Asks the leaders concurrently, and keeps the producers that are wanted.
pub(super) async fn describe(
    cluster: &Cluster,
    layout: &Layout,
    ids: Vec<TopicPartition>,
    is_wanted: &dyn Fn(&ProducerState) -> bool,
) -> ByPartition<Vec<ProducerState>> {
    let mut led = BTreeMap::<Option<i32>, Vec<TopicPartition>>::new();
    for id in ids {
        led.entry(layout.partition(&id).ok().and_then(|partition| partition.leader)).or_default().push(id);
    }
    let asked = led.iter().map(|(leader, ids)| of_leader(cluster, *leader, ids, is_wanted));
    join_all(asked.collect()).await.into_iter().flatten().collect()
}

async fn of_leader(
    cluster: &Cluster,
    leader: Option<i32>,
    ids: &[TopicPartition],
    is_wanted: &dyn Fn(&ProducerState) -> bool,
) -> ByPartition<Vec<ProducerState>> {
    let mut found = ByPartition::new();
    let mut failure = Fault::new(FaultKind::Unavailable, "the partition has no leader");
    for batch in ids.chunks(BATCH).filter(|_| leader.is_some()) {
        let asked = async {
            Ok::<_, Fault>(describe_producers(cluster, batch.iter().cloned().collect(), leader).await)
        };
        match ask::within(ask::TIME_LIMIT, asked).await {
            Ok(response) => found.extend(response.into_iter().map(|(id, producers)| {
                (id, producers.map(|all| all.into_iter().filter(is_wanted).collect()).map_err(explain))
            })),
            Err(fault) => {
                failure = fault;
                break;
            }
        }
    }
    ids.iter().map(|id| (id.clone(), found.remove(id).unwrap_or_else(|| Err(failure.clone())))).collect()
}

fn explain(fault: klamm_client_core::ClientFault) -> Fault {
    match Fault::from(fault) {
        fault if fault.kind == FaultKind::Forbidden => {
            fault.with_remedy("The user needs the permission Read on the topic.")
        }
        fault => fault,
    }
}

impl From<ByPartition<Vec<ProducerState>>> for Producers {
    fn from(found: ByPartition<Vec<ProducerState>>) -> Producers {
        let mut missing = crate::brokers::offsets::missing(&found);
        missing.iter_mut().for_each(|entry| entry.what = entry.what.replacen("offsets", "producers", 1));
        let items = found.into_iter().flat_map(|(id, producers)| {
            let mut producers = producers.unwrap_or_default();
            producers.sort_by_key(|producer| producer.producer_id);
            producers.into_iter().map(move |producer| PartitionProducer::new(&id, &producer))
        });
        Producers { items: items.collect(), missing }
    }
}

impl PartitionProducer {
    pub(super) fn new(id: &TopicPartition, state: &ProducerState) -> PartitionProducer {
        PartitionProducer {
            topic: id.topic.to_string(),
            partition: id.partition,
            producer_id: state.producer_id.to_string(),
            producer_epoch: state.producer_epoch,
            last_sequence: Some(state.last_sequence).filter(|sequence| *sequence >= 0),
            last_timestamp_ms: Some(state.last_timestamp).filter(|time| *time >= 0),
            coordinator_epoch: Some(state.coordinator_epoch).filter(|epoch| *epoch >= 0),
            transaction_start_offset: Some(state.current_txn_start_offset).filter(|offset| *offset >= 0),
        }
    }

    pub(super) fn partition_id(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }
}
