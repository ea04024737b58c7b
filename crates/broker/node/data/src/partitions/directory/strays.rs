//! What the broker knows about directories that it sets aside, and which of them become logs again.
//!
//! The broker deletes a replica only when a metadata record says so. A replica that is just missing from the metadata may
//! be the last copy of its records, because the controllers may have lost their newest changes.
//!
//! | A replica is not in the new image | Its directory |
//! |---|---|
//! | a record has deleted its topic, or reassigned it | is deleted |
//! | a snapshot has replaced the image | becomes `-stray` |
//! | at the start | becomes `-stray`, with a note of whether a record has deleted its topic |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_base::owned::{Mutex, MutexGuard};
use klamm_base::{TopicIdPartition, TopicPartition, Uuid};
use klamm_log::{Checkpoint, Log, LogFault, OpenLog, PartitionDir, StrayNote};
use klamm_metadata::image::PartitionRegistration;
use klamm_metadata::{MetadataImage, Published};

use super::{Directory, checkpoints};

/// Maximum number of deleted topics that are remembered. The directories of a forgotten one are kept.
const DELETED_TOPICS_MAX: usize = 10_000;

/// The state of a broker that concerns its `-stray` directories. It is lost when the process ends.
#[derive(Default)]
pub struct Strays {
    deleted_topics: Mutex<BTreeSet<Uuid>>,
    /// Replicas that have left the image without a record, and whose logs may still be open.
    unexplained: Mutex<BTreeSet<TopicIdPartition>>,
    /// The directories that an operator restores, by the partitions that get them.
    chosen: Mutex<BTreeMap<TopicIdPartition, Chosen>>,
    /// A directory was chosen for a partition that exists already, so the image must be applied again.
    has_work: AtomicBool,
    /// Held by a request while it recovers or removes a directory. Only such requests wait for it.
    changing: Mutex<()>,
}

/// A `-stray` directory whose log is recovered and closed.
#[derive(Clone)]
pub struct Chosen {
    pub directory: Arc<Directory>,
    pub name: String,
    /// Its recovery point is the end of the log.
    pub note: StrayNote,
    pub last_leader_epoch: i32,
}

impl Strays {
    /// Notes why replicas of this broker leave the image in one step.
    pub fn observe(&self, step: &Published, node_id: i32) {
        let mut deleted = self.deleted_topics.lock();
        for &topic_id in step.changes.topics.keys() {
            if step.image.topics.by_id(topic_id).is_some() {
                // A restored topic has its old id again.
                deleted.remove(&topic_id);
            } else if step.changes.deleted_topics.contains(&topic_id) {
                if deleted.len() >= DELETED_TOPICS_MAX {
                    deleted.pop_first();
                }
                deleted.insert(topic_id);
            }
        }
        drop(deleted);
        if step.changes.has_snapshot {
            self.unexplained.lock().extend(vanished_replicas(step, node_id));
        }
    }

    /// Whether this process has read the record that deletes a topic.
    pub fn is_deleted(&self, topic_id: Option<Uuid>) -> bool {
        topic_id.is_some_and(|id| self.deleted_topics.lock().contains(&id))
    }

    /// Whether the directory of a replica that has left the image must be kept.
    pub fn is_unexplained(&self, id: TopicIdPartition) -> bool {
        self.unexplained.lock().contains(&id)
    }

    /// The partitions have applied the newest image.
    pub fn image_applied(&self) {
        self.unexplained.lock().clear();
    }

    /// Waits for other requests that change a directory, and withdraws an earlier choice of this one.
    pub fn begin_change(&self, directory: &Arc<Directory>, name: &str) -> MutexGuard<'_, ()> {
        let alone = self.changing.lock();
        self.chosen.lock().retain(|_, it| it.name != name || !Arc::ptr_eq(&it.directory, directory));
        alone
    }

    /// Has a directory become the log of a partition, as soon as that exists.
    pub fn choose(&self, id: TopicIdPartition, chosen: Chosen) {
        self.chosen.lock().insert(id, chosen);
    }

    /// Has the image applied again, so that a partition that exists gets the directory that was chosen for it.
    pub fn ask_for_work(&self) {
        self.has_work.store(true, Ordering::Release);
    }

    pub fn has_work(&self) -> bool {
        self.has_work.load(Ordering::Acquire)
    }

    pub fn take_work(&self) -> bool {
        self.has_work.swap(false, Ordering::AcqRel)
    }

    /// The choices. While they are locked, no request removes a chosen directory.
    pub fn chosen(&self) -> MutexGuard<'_, BTreeMap<TopicIdPartition, Chosen>> {
        self.chosen.lock()
    }
}

/// The replicas of a broker that a step removes, except those of topics that a record deletes.
fn vanished_replicas(step: &Published, node_id: i32) -> Vec<TopicIdPartition> {
    let is_here = |image: &MetadataImage, id: &TopicIdPartition| {
        image.topics.partition(id.topic_id, id.partition).is_some_and(|it| it.replicas.contains(&node_id))
    };
    let mut vanished = Vec::new();
    for topic in step.before.topics.iter().filter(|topic| !step.changes.deleted_topics.contains(&topic.id)) {
        let ids = topic.partitions().map(|(partition, _)| TopicIdPartition { topic_id: topic.id, partition });
        vanished.extend(ids.filter(|id| is_here(&step.before, id) && !is_here(&step.image, id)));
    }
    vanished
}

impl Chosen {
    /// Whether the log can be that of a partition. Other replicas would count as in sync without having its records, and
    /// the leader epochs in a log must not decrease.
    pub fn fits(&self, registration: &PartitionRegistration) -> bool {
        registration.replicas.len() == 1 && registration.leader_epoch >= self.last_leader_epoch
    }

    /// Renames the directory and opens its log; `None` if the directory is gone. It can be repeated after a fault. A crash
    /// leaves either the `-stray` directory or the partition with all records.
    pub fn open(
        &self,
        name: &TopicPartition,
        topic_id: Uuid,
        open: OpenLog,
    ) -> Result<Option<Log>, LogFault> {
        let log_dir = &self.directory.log_dir;
        let live = match log_dir.stray(&self.name)? {
            Some(stray) => Some(self.revive(stray, name, topic_id)?),
            None => log_dir.partition_dir(name)?.filter(|dir| dir.topic_id == Some(topic_id)),
        };
        let Some(live) = live else { return Ok(None) };
        let StrayNote { log_start, recovery_point, .. } = self.note;
        let (log, _recovery) =
            log_dir.open_log(&live, OpenLog { clean: true, recovery_point, log_start, ..open })?;
        Ok(Some(log))
    }

    /// Writes all that a start needs to know about the directory, and then gives it its new name.
    fn revive(
        &self,
        mut stray: PartitionDir,
        name: &TopicPartition,
        topic_id: Uuid,
    ) -> Result<PartitionDir, LogFault> {
        let directory = &self.directory;
        // This comes first, so that a directory that cannot be restored keeps its topic id.
        directory.log_dir.check_name(name)?;
        if stray.topic_id != Some(topic_id) {
            directory.log_dir.write_topic_id(&mut stray, topic_id)?;
        }
        checkpoints::add(directory, Checkpoint::LogStart, name.clone(), self.note.log_start)?;
        checkpoints::add(directory, Checkpoint::RecoveryPoint, name.clone(), self.note.recovery_point)?;
        directory.log_dir.revive(&stray, name.clone())
    }
}
