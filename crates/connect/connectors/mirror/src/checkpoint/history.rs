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
//! A checkpoint that is too far must be replaced in the topic, where the next task and applications would find it.

use klamm_base::{SortedMap, Uuid};
use klamm_client_core::group::Committed;
use klamm_connect_api::TopicPartition;

use super::sync_store::{Kept, SyncStore};
use crate::described::Described;
use crate::formats::{Checkpoint, OffsetPair};
use crate::policy::Policy;

struct Last {
    checkpoint: Checkpoint,
    /// False if the group no longer has an offset for the original.
    is_used: bool,
}

/// The checkpoints of a task's groups, by the partitions of the target cluster.
pub struct History(SortedMap<String, SortedMap<TopicPartition, Last>>);

/// What translations are made of.
pub struct Basis<'a> {
    pub syncs: &'a SyncStore,
    pub copies: &'a Described,
    pub policy: &'a Policy,
}

impl History {
    pub fn new(groups: &[String]) -> History {
        History(groups.iter().map(|group| (group.clone(), SortedMap::new())).collect())
    }

    /// Adds the next checkpoint of the topic, unless its group is another task's.
    pub fn load(&mut self, checkpoint: Checkpoint) {
        if let Some(last) = self.0.get_mut(&checkpoint.group) {
            last.insert(checkpoint.partition.clone(), Last { checkpoint, is_used: true });
        }
    }

    /// The last checkpoints for the offsets that a group has.
    pub fn of(&self, group: &str) -> impl Iterator<Item = &Checkpoint> {
        let all = self.0.get(group).into_iter().flat_map(SortedMap::values);
        all.filter(|last| last.is_used).map(|last| &last.checkpoint)
    }

    /// The topic of each checkpoint.
    pub fn topics(&self) -> impl Iterator<Item = &str> {
        self.0.values().flat_map(SortedMap::keys).map(|partition| &*partition.topic)
    }

    /// Returns the new checkpoints that replace those of copies which no longer exist.
    pub fn reset_stale(&mut self, copies: &Described) -> Vec<Checkpoint> {
        let mut new = Vec::new();
        for Last { checkpoint, .. } in self.0.values_mut().flat_map(SortedMap::values_mut) {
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
        Basis { syncs, copies, policy }: &Basis<'_>,
    ) -> Vec<Checkpoint> {
        let (Some(all), mut new) = (self.0.get_mut(group), Vec::new()) else { return Vec::new() };
        all.values_mut().for_each(|last| last.is_used = false);
        for (original, Committed { offset: upstream, metadata, .. }) in offsets {
            let partition = TopicPartition::new(policy.remote_topic(&original.topic), original.partition);
            let kept = syncs.of(&original).filter(|kept| copies.is_current(&partition.topic, kept.copy_id));
            let last = all.get_mut(&partition).map(|last| {
                last.is_used = true;
                last.checkpoint.offsets
            });
            if let Some((downstream, copy_id)) = next(last, kept, upstream) {
                let group = group.to_owned();
                let offsets = OffsetPair { upstream, downstream };
                let checkpoint =
                    Checkpoint { group, partition: partition.clone(), offsets, metadata, copy_id };
                new.push(checkpoint.clone());
                all.insert(partition, Last { checkpoint, is_used: true });
            }
        }
        new
    }
}

/// The offset of a new checkpoint, and the id of its copy.
fn next(last: Option<OffsetPair>, kept: Option<&Kept>, upstream: i64) -> Option<(i64, Uuid)> {
    let translated = kept.and_then(|kept| Some((kept.translate(upstream)?, kept.copy_id)));
    let Some(last) = last else { return translated };
    let limit = kept.and_then(|kept| kept.limit(last.upstream));
    if upstream < last.upstream || limit.is_some_and(|limit| last.downstream > limit) {
        return translated.or((last.downstream > 0).then_some((0, Uuid::ZERO)));
    }
    translated.filter(|(downstream, _)| *downstream > last.downstream)
}
