//! The samples of all nodes.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_operations::brokers::ask::{self, Missing};
use klamm_operations::cluster::history::{DiskHistory, NodeHistory, Throughput};
use klamm_operations::cluster::nodes;
use klamm_operations::{Fault, Result, now_ms};
use klamm_security::acl::Operation;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{local, peers};
use crate::routing::Call;

/// A little less than the time between two samples.
const AGE_MAX: Duration = Duration::from_secs(9);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HistoryQuery {
    /// Only this broker.
    node: Option<i32>,
}

#[derive(Serialize, JsonSchema)]
pub struct History {
    /// The sum of `nodes`.
    throughput: Throughput,
    nodes: Vec<SampledNode>,
    /// The brokers that are not included.
    missing: Vec<Missing>,
}

#[derive(Serialize, JsonSchema)]
struct SampledNode {
    id: i32,
    /// Time of its oldest sample. A node has none from before its start.
    since_ms: i64,
    /// The history of its disks. Null unless the query names the broker.
    disks: Option<Vec<DiskHistory>>,
}

pub struct Gathered {
    time_ms: i64,
    pub nodes: BTreeMap<i32, Result<NodeHistory>>,
}

pub async fn history(call: Call, query: HistoryQuery) -> Result<History> {
    let gathered = gathered(&call).await?;
    if let Some(id) = query.node.filter(|id| !gathered.nodes.contains_key(id)) {
        return Err(nodes::no_broker(id));
    }
    let mut found = Vec::new();
    let mut missing = Vec::new();
    for (id, history) in gathered.nodes.iter().filter(|(id, _)| query.node.is_none_or(|only| only == **id)) {
        let history = history.as_ref().map_err(Fault::clone);
        found.extend(ask::optional(history, format!("broker {id}"), &mut missing));
    }
    let nodes = found.iter().map(|node| SampledNode {
        id: node.node_id,
        since_ms: gathered.time_ms.saturating_sub(node.observed_ms()),
        disks: query.node.map(|_| node.disks.clone()),
    });
    Ok(History { throughput: Throughput::of(&found, gathered.time_ms), nodes: nodes.collect(), missing })
}

pub async fn gathered(call: &Call) -> Result<Rc<Gathered>> {
    local::check(call, Operation::Describe, "the history of nodes").await?;
    call.cached("cluster/history", AGE_MAX, gather(call)).await
}

async fn gather(call: &Call) -> Result<Gathered> {
    let brokers = peers::brokers(call).await?;
    let time_ms = now_ms();
    let nodes = ask::each(brokers.iter().map(|broker| broker.id), |id| of_node(call, id)).await;
    Ok(Gathered { time_ms, nodes })
}

async fn of_node(call: &Call, id: i32) -> Result<NodeHistory> {
    if id == call.node_id() {
        return Ok(call.node().history());
    }
    peers::get(call, id, "/local/history", |history: &NodeHistory| history.node_id).await
}
