//! Finds transactions that are open in a partition, and that their coordinator has ended or does not know.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::admin::plans::hanging::{Coordinated, DEFAULT_AGE_MS, is_suspect};
use klamm_client_core::admin::topics::{describe_topics, list_topics};
use klamm_client_core::admin::transactions::{
    ProducerState, TransactionFilter, describe_producers, describe_transaction,
};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect::PARTITIONS_PER_ANSWER;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::tables;
use klamm_tool_base::exception::default_message;

use super::{
    BROKER_ID, PARTITION, TOPIC, failed, listed, not_described, number, producers_not_described, sub,
};

/// Maximum number of topics or partitions in a request.
const BATCH: usize = 500;
const MS_PER_MINUTE: i64 = 60_000;

const MAX_TIMEOUT: ArgOpt = ArgOpt::long_only(
    "max-transaction-timeout",
    ArgTakes::Integer,
    "Minimum age of a hanging transaction, in minutes; by default 15, which is also the default of \
     transaction.max.timeout.ms.",
);
pub const FIND_HANGING: ArgParser =
    sub("kafka-transactions.sh find-hanging", &[BROKER_ID, MAX_TIMEOUT, TOPIC, PARTITION]);

/// A producer with an open transaction in a partition.
type Open = (TopicPartition, ProducerState);

pub async fn find(cluster: &Cluster, matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let topic = matches.value(TOPIC.long);
    let broker = number::<i32>(matches, &BROKER_ID);
    if topic.is_none() && broker.is_none() {
        return Err(Exit::line(
            "The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search",
        ));
    }
    let partition = number(matches, &PARTITION);
    let partitions = match (topic, partition) {
        (None, Some(_)) => {
            return Err(Exit::line("The --partition argument requires --topic to be provided"));
        }
        (Some(topic), Some(partition)) => vec![TopicPartition::new(topic, partition)],
        (Some(topic), None) => partitions_of(cluster, &[topic.to_owned()], broker).await?,
        (None, None) => {
            let topics = list_topics(cluster).await.map_err(|fault| {
                failed("Failed to list topics", fault, "listTopics", |error| {
                    default_message(error).to_owned()
                })
            })?;
            let names: Vec<String> = topics.into_iter().map(|topic| topic.name).collect();
            partitions_of(cluster, &names, broker).await?
        }
    };
    let age_min = number::<i32>(matches, &MAX_TIMEOUT)
        .map_or(DEFAULT_AGE_MS, |minutes| i64::from(minutes) * MS_PER_MINUTE);
    let candidates = open_for_longer(cluster, &partitions, broker, age_min).await?;
    let hanging = match candidates.is_empty() {
        true => Vec::new(),
        false => without_coordinator(cluster, candidates, env).await?,
    };
    Ok(print(&hanging, env)?)
}

async fn partitions_of(
    cluster: &Cluster,
    topics: &[String],
    broker: Option<i32>,
) -> Result<Vec<TopicPartition>, Exit> {
    let mut partitions = Vec::new();
    for names in topics.chunks(BATCH) {
        let what = format!("Failed to describe {} topics", names.len());
        let not_described =
            |fault| failed(&what, fault, "describeTopics", |error| default_message(error).to_owned());
        let described = describe_topics(cluster, names, PARTITIONS_PER_ANSWER).await;
        for topic in described.map_err(not_described)?.into_values() {
            let topic = topic.map_err(not_described)?;
            let wanted = topic
                .partitions
                .iter()
                .filter(|partition| broker.is_none_or(|broker| partition.replicas.contains(&broker)));
            partitions
                .extend(wanted.map(|partition| TopicPartition::new(topic.name.as_str(), partition.index)));
        }
    }
    Ok(partitions)
}

/// Transactions whose last record is older than `age_min` ms.
async fn open_for_longer(
    cluster: &Cluster,
    partitions: &[TopicPartition],
    broker: Option<i32>,
    age_min: i64,
) -> Result<Vec<Open>, Exit> {
    let mut open = Vec::new();
    for some in partitions.chunks(BATCH) {
        let described = describe_producers(cluster, BTreeSet::from_iter(some.iter().cloned()), broker).await;
        let now_ms = wall_clock_ms();
        let mut by_partition = JavaHashMap::with_capacity(described.len());
        for (partition, producers) in described {
            let producers = producers.map_err(|fault| {
                let place =
                    broker.map_or_else(|| "Optional.empty".to_owned(), |id| format!("Optional[{id}]"));
                let what =
                    format!("Failed to describe producers for {} partitions on broker {place}", some.len());
                producers_not_described(what, fault, &partition, broker)
            })?;
            by_partition.insert(partition, producers);
        }
        for (partition, producers) in by_partition.iter() {
            // Kafka's tool leaves out a transaction of exactly this age.
            let old = producers.iter().filter(|producer| is_suspect(producer, now_ms, age_min + 1));
            open.extend(old.map(|producer| (partition.clone(), producer.clone())));
        }
    }
    Ok(open)
}

/// The transactions that no coordinator knows, or not in their partition.
async fn without_coordinator(
    cluster: &Cluster,
    candidates: Vec<Open>,
    env: &mut Environment<'_>,
) -> Result<Vec<Open>, Exit> {
    let mut by_producer = JavaHashMap::<i64, Vec<Open>>::default();
    for open in candidates {
        let id = open.1.producer_id;
        match by_producer.get_mut(&id) {
            Some(others) => others.push(open),
            None => by_producer.insert(id, vec![open]),
        }
    }
    let producer_ids: Vec<i64> = by_producer.iter().map(|(id, _)| *id).collect();
    let what = format!("Failed to list transactions for {} producers", producer_ids.len());
    let filter = TransactionFilter { producer_ids, ..TransactionFilter::default() };
    let listings = listed(cluster, &filter, &what, env).await?.into_iter().flat_map(|(_, listings)| listings);
    let names: BTreeMap<i64, String> =
        listings.map(|listing| (listing.producer_id, listing.transactional_id)).collect();
    let mut known = Coordinated::default();
    let mut hanging = Vec::new();
    for (&producer_id, open) in by_producer.iter() {
        if let Some(name) = names.get(&producer_id) {
            match describe_transaction(cluster, name).await {
                Ok(found) => found.partitions.into_iter().for_each(|id| known.add(name, producer_id, id)),
                Err(fault) if fault.error_code() == Some(ErrorCode::TransactionalIdNotFound) => {}
                Err(fault) => {
                    let what = format!("Failed to describe {} transactions", names.len());
                    return Err(not_described(what, fault, name));
                }
            }
        }
        hanging.extend(open.iter().filter(|(id, _)| known.owner(producer_id, id).is_none()).cloned());
    }
    Ok(hanging)
}

fn print(hanging: &[Open], env: &mut Environment<'_>) -> std::io::Result<()> {
    let now_ms = wall_clock_ms();
    let row = |(partition, producer): &Open| {
        vec![
            partition.topic.to_string(),
            partition.partition.to_string(),
            producer.producer_id.to_string(),
            producer.producer_epoch.to_string(),
            producer.coordinator_epoch.to_string(),
            producer.current_txn_start_offset.to_string(),
            producer.last_timestamp.to_string(),
            ((now_ms - producer.last_timestamp) / MS_PER_MINUTE).to_string(),
        ]
    };
    let headers = [
        "Topic",
        "Partition",
        "ProducerId",
        "ProducerEpoch",
        "CoordinatorEpoch",
        "StartOffset",
        "LastTimestamp",
        "Duration(min)",
    ];
    let rows: Vec<Vec<String>> = hanging.iter().map(row).collect();
    tables::write(&headers, &rows, env.out)
}
