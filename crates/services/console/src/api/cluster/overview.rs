//! The state of the cluster and of single brokers.

use std::time::Duration;

use klamm_operations::Result;
use klamm_operations::cluster::details::{self, BrokerDetails};
use klamm_operations::cluster::problems::Overview;
use klamm_operations::cluster::state::ClusterState;
use klamm_operations::cluster::survey::{self, Surveyor};

use super::history;
use super::peers::NodeId;
use crate::routing::Call;

const AGE_MAX: Duration = Duration::from_secs(4);

pub async fn overview(call: Call, (): ()) -> Result<Overview> {
    let surveyor = call.state::<Surveyor>();
    let (state, gathered) = tokio::join!(
        call.cached("cluster", AGE_MAX, surveyor.survey(call.cluster())),
        history::gathered(&call)
    );
    let mut state = ClusterState::clone(&*state?);
    // Directories without a history have no forecast; the history's own route says why.
    let histories = gathered.iter().flat_map(|gathered| gathered.nodes.values().flatten());
    histories.for_each(|history| state.add_forecasts(history));
    Ok(Overview::of(state))
}

pub async fn summary(call: Call, (): ()) -> Result<ClusterState> {
    let state = call.cached("cluster/summary", AGE_MAX, survey::summary(call.cluster())).await?;
    Ok(ClusterState::clone(&state))
}

pub async fn broker(call: Call, NodeId { id }: NodeId) -> Result<BrokerDetails> {
    let details = call.cached(format!("nodes/{id}"), AGE_MAX, details::describe(call.cluster(), id)).await?;
    Ok(BrokerDetails::clone(&details))
}
