//! Limits the traffic of reassignments (KIP-73): each broker has rates, and each topic lists the replicas to which they
//! apply. Kafka removes neither when a reassignment ends.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;

use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{self, Operation, Resource, ResourceType, alter_configs};
use klamm_wire::describe_configs::DescribeConfigsResult;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::moves::Move;
use crate::brokers::layout::Layout;
use crate::brokers::moving::{self, Moving};
use crate::brokers::{ask, permission};
use crate::configs::{ConfigOrigin, THROTTLED_REPLICAS, describe_request, entries_of};
use crate::{Change, CommandLine, Fault, FaultKind, Mode, Result};

const RATES: [&str; 2] = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"];
/// Maximum number of topics in one request.
const TOPICS_PER_REQUEST: usize = 500;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetThrottle {
    /// Maximum that each broker sends or receives for the running reassignments.
    pub bytes_per_second: NonZeroU64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RemoveThrottle {}

/// The brokers and topics whose settings change.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Throttled {
    pub brokers: Vec<i32>,
    pub topics: Vec<String>,
}

impl Change for SetThrottle {
    type Outcome = Throttled;

    fn command(&self) -> CommandLine {
        CommandLine::new("reassignment throttle").operand(self.bytes_per_second)
    }

    async fn run(&self, cluster: &Cluster, mode: Mode) -> Result<Throttled> {
        match &running(&moving::load(cluster).await?)[..] {
            [] => Err(Fault::new(FaultKind::Conflict, "no reassignment is running")),
            moves => set(cluster, moves, self.bytes_per_second, mode).await,
        }
    }
}

impl Change for RemoveThrottle {
    type Outcome = Throttled;

    fn command(&self) -> CommandLine {
        CommandLine::new("reassignment unthrottle")
    }

    async fn run(&self, cluster: &Cluster, mode: Mode) -> Result<Throttled> {
        let layout = Layout::all(cluster).await?;
        let topics = throttled_topics(cluster, &layout).await?;
        let brokers: Vec<i32> = rates(cluster, &layout)
            .await
            .into_iter()
            .filter(|(_, rate)| !matches!(rate, Ok(None)))
            .map(|(id, _)| id)
            .collect();
        let lists = topics.iter().map(|topic| (topic.clone(), [None, None]));
        alter(cluster, &brokers, None, lists, mode).await?;
        Ok(Throttled { brokers, topics })
    }
}

pub fn running(moving: &Moving) -> Vec<Move> {
    moving.iter().map(|(id, found)| Move::new(id, moving::before(found), moving::after(found))).collect()
}

/// `moves` are all that run or are about to, since the lists of their topics are replaced.
pub async fn set(cluster: &Cluster, moves: &[Move], rate: NonZeroU64, mode: Mode) -> Result<Throttled> {
    let alive: BTreeSet<i32> = cluster.nodes().await?.iter().map(|node| node.id).collect();
    let involved: BTreeSet<i32> =
        moves.iter().flat_map(|change| change.from.iter().chain(&change.to)).copied().collect();
    let brokers: Vec<i32> = alive.intersection(&involved).copied().collect();
    let lists = replica_lists(moves);
    let values =
        lists.iter().map(|(topic, lists)| (topic.clone(), lists.each_ref().map(|list| Some(list.join(",")))));
    alter(cluster, &brokers, Some(rate), values, mode).await?;
    Ok(Throttled { brokers, topics: lists.into_keys().collect() })
}

/// For each topic, the replicas that may send and those that receive, as `PARTITION:BROKER`.
fn replica_lists(moves: &[Move]) -> BTreeMap<String, [Vec<String>; 2]> {
    let mut topics = BTreeMap::<String, [Vec<String>; 2]>::new();
    for change in moves {
        let [senders, receivers] = topics.entry(change.topic.clone()).or_default();
        let entry = |broker: i32| format!("{}:{broker}", change.partition);
        senders.extend(change.from.iter().copied().map(entry));
        receivers.extend(change.adding().map(entry));
    }
    topics
}

/// Sets or removes the rates of brokers and the lists of topics.
async fn alter(
    cluster: &Cluster,
    brokers: &[i32],
    rate: Option<NonZeroU64>,
    lists: impl Iterator<Item = (String, [Option<String>; 2])>,
    mode: Mode,
) -> Result<()> {
    let send = async |changes: BTreeMap<Resource, Vec<configs::Change>>| {
        let results = alter_configs(cluster, changes, mode.is_dry_run()).await?;
        results.into_values().collect::<std::result::Result<(), _>>()
    };
    let refusal = |fault: Fault| {
        permission::refusal(fault, "cannot change the throttle", "AlterConfigs on the cluster and the topics")
    };
    let rates = [rate; 2].map(|rate| rate.map(|rate| rate.to_string()));
    let of_broker =
        |id: i32| send(BTreeMap::from([changes(ResourceType::Broker, id.to_string(), RATES, rates.clone())]));
    for (broker, result) in ask::each(brokers.iter().copied(), of_broker).await {
        result.map_err(|fault| refusal(fault.context(format!("broker {broker}"))))?;
    }
    let topics: Vec<_> =
        lists.map(|(topic, lists)| changes(ResourceType::Topic, topic, THROTTLED_REPLICAS, lists)).collect();
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        send(topics.iter().cloned().collect()).await.map_err(|fault| refusal(fault.into()))?;
    }
    Ok(())
}

fn changes(
    kind: ResourceType,
    name: String,
    keys: [&str; 2],
    values: [Option<String>; 2],
) -> (Resource, Vec<configs::Change>) {
    let changes = keys.into_iter().zip(values).map(|(key, value)| {
        let operation = if value.is_some() { Operation::Set } else { Operation::Delete };
        configs::Change { name: key.to_owned(), operation, value }
    });
    (Resource { kind, name }, changes.collect())
}

/// Whether each live broker has a rate of its own, and the rate, which some versions of Kafka hide.
pub async fn rates(cluster: &Cluster, layout: &Layout) -> BTreeMap<i32, Result<Option<Option<u64>>>> {
    let ask = |id: i32| async move {
        let request =
            describe_request([Resource { kind: ResourceType::Broker, name: id.to_string() }], Some(&RATES));
        let response = cluster.node(id).await?.call(&request).await?;
        let entries = entries_of(response)?;
        let own =
            entries.into_iter().filter(|entry| ConfigOrigin::of(entry.config_source) == ConfigOrigin::Broker);
        Ok::<_, Fault>(own.map(|entry| entry.value.and_then(|rate| rate.parse().ok())).min())
    };
    ask::each(layout.brokers.keys().copied(), ask).await
}

async fn throttled_topics(cluster: &Cluster, layout: &Layout) -> Result<Vec<String>> {
    let topics =
        layout.topics.keys().map(|name| Resource { kind: ResourceType::Topic, name: name.to_string() });
    let is_throttled = |topic: &DescribeConfigsResult| {
        topic.configs.iter().any(|entry| ConfigOrigin::of(entry.config_source) == ConfigOrigin::Topic)
    };
    let mut throttled = Vec::new();
    for topics in topics.collect::<Vec<_>>().chunks(TOPICS_PER_REQUEST) {
        let request = describe_request(topics.iter().cloned(), Some(&THROTTLED_REPLICAS));
        let results = ask::any(cluster, || cluster.send_to_any(&request)).await?.results;
        throttled.extend(results.into_iter().filter(is_throttled).map(|topic| topic.resource_name));
    }
    Ok(throttled)
}
