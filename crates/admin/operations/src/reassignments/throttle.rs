//! Sets and removes the throttles of reassignments. Kafka does not remove them when a reassignment ends.

use std::collections::BTreeMap;
use std::num::NonZeroU64;

use klamm_client_core::Cluster;
use klamm_client_core::admin::configs::{Resource, ResourceType, alter_configs, describe_request};
use klamm_client_core::admin::plans::throttles::{Changes, Copies, RATES, THROTTLED_REPLICAS, changes};
use klamm_wire::describe_configs::DescribeConfigsResult;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::moves::Move;
use crate::brokers::layout::Layout;
use crate::brokers::moving::{self, Moving};
use crate::brokers::{ask, permission};
use crate::configs::{ConfigOrigin, entries_of};
use crate::{Change, CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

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

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Throttled>> {
        Box::pin(async move {
            match Copies::running(&moving::load(cluster).await?) {
                copies if copies.is_empty() => {
                    Err(Fault::new(FaultKind::Conflict, "no reassignment is running"))
                }
                copies => set(cluster, &copies, self.bytes_per_second, mode).await,
            }
        })
    }
}

impl Change for RemoveThrottle {
    type Outcome = Throttled;

    fn command(&self) -> CommandLine {
        CommandLine::new("reassignment unthrottle")
    }

    fn run<'a>(&'a self, cluster: &'a Cluster, mode: Mode) -> LocalBoxFuture<'a, Result<Throttled>> {
        Box::pin(async move {
            let layout = Layout::all(cluster).await?;
            let topics = throttled_topics(cluster, &layout).await?;
            let brokers: Vec<i32> = rates(cluster, &layout)
                .await
                .into_iter()
                .filter(|(_, rate)| !matches!(rate, Ok(None)))
                .map(|(id, _)| id)
                .collect();
            alter(
                cluster,
                brokers,
                None,
                changes(ResourceType::Topic, &topics, &THROTTLED_REPLICAS, None),
                mode,
            )
            .await
        })
    }
}

pub fn running(moving: &Moving) -> Vec<Move> {
    moving.iter().map(|(id, found)| Move::new(id, moving::before(found), moving::after(found))).collect()
}

/// `copies` are those of all reassignments that run or are about to, since the lists of their topics are replaced.
pub async fn set(cluster: &Cluster, copies: &Copies, rate: NonZeroU64, mode: Mode) -> Result<Throttled> {
    let alive = cluster.nodes().await?;
    let mut brokers = Vec::from_iter(copies.brokers());
    brokers.retain(|id| alive.iter().any(|node| node.id == *id));
    alter(cluster, brokers, Some(rate.get()), copies.topic_changes(), mode).await
}

/// Sets or removes the rates of brokers, and applies the changes of topics.
async fn alter(
    cluster: &Cluster,
    brokers: Vec<i32>,
    rate: Option<u64>,
    mut of_topics: Changes,
    mode: Mode,
) -> Result<Throttled> {
    let send = async |changes: Changes| {
        let results = alter_configs(cluster, changes, mode.is_dry_run()).await?;
        results.into_values().collect::<std::result::Result<(), _>>()
    };
    let refusal = |fault: Fault| {
        permission::refusal(fault, "cannot change the throttle", "AlterConfigs on the cluster and the topics")
    };
    let of_broker = |id: i32| send(changes(ResourceType::Broker, &[id.to_string()], &RATES, rate));
    for (broker, result) in ask::each(brokers.iter().copied(), of_broker).await {
        result.map_err(|fault| refusal(fault.context(format!("broker {broker}"))))?;
    }
    let topics = of_topics.keys().map(|topic| topic.name.clone()).collect();
    while !of_topics.is_empty() {
        let mut batch = Changes::new();
        batch.extend(std::iter::from_fn(|| of_topics.pop_first()).take(TOPICS_PER_REQUEST));
        send(batch).await.map_err(|fault| refusal(fault.into()))?;
    }
    Ok(Throttled { brokers, topics })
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
