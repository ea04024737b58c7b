//! What one broker stores and supports.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use klamm_client_core::Cluster;
use klamm_client_core::admin::features::{Features, describe_features};
use klamm_client_core::admin::log_dirs::LogDirDescription;
use schemars::JsonSchema;
use serde::Serialize;

use super::backup::BrokerBackup;
use super::directories::{self, Directory};
use super::nodes;
use crate::Result;
use crate::brokers::ask::{self, Missing, TIME_LIMIT};

/// Maximum number of topics that are listed for a directory.
const LARGEST_MAX: usize = 10;

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct BrokerDetails {
    pub id: i32,
    pub directories: Vec<DirectoryContents>,
    pub features: Vec<Feature>,
    /// Null if the broker saves nothing for `klamm restore`.
    pub backup: Option<BrokerBackup>,
    pub missing: Vec<Missing>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct DirectoryContents {
    #[serde(flatten)]
    pub directory: Directory,
    /// The ten largest topics, the largest first.
    pub largest_topics: Vec<TopicShare>,
}

/// The replicas of a topic in one directory.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TopicShare {
    pub name: String,
    pub replicas: usize,
    pub size_bytes: u64,
}

/// A feature of the protocol or of the metadata, such as `metadata.version`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct Feature {
    pub name: String,
    /// The level that the cluster uses; 0 if the feature is turned off.
    pub level: i16,
    /// The lowest level that the broker supports.
    pub min_level: i16,
    /// The highest level that the broker supports.
    pub max_level: i16,
}

/// # Errors
/// There is no such broker, or it is fenced.
pub async fn describe(cluster: &Cluster, id: i32) -> Result<BrokerDetails> {
    nodes::unfenced(&nodes::registered(cluster).await?.nodes, id)?;
    let backup = async {
        let broker = cluster.node(id).await?;
        BrokerBackup::ask(&broker).await
    };
    let (directories, features, backup) = tokio::join!(
        ask::within(TIME_LIMIT, directories::describe(cluster, id)),
        ask::within(TIME_LIMIT, describe_features(cluster, Some(id))),
        ask::within(TIME_LIMIT, backup)
    );
    let mut missing = Vec::new();
    let directories = ask::optional(directories, "log directories", &mut missing).unwrap_or_default();
    // Both use the same request, so a fault that they share is reported once.
    let backup = match missing.is_empty() {
        true => ask::optional(backup, "the state of the backup", &mut missing).flatten(),
        false => backup.unwrap_or_default(),
    };
    let features = ask::optional(features, "features", &mut missing).map(listed).unwrap_or_default();
    let directories = directories.iter().map(|directory| contents(id, directory)).collect();
    Ok(BrokerDetails { id, directories, features, backup, missing })
}

fn contents(node_id: i32, described: &LogDirDescription) -> DirectoryContents {
    let mut topics = BTreeMap::<&str, (usize, u64)>::new();
    for (partition, replica) in &described.replicas {
        let (replicas, size) = topics.entry(&partition.topic).or_default();
        *replicas += 1;
        *size += replica.size.max(0) as u64;
    }
    let mut topics = Vec::from_iter(topics);
    topics.sort_by_key(|(_, (_, size))| Reverse(*size));
    let largest = topics.into_iter().take(LARGEST_MAX);
    let largest =
        largest.map(|(name, (replicas, size_bytes))| TopicShare { name: name.into(), replicas, size_bytes });
    DirectoryContents { directory: Directory::of(node_id, described), largest_topics: largest.collect() }
}

fn listed(Features { supported, finalized, .. }: Features) -> Vec<Feature> {
    let features = supported.into_iter().map(|(name, (min_level, max_level))| {
        let level = finalized.get(&name).copied().unwrap_or(0);
        Feature { name, level, min_level, max_level }
    });
    features.collect()
}
