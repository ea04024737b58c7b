//! The nodes and the quorum.

use klamm_operations::cluster::nodes::{ClusterNode, NodeState};
use klamm_operations::cluster::problems::Overview;
use klamm_operations::cluster::quorum::{self, QuorumReplicaState};
use klamm_operations::cluster::state::ClusterState;
use klamm_operations::cluster::survey::Surveyor;

use super::health::verdict;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{bytes, count, millis};
use crate::output::{Cell, Page, Tone};

pub async fn cluster(context: &Context) -> Done {
    let overview = Overview::of(Surveyor::default().survey(&context.cluster().await?).await?);
    let state = &overview.state;
    context.show(&overview, |page| {
        page.field("Cluster", &state.cluster_id).field("Health", verdict(overview.verdict));
        page.field("Controller", state.quorum.as_ref().map(|quorum| quorum.leader));
        page.field("Topics", state.topics).field("Partitions", partitions(state));
        nodes(page.gap(), &state.nodes);
        page.missing(&state.missing);
        if !overview.problems.is_empty() {
            page.note(format!(
                "`klamm cluster health` explains {}",
                count(overview.problems.len(), "problem")
            ));
        }
    })
}

fn partitions(state: &ClusterState) -> String {
    let counts = &state.partitions;
    let conditions = [
        (counts.offline.count, "offline"),
        (counts.under_min_isr.count, "below min.insync.replicas"),
        (counts.under_replicated.count, "under-replicated"),
    ];
    let found = conditions.into_iter().filter(|(count, _)| *count > 0);
    found.fold(counts.total.to_string(), |text, (count, condition)| format!("{text}, {count} {condition}"))
}

fn nodes(page: &mut Page, nodes: &[ClusterNode]) {
    let roles = |node: &ClusterNode| {
        Cell::list(
            node.is_broker.then_some("broker").into_iter().chain(node.is_controller.then_some("controller")),
        )
    };
    page.names(nodes.iter().map(|node| node.id))
        .table(nodes)
        .column("ID", |node| node.id)
        .column("STATE", |node| {
            Cell::variant(node.state).tone_if(node.state != NodeState::Running, Tone::Bad)
        })
        .column("ROLES", roles)
        .column("ADDRESS", |node| &node.address)
        .column_if(nodes.iter().any(|node| node.rack.is_some()), "RACK", |node| &node.rack)
        .column("LEADERS", |node| node.is_broker.then_some(node.leaders))
        .column("REPLICAS", |node| node.is_broker.then_some(node.replicas))
        .column("SIZE", |node| node.size_bytes.map(bytes));
}

pub async fn quorum(context: &Context) -> Done {
    let quorum = quorum::describe(&context.cluster().await?)
        .await
        .map_err(|it| it.context("cannot describe the quorum"))?;
    let voters = quorum.voters.iter().map(|voter| (voter, "voter"));
    let replicas = voters.chain(quorum.observers.iter().map(|observer| (observer, "observer")));
    let is_behind = |state| matches!(state, QuorumReplicaState::Lagging | QuorumReplicaState::Silent);
    context.show(&quorum, |page| {
        page.field("Leader", quorum.leader).field("Epoch", quorum.epoch);
        page.field("High watermark", quorum.high_watermark)
            .gap()
            .table(replicas)
            .column("ID", |(replica, _)| replica.id)
            .column("ROLE", |(_, role)| role)
            .column("STATE", |(it, _)| Cell::variant(it.state).tone_if(is_behind(it.state), Tone::Bad))
            .column("ADDRESS", |(replica, _)| &replica.address)
            .column("LAG", |(replica, _)| replica.lag)
            .column("LAST-FETCH", |(replica, _)| replica.last_fetch_age_ms.map(millis));
    })
}
