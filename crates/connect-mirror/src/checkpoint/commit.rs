//! Commits the checkpoints of one group in the target cluster.

use std::collections::BTreeMap;

use klamm_client_core::admin::describe_groups::describe_groups;
use klamm_client_core::admin::groups::{commit_offsets, committed_offsets};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::group::Committed;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::TopicPartition;

use crate::described::{Described, topics_of};
use crate::formats::Checkpoint;

type Offsets = BTreeMap<TopicPartition, Committed>;

/// Only moves offsets forward, because the group may have read in the target cluster.
///
/// # Errors
/// The cluster has not answered, or has refused an offset.
pub async fn commit(
    target: Cluster,
    group: String,
    mut checkpoints: Vec<Checkpoint>,
) -> Result<(), ClientFault> {
    let current = committed_offsets(&target, &group).await?;
    checkpoints
        .retain(|it| current.get(&it.partition).is_none_or(|current| current.offset < it.offsets.downstream));
    if checkpoints.is_empty() || has_members(&target, &group).await {
        return Ok(());
    }
    let partitions = Vec::from_iter(checkpoints.iter().map(|checkpoint| checkpoint.partition.clone()));
    let topics = topics_of(&partitions);
    let before = Described::ask(&target, &topics).await?;
    checkpoints.retain(|checkpoint| before.is_current(&checkpoint.partition.topic, checkpoint.copy_id));
    let mut offsets = within_copies(&target, &before, &partitions, checkpoints).await;
    if offsets.is_empty() {
        return Ok(());
    }
    let written = write(&target, &group, &offsets).await;
    // A commit names its topic, which may have been created again since the check.
    let after = Described::ask(&target, &topics).await?;
    offsets.retain(|partition, committed| {
        committed.offset = 0;
        after.ids.get(&*partition.topic).is_some_and(|id| !before.is_current(&partition.topic, *id))
    });
    if offsets.is_empty() { written } else { write(&target, &group, &offsets).await }
}

/// A group that gets members after the check is still safe: its coordinator refuses the commit.
async fn has_members(target: &Cluster, group: &str) -> bool {
    let described = describe_groups(target, &[group.to_owned()]).await;
    described.into_values().flatten().any(|described| !described.members.is_empty())
}

/// A consumer would replace an offset outside the copy by `auto.offset.reset`, whose default skips all records.
async fn within_copies(
    target: &Cluster,
    copies: &Described,
    partitions: &[TopicPartition],
    checkpoints: Vec<Checkpoint>,
) -> Offsets {
    let isolation = IsolationLevel::ReadUncommitted;
    let starts = copies.offsets(target, partitions, OffsetSpec::Earliest, isolation).await;
    let ends = copies.offsets(target, partitions, OffsetSpec::Latest, isolation).await;
    let mut within = Offsets::new();
    for Checkpoint { group, partition, offsets, metadata, .. } in checkpoints {
        let (Some(&start), Some(&end)) = (starts.get(&partition), ends.get(&partition)) else { continue };
        let offset = offsets.downstream.max(start);
        if offset <= end {
            within.insert(partition, Committed { offset, leader_epoch: -1, metadata });
        } else {
            tracing::warn!(
                "offset {offset} of {partition} is not committed for the group {group}: the copy ends at offset {end}"
            );
        }
    }
    within
}

async fn write(target: &Cluster, group: &str, offsets: &Offsets) -> Result<(), ClientFault> {
    let errors = commit_offsets(target, group, offsets).await?;
    match errors.into_iter().find(|(_, error)| *error != ErrorCode::None) {
        Some((partition, error)) => Err(ClientFault::Refused { error, message: Some(partition.to_string()) }),
        None => Ok(()),
    }
}
