//! The log directories of brokers, and moves between them (Kafka: `KafkaAdminClient.describeLogDirs`,
//! `describeReplicaLogDirs`, `alterReplicaLogDirs`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_wire::alter_replica_log_dirs::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use klamm_wire::describe_log_dirs::DescribableLogDirTopic;
use klamm_wire::{AlterReplicaLogDirsRequest, DescribeLogDirsRequest, DescribeLogDirsResponse};

use crate::{ClientFault, Cluster, Connection};

/// A log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogDirDescription {
    pub path: String,
    /// [`ErrorCode::None`] for one that works.
    pub error: ErrorCode,
    pub replicas: Vec<(TopicPartition, ReplicaInfo)>,
    /// -1 when the broker is too old to say.
    pub total_bytes: i64,
    pub usable_bytes: i64,
    pub is_cordoned: bool,
}

/// A partition's log in a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicaInfo {
    /// Bytes of all segments.
    pub size: i64,
    /// How many records it is behind.
    pub offset_lag: i64,
    /// Whether the replica is still being copied from another directory.
    pub is_future: bool,
}

/// The request for a broker's directories with the replicas of these partitions.
#[doc(hidden)]
pub fn replicas_request<'a>(
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> DescribeLogDirsRequest {
    let mut topics = BTreeMap::<&str, Vec<i32>>::new();
    for id in partitions {
        topics.entry(&id.topic).or_default().push(id.partition);
    }
    let topic = |(name, partitions): (&str, _)| DescribableLogDirTopic { topic: name.to_owned(), partitions };
    DescribeLogDirsRequest { topics: Some(topics.into_iter().map(topic).collect()), ..Default::default() }
}

/// Sends the request once.
///
/// # Errors
/// [`ClientFault`], also if the broker refuses the request.
#[doc(hidden)]
pub async fn call_log_dirs(
    broker: &Connection,
    request: &DescribeLogDirsRequest,
) -> Result<DescribeLogDirsResponse, ClientFault> {
    checked(broker.call(request).await?)
}

fn checked(response: DescribeLogDirsResponse) -> Result<DescribeLogDirsResponse, ClientFault> {
    ClientFault::check(response.error_code, None)?;
    // Before version 3, a refusal is an empty list.
    if response.results.is_empty() {
        return Err(ClientFault::refused(ErrorCode::ClusterAuthorizationFailed));
    }
    Ok(response)
}

/// The directories of one broker, with all that is in them.
///
/// # Errors
/// [`ClientFault`]; a broker without any is one that refuses.
pub async fn describe_log_dirs(
    cluster: &Cluster,
    node_id: i32,
) -> Result<Vec<LogDirDescription>, ClientFault> {
    let request = DescribeLogDirsRequest { topics: None, ..Default::default() };
    let response = checked(cluster.send_to_node(node_id, &request).await?)?;
    let directories = response.results.into_iter().map(|directory| {
        let topics = directory.topics.into_iter();
        let replicas = topics.flat_map(|topic| {
            let name = topic.name;
            topic.partitions.into_iter().map(move |partition| {
                let place = TopicPartition::new(name.as_str(), partition.partition_index);
                let info = ReplicaInfo {
                    size: partition.partition_size,
                    offset_lag: partition.offset_lag,
                    is_future: partition.is_future_key,
                };
                (place, info)
            })
        });
        LogDirDescription {
            replicas: replicas.collect(),
            path: directory.log_dir,
            error: ErrorCode::from_code(directory.error_code),
            total_bytes: directory.total_bytes,
            usable_bytes: directory.usable_bytes,
            is_cordoned: directory.is_cordoned,
        }
    });
    Ok(directories.collect())
}

/// Where a replica is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplicaDirectories {
    pub current: Option<String>,
    /// The directory that it moves to.
    pub future: Option<String>,
}

/// Finds the directories of replicas, which are partitions with their brokers.
///
/// # Errors
/// [`ClientFault`]
pub async fn describe_replicas(
    cluster: &Cluster,
    replicas: &BTreeSet<(i32, TopicPartition)>,
) -> Result<BTreeMap<(i32, TopicPartition), ReplicaDirectories>, ClientFault> {
    let mut found: BTreeMap<_, _> =
        replicas.iter().map(|replica| (replica.clone(), ReplicaDirectories::default())).collect();
    let brokers: BTreeSet<i32> = replicas.iter().map(|(broker, _)| *broker).collect();
    for broker in brokers {
        for directory in describe_log_dirs(cluster, broker).await? {
            for (partition, info) in directory.replicas {
                let Some(replica) = found.get_mut(&(broker, partition)) else { continue };
                let place = if info.is_future { &mut replica.future } else { &mut replica.current };
                *place = Some(directory.path.clone());
            }
        }
    }
    Ok(found)
}

/// Moves replicas to other directories of their brokers. Returns the result of each replica.
///
/// # Errors
/// [`ClientFault`] for the whole request to a broker.
pub async fn alter_replica_directories(
    cluster: &Cluster,
    targets: &BTreeMap<(i32, TopicPartition), String>,
) -> Result<BTreeMap<(i32, TopicPartition), Result<(), ClientFault>>, ClientFault> {
    let mut results = BTreeMap::new();
    let brokers: BTreeSet<i32> = targets.keys().map(|(broker, _)| *broker).collect();
    for broker in brokers {
        let mut directories: BTreeMap<&str, BTreeMap<&str, Vec<i32>>> = BTreeMap::new();
        for ((_, partition), path) in targets.iter().filter(|((id, _), _)| *id == broker) {
            let topics = directories.entry(path).or_default();
            topics.entry(&partition.topic).or_default().push(partition.partition);
        }
        let topic = |(name, partitions): (&str, Vec<i32>)| AlterReplicaLogDirTopic {
            name: name.to_owned(),
            partitions,
        };
        let directory = |(path, topics): (&str, BTreeMap<&str, Vec<i32>>)| AlterReplicaLogDir {
            path: path.to_owned(),
            topics: topics.into_iter().map(topic).collect(),
        };
        let dirs = directories.into_iter().map(directory).collect();
        let request = AlterReplicaLogDirsRequest { dirs, ..Default::default() };
        for topic in cluster.send_to_node(broker, &request).await?.results {
            for partition in topic.partitions {
                let place = TopicPartition::new(topic.topic_name.as_str(), partition.partition_index);
                results.insert((broker, place), ClientFault::check(partition.error_code, None));
            }
        }
    }
    Ok(results)
}
