//! The last checkpoint of each group and partition (Kafka: `CheckpointStore`).
//!
//! | Last checkpoint | Next |
//! |---|---|
//! | none | the translation, if there is one |
//! | its copy was deleted or created again | 0 |
//! | the group has gone back since | the translation, or 0 |
//! | beyond the next sync or the last one, so the copy was truncated | the translation, or 0 |
//! | otherwise | the translation, if it is greater |
//!
//! A checkpoint that is too far must be replaced in the topic, where the next task and applications would
//! find it.

use std::collections::BTreeMap;

use klamm_base::Uuid;
use klamm_client_core::group::Committed;
use klamm_connect_api::TopicPartition;

use super::sync_store::{PartitionSyncs, SyncStore};
use crate::described::DescribedTopics;
use crate::formats::{Checkpoint, OffsetPair};
use crate::policy::Policy;

struct LastCheckpoint {
    checkpoint: Checkpoint,
    /// False if the group no longer has an offset for the original.
    is_used: bool,
}

/// For each group of a task, the last checkpoint of each partition of the target cluster.
pub struct History(BTreeMap<String, BTreeMap<TopicPartition, LastCheckpoint>>);

/// What is needed to translate an offset.
pub struct TranslationInputs<'a> {
    pub syncs: &'a SyncStore,
    pub copies: &'a DescribedTopics,
    pub policy: &'a Policy,
}

impl History {
    pub fn new(groups: &[String]) -> History {
        History(groups.iter().map(|group| (group.clone(), BTreeMap::new())).collect())
    }

    /// Adds the next checkpoint of the topic, unless its group is another task's.
    pub fn load(&mut self, checkpoint: Checkpoint) {
        if let Some(last) = self.0.get_mut(&checkpoint.group) {
            last.insert(checkpoint.partition.clone(), LastCheckpoint { checkpoint, is_used: true });
        }
    }

    /// The last checkpoints of a group, for the partitions in which it still has offsets.
    pub fn checkpoints(&self, group: &str) -> impl Iterator<Item = &Checkpoint> {
        let all = self.0.get(group).into_iter().flat_map(BTreeMap::values);
        all.filter(|last| last.is_used).map(|last| &last.checkpoint)
    }

    /// The topic of each checkpoint.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.0.values().flat_map(BTreeMap::keys).map(|partition| &*partition.topic)
    }

    /// Returns the new checkpoints that replace those of copies which no longer exist.
    pub fn reset_stale(&mut self, copies: &DescribedTopics) -> Vec<Checkpoint> {
        let mut new = Vec::new();
        for LastCheckpoint { checkpoint, .. } in self.0.values_mut().flat_map(BTreeMap::values_mut) {
            if !copies.is_current(&checkpoint.partition.topic, checkpoint.copy_id) {
                checkpoint.offsets.downstream = 0;
                checkpoint.copy_id = Uuid::ZERO;
                new.push(checkpoint.clone());
            }
        }
        new
    }

    /// Returns the new checkpoints for all offsets of a group in the source cluster.
    pub fn translate(
        &mut self,
        group: &str,
        offsets: Vec<(TopicPartition, Committed)>,
        inputs: &TranslationInputs<'_>,
    ) -> Vec<Checkpoint> {
        let TranslationInputs { syncs, copies, policy } = inputs;
        let Some(all) = self.0.get_mut(group) else { return Vec::new() };
        for last in all.values_mut() {
            last.is_used = false;
        }
        let mut new = Vec::new();
        for (original, Committed { offset: upstream, metadata, .. }) in offsets {
            let partition = TopicPartition::new(policy.remote_topic(&original.topic), original.partition);
            // Syncs of an earlier copy with the same name say nothing about the current one.
            let usable_syncs =
                syncs.get(&original).filter(|found| copies.is_current(&partition.topic, found.copy_id));
            let mut last_offsets = None;
            if let Some(last) = all.get_mut(&partition) {
                last.is_used = true;
                last_offsets = Some(last.checkpoint.offsets);
            }
            if let Some((downstream, copy_id)) = next_checkpoint(last_offsets, usable_syncs, upstream) {
                let group = group.to_owned();
                let offsets = OffsetPair { upstream, downstream };
                let checkpoint =
                    Checkpoint { group, partition: partition.clone(), offsets, metadata, copy_id };
                new.push(checkpoint.clone());
                all.insert(partition, LastCheckpoint { checkpoint, is_used: true });
            }
        }
        new
    }
}

/// The offset of a new checkpoint and the id of its copy, by the table at the top of this file. `None` if the
/// last checkpoint stays.
fn next_checkpoint(
    last: Option<OffsetPair>,
    syncs: Option<&PartitionSyncs>,
    upstream: i64,
) -> Option<(i64, Uuid)> {
    let translated = syncs.and_then(|syncs| Some((syncs.translate(upstream)?, syncs.copy_id)));
    let Some(last) = last else { return translated };
    let has_group_gone_back = upstream < last.upstream;
    let limit = syncs.and_then(|syncs| syncs.limit(last.upstream));
    let is_copy_truncated = limit.is_some_and(|limit| last.downstream > limit);
    if has_group_gone_back || is_copy_truncated {
        // The last checkpoint could skip records. Without a translation, only offset 0 is safe, and it is so
        // in any copy.
        if translated.is_none() && last.downstream > 0 {
            return Some((0, Uuid::ZERO));
        }
        return translated;
    }
    translated.filter(|(downstream, _)| *downstream > last.downstream)
}
