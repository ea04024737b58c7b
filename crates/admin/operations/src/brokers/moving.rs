//! The reassignments that are running.

use std::collections::BTreeMap;

use klamm_client_core::admin::plans::throttles::without;
use klamm_client_core::admin::reassignments::{Reassignment, list_reassignments};
use klamm_client_core::{Cluster, TopicPartition};

use super::layout::Layout;
use super::{ask, permission};
use crate::Result;

pub type Moving = BTreeMap<TopicPartition, Reassignment>;

/// # Errors
/// The controller does not respond, or the user lacks Describe on the cluster.
pub async fn load(cluster: &Cluster) -> Result<Moving> {
    let moving = ask::within(ask::TIME_LIMIT * 2, list_reassignments(cluster)).await;
    moving.map_err(|fault| permission::refusal(fault, "cannot list reassignments", "Describe on the cluster"))
}

/// The reassignments that explain replicas which are out of sync. Without a response, these replicas are shown as
/// what they are.
pub async fn behind(cluster: &Cluster, layout: &Layout) -> Moving {
    let mut partitions = layout.topics.values().flat_map(|topic| &topic.partitions);
    match partitions.any(|partition| partition.isr.len() < partition.replicas.len()) {
        true => ask::within(ask::TIME_LIMIT, list_reassignments(cluster)).await.unwrap_or_default(),
        false => Moving::new(),
    }
}

/// The replicas before a reassignment.
pub fn before(reassignment: &Reassignment) -> Vec<i32> {
    without(&reassignment.replicas, &reassignment.adding)
}

/// The replicas after a reassignment.
pub fn after(reassignment: &Reassignment) -> Vec<i32> {
    without(&reassignment.replicas, &reassignment.removing)
}
