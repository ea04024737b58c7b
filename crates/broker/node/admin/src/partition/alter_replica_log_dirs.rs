//! AlterReplicaLogDirs (key 34), versions 1-2: moves replicas to other log directories of this broker (KIP-113).
//!
//! | The replica | Response | Effect |
//! |---|---|---|
//! | exists | none | it moves |
//! | does not exist, its topic does | REPLICA_NOT_AVAILABLE | it will be created in this directory |
//! | is of an unknown topic | UNKNOWN_TOPIC_OR_PARTITION | the same |
//!
//! A field of Klamm deletes or restores a `-stray` directory.

use std::path::Path;
use std::sync::Arc;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_log::LogFault;
use klamm_metadata::topic_name;
use klamm_node_data::ReplicaManager;
use klamm_node_data::partitions::Directory;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Authorization, Cost, Listeners, Owner, Row};
use klamm_node_host::events::{DiskEvent, RequestEvent};
use klamm_wire::alter_replica_log_dirs::{AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult};
use klamm_wire::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, ApiKey};

/// `klamm_node` adds the handler, because a private field can give the request another meaning.
pub const ROW: Row<()> = Row {
    key: ApiKey::AlterReplicaLogDirs,
    versions: 1..=2,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::Cluster(Operation::Alter),
    cost: Cost::Request,
    handler: (),
};

/// Maximum length of the name of a directory.
const NAME_BYTES_MAX: usize = 255;

pub fn handle(
    replicas: &ReplicaManager,
    request: &AlterReplicaLogDirsRequest,
) -> AlterReplicaLogDirsResponse {
    answer(request, |path, topic, index| alter(replicas, path, topic, index))
}

pub fn refuse(request: &AlterReplicaLogDirsRequest, error: ErrorCode) -> AlterReplicaLogDirsResponse {
    answer(request, |_, _, _| Err(error))
}

fn answer(
    request: &AlterReplicaLogDirsRequest,
    alter: impl Fn(&str, &str, i32) -> Result<(), ErrorCode>,
) -> AlterReplicaLogDirsResponse {
    let mut results: Vec<AlterReplicaLogDirTopicResult> = Vec::new();
    for directory in &request.dirs {
        for topic in &directory.topics {
            let partitions = topic.partitions.iter().map(|index| AlterReplicaLogDirPartitionResult {
                partition_index: *index,
                error_code: alter(&directory.path, &topic.name, *index)
                    .err()
                    .unwrap_or(ErrorCode::None)
                    .code(),
            });
            match results.iter_mut().find(|result| result.topic_name == topic.name) {
                Some(result) => result.partitions.extend(partitions),
                None => {
                    let topic_name = topic.name.clone();
                    let partitions = partitions.collect();
                    results.push(AlterReplicaLogDirTopicResult { topic_name, partitions });
                }
            }
        }
    }
    AlterReplicaLogDirsResponse { results, ..AlterReplicaLogDirsResponse::default() }
}

fn alter(replicas: &ReplicaManager, path: &str, topic: &str, index: i32) -> Result<(), ErrorCode> {
    let path = Path::new(path);
    let settings = replicas.common.settings();
    // The name of the moving directory ends with a dot, 32 digits and `-future`.
    if format!("{topic}-{index}").len() + 40 > NAME_BYTES_MAX {
        return Err(ErrorCode::InvalidTopicException);
    }
    if !settings.log.dirs.iter().any(|dir| dir == path) {
        return Err(ErrorCode::LogDirNotFound);
    }
    let directory = replicas.directories.iter().find(|directory| directory.path() == path);
    let directory =
        directory.filter(|directory| !directory.is_offline()).ok_or(ErrorCode::KafkaStorageError)?;
    if settings.log.cordoned_dirs.iter().any(|dir| dir == path) {
        return Err(ErrorCode::InvalidReplicaAssignment);
    }
    if let Some(fault) = taken_name(replicas, directory, topic, index) {
        // The response has no field for a message.
        replicas.common.log(DiskEvent::NameTaken { fault });
        return Err(ErrorCode::InvalidTopicException);
    }
    if replicas.partitions.by_name(topic, index).is_none() {
        choose(replicas, directory, topic, index);
    }
    // Looked up again, because the replica may have been created before its directory was chosen.
    let Some(partition) = replicas.partitions.by_name(topic, index) else {
        let image = replicas.common.image.get();
        let is_known = image.topics.by_name(topic).is_some_and(|topic| topic.partition(index).is_some());
        return Err(if is_known {
            ErrorCode::ReplicaNotAvailable
        } else {
            ErrorCode::UnknownTopicOrPartition
        });
    };
    if partition.directory.is_offline() {
        return Err(ErrorCode::KafkaStorageError);
    }
    replicas.planned.created(partition.id, &partition.name());
    replicas.moves.want(&partition, directory);
    Ok(())
}

/// The fault that a move would end with, if `directory` ignores case and has this partition's name in another spelling.
/// The table answers that, because a request must not wait for the disk.
fn taken_name(
    replicas: &ReplicaManager,
    directory: &Arc<Directory>,
    topic: &str,
    index: i32,
) -> Option<LogFault> {
    if !directory.log_dir.ignores_case() {
        return None;
    }
    let holder = replicas.partitions.all().into_iter().find(|other| {
        let is_other_spelling = *other.topic != *topic && other.topic.eq_ignore_ascii_case(topic);
        is_other_spelling && other.id.partition == index && Arc::ptr_eq(&other.directory, directory)
    })?;
    let path = directory.path().join(format!("{topic}-{index}"));
    Some(LogFault::NameTaken { path: path.into(), holder: holder.name().to_string().into() })
}

/// Remembers the directory for a replica that does not exist yet.
fn choose(replicas: &ReplicaManager, directory: &Arc<Directory>, topic: &str, index: i32) {
    if topic_name::validate(topic).is_err() || index < 0 {
        return;
    }
    let max = replicas.common.settings().limits.partitions;
    if !replicas.planned.choose(TopicPartition::new(topic, index), directory.clone(), max) {
        let refused = format!("a log directory for {topic}-{index}");
        let settings = "klamm.max.partitions";
        replicas.common.log(RequestEvent::LimitReached { refused, settings });
    }
}
