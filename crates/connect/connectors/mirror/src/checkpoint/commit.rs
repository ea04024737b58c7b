//! Commits the checkpoints of one group in the target cluster.

use std::collections::BTreeMap;

use klamm_client_core::admin::describe_groups::describe_groups;
use klamm_client_core::admin::groups::{commit_offsets, committed_offsets};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::group::Committed;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::TopicPartition;

use crate::described::{DescribedTopics, topics_of};
use crate::formats::Checkpoint;

type Offsets = BTreeMap<TopicPartition, Committed>;

/// Commits the translated offsets, unless the group has members in the target cluster. It only moves offsets
/// forward, because the group may have read in the target cluster.
///
/// # Errors
/// The cluster has not answered, or has refused an offset.
pub async fn commit(
    target: Cluster,
    group: String,
    mut checkpoints: Vec<Checkpoint>,
) -> Result<(), ClientFault> {
    let current = committed_offsets(&target, &group).await?;
    checkpoints.retain(|checkpoint| {
        let committed = current.get(&checkpoint.partition);
        committed.is_none_or(|committed| committed.offset < checkpoint.offsets.downstream)
    });
    if checkpoints.is_empty() || has_members(&target, &group).await {
        return Ok(());
    }
    let partitions = Vec::from_iter(checkpoints.iter().map(|checkpoint| checkpoint.partition.clone()));
    let topics = topics_of(&partitions);
    let before = DescribedTopics::describe(&target, &topics).await?;
    checkpoints.retain(|checkpoint| before.is_current(&checkpoint.partition.topic, checkpoint.copy_id));
    let offsets = within_copies(&target, &before, &partitions, checkpoints).await;
    if offsets.is_empty() {
        return Ok(());
    }
    // Even a write that has failed may have committed some offsets, so the ids are compared in any case.
    let written = write(&target, &group, &offsets).await;
    let after = DescribedTopics::describe(&target, &topics).await?;
    let resets = resets(offsets, &before, &after);
    if resets.is_empty() { written } else { write(&target, &group, &resets).await }
}

/// A commit identifies its topic only by name, and the topic may have been created again since its id was
/// checked. The group would then skip records of the new topic. Returns the offsets that set such partitions
/// back to 0.
fn resets(offsets: Offsets, before: &DescribedTopics, after: &DescribedTopics) -> Offsets {
    let mut resets = Offsets::new();
    for (partition, committed) in offsets {
        let Some(id) = after.ids.get(&*partition.topic) else { continue };
        if !before.is_current(&partition.topic, *id) {
            resets.insert(partition, Committed { offset: 0, ..committed });
        }
    }
    resets
}

/// A group that gets members after the check is still safe: its coordinator refuses the commit.
async fn has_members(target: &Cluster, group: &str) -> bool {
    let described = describe_groups(target, &[group.to_owned()]).await;
    described.into_values().flatten().any(|described| !described.members.is_empty())
}

/// The offsets to commit, each between the start and the end of its copy. A consumer would replace an offset
/// outside the copy by `auto.offset.reset`, whose default skips all records.
async fn within_copies(
    target: &Cluster,
    copies: &DescribedTopics,
    partitions: &[TopicPartition],
    checkpoints: Vec<Checkpoint>,
) -> Offsets {
    let isolation = IsolationLevel::ReadUncommitted;
    let starts = copies.offsets(target, partitions, OffsetSpec::Earliest, isolation).await;
    let ends = copies.offsets(target, partitions, OffsetSpec::Latest, isolation).await;
    let mut within = Offsets::new();
    for Checkpoint { group, partition, offsets, metadata, .. } in checkpoints {
        let range = starts.get(&partition).copied().zip(ends.get(&partition).copied());
        match place(offsets.downstream, range) {
            Ok(offset) => {
                within.insert(partition, Committed { offset, leader_epoch: -1, metadata });
            }
            // The checkpoints of a deleted copy stay for ever, and so would a warning about them.
            Err(_) if !copies.ids.contains_key(&*partition.topic) => {}
            Err(reason) => tracing::warn!(
                "offset {} of {partition} is not committed for the group {group}: {reason}",
                offsets.downstream
            ),
        }
    }
    within
}

/// The offset to commit in a copy with this start and end, or why there is none.
fn place(downstream: i64, range: Option<(i64, i64)>) -> Result<i64, String> {
    let (start, end) = range.ok_or("the copy has no leader, or the connector may not describe it")?;
    if downstream > end {
        return Err(format!("the copy ends at offset {end}"));
    }
    Ok(downstream.max(start))
}

async fn write(target: &Cluster, group: &str, offsets: &Offsets) -> Result<(), ClientFault> {
    let errors = commit_offsets(target, group, offsets).await?;
    match errors.into_iter().find(|(_, error)| *error != ErrorCode::None) {
        Some((partition, error)) => Err(ClientFault::Refused { error, message: Some(partition.to_string()) }),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use klamm_base::Uuid;

    use super::*;

    #[test]
    fn only_an_offset_within_the_copy_is_committed() {
        assert_eq!([0, 9].map(|offset| place(offset, Some((7, 9)))), [Ok(7), Ok(9)]);
        assert!(place(10, Some((7, 9))).is_err_and(|reason| reason.contains("ends at offset 9")));
        assert!(place(8, None).is_err_and(|reason| reason.contains("may not describe")));
    }

    #[test]
    fn a_commit_is_undone_only_for_a_topic_that_has_another_id_afterwards() {
        let (mut offsets, mut before, mut after) =
            (Offsets::new(), DescribedTopics::default(), DescribedTopics::default());
        let [old, new] = [1, 2].map(|low| Uuid::from_halves(1, low));
        for (topic, id) in
            [("same", Some(old)), ("new", Some(new)), ("hidden", Some(Uuid::ZERO)), ("gone", None)]
        {
            let committed = Committed { offset: 9, leader_epoch: -1, metadata: String::new() };
            offsets.insert(TopicPartition::new(topic, 0), committed);
            before.ids.insert(topic.to_owned(), old);
            after.ids.extend(id.map(|id| (topic.to_owned(), id)));
        }
        let shown = |(partition, committed): (_, Committed)| format!("{partition} {}", committed.offset);
        assert_eq!(Vec::from_iter(resets(offsets, &before, &after).into_iter().map(shown)), ["new-0 0"]);
    }
}
