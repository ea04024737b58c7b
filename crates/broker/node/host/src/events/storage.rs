//! Events of logs and log directories.

use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

use klamm_base::TopicPartition;
use klamm_log::{AppendError, Checkpoint, LogFault, Replayed, Truncation};

use super::line::{PARTITIONS_SHOWN, Severity};

/// An event of a log or log directory that the host logs.
#[derive(Clone, Debug)]
pub enum StorageEvent {
    /// A directory that is not in the metadata was renamed.
    Stray { dir: PathBuf, name: String, now: String },
    /// A partition's directory was renamed, because another log directory has the log that is in use.
    Replaced { dir: PathBuf, name: String, now: String },
    /// A checkpoint could not be read; its offsets are taken from the logs.
    CheckpointReset { fault: LogFault },
    /// A checkpoint that the clean stop has written is missing or empty.
    CheckpointMissing { dir: PathBuf, which: Checkpoint },
    /// The write-ahead log was written to the segments after a crash.
    Replayed { dir: PathBuf, replayed: Replayed },
    /// A log was cut at its first bad batch.
    Cut { dir: PathBuf, partition: TopicPartition, truncation: Truncation },
    /// Segments behind the end of a log were dropped.
    Dropped { dir: PathBuf, partition: TopicPartition, segments: u32 },
    /// A replica that is eligible as a leader does not reach the end that it had at the clean shutdown.
    LostRecords { partition: TopicPartition, end: i64 },
    /// Replicas of partitions without a leader are damaged or missing.
    Incomplete { replicas: Vec<TopicPartition> },
    /// These partitions have no other replicas, and were in log directories that the broker no longer has.
    OnlyReplicasLost { replicas: Vec<TopicPartition> },
    /// The log of a partition with one replica lacks records that were synced.
    OnlyReplicaShort { partition: TopicPartition, offsets: Range<i64> },
    /// The checkpoint has a log start behind the end of a complete log.
    LogStartIgnored { dir: PathBuf, partition: TopicPartition },
    /// `partition.metadata` was missing or unreadable, and has been written again.
    TopicIdRestored { dir: PathBuf, partition: TopicPartition },
    /// A follower has removed records that were committed, or that it may have acknowledged.
    Truncated { partition: TopicPartition, offsets: Range<i64>, high_watermark: i64, are_kept: bool },
    /// Retention has taken old segments out of logs of this directory; their files go soon.
    Retained { dir: PathBuf, logs: usize, bytes: u64 },
    /// Compaction cannot read or rewrite a batch, and skips the log until the next start.
    Uncleanable { partition: TopicPartition, fault: LogFault },
    /// Records of the leader do not fit to the log of this follower, which stops to copy them until the next leader epoch.
    NotCopied { partition: TopicPartition, why: AppendError },
    /// No log directory can take these replicas of this broker.
    NotCreated { replicas: Vec<TopicPartition> },
    /// Retention by time does not delete old segments, because this timestamp is in the future.
    FutureTimestamp { partition: TopicPartition, timestamp_ms: i64 },
    /// A move to another log directory has ended at a batch that cannot be copied.
    NotMoved { partition: TopicPartition, offset: i64 },
    /// A move to another log directory has made no progress for some time.
    MoveWaits { partition: TopicPartition, target: PathBuf, why: MoveWait },
}

/// Why a move between log directories waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveWait {
    Full,
    Slow,
    Isr,
    Unreported,
    /// A step, or the log itself, has failed for lack of file descriptors or space.
    Starved,
}

impl MoveWait {
    fn text(self) -> &'static str {
        match self {
            MoveWait::Full => "that directory is full",
            MoveWait::Slow => "one of the two directories is slow",
            MoveWait::Isr => "the controller has not confirmed a change of the ISR",
            MoveWait::Unreported => "the controller has not recorded the current directory",
            MoveWait::Starved => "file descriptors or disk space are lacking",
        }
    }
}

impl StorageEvent {
    pub fn severity(&self) -> Severity {
        match self {
            StorageEvent::Replayed { replayed, .. } if replayed.removed > 0 => Severity::Warn,
            StorageEvent::Stray { .. }
            | StorageEvent::Replaced { .. }
            | StorageEvent::CheckpointReset { .. }
            | StorageEvent::CheckpointMissing { .. }
            | StorageEvent::Cut { .. }
            | StorageEvent::Dropped { .. }
            | StorageEvent::LostRecords { .. }
            | StorageEvent::Incomplete { .. }
            | StorageEvent::OnlyReplicasLost { .. }
            | StorageEvent::OnlyReplicaShort { .. }
            | StorageEvent::LogStartIgnored { .. }
            | StorageEvent::TopicIdRestored { .. }
            | StorageEvent::Truncated { .. }
            | StorageEvent::Uncleanable { .. }
            | StorageEvent::NotCopied { .. }
            | StorageEvent::NotMoved { .. }
            | StorageEvent::MoveWaits { .. }
            | StorageEvent::NotCreated { .. }
            | StorageEvent::FutureTimestamp { .. } => Severity::Warn,
            StorageEvent::Retained { .. } | StorageEvent::Replayed { .. } => Severity::Info,
        }
    }

    /// Kafka's logger for the same event.
    pub fn logger(&self) -> &'static str {
        match self {
            StorageEvent::NotCreated { .. } => "kafka.cluster.Partition",
            StorageEvent::FutureTimestamp { .. } => "LogFutureTimestampLogger",
            StorageEvent::NotCopied { .. } | StorageEvent::Truncated { .. } => {
                "kafka.server.ReplicaFetcherThread"
            }
            StorageEvent::NotMoved { .. } | StorageEvent::MoveWaits { .. } => {
                "kafka.server.ReplicaAlterLogDirsThread"
            }
            StorageEvent::Stray { .. }
            | StorageEvent::Replaced { .. }
            | StorageEvent::CheckpointReset { .. }
            | StorageEvent::LostRecords { .. }
            | StorageEvent::Incomplete { .. }
            | StorageEvent::OnlyReplicasLost { .. }
            | StorageEvent::OnlyReplicaShort { .. }
            | StorageEvent::LogStartIgnored { .. }
            | StorageEvent::TopicIdRestored { .. }
            | StorageEvent::CheckpointMissing { .. }
            | StorageEvent::Replayed { .. }
            | StorageEvent::Retained { .. } => "kafka.log.LogManager",
            StorageEvent::Cut { .. } | StorageEvent::Dropped { .. } => "kafka.log.LogLoader",
            StorageEvent::Uncleanable { .. } => "kafka.log.LogCleaner",
        }
    }
}

impl fmt::Display for StorageEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StorageEvent::Stray { dir, name, now } => {
                let path = dir.join(name).display().to_string();
                write!(f, "{path} belongs to no partition of this broker and was renamed to {now}")
            }
            StorageEvent::Replaced { dir, name, now } => {
                let path = dir.join(name).display().to_string();
                let why = "another log directory has the log of this partition that is in use";
                write!(f, "{path} is renamed to {now}: {why}")
            }
            StorageEvent::TopicIdRestored { dir, partition } => write_restored(f, dir, partition),
            StorageEvent::CheckpointMissing { dir, which } => write_missing(f, dir, *which),
            StorageEvent::CheckpointReset { fault } => {
                write!(f, "{fault}; the offsets were recovered from the logs")
            }
            StorageEvent::Replayed { dir, replayed } => write!(f, "{}: {replayed}", dir.display()),
            StorageEvent::Cut { dir, partition, truncation } => {
                let Truncation { segment_base_offset, kept_bytes, cut_bytes, why } = truncation;
                write!(
                    f,
                    "{partition} in {}: truncated segment {segment_base_offset} to {kept_bytes} bytes, \
                     removed {cut_bytes} bytes: {why}",
                    dir.display()
                )
            }
            StorageEvent::Dropped { dir, partition, segments } => {
                let dir = dir.display();
                write!(f, "{partition} in {dir}: deleted {segments} segments after the end of the log")
            }
            StorageEvent::LostRecords { partition, end } => write!(
                f,
                "{partition} has lost records below offset {end} since the clean shutdown; check the disk. The broker \
                 registers again as after a crash, so that a complete replica leads; this may take \
                 broker.session.timeout.ms"
            ),
            StorageEvent::Retained { dir, logs, bytes } => {
                write!(f, "retention in {}: deleted {bytes} bytes of {logs} logs", dir.display())
            }
            StorageEvent::NotCopied { partition, why } => write!(
                f,
                "replication of {partition} has stopped until its leader or leader epoch changes: the \
                 leader's records do not follow the local log: {why}"
            ),
            StorageEvent::NotMoved { partition, offset } => write!(
                f,
                "{partition} was not moved to another log directory: its records cannot be copied from offset {offset} on"
            ),
            StorageEvent::MoveWaits { partition, target, why } => {
                write!(f, "the move of {partition} to {} waits: {}", target.display(), why.text())
            }
            StorageEvent::NotCreated { replicas } => write_replicas(f, NOT_CREATED, replicas),
            StorageEvent::Incomplete { replicas } => write_replicas(f, INCOMPLETE, replicas),
            StorageEvent::OnlyReplicasLost { replicas } => write_replicas(f, ONLY_REPLICAS_LOST, replicas),
            StorageEvent::OnlyReplicaShort { partition, offsets } => write_short(f, partition, offsets),
            StorageEvent::LogStartIgnored { dir, partition } => write_log_start_ignored(f, dir, partition),
            StorageEvent::Truncated { partition, offsets, high_watermark, are_kept } => {
                write_truncated(f, partition, offsets, *high_watermark, *are_kept)
            }
            StorageEvent::FutureTimestamp { partition, timestamp_ms } => write!(
                f,
                "{partition} has records with timestamps in the future, up to {timestamp_ms} ms since 1970. Until then, retention by time keeps them and all later records, and min.compaction.lag.ms prevents their compaction. See message.timestamp.after.max.ms."
            ),
            StorageEvent::Uncleanable { partition, fault } => {
                write!(f, "{partition} is not compacted until the next start: {fault}")
            }
        }
    }
}

const NOT_CREATED: &str = "replicas are not created, because no log directory is left for them or their logs may be in one that is offline:";
const ONLY_REPLICAS_LOST: &str = "partitions have lost their only replica, because its log directory was replaced or \
    removed from log.dirs. They start again without their local records, and may use offsets a second time. If you have \
    the old disk or a backup, keep producers stopped until the records are back:";
const INCOMPLETE: &str = "replicas are damaged or missing, and their partitions have no leader; start the brokers of the other replicas:";

fn write_missing(f: &mut fmt::Formatter<'_>, dir: &Path, which: Checkpoint) -> fmt::Result {
    let risk = if which == Checkpoint::LogStart { "; deleted records may be served again" } else { "" };
    write!(f, "{} is missing or empty{risk}", dir.join(which.file_name()).display())
}

fn write_restored(f: &mut fmt::Formatter<'_>, dir: &Path, partition: &TopicPartition) -> fmt::Result {
    write!(f, "{partition} in {}: restored its missing or damaged partition.metadata", dir.display())
}

fn write_short(f: &mut fmt::Formatter<'_>, partition: &TopicPartition, offsets: &Range<i64>) -> fmt::Result {
    write!(
        f,
        "{partition} has lost the offsets {} to {} of its only replica, and will use them a second time. Check the disk, and \
         that no program deletes files from log.dirs",
        offsets.start,
        offsets.end - 1
    )
}

fn write_log_start_ignored(
    f: &mut fmt::Formatter<'_>,
    dir: &Path,
    partition: &TopicPartition,
) -> fmt::Result {
    let file = dir.join(Checkpoint::LogStart.file_name());
    write!(
        f,
        "{} is damaged: {partition} starts with its first segment, so deleted records may be back",
        file.display()
    )
}

fn write_truncated(
    f: &mut fmt::Formatter<'_>,
    partition: &TopicPartition,
    offsets: &Range<i64>,
    high_watermark: i64,
    are_kept: bool,
) -> fmt::Result {
    write!(
        f,
        "{partition}: removed the offsets {} to {}, which the leader lacks. ",
        offsets.start,
        offsets.end - 1
    )?;
    match offsets.start < high_watermark {
        true => write!(f, "Those below {high_watermark} were committed. ")?,
        false => f.write_str("They may have been acknowledged before this broker crashed or was fenced. ")?,
    }
    f.write_str(if are_kept {
        "They are kept in the files *.truncated of the partition"
    } else {
        "There is no space to keep all of them"
    })
}

fn write_replicas(f: &mut fmt::Formatter<'_>, text: &str, replicas: &[TopicPartition]) -> fmt::Result {
    f.write_str(text)?;
    for partition in replicas.iter().take(PARTITIONS_SHOWN) {
        write!(f, " {partition},")?;
    }
    write!(f, " {} in total", replicas.len())
}
