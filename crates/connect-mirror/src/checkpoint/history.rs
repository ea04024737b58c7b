//! The last checkpoint of each group and partition (Kafka: `CheckpointStore`).
//!
//! | Last checkpoint | A translation is a new checkpoint |
//! |---|---|
//! | none | always |
//! | the group has gone back since | always |
//! | beyond the next sync or the last one, so the copy was truncated or created again | always; 0 if there is none |
//! | otherwise | if it is greater |

use klamm_base::SortedMap;
use klamm_client_core::group::Committed;
use klamm_connect_api::TopicPartition;

use super::sync_store::SyncStore;
use crate::formats::{Checkpoint, OffsetPair};
use crate::policy::Policy;

/// The checkpoints of a task's groups, by the partitions of the target cluster.
pub struct History(SortedMap<String, SortedMap<TopicPartition, Checkpoint>>);

impl History {
    pub fn new(groups: &[String]) -> History {
        History(groups.iter().map(|group| (group.clone(), SortedMap::new())).collect())
    }

    /// Adds the next checkpoint of the topic, unless its group is another task's.
    pub fn load(&mut self, checkpoint: Checkpoint) {
        if let Some(last) = self.0.get_mut(&checkpoint.group) {
            last.insert(checkpoint.partition.clone(), checkpoint);
        }
    }

    /// The last checkpoints of a group.
    pub fn of(&self, group: &str) -> impl Iterator<Item = &Checkpoint> {
        self.0.get(group).into_iter().flat_map(SortedMap::values)
    }

    /// Returns the new checkpoints for all offsets of a group in the source cluster. It forgets other partitions.
    pub fn translate(
        &mut self,
        group: &str,
        offsets: Vec<(TopicPartition, Committed)>,
        syncs: &SyncStore,
        policy: &Policy,
    ) -> Vec<Checkpoint> {
        let Some(current) = self.0.get_mut(group) else { return Vec::new() };
        let (mut before, mut new) = (std::mem::take(current), Vec::new());
        for (original, Committed { offset: upstream, metadata, .. }) in offsets {
            let partition = TopicPartition::new(policy.remote_topic(&original.topic), original.partition);
            let mut last = before.remove(&partition);
            let stale = last.take_if(|Checkpoint { offsets, .. }| {
                syncs.limit(&original, offsets.upstream).is_some_and(|limit| offsets.downstream > limit)
            });
            // A stale checkpoint must be replaced in the topic, where the next task and applications would find it.
            if let Some(downstream) = syncs.translate(&original, upstream).or(stale.map(|_| 0))
                && last.as_ref().is_none_or(|last| {
                    upstream < last.offsets.upstream || downstream > last.offsets.downstream
                })
            {
                let offsets = OffsetPair { upstream, downstream };
                last = Some(Checkpoint {
                    group: group.to_owned(),
                    partition: partition.clone(),
                    offsets,
                    metadata,
                });
                new.extend(last.clone());
            }
            current.extend(last.map(|last| (partition, last)));
        }
        new
    }
}
