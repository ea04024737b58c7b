//! The fields of DescribeLogDirs and AlterReplicaLogDirs for `klamm stray`.
//!
//! The command decides which directories are safe to delete, because that depends on other brokers. The work waits for the
//! disk, so the threads for the reads of each log directory do it.

use std::path::Path;
use std::sync::Arc;

use klamm_base::rng::random_uuid;
use klamm_base::{ErrorCode, TopicIdPartition, TopicPartition};
use klamm_log::{DirKind, LogDir, LogFault, PartitionDir, StrayLog};
use klamm_metadata::{ApiError, MetadataImage};
use klamm_node_data::ReplicaManager;
use klamm_node_data::partitions::directory::strays::Chosen;
use klamm_node_data::partitions::{Directory, log_config};
use klamm_node_host::events::DiskEvent;
use klamm_node_quorum::raft_client::metadata_log::METADATA_TOPIC;
use klamm_wire::alter_replica_log_dirs::{DELETE_STRAY, RESTORE_STRAY, StrayChange, StrayOutcome};
use klamm_wire::describe_log_dirs::{StrayDirectory, StrayRecords};

/// The `-stray` directories of a log directory.
pub async fn list(
    replicas: &Arc<ReplicaManager>,
    directory: &Arc<Directory>,
    with_records: bool,
) -> Result<Vec<StrayDirectory>, LogFault> {
    let replicas = replicas.clone();
    let own = directory.clone();
    let work = move || {
        let mut strays = Vec::new();
        for name in own.log_dir.stray_names()? {
            let Some(dir) = own.log_dir.stray(&name)? else { continue };
            let mut stray = StrayDirectory {
                name,
                topic: dir.topic_partition.topic.to_string(),
                partition_index: dir.topic_partition.partition,
                topic_id: dir.topic_id.unwrap_or(klamm_base::Uuid::ZERO),
                ..StrayDirectory::default()
            };
            if let Err(fault) = examine(&replicas, &own.log_dir, &dir, with_records, &mut stray) {
                stray.problem = Some(fault.to_string());
            }
            strays.push(stray);
        }
        Ok(strays)
    };
    directory.reads.run_own(work).await
}

fn examine(
    replicas: &ReplicaManager,
    log_dir: &LogDir,
    dir: &PartitionDir,
    with_records: bool,
    stray: &mut StrayDirectory,
) -> Result<(), LogFault> {
    let files = log_dir.stray_files(dir)?;
    stray.size_bytes = i64::try_from(files.size_bytes).unwrap_or(i64::MAX);
    let image = replicas.common.image.get();
    let topic = dir.topic_id.and_then(|id| image.topics.by_id(id));
    let was_deleted = log_dir.stray_note(dir)?.is_topic_deleted || replicas.strays.is_deleted(dir.topic_id);
    stray.is_topic_deleted = was_deleted && topic.is_none();
    if !with_records {
        return Ok(());
    }
    let log = log_dir.stray_log(dir, &files)?;
    let is_expired = topic.is_some_and(|topic| is_expired(replicas, &image, &topic.name, &log));
    stray.records = StrayRecords { is_expired, ..records_of(&log) };
    let other_records = files.other_records.map(|name| format!("{name} may have more records"));
    stray.problem = log.damage.map(|fault| fault.to_string()).or(other_records);
    Ok(())
}

fn is_expired(replicas: &ReplicaManager, image: &MetadataImage, topic: &str, log: &StrayLog) -> bool {
    let config = replicas.common.topic_config(image, topic);
    let age_ms = replicas.common.now().wall_ms.saturating_sub(log.max_timestamp);
    let has_time_limit = config.cleanup_delete && config.retention_ms >= 0 && !config.is_retention_held;
    has_time_limit && log.max_timestamp >= 0 && age_ms > config.retention_ms
}

fn records_of(log: &StrayLog) -> StrayRecords {
    StrayRecords {
        start_offset: log.start_offset,
        end_offset: log.end_offset,
        last_batch_offset: log.last_batch.map_or(-1, |batch| batch.base_offset),
        last_leader_epoch: log.last_batch.map_or(-1, |batch| batch.leader_epoch),
        last_checksum: log.last_batch.and_then(|batch| batch.checksum).map_or(-1, i64::from),
        max_producer_id: log.max_producer_id,
        is_expired: false,
    }
}

/// Deletes or restores one directory.
pub async fn change(replicas: &Arc<ReplicaManager>, change: StrayChange) -> StrayOutcome {
    let directory = replicas.directories.iter().find(|it| it.path() == Path::new(&change.log_dir));
    let Some(directory) = directory else {
        return refused(ApiError::new(ErrorCode::LogDirNotFound, "the broker has no such log directory"));
    };
    if directory.is_offline() || directory.is_stalled() {
        return refused(ApiError::new(
            ErrorCode::KafkaStorageError,
            "its log directory is offline or stalled",
        ));
    }
    let replicas = replicas.clone();
    let own = directory.clone();
    match directory.reads.run_own(move || carry_out(&replicas, &own, &change)).await {
        Ok(end_offset) => StrayOutcome { is_done: true, end_offset, ..StrayOutcome::default() },
        Err(error) => refused(error),
    }
}

pub fn refused(error: ApiError) -> StrayOutcome {
    StrayOutcome { error_code: error.error.code(), error_message: error.message, ..StrayOutcome::default() }
}

/// Returns the end offset of a restored log.
fn carry_out(
    replicas: &ReplicaManager,
    directory: &Arc<Directory>,
    change: &StrayChange,
) -> Result<i64, ApiError> {
    let _alone = replicas.strays.begin_change(directory, &change.name);
    let Some(dir) = directory.log_dir.stray(&change.name).map_err(storage_error)? else {
        return Err(ApiError::new(ErrorCode::ResourceNotFound, "there is no such -stray directory"));
    };
    match change.action {
        DELETE_STRAY => delete(replicas, directory, &dir).map(|()| 0).map_err(storage_error),
        RESTORE_STRAY if &*dir.topic_partition.topic == METADATA_TOPIC => {
            Err(ApiError::new(ErrorCode::InvalidRequest, "an old metadata log cannot become a partition"))
        }
        RESTORE_STRAY if !change.topic_id.is_reserved() => {
            let partition = dir.topic_partition.partition;
            restore(replicas, directory, &dir, TopicIdPartition { topic_id: change.topic_id, partition })
        }
        _ => Err(ApiError::new(ErrorCode::InvalidRequest, "the action or the topic id is invalid")),
    }
}

/// The rename comes first, so that a crash leaves no part of a log that could be restored. The next start removes the rest.
fn delete(replicas: &ReplicaManager, directory: &Directory, dir: &PartitionDir) -> Result<(), LogFault> {
    let unique = random_uuid(&mut replicas.common.host.rng.clone());
    let deleted = directory.log_dir.mark_dir(dir, DirKind::Delete, unique)?;
    replicas.common.log(DiskEvent::StrayDeleted { path: directory.path().join(&dir.name) });
    directory.log_dir.remove_deleted(&deleted, usize::MAX).map(drop)
}

/// Recovers the log here, where it delays no metadata. The partition takes it when the image is applied.
fn restore(
    replicas: &ReplicaManager,
    directory: &Arc<Directory>,
    dir: &PartitionDir,
    target: TopicIdPartition,
) -> Result<i64, ApiError> {
    let log_dir = &directory.log_dir;
    let log = log_dir.stray_files(dir).and_then(|files| log_dir.stray_log(dir, &files));
    let records = records_of(&log.map_err(storage_error)?);
    if let Some(obstacle) = obstacle(replicas, target, &records) {
        return Err(ApiError::new(ErrorCode::InvalidReplicaAssignment, obstacle));
    }
    let topic = replicas.common.image.get().topics.name(target.topic_id).cloned();
    if let Some(topic) = topic {
        log_dir.check_name(&TopicPartition::new(topic, target.partition)).map_err(storage_error)?;
    }
    let settings = replicas.common.settings();
    let config = log_config(&settings.topic_defaults, &settings);
    let note = log_dir.recover_stray(dir, config, replicas.common.now().wall_ms).map_err(storage_error)?;
    let chosen = Chosen {
        directory: directory.clone(),
        name: dir.name.clone(),
        note,
        last_leader_epoch: records.last_leader_epoch,
    };
    replicas.strays.choose(target, chosen);
    if replicas.common.image.get().topics.partition(target.topic_id, target.partition).is_some() {
        replicas.strays.ask_for_work();
    }
    Ok(note.recovery_point)
}

/// Why a partition that exists cannot take these records. A new topic is created to fit them.
fn obstacle(
    replicas: &ReplicaManager,
    target: TopicIdPartition,
    records: &StrayRecords,
) -> Option<&'static str> {
    let image = replicas.common.image.get();
    let registration = image.topics.partition(target.topic_id, target.partition)?;
    let partition = replicas.partitions.by_id(target.topic_id, target.partition);
    if registration.replicas != [replicas.common.node_id] {
        Some("the partition has replicas on other brokers")
    } else if partition.is_some_and(|partition| partition.log_ends().assigned.offset > 0) {
        Some("the partition has records of its own")
    } else if registration.leader_epoch < records.last_leader_epoch {
        Some("its records have a higher leader epoch than the partition")
    } else if records.max_producer_id >= image.producer_ids.next_producer_id() {
        Some("its records have producer ids that the controller would assign again")
    } else {
        None
    }
}

fn storage_error(fault: LogFault) -> ApiError {
    ApiError::new(ErrorCode::KafkaStorageError, fault.to_string())
}
