//! One log directory: lock, identity, clean-shutdown marker, checkpoints, partition directories (Kafka: `LogManager`).

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use klamm_base::{TopicPartition, Uuid};

use super::side_by_side::{self, ON_THIS_THREAD, OnThreads};
use crate::directory::metadata_dir;
use crate::disk::{Disk, DiskLock, DiskSpace, EntryKind};
use crate::fault::{DiskFault, DiskOp, LogFault, Malformed};
use crate::files::cache::FileCache;
use crate::files::file_system::FileSystem;
use crate::files::letter_case::LetterCase;
use crate::files::log_files::{
    LOCK_FILE, LogFiles, create_dir_in, dir_exists, name_of, names_of, read_counted_file, read_file,
    remove_tree, replace_file, sync_dir, write_file,
};
use crate::files::segment_count::SegmentCount;
use crate::format::log_summaries::LogSummary;
use crate::format::meta_properties::{self, MetaProperties};
use crate::format::partition_dir_name::{self, DirKind};
use crate::format::{clean_shutdown, offset_checkpoint, partition_metadata, text_checkpoint, write_ahead};
use crate::log::Log;
use crate::log::close::GivenUp;
use crate::recovery::{self, Identity, OpenLog, Recovery};
use crate::wal::Wal;
use crate::wal::replay::{Replayed, replay};

/// Directory of tiered storage; belongs to no partition.
const REMOTE_INDEX_CACHE: &str = "remote-log-index-cache";
/// Minimum number of unsynced logs for which one sync of the file system is faster than single syncs.
const MANY_LOGS: usize = 16;
/// Default of [`LogDir::set_open_files_max`]: fits into a descriptor limit of 1024.
const OPEN_FILES_MAX: usize = 512;
/// Maximum number of open files of the metadata log, which writes to one segment and its indexes.
const METADATA_FILES_MAX: usize = 16;

/// How the last process that had the directory ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shutdown {
    /// No marker: logs must be scanned from their recovery points.
    Unclean,
    /// Marker found and durably removed; its broker epoch goes into the registration (KIP-966), `None` when unreadable.
    Clean { broker_epoch: Option<i64> },
}

/// The text checkpoints of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Checkpoint {
    RecoveryPoint,
    LogStart,
    HighWatermark,
    Cleaner,
    /// The replicas of the broker that may lack records, with a state instead of an offset. Kafka ignores the file.
    Incomplete,
    /// The partitions of the directory, with a part of their topic ids instead of offsets. Kafka ignores the file.
    TopicIds,
    /// Like `TopicIds`, with partition 0 of each topic of which the broker may have unsynced, acknowledged records.
    UnsyncedTopics,
}

impl Checkpoint {
    pub const fn file_name(self) -> &'static str {
        match self {
            Checkpoint::RecoveryPoint => "recovery-point-offset-checkpoint",
            Checkpoint::LogStart => "log-start-offset-checkpoint",
            Checkpoint::HighWatermark => "replication-offset-checkpoint",
            Checkpoint::Cleaner => "cleaner-offset-checkpoint",
            Checkpoint::Incomplete => "klamm-incomplete-replicas",
            Checkpoint::TopicIds => "klamm-topic-ids",
            Checkpoint::UnsyncedTopics => "klamm-unsynced-topics",
        }
    }
}

/// A partition directory as listed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionDir {
    /// Directory name inside the log directory.
    pub name: String,
    pub topic_partition: TopicPartition,
    pub kind: DirKind,
    /// The topic id in `partition.metadata`. `None` when that file is absent (directories from before KIP-516) or
    /// unreadable (it is synced with the log's first sync only); see [`LogDir::restore_topic_id`].
    pub topic_id: Option<Uuid>,
}

/// An open, locked log directory.
pub struct LogDir {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    pub(super) letter_case: LetterCase,
    files: Arc<FileCache>,
    segments: Arc<SegmentCount>,
    logs_opened: AtomicU64,
    pub(super) wal: Arc<Wal>,
    replayed: Option<Replayed>,
    _lock: Box<dyn DiskLock>,
}

impl LogDir {
    /// Creates the directory when absent, takes `.lock`, and replays a write-ahead log that a crash has left.
    ///
    /// # Errors
    /// [`LogFault::Locked`] when another process has it.
    pub fn open(disk: Arc<dyn Disk>, path: impl Into<PathBuf>) -> Result<LogDir, LogFault> {
        let path: PathBuf = path.into();
        make_dir(&*disk, &path)?;
        let lock_path = path.join(LOCK_FILE);
        let lock =
            disk.lock(&lock_path).map_err(|source| DiskFault::new(DiskOp::Lock, &*lock_path, source))?;
        let Some(lock) = lock else { return Err(LogFault::Locked { path: path.into() }) };
        let files = Arc::new(FileCache::new(disk.clone(), OPEN_FILES_MAX));
        let file_system = FileSystem::open(disk.clone(), &path)?;
        let letter_case = LetterCase::of(&*disk, &path)?;
        Ok(LogDir {
            letter_case,
            replayed: replay(&*disk, &path, &file_system, letter_case)?,
            wal: Arc::new(Wal::new(disk.clone(), path.clone(), file_system)),
            disk,
            path,
            files,
            segments: Arc::default(),
            logs_opened: AtomicU64::new(0),
            _lock: lock,
        })
    }

    /// Sets the maximum number of unused descriptors that stay open.
    pub fn set_open_files_max(&self, max: usize) {
        self.files.set_limit(max);
    }

    /// Sets the maximum number of segments in all logs. When it is reached, logs begin new segments only after large ones.
    pub fn set_segments_max(&self, max: usize) {
        self.segments.set_max(max);
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    pub fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    pub fn wal(&self) -> &Wal {
        &self.wal
    }

    /// What [`LogDir::open`] has restored from a write-ahead log; `None` if there was none.
    pub fn replayed(&self) -> Option<Replayed> {
        self.replayed
    }

    /// Size and free space of the file system.
    pub fn space(&self) -> Result<DiskSpace, LogFault> {
        let space = self.disk.space(&self.path);
        Ok(space.map_err(|source| DiskFault::new(DiskOp::Space, &*self.path, source))?)
    }

    /// `None` when the directory was never formatted.
    pub fn meta_properties(&self) -> Result<Option<MetaProperties>, LogFault> {
        let path = self.path.join(meta_properties::FILE_NAME);
        let Some(bytes) = read_file(&*self.disk, &path, meta_properties::BYTES_MAX)? else { return Ok(None) };
        meta_properties::decode(&bytes).map(Some).map_err(|why| LogFault::malformed(path, why))
    }

    pub fn write_meta_properties(&self, properties: &MetaProperties, now_ms: i64) -> Result<(), LogFault> {
        let path = self.path.join(meta_properties::FILE_NAME);
        Ok(replace_file(&*self.disk, &path, &meta_properties::encode(properties, now_ms))?)
    }

    /// Reads the clean-shutdown marker and removes it durably. Call before any log is opened, so that a crash while
    /// loading counts as unclean.
    pub fn take_clean_shutdown(&self) -> Result<Shutdown, LogFault> {
        let path = self.path.join(clean_shutdown::FILE_NAME);
        let broker_epoch = match read_file(&*self.disk, &path, clean_shutdown::BYTES_MAX) {
            Ok(None) => return Ok(Shutdown::Unclean),
            Ok(Some(bytes)) => clean_shutdown::decode(&bytes),
            Err(LogFault::Malformed { .. }) => None,
            Err(fault) => return Err(fault),
        };
        self.disk.remove_file(&path).map_err(|source| DiskFault::new(DiskOp::Remove, path, source))?;
        self.sync_dir()?;
        Ok(Shutdown::Clean { broker_epoch })
    }

    /// The last step of a clean stop, after all logs are closed and all checkpoints are written.
    pub fn write_clean_shutdown(&self, broker_epoch: i64) -> Result<(), LogFault> {
        self.wal.close()?;
        let path = self.path.join(clean_shutdown::FILE_NAME);
        write_file(&*self.disk, &path, &clean_shutdown::encode(broker_epoch), true)?;
        self.sync_dir()
    }

    /// Empty when the file is missing.
    pub fn read_checkpoint(&self, which: Checkpoint) -> Result<BTreeMap<TopicPartition, i64>, LogFault> {
        let path = self.path.join(which.file_name());
        let bytes = read_file(&*self.disk, &path, text_checkpoint::BYTES_MAX)?.unwrap_or_default();
        offset_checkpoint::decode(&bytes).map_err(|why| LogFault::malformed(path, why))
    }

    /// Replaces the whole checkpoint.
    pub fn write_checkpoint<'a>(
        &self,
        which: Checkpoint,
        offsets: impl IntoIterator<Item = (&'a TopicPartition, i64)>,
    ) -> Result<(), LogFault> {
        let path = self.path.join(which.file_name());
        let offsets: BTreeMap<&TopicPartition, i64> = offsets.into_iter().collect();
        Ok(replace_file(&*self.disk, &path, &offset_checkpoint::encode(&offsets))?)
    }

    /// All partition directories, that of the metadata log included.
    ///
    /// # Errors
    /// [`Malformed::BadName`] for a directory that belongs to no partition and not to the system; Kafka does not start either.
    pub fn partition_dirs(&self) -> Result<Vec<PartitionDir>, LogFault> {
        let with_id = |dir: PartitionDir| Ok(PartitionDir { topic_id: self.topic_id_of(&dir.name)?, ..dir });
        self.partition_names()?.into_iter().map(with_id).collect()
    }

    /// Like [`LogDir::partition_dirs`], without topic ids: [`LogDir::identify`] reads one.
    pub fn partition_names(&self) -> Result<Vec<PartitionDir>, LogFault> {
        let is_live =
            |name: &str| partition_dir_name::parse(name).is_some_and(|(_, kind)| kind == DirKind::Live);
        let names = names_of(&*self.disk, &self.path, EntryKind::Directory, is_live)?;
        let mut found = Vec::new();
        for name in
            names.into_iter().filter(|name| name != REMOTE_INDEX_CACHE && name != write_ahead::DIR_NAME)
        {
            let Some((topic_partition, kind)) = partition_dir_name::parse(&name) else {
                return Err(LogFault::malformed(self.path.join(name), Malformed::BadName));
            };
            found.push(PartitionDir { name, topic_partition, kind, topic_id: None });
        }
        found.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(found)
    }

    /// The directory of one partition; `None` when it is missing, or marked as deleted or stray.
    pub fn partition_dir(&self, topic_partition: &TopicPartition) -> Result<Option<PartitionDir>, LogFault> {
        let name = partition_dir_name::live_name(topic_partition);
        if !self.has_dir(&name)? {
            return Ok(None);
        }
        let topic_id = self.topic_id_of(&name)?;
        let topic_partition = topic_partition.clone();
        Ok(Some(PartitionDir { name, topic_partition, kind: DirKind::Live, topic_id }))
    }

    /// Reads the topic id of a partition's directory; see [`PartitionDir::topic_id`].
    pub(crate) fn topic_id_of(&self, dir: &str) -> Result<Option<Uuid>, LogFault> {
        Ok(self.read_topic_id(dir)?.ok().flatten())
    }

    fn read_topic_id(&self, dir: &str) -> Result<Result<Option<Uuid>, Malformed>, LogFault> {
        let path = self.path.join(dir).join(partition_metadata::FILE_NAME);
        match read_counted_file(&*self.disk, &path, partition_metadata::BYTES_MAX) {
            Ok(Some(bytes)) => Ok(partition_metadata::decode(&bytes).map(Some)),
            Ok(None) => Ok(Ok(None)),
            Err(LogFault::Malformed { why, .. }) => Ok(Err(why)),
            Err(fault) => Err(fault),
        }
    }

    /// Creates the directory of a new partition with its `partition.metadata`. The first write creates the segment file, and
    /// the log's first sync includes the directory. An existing directory is loaded as after a crash.
    ///
    /// # Errors
    /// [`Malformed::BadValue`] when the directory has another topic id, and those of [`LogDir::check_name`].
    pub fn create_log(
        &self,
        topic_partition: TopicPartition,
        topic_id: Uuid,
        open: OpenLog,
    ) -> Result<(Log, Recovery), LogFault> {
        self.check_name(&topic_partition)?;
        let name = partition_dir_name::live_name(&topic_partition);
        self.create_log_in(&name, topic_partition, topic_id, open)
    }

    pub(super) fn create_log_in(
        &self,
        name: &str,
        topic_partition: TopicPartition,
        topic_id: Uuid,
        open: OpenLog,
    ) -> Result<(Log, Recovery), LogFault> {
        // Before the directory exists: a replay would write the records of a deleted partition into it.
        self.wal.release(name, |_| true)?;
        let path = self.path.join(name);
        let is_new = !dir_exists(&*self.disk, &path)?;
        if is_new {
            create_dir_in(&*self.disk, &self.path, &path)?;
        }
        let metadata = path.join(partition_metadata::FILE_NAME);
        match if is_new { None } else { self.topic_id_of(name)? } {
            Some(found) if found == topic_id => {}
            Some(_) => return Err(LogFault::malformed(metadata, Malformed::BadValue("topic_id"))),
            None => write_file(&*self.disk, &metadata, &partition_metadata::encode(topic_id), !is_new)?,
        }
        let open = OpenLog { clean: false, ..open };
        self.load(path, self.identity(topic_partition, Some(topic_id), is_new), open)
    }

    /// Loads a partition's log, recovering it after an unclean stop.
    pub fn open_log(&self, dir: &PartitionDir, open: OpenLog) -> Result<(Log, Recovery), LogFault> {
        self.open_promised_log(dir, open, 0)
    }

    /// Like [`LogDir::open_log`], but a sync that [`OpenLog::sync_recovered`] asks for is left to
    /// [`LogDir::sync_recovered`], which many logs share. `summary` is from [`LogDir::identify`]. A log start that cannot be
    /// true is [ignored](Recovery::ignored_log_start).
    pub fn open_log_to_sync(
        &self,
        dir: &PartitionDir,
        summary: Option<LogSummary>,
        open: OpenLog,
    ) -> Result<(Log, Recovery), LogFault> {
        let identity = self.identity(dir.topic_partition.clone(), dir.topic_id, false);
        self.load(self.path.join(&dir.name), Identity { sync_later: true, summary, ..identity }, open)
    }

    /// Makes recovered logs durable, with few syncs for any number of logs. Their state is then that after a clean stop.
    pub fn sync_recovered<'a>(&self, logs: impl IntoIterator<Item = &'a mut Log>) -> Result<(), LogFault> {
        self.close_logs(logs, ON_THIS_THREAD)
    }

    /// Like [`LogDir::open_log`], for a log that must report lost batches: all offsets below `promised` were synced.
    /// Recovery reads and checks the batches up to there, from the segment of the recovery point on.
    ///
    /// # Errors
    /// [`LogFault::Malformed`] with the segment's name when a batch below `promised` is damaged or missing. No batch has
    /// been removed then.
    pub fn open_promised_log(
        &self,
        dir: &PartitionDir,
        open: OpenLog,
        promised: i64,
    ) -> Result<(Log, Recovery), LogFault> {
        let identity = self.identity(dir.topic_partition.clone(), dir.topic_id, false);
        self.load(self.path.join(&dir.name), Identity { promised, ..identity }, open)
    }

    fn identity(&self, topic_partition: TopicPartition, topic_id: Option<Uuid>, is_new: bool) -> Identity {
        let log_queue_id = self.logs_opened.fetch_add(1, Ordering::Relaxed);
        Identity {
            topic_partition,
            topic_id,
            log_queue_id,
            is_new,
            promised: 0,
            sync_later: false,
            summary: None,
        }
    }

    fn load(&self, path: PathBuf, identity: Identity, open: OpenLog) -> Result<(Log, Recovery), LogFault> {
        let (files, segments) = self.shared_by(&path);
        self.wal.release(name_of(&path), |_| true)?;
        let wal = (!path.ends_with(metadata_dir::DIR_NAME)).then(|| self.wal.clone());
        recovery::load(Arc::new(LogFiles::new(files, segments, path)), wal, identity, open)
    }

    /// The limits that a log shares with others. The metadata log has its own: the node ends when this log cannot open a
    /// file, so its descriptors are not closed for the partitions, and its segments are deleted with its snapshots.
    fn shared_by(&self, path: &Path) -> (Arc<FileCache>, Arc<SegmentCount>) {
        if path.ends_with(metadata_dir::DIR_NAME) {
            (Arc::new(FileCache::new(self.disk.clone(), METADATA_FILES_MAX)), Arc::default())
        } else {
            (self.files.clone(), self.segments.clone())
        }
    }

    /// Closes logs as [`Log::close`] does, with few syncs for any number of logs; a closed log can be used again. After a
    /// fault, the other logs are still closed; the first fault is returned.
    pub fn close_logs<'a>(
        &self,
        logs: impl IntoIterator<Item = &'a mut Log>,
        threads: OnThreads<'_>,
    ) -> Result<(), LogFault> {
        let (unsynced, rest): (Vec<_>, Vec<_>) = logs.into_iter().partition(|log| log.has_unsynced());
        let mut outcome = Outcome(Ok(()));
        for log in rest {
            outcome.note(log.close());
        }
        if unsynced.len() < MANY_LOGS || !self.wal.file_system().can_sync() {
            side_by_side::map(unsynced, threads, Log::close)
                .into_iter()
                .for_each(|closed| outcome.note(closed));
            return outcome.0;
        }
        // First the content: after a power cut before the sync, recovery detects what is incomplete.
        let mut written = Vec::with_capacity(unsynced.len());
        for (result, log) in side_by_side::map(unsynced, threads, |log| (log.write_out(), log)) {
            match result {
                Ok(renames) => written.push((log, renames)),
                Err(fault) => outcome.note(Err(fault)),
            }
        }
        self.sync_file_system()?;
        let some_renamed = written.iter().any(|(_, renames)| *renames);
        for (log, renames) in written {
            outcome.note(log.all_synced(renames));
        }
        if some_renamed {
            self.sync_file_system()?;
        }
        outcome.0
    }

    fn sync_file_system(&self) -> Result<(), LogFault> {
        Ok(self.wal.file_system().sync()?)
    }

    /// Renames a log's directory to `<topic>-<partition>.<32 hex>-delete`; views can still read their open files.
    /// [`LogDir::remove_deleted`] removes the content. New checkpoints must follow: the old ones still contain the partition,
    /// and the sync of a checkpoint makes the new name durable.
    pub fn mark_deleted(&self, log: GivenUp, unique: Uuid) -> Result<PartitionDir, LogFault> {
        self.mark_log(log, DirKind::Delete, unique)
    }

    /// The same with another suffix, such as `-stray`.
    pub fn mark_log(&self, log: GivenUp, kind: DirKind, unique: Uuid) -> Result<PartitionDir, LogFault> {
        assert!(kind != DirKind::Live, "{} would be renamed to a live directory", log.topic_partition);
        let name = partition_dir_name::marked_name(&log.topic_partition, kind, unique);
        log.move_to(self.path.join(&name))?;
        let GivenUp { topic_partition, topic_id, .. } = log;
        Ok(PartitionDir { name, topic_partition, kind, topic_id })
    }

    /// Renames a directory without an open log, for instance to `-stray` when the metadata does not have its partition.
    pub fn mark_dir(
        &self,
        dir: &PartitionDir,
        kind: DirKind,
        unique: Uuid,
    ) -> Result<PartitionDir, LogFault> {
        assert!(kind != DirKind::Live, "{} would be renamed to a live directory", dir.name);
        let name = partition_dir_name::marked_name(&dir.topic_partition, kind, unique);
        let from = self.path.join(&dir.name);
        self.disk
            .rename(&from, &self.path.join(&name))
            .map_err(|source| DiskFault::new(DiskOp::Rename, from, source))?;
        self.sync_dir()?;
        Ok(PartitionDir { name, kind, ..dir.clone() })
    }

    /// Removes a `-delete` directory with its content, about `most` files; false when some are left. Missing files are no
    /// fault.
    pub fn remove_deleted(&self, dir: &PartitionDir, most: usize) -> Result<bool, LogFault> {
        assert_eq!(dir.kind, DirKind::Delete, "{} is not marked as deleted", dir.name);
        // The write-ahead log keeps segments open, and with them their space.
        let name = partition_dir_name::live_name(&dir.topic_partition);
        self.wal.release(&name, |segment| segment.home().is_removed())?;
        // No sync: files that are back after a crash are removed after the next start.
        Ok(remove_tree(&*self.disk, &self.path.join(&dir.name), &mut { most })?)
    }

    /// Makes the names of the partitions' directories durable.
    ///
    /// # Errors
    /// The disk.
    pub fn sync_dir(&self) -> Result<(), LogFault> {
        Ok(sync_dir(&*self.disk, &self.path)?)
    }
}

/// The first fault of several.
struct Outcome(Result<(), LogFault>);

impl Outcome {
    fn note(&mut self, result: Result<(), LogFault>) {
        if self.0.is_ok() {
            self.0 = result;
        }
    }
}

/// Creates a directory with missing parents, durably.
fn make_dir(disk: &dyn Disk, path: &Path) -> Result<(), LogFault> {
    let is_missing = |dir: &&Path| matches!(dir_exists(disk, dir), Ok(false));
    let missing: Vec<&Path> = path.ancestors().take_while(is_missing).collect();
    disk.create_private_dir(path).map_err(|source| DiskFault::new(DiskOp::CreateDir, path, source))?;
    for parent in missing.iter().filter_map(|dir| dir.parent()) {
        sync_dir(disk, parent)?;
    }
    Ok(())
}

impl std::fmt::Debug for LogDir {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LogDir({})", self.path.display())
    }
}
