//! What this broker knows about replicas that it does not have yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::owned::Mutex;
use klamm_base::{TopicIdPartition, TopicPartition, Uuid};

use crate::partitions::Directory;

/// What is known about replicas that do not exist on this broker yet. Lost when the process ends, as in Kafka.
#[derive(Default)]
pub struct PlannedReplicas(Mutex<State>);

#[derive(Default)]
struct State {
    /// Directories that AlterReplicaLogDirs has chosen (Kafka: `LogManager.preferredLogDirs`).
    directories: BTreeMap<TopicPartition, Arc<Directory>>,
    /// Replicas that were assigned to this broker when it could not create them: no directory has a log of them.
    postponed: BTreeSet<TopicIdPartition>,
}

impl PlannedReplicas {
    /// Chooses the directory of a replica. Returns false if there are `max` such replicas already.
    pub fn choose(&self, replica: TopicPartition, directory: Arc<Directory>, max: usize) -> bool {
        let directories = &mut self.0.lock().directories;
        let has_room = directories.len() < max || directories.contains_key(&replica);
        if has_room {
            directories.insert(replica, directory);
        }
        has_room
    }

    pub fn chosen(&self, replica: &TopicPartition) -> Option<Arc<Directory>> {
        self.0.lock().directories.get(replica).cloned()
    }

    /// The replica must be created later.
    pub fn postpone(&self, id: TopicIdPartition) {
        self.0.lock().postponed.insert(id);
    }

    pub fn is_postponed(&self, id: TopicIdPartition) -> bool {
        self.0.lock().postponed.contains(&id)
    }

    /// The replica exists. Returns the directory that was chosen for it.
    pub fn created(&self, id: TopicIdPartition, replica: &TopicPartition) -> Option<Arc<Directory>> {
        let mut state = self.0.lock();
        state.postponed.remove(&id);
        state.directories.remove(replica)
    }

    /// Replicas of a topic that `is_removed` selects are no longer assigned to this broker.
    pub fn remove(&self, topic_id: Uuid, is_removed: impl Fn(i32) -> bool) {
        self.0.lock().postponed.retain(|id| id.topic_id != topic_id || !is_removed(id.partition));
    }
}
