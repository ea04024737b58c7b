//! Requests about one streams group, with the exceptions of Kafka's tool.

use klamm_base::TopicPartition;
use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::{GroupState, GroupType};
use klamm_client_core::admin::streams_groups::{StreamsGroup, describe_streams_group, subtopologies};
use klamm_tool_base::exception::Exception;

use crate::commands::consumer_groups::of_type::Groups;
use crate::commands::consumer_groups::plan::Offsets;
use crate::commands::consumer_groups::{committed, in_runtime, of_group_call};

pub const GROUPS: Groups = {
    use GroupState::{Assigning, Dead, Empty, NotReady, Reconciling, Stable};
    Groups { kind: GroupType::Streams, states: &[Stable, Dead, Empty, Assigning, Reconciling, NotReady] }
};

/// # Errors
/// The exception as a future throws it.
pub async fn describe(
    cluster: &Cluster,
    id: &str,
    with_description: bool,
) -> Result<StreamsGroup, Exception> {
    let described = describe_streams_group(cluster, id, with_description).await;
    described.map_err(|fault| of_group_call(fault, "describeStreamsGroups").in_future())
}

/// The partitions of input topics that have a committed offset.
pub async fn input_partitions(cluster: &Cluster, id: &str) -> Result<Vec<TopicPartition>, Exception> {
    let group = describe(cluster, id, false).await.map_err(in_runtime)?;
    let is_input =
        |topic: &str| subtopologies(&group).iter().any(|it| it.source_topics.iter().any(|it| it == topic));
    let all: Offsets =
        committed(cluster, id).await?.into_iter().map(|(id, committed)| (id, committed.offset)).collect();
    Ok(all.keys().filter(|partition| is_input(&partition.topic)).cloned().collect())
}
