//! Commits the checkpoints of one group in the target cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_base::lock::Mutex;
use klamm_client_core::admin::describe_groups::describe_groups;
use klamm_client_core::admin::groups::{commit_offsets, committed_offsets};
use klamm_client_core::consumer::{IsolationLevel, OffsetSpec};
use klamm_client_core::group::Committed;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{TopicPartition, Warnings};

use crate::described::{DescribedTopics, topics_of};
use crate::formats::{Checkpoint, OffsetPair};

type Offsets = BTreeMap<TopicPartition, Committed>;

/// What a task knows about one group besides its checkpoints.
#[derive(Clone, Default)]
pub struct GroupState {
    /// The copies of the partitions in which it has offsets in the source cluster.
    pub partitions: Vec<TopicPartition>,
    /// Its offsets in the target cluster that come from checkpoints. While it has them, it has not read there.
    pub translated: Arc<Mutex<BTreeMap<TopicPartition, i64>>>,
}

impl GroupState {
    /// Keeps the checkpoints that must be committed. Returns the partitions in which the group stays ahead of them.
    fn select(&self, checkpoints: &mut Vec<Checkpoint>, current: &Offsets) -> Vec<TopicPartition> {
        let mut translated = self.translated.lock();
        let mut ahead = Vec::new();
        checkpoints.retain(|Checkpoint { partition, offsets, .. }| {
            let Some(committed) = current.get(partition) else { return true };
            if committed.offset == offsets.downstream {
                translated.insert(partition.clone(), committed.offset);
                return false;
            }
            let may_move =
                committed.offset < offsets.downstream || translated.get(partition) == Some(&committed.offset);
            if !may_move {
                ahead.push(partition.clone());
            }
            may_move
        });
        ahead
    }

    /// Adds the beginning of each copy that has neither a checkpoint nor an offset. Without it, the default of
    /// `auto.offset.reset` would skip all records there.
    fn add_beginnings(&self, group: &str, checkpoints: &mut Vec<Checkpoint>, current: &Offsets) {
        let known: BTreeSet<TopicPartition> =
            checkpoints.iter().map(|checkpoint| checkpoint.partition.clone()).collect();
        for partition in &self.partitions {
            if !known.contains(partition) && !current.contains_key(partition) {
                checkpoints.push(Checkpoint {
                    group: group.to_owned(),
                    partition: partition.clone(),
                    offsets: OffsetPair { upstream: 0, downstream: 0 },
                    metadata: String::new(),
                    copy_id: Uuid::ZERO,
                });
            }
        }
    }
}

/// Commits the translated offsets, unless the group has members in the target cluster. It moves an offset back
/// only if that comes from a checkpoint, because otherwise the group may have read in the target cluster.
///
/// # Errors
/// The cluster has not answered, or has refused an offset.
pub async fn commit(
    target: Cluster,
    group: String,
    mut checkpoints: Vec<Checkpoint>,
    state: GroupState,
    warnings: Warnings,
) -> Result<(), ClientFault> {
    let current = committed_offsets(&target, &group).await?;
    let ahead = state.select(&mut checkpoints, &current);
    state.add_beginnings(&group, &mut checkpoints, &current);
    let key = format!("group {group} is ahead");
    if (checkpoints.is_empty() && ahead.is_empty()) || has_members(&target, &group).await {
        warnings.clear(&key);
        return Ok(());
    }
    match ahead.first() {
        None => warnings.clear(&key),
        Some(partition) => {
            let warning = format!(
                "the group {group} is ahead of its checkpoint for {partition} in the target cluster. If it has never \
                 read there, it may skip records; then delete it in the target, and it gets its checkpoints again"
            );
            warnings.set(&key, warning);
        }
    }
    if checkpoints.is_empty() {
        return Ok(());
    }
    let partitions = Vec::from_iter(checkpoints.iter().map(|checkpoint| checkpoint.partition.clone()));
    let topics = topics_of(&partitions);
    let before = DescribedTopics::describe(&target, &topics).await?;
    checkpoints.retain(|checkpoint| before.is_current(&checkpoint.partition.topic, checkpoint.copy_id));
    let mut offsets = within_copies(&target, &before, &partitions, checkpoints).await;
    // A checkpoint before the first record of its copy differs from the committed offset in each round.
    offsets.retain(|partition, new| current.get(partition).is_none_or(|old| old.offset != new.offset));
    if offsets.is_empty() {
        return Ok(());
    }
    // Even a write that has failed may have committed some offsets, so the ids are compared in any case.
    let written = write(&target, &group, &offsets).await;
    if written.is_ok() {
        state
            .translated
            .lock()
            .extend(offsets.iter().map(|(partition, new)| (partition.clone(), new.offset)));
    }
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

    #[test]
    fn a_group_gets_a_beginning_and_goes_back_only_from_a_translated_offset() {
        let partition = TopicPartition::new("t", 0);
        let state = GroupState { partitions: vec![partition.clone()], ..GroupState::default() };
        let at = |offset| {
            Offsets::from([(
                partition.clone(),
                Committed { offset, leader_epoch: -1, metadata: String::new() },
            )])
        };
        let mut beginnings = Vec::new();
        state.add_beginnings("g", &mut beginnings, &at(3));
        assert!(beginnings.is_empty());
        state.add_beginnings("g", &mut beginnings, &Offsets::new());
        let moved_and_ahead = |committed, downstream| {
            let mut checkpoints = beginnings.clone();
            checkpoints[0].offsets.downstream = downstream;
            let ahead = state.select(&mut checkpoints, &at(committed));
            (checkpoints.len(), ahead.len())
        };
        assert_eq!(moved_and_ahead(3, 9), (1, 0));
        assert_eq!(moved_and_ahead(9, 5), (0, 1));
        assert_eq!(moved_and_ahead(9, 9), (0, 0));
        assert_eq!(moved_and_ahead(9, 5), (1, 0));
        assert_eq!(moved_and_ahead(10, 5), (0, 1));
    }
}
