//! Lists that are spread over the coordinators of groups or of transactions.

use std::collections::BTreeMap;

use klamm_client_core::{Cluster, CoordinatorType};

use super::ask::{self, Missing};
use super::layout::Layout;
use crate::{Fault, FaultKind, Result};

/// Asks all brokers for their part of the list. Returns the parts by broker, and what is missing.
///
/// # Errors
/// No broker responds to the request for the brokers.
pub async fn list<T, F: Future<Output = Result<T>>>(
    cluster: &Cluster,
    kind: CoordinatorType,
    ask: impl Fn(i32) -> F,
) -> Result<(BTreeMap<i32, T>, Vec<Missing>)> {
    let (what, topic) = match kind {
        CoordinatorType::Group => ("groups", "__consumer_offsets"),
        CoordinatorType::Transaction => ("transactions", "__transaction_state"),
    };
    let layout = Layout::of(cluster, [topic]).await?;
    let mut missing =
        Vec::from_iter(leaderless(&layout, topic).map(|fault| Missing::new(format!("some {what}"), fault)));
    let parts = ask::each(layout.brokers.keys().copied(), ask).await.into_iter();
    let parts = parts.filter_map(|(id, part)| {
        Some((id, ask::optional(part, format!("{what} of broker {id}"), &mut missing)?))
    });
    Ok((parts.collect(), missing))
}

/// No broker lists what is stored in a partition without a leader.
fn leaderless(layout: &Layout, topic: &str) -> Option<Fault> {
    let count =
        layout.topics.get(topic)?.partitions.iter().filter(|partition| partition.leader.is_none()).count();
    let fault =
        Fault::new(FaultKind::Unavailable, format!("partitions of {topic} without a leader: {count}"));
    (count > 0).then(|| fault.with_remedy("Start the brokers that have their replicas."))
}

/// Asks the coordinator of a group or of a transactional id, and again if it is loading or has moved. `ask` gets the
/// id of the broker.
///
/// # Errors
/// The fault of the last attempt.
pub async fn ask<T, F: Future<Output = Result<T>>>(
    cluster: &Cluster,
    kind: CoordinatorType,
    key: &str,
    ask: impl Fn(i32) -> F,
) -> Result<T> {
    let deadline = tokio::time::Instant::now() + ask::TIME_LIMIT;
    loop {
        let found = ask::within(ask::TIME_LIMIT, cluster.coordinator_node(kind, key)).await;
        let result = async { ask::within(ask::TIME_LIMIT, ask(found?.id)).await }.await;
        // The client's cache has no bound, and keys come from users.
        cluster.forget_coordinator(kind, key);
        match result {
            Err(fault) if fault.kind == FaultKind::Unavailable && tokio::time::Instant::now() < deadline => {
                tokio::time::sleep(cluster.options().retry_backoff).await;
            }
            result => return result,
        }
    }
}
