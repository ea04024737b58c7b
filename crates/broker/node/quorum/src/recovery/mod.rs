//! Repairs of a stopped node's metadata, for `klamm quorum` (ADR 0022). [`klamm_metadata::recovery`] has the decisions.
//!
//! * `copies` – reads the copies; `fault` – why a repair is refused

mod copies;
mod fault;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_log::directory::metadata_dir;
use klamm_log::files::log_files::dir_exists;
use klamm_log::{DirKind, Disk, LogDir, LogFault, PartitionDir, SnapshotId};
use klamm_metadata::durability::unsafe_for_kafka;
use klamm_metadata::feature::KRAFT_VERSION;
use klamm_metadata::recovery::{NewQuorum, Replica, rebuild};
use klamm_raft::{KRAFT_VERSION_0, KRAFT_VERSION_1};
use klamm_settings::Settings;

pub use copies::MetadataCopy;
pub use fault::RecoveryFault;

use super::raft_client::load::local_voter;

/// The locked directory with the metadata log of a node that does not run.
pub struct StoppedNode<'a> {
    log_dir: LogDir,
    settings: &'a Settings,
    cluster_id: String,
    directory_id: Uuid,
}

/// What a recovery will do.
pub struct RecoveryPlan {
    /// Index of the copy that the new quorum begins with.
    pub source: usize,
    pub quorum: NewQuorum,
    /// The first snapshot of the new quorum.
    pub id: SnapshotId,
    snapshot: bytes::Bytes,
}

impl<'a> StoppedNode<'a> {
    /// Locks `metadata.log.dir`.
    ///
    /// # Errors
    /// The node runs, or the directory is not formatted for it.
    pub fn open(disk: Arc<dyn Disk>, settings: &'a Settings) -> Result<StoppedNode<'a>, RecoveryFault> {
        let dir = &settings.metadata.log_dir;
        let unformatted = || RecoveryFault::Unformatted { dir: dir.clone() };
        if !dir_exists(&*disk, dir).map_err(LogFault::from)? {
            return Err(unformatted());
        }
        let log_dir = LogDir::open(disk, dir)?;
        let identity = log_dir.meta_properties()?.ok_or_else(unformatted)?;
        let configured = settings.identity.node_id;
        if let Some(found) = identity.node_id.filter(|found| *found != configured) {
            return Err(RecoveryFault::OtherNode { dir: dir.clone(), found, configured });
        }
        let cluster_id = identity.cluster_id.ok_or_else(unformatted)?;
        let directory_id = identity.directory_id.ok_or_else(unformatted)?;
        Ok(StoppedNode { log_dir, settings, cluster_id, directory_id })
    }

    pub fn cluster_id(&self) -> &str {
        &self.cluster_id
    }

    /// Whether a recovery was interrupted after it had stored its result.
    pub fn is_interrupted(&self) -> Result<bool, RecoveryFault> {
        Ok(self.log_dir.has_metadata_replacement()?)
    }

    /// Completes an interrupted recovery. Returns the directory with the old files, unless they were moved before.
    pub fn resume(&self, unique: Uuid) -> Result<Option<PathBuf>, RecoveryFault> {
        Ok(self.log_dir.finish_metadata_replacement(unique)?)
    }

    /// Reads this node's copy of the metadata log, which may be empty.
    pub fn own_copy(&self) -> Result<MetadataCopy, RecoveryFault> {
        let dir = self.log_dir.path().join(metadata_dir::DIR_NAME);
        Ok(copies::read(&**self.log_dir.disk(), &dir, Some(self.settings.identity.node_id))?)
    }

    /// The partitions that Kafka must not take over yet, according to this node's copy of the metadata log.
    pub fn partitions_unsafe_for_kafka(&self) -> Result<Vec<String>, RecoveryFault> {
        let image = self.own_copy()?.replica.image;
        let own = image.configs.broker(self.settings.identity.node_id);
        let (settings, _) = self.settings.with_dynamic(image.configs.cluster(), own);
        Ok(unsafe_for_kafka(&settings, &image))
    }

    /// Reads the copy in another log directory of this cluster, or in a directory of the metadata log in one.
    pub fn read_copy(&self, disk: &dyn Disk, dir: &Path) -> Result<MetadataCopy, RecoveryFault> {
        copies::read_named(disk, dir, &self.cluster_id)
    }

    /// Decides the recovery. `chosen` is the index of the copy that the operator has chosen.
    ///
    /// # Errors
    /// No copy is certainly the best, or this node cannot begin the new quorum.
    pub fn plan(
        &self,
        copies: &[MetadataCopy],
        chosen: Option<usize>,
        now_ms: i64,
    ) -> Result<RecoveryPlan, RecoveryFault> {
        let source = chosen.map_or_else(|| best_copy(copies), Ok)?;
        let best = &copies[source].replica;
        let quorum = self.new_quorum(best)?;
        let all: Vec<&Replica> = copies.iter().map(|copy| &copy.replica).collect();
        let rebuilt = rebuild(best, &all, &quorum, now_ms).ok_or(RecoveryFault::EpochsUsedUp)?;
        let id = SnapshotId { end_offset: rebuilt.id.offset, epoch: rebuilt.id.epoch };
        Ok(RecoveryPlan { source, quorum, id, snapshot: rebuilt.bytes })
    }

    /// The names of the topics that the copy at index `source` lacks, but that another copy or a partition on this node has.
    pub fn unknown_topics(
        &self,
        copies: &[MetadataCopy],
        source: usize,
    ) -> Result<Vec<Arc<str>>, RecoveryFault> {
        let topics = copies.iter().flat_map(|copy| copy.replica.image.topics.iter());
        let mut found: Vec<(Uuid, Arc<str>)> = topics.map(|topic| (topic.id, topic.name.clone())).collect();
        for dir in self.partition_dirs()?.into_iter().filter(|dir| dir.kind == DirKind::Live) {
            found.extend(dir.topic_id.map(|id| (id, dir.topic_partition.topic)));
        }
        let known = &copies[source].replica.image.topics;
        found.retain(|(id, _)| *id != Uuid::METADATA_TOPIC_ID && known.by_id(*id).is_none());
        let names: BTreeSet<Arc<str>> = found.into_iter().map(|(_, name)| name).collect();
        Ok(names.into_iter().collect())
    }

    /// The partitions in the log directories of this node. A failed disk does not prevent the recovery.
    fn partition_dirs(&self) -> Result<Vec<PartitionDir>, LogFault> {
        let disk = self.log_dir.disk();
        let mut found = self.log_dir.partition_dirs()?;
        for dir in self.settings.log.dirs.iter().filter(|dir| *dir != self.log_dir.path()) {
            if dir_exists(&**disk, dir).unwrap_or(false) {
                let listed = LogDir::open(disk.clone(), dir).and_then(|log_dir| log_dir.partition_dirs());
                found.extend(listed.unwrap_or_default());
            }
        }
        Ok(found)
    }

    /// Replaces this node's metadata log. Returns the directory with the old files.
    pub fn recover(&self, plan: &RecoveryPlan, unique: Uuid) -> Result<Option<PathBuf>, RecoveryFault> {
        Ok(self.log_dir.replace_metadata(plan.id, &plan.snapshot, unique)?)
    }

    /// Checks that there is a quorum from which this node can copy the metadata again.
    pub fn check_rejoin(&self) -> Result<(), RecoveryFault> {
        let Settings { identity, quorum, .. } = self.settings;
        let has_other_voter = quorum.voters.iter().any(|voter| voter.id != identity.node_id);
        let is_alone =
            identity.is_controller && !has_other_voter && self.settings.names_only_this_controller(None);
        if is_alone { Err(RecoveryFault::OnlyVoter) } else { Ok(()) }
    }

    /// Moves this node's metadata log away, so that it copies that of the quorum. Returns the directory with the old files.
    pub fn rejoin(&self, unique: Uuid) -> Result<Option<PathBuf>, RecoveryFault> {
        self.check_rejoin()?;
        let kept = self.log_dir.set_metadata_aside(unique)?;
        // Otherwise the next start would complete that recovery, and begin a second quorum.
        self.log_dir.abandon_metadata_replacement()?;
        Ok(kept)
    }

    /// A quorum keeps its kind, unless it was static and the settings no longer name its voters.
    fn new_quorum(&self, best: &Replica) -> Result<NewQuorum, RecoveryFault> {
        let metadata_version = best.image.features.metadata_version().ok_or(RecoveryFault::NoCopy)?;
        let Settings { identity, quorum, .. } = self.settings;
        if !identity.is_controller {
            return Err(RecoveryFault::NotAController);
        }
        if best.kraft_version == KRAFT_VERSION_0 && !quorum.voters.is_empty() {
            return match quorum.voters.iter().any(|voter| voter.id == identity.node_id) {
                true => Ok(NewQuorum::Static),
                false => Err(RecoveryFault::NotAVoter { node_id: identity.node_id }),
            };
        }
        let is_supported = KRAFT_VERSION.default_level(metadata_version) >= KRAFT_VERSION_1;
        match best.kraft_version == KRAFT_VERSION_1 || is_supported {
            true => Ok(NewQuorum::Dynamic(local_voter(self.settings, self.directory_id))),
            false => Err(RecoveryFault::NeedsStaticVoters),
        }
    }
}

/// The index of the copy that would win an election, provided that it has all that the others know to be committed.
fn best_copy(copies: &[MetadataCopy]) -> Result<usize, RecoveryFault> {
    let usable = copies.iter().enumerate().filter(|(_, copy)| !copy.replica.is_empty());
    // Of equal ones, the last is the maximum.
    let best = usable.rev().max_by_key(|(_, copy)| (copy.replica.end.epoch, copy.replica.end.offset));
    let (index, best) = best.ok_or(RecoveryFault::NoCopy)?;
    match copies.iter().find(|other| best.replica.lacks_committed_records_of(&other.replica)) {
        Some(other) => Err(RecoveryFault::Diverged { newest: best.dir.clone(), other: other.dir.clone() }),
        None => Ok(index),
    }
}
