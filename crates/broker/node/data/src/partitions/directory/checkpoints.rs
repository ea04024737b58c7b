//! The offset files of a log directory: recovery points, log starts, high watermarks, and the marker of a clean stop
//! (Kafka: `LogManager`, `ReplicaManager.checkpointHighWatermarks`).

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::TopicPartition;
use klamm_base::owned::MutexGuard;
use klamm_log::{Checkpoint, LogFault, OnThreads, topic_id_entry};

use super::CHECKPOINTS;
use crate::partitions::partition::in_directory;
use crate::partitions::{Directory, Partition};

/// Minimum number of logs in a directory for which summaries make the next start noticeably faster.
const SUMMARIZED_LOGS: usize = 1_000;

/// Writes one checkpoint of a directory from its partitions. The metadata log is in no checkpoint. Partitions that were
/// deleted since the caller listed them are left out.
pub fn write(
    directory: &Arc<Directory>,
    which: Checkpoint,
    partitions: &[Arc<Partition>],
) -> Result<(), LogFault> {
    let _alone = directory.write_checkpoints_alone();
    let here = in_directory(partitions, directory);
    let mut offsets = Vec::new();
    for partition in here {
        let Some(known) = partition.checkpointed() else { continue };
        let offset = match which {
            Checkpoint::RecoveryPoint => Some(known.recovery_point),
            // Kafka leaves out logs that begin with their first segment. They are written here, because a power cut may
            // remove the name of a new segment, and the log start must survive that.
            Checkpoint::LogStart => Some(known.log_start).filter(|offset| *offset > 0),
            Checkpoint::HighWatermark => Some(known.high_watermark),
            Checkpoint::TopicIds => Some(topic_id_entry(partition.id.topic_id)),
            Checkpoint::Cleaner | Checkpoint::Incomplete | Checkpoint::UnsyncedTopics => None,
        };
        if let Some(offset) = offset {
            offsets.push((partition.name(), offset));
        }
    }
    directory.log_dir.write_checkpoint(which, offsets.iter().map(|(name, offset)| (name, *offset)))
}

/// Adds the log start of a partition that is about to move into a directory. The next start removes it if it has not.
pub fn add_log_start(directory: &Directory, name: TopicPartition, offset: i64) -> Result<(), LogFault> {
    let added = add(directory, Checkpoint::LogStart, name, offset);
    directory.has_old_names.store(true, Ordering::Release);
    added
}

/// Adds the offset of a partition that is not in the table yet.
pub fn add(
    directory: &Directory,
    which: Checkpoint,
    name: TopicPartition,
    offset: i64,
) -> Result<(), LogFault> {
    set(directory, &directory.write_checkpoints_alone(), which, name, offset)
}

/// Sets the offset of one partition, and locks no partition. The guard is from [`Directory::write_checkpoints_alone`].
pub fn set(
    directory: &Directory,
    _alone: &MutexGuard<'_, ()>,
    which: Checkpoint,
    name: TopicPartition,
    offset: i64,
) -> Result<(), LogFault> {
    let mut offsets = match directory.log_dir.read_checkpoint(which) {
        // The start has done without these recovery points too.
        Err(LogFault::Malformed { .. }) if which == Checkpoint::RecoveryPoint => Default::default(),
        read => read?,
    };
    offsets.insert(name, offset);
    directory.log_dir.write_checkpoint(which, offsets.iter().map(|(name, at)| (name, *at)))
}

/// Writes all checkpoints of a directory again, so that they name only the partitions that are in it now.
pub fn rewrite(directory: &Arc<Directory>, partitions: &[Arc<Partition>]) -> Result<(), LogFault> {
    let written = CHECKPOINTS.into_iter().try_for_each(|which| write(directory, which, partitions));
    let written = written.and_then(|()| correct_cleaner(directory, partitions));
    directory.has_old_names.store(written.is_err(), Ordering::Release);
    written
}

/// Removes entries of the cleaner's checkpoint that are not true: of partitions that are no longer in the directory, and
/// those beyond the end of a log that has lost records. Once the log has grown past such an offset, the records before it
/// would count as clean, and deleted keys could come back.
pub fn correct_cleaner(directory: &Arc<Directory>, partitions: &[Arc<Partition>]) -> Result<(), LogFault> {
    let _alone = directory.write_checkpoints_alone();
    let log_dir = &directory.log_dir;
    let mut cleaned = match log_dir.read_checkpoint(Checkpoint::Cleaner) {
        // The cleaner replaces it after the next round.
        Err(LogFault::Malformed { .. }) => return Ok(()),
        read => read?,
    };
    if cleaned.is_empty() {
        return Ok(());
    }
    let here = in_directory(partitions, directory);
    let end = |partition: &Partition| partition.lock().log.ends().written.offset;
    let ends: HashMap<_, _> = here.map(|partition| (partition.name(), end(partition))).collect();
    let before = cleaned.len();
    cleaned.retain(|name, offset| ends.get(name).is_some_and(|end| *offset <= *end));
    match cleaned.len() == before {
        true => Ok(()),
        false => log_dir.write_checkpoint(Checkpoint::Cleaner, cleaned.iter().map(|(name, at)| (name, *at))),
    }
}

/// Names of the partitions that are in a directory now.
pub fn names_in(directory: &Arc<Directory>, partitions: &[Arc<Partition>]) -> HashSet<TopicPartition> {
    let here = in_directory(partitions, directory);
    here.map(|partition| partition.name()).collect()
}

/// Closes all logs of a directory together: nothing is appended any more, and the writer has nothing left to do.
pub fn close_logs(
    directory: &Arc<Directory>,
    partitions: &[Arc<Partition>],
    threads: OnThreads<'_>,
) -> Result<(), LogFault> {
    let here = in_directory(partitions, directory);
    let mut states: Vec<_> = here.map(|partition| partition.lock()).collect();
    directory.log_dir.close_logs(states.iter_mut().map(|state| &mut state.log), threads)
}

/// Writes all checkpoints of a directory, the marker of a clean stop, and the summaries of many logs. All its logs must
/// be closed.
pub fn leave_clean(
    directory: &Arc<Directory>,
    partitions: &[Arc<Partition>],
    broker_epoch: i64,
    threads: OnThreads<'_>,
) -> Result<(), LogFault> {
    for which in CHECKPOINTS {
        write(directory, which, partitions)?;
    }
    directory.log_dir.write_clean_shutdown(broker_epoch)?;
    let states: Vec<_> = in_directory(partitions, directory).map(|partition| partition.lock()).collect();
    if states.len() >= SUMMARIZED_LOGS {
        // The stop is clean also without the summaries: then the next start takes longer.
        let _ =
            directory.log_dir.write_summaries(broker_epoch, states.iter().map(|state| &state.log), threads);
    }
    Ok(())
}
