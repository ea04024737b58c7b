//! The reassignments that are running, and how far they are.

use klamm_client_core::Cluster;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::moves::Move;
use super::throttle;
use crate::Result;
use crate::brokers::ask::{Missing, optional};
use crate::brokers::layout::Layout;
use crate::brokers::moving;
use crate::brokers::sizes::Sizes;
use crate::page::{Search, natural};

crate::list_query! {
    pub struct ReassignmentQuery sorted by ReassignmentSort {}
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReassignmentSort {
    #[default]
    Topic,
    Size,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct ReassignmentList {
    /// Number of partitions that match, on all pages.
    pub total: usize,
    /// Sums over these partitions, as far as sizes are known.
    pub total_bytes: i64,
    pub copied_bytes: i64,
    pub items: Vec<RunningMove>,
    /// The brokers with a throttle. It stays when the reassignments have finished.
    pub throttles: Vec<BrokerThrottle>,
    pub missing: Vec<Missing>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct RunningMove {
    #[serde(flatten)]
    pub change: Move,
    /// Size of the new replicas when they are complete.
    pub total_bytes: Option<i64>,
    pub copied_bytes: Option<i64>,
    /// Brokers in `to` that are down, so that the reassignment may not finish.
    pub waiting_for: Vec<i32>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BrokerThrottle {
    pub broker: i32,
    /// Null if the broker hides the value.
    pub bytes_per_second: Option<u64>,
}

/// # Errors
/// The controller does not respond, or the user lacks Describe on the cluster.
pub async fn list(cluster: &Cluster, query: &ReassignmentQuery) -> Result<ReassignmentList> {
    let search = Search::new(&query.search);
    let mut moves = throttle::running(&moving::load(cluster).await?);
    moves.retain(|change| search.matches(&[&change.topic]));
    let topics = moves.chunk_by(|a, b| a.topic == b.topic).map(|moves| &moves[0].topic);
    let layout = Layout::of(cluster, topics).await?;
    let ids: Vec<_> = moves.iter().map(Move::id).collect();
    let (sizes, (throttles, missing)) =
        tokio::join!(Sizes::load(cluster, &layout, &ids), throttles(cluster, &layout));
    let items: Vec<_> = moves.into_iter().map(|change| progress(change, &layout, &sizes)).collect();
    let total_bytes = items.iter().filter_map(|item| item.total_bytes).sum();
    let copied_bytes = items.iter().filter_map(|item| item.copied_bytes).sum();
    let page = query.window().page(items, |a, b| match query.sort {
        ReassignmentSort::Topic => natural(&a.change.topic, &b.change.topic),
        ReassignmentSort::Size => a.total_bytes.cmp(&b.total_bytes),
    });
    let missing = [sizes.missing, missing].concat();
    Ok(ReassignmentList {
        total: page.total,
        total_bytes,
        copied_bytes,
        items: page.items,
        throttles,
        missing,
    })
}

fn progress(change: Move, layout: &Layout, sizes: &Sizes) -> RunningMove {
    let id = change.id();
    let size = sizes.of_partition(&id);
    RunningMove {
        total_bytes: size.map(|size| size * change.adding().count() as i64),
        copied_bytes: size.map(|_| change.adding().filter_map(|broker| sizes.of_replica(&id, broker)).sum()),
        waiting_for: change
            .to
            .iter()
            .copied()
            .filter(|broker| !layout.brokers.contains_key(broker))
            .collect(),
        change,
    }
}

async fn throttles(cluster: &Cluster, layout: &Layout) -> (Vec<BrokerThrottle>, Vec<Missing>) {
    let mut throttles = Vec::new();
    let mut missing = Vec::new();
    for (broker, rate) in throttle::rates(cluster, layout).await {
        let rate = optional(rate, format!("the throttle of broker {broker}"), &mut missing).flatten();
        throttles.extend(rate.map(|bytes_per_second| BrokerThrottle { broker, bytes_per_second }));
    }
    (throttles, missing)
}
