//! The requests that find topics in the source cluster, and give them copies with their settings and ACLs.
//!
//! A refusal that concerns one topic is logged, so that it does not hold up the others.

use std::collections::BTreeMap;

use klamm_client_core::admin::acls::{AclFilter, ResourceType as AclResource, create_acls, describe_acls};
use klamm_client_core::admin::configs::{Resource, ResourceType, alter_configs, describe_configs};
use klamm_client_core::admin::topics::{
    CreatePartitionsTopic, create_partitions, create_topics, describe_topics, list_topics,
};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Settings};

use super::selection::{Selection, TopicConfig};
use crate::clients::{self, Side};
use crate::requests::{RESPONSE_PARTITIONS_MAX, failure, is_error, new_topic};
use crate::settings::source::REPLICATION_FACTOR;

/// The number of partitions of each topic.
pub type PartitionCounts = BTreeMap<String, i32>;

/// The topics of both clusters.
pub struct Topics {
    source: Cluster,
    target: Cluster,
    selection: Selection,
    replication_factor: i64,
}

impl Topics {
    /// # Errors
    /// A setting is invalid.
    pub fn new(settings: &Settings) -> Result<Topics, Failure> {
        Ok(Topics {
            source: clients::admin(settings, Side::Source, "replication-source-admin")?,
            target: clients::admin(settings, Side::Target, "replication-target-admin")?,
            selection: Selection::new(settings)?,
            replication_factor: settings.number(&REPLICATION_FACTOR),
        })
    }

    /// The topics of the source cluster that are copied.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub async fn originals(&self) -> Result<PartitionCounts, Failure> {
        let listed = list_topics(&self.source).await;
        let topics =
            listed.map_err(|fault| failure("cannot list the topics of the source cluster", &fault))?;
        let mut names = Vec::new();
        for topic in topics {
            if !topic.is_internal && self.selection.copies(&topic.name)? {
                names.push(topic.name);
            }
        }
        partition_counts(&self.source, &names, Side::Source).await
    }

    /// Creates the missing copies and partitions. Returns whether the target cluster has all of them now.
    ///
    /// # Errors
    /// A cluster has not answered.
    pub async fn create_copies(&self, originals: &PartitionCounts) -> Result<bool, Failure> {
        let copies = partition_counts(&self.target, &self.remote_topics(originals), Side::Target).await?;
        let mut missing = PartitionCounts::new();
        let mut smaller = Vec::new();
        for (topic, &count) in originals {
            let name = self.selection.policy.remote_topic(topic);
            match copies.get(&name) {
                None => {
                    missing.insert(topic.clone(), count);
                }
                Some(&copy_count) if copy_count < count => {
                    smaller.push(CreatePartitionsTopic { name, count, assignments: None })
                }
                Some(_) => {}
            }
        }
        let has_topics = missing.is_empty() || self.add_topics(&missing).await?;
        let has_partitions = smaller.is_empty() || self.add_partitions(smaller).await?;
        Ok(has_topics && has_partitions)
    }

    fn remote_topics(&self, originals: &PartitionCounts) -> Vec<String> {
        originals.keys().map(|topic| self.selection.policy.remote_topic(topic)).collect()
    }

    /// Creates the copies of these originals. Returns whether all are created.
    async fn add_topics(&self, missing: &PartitionCounts) -> Result<bool, Failure> {
        let original_configs = configs(&self.source, missing.keys().cloned().collect(), Side::Source).await?;
        let mut topics = Vec::new();
        for (topic, original) in original_configs {
            let changes = self.selection.config_changes(&original, &[])?;
            let values =
                changes.into_iter().filter_map(|change| Some((change.name, change.value?))).collect();
            let name = self.selection.policy.remote_topic(&topic);
            if let Some(&count) = missing.get(&topic) {
                topics.push(new_topic(&name, count, self.replication_factor, values));
            }
        }
        // An original whose settings cannot be read gets no copy yet.
        let mut is_complete = topics.len() == missing.len();
        let validate_only = false;
        let results = create_topics(&self.target, topics, validate_only).await;
        let results =
            results.map_err(|fault| failure("cannot create topics in the target cluster", &fault))?;
        for (topic, result) in results {
            match result {
                Ok(_) => tracing::info!("created the topic {topic} in the target cluster"),
                Err(fault) => {
                    is_complete = false;
                    let what = format!("cannot create the topic {topic} in the target cluster");
                    let remedy =
                        "check replication.factor, config.properties.exclude and the connector's rights";
                    tracing::error!("{}", failure(what, &fault).remedy(remedy));
                }
            }
        }
        Ok(is_complete)
    }

    /// Returns whether all topics have got their partitions.
    async fn add_partitions(&self, topics: Vec<CreatePartitionsTopic>) -> Result<bool, Failure> {
        let validate_only = false;
        let results = create_partitions(&self.target, topics, validate_only).await;
        let results =
            results.map_err(|fault| failure("cannot add partitions in the target cluster", &fault))?;
        for (topic, result) in &results {
            match result {
                Ok(()) => tracing::info!("added partitions to the topic {topic} in the target cluster"),
                Err(fault) => {
                    tracing::error!("cannot add partitions to {topic} in the target cluster: {fault}")
                }
            }
        }
        Ok(results.values().all(Result::is_ok))
    }

    /// Changes the settings of copies that differ from those of their originals.
    ///
    /// # Errors
    /// A cluster has not answered.
    pub async fn sync_configs(&self, originals: &PartitionCounts) -> Result<(), Failure> {
        let copies = configs(&self.target, self.remote_topics(originals), Side::Target).await?;
        let original_configs =
            configs(&self.source, originals.keys().cloned().collect(), Side::Source).await?;
        let mut changes = BTreeMap::new();
        for (topic, original) in original_configs {
            let name = self.selection.policy.remote_topic(&topic);
            let Some(copy) = copies.get(&name) else { continue };
            let topic_changes = self.selection.config_changes(&original, copy)?;
            if !topic_changes.is_empty() {
                changes.insert(Resource { kind: ResourceType::Topic, name }, topic_changes);
            }
        }
        if changes.is_empty() {
            return Ok(());
        }
        let validate_only = false;
        let results = alter_configs(&self.target, changes, validate_only).await;
        let results =
            results.map_err(|fault| failure("cannot change settings in the target cluster", &fault))?;
        for (Resource { name, .. }, result) in results {
            match result {
                Ok(()) => tracing::info!("changed the settings of the topic {name} in the target cluster"),
                Err(fault) => {
                    tracing::warn!("cannot change the settings of {name} in the target cluster: {fault}")
                }
            }
        }
        Ok(())
    }

    /// Adds the ACLs of the originals to their copies. A source cluster without an authorizer has none.
    ///
    /// # Errors
    /// A cluster has not answered, or has refused an ACL.
    pub async fn sync_acls(&self) -> Result<(), Failure> {
        let filter = AclFilter { resource_type: Some(AclResource::Topic), ..AclFilter::default() };
        let originals = match describe_acls(&self.source, &filter).await {
            Err(fault) if is_error(&fault, ErrorCode::SecurityDisabled) => return Ok(()),
            found => found.map_err(|fault| failure("cannot read the ACLs of the source cluster", &fault))?,
        };
        let mut acls = Vec::new();
        for acl in originals {
            if let Some(remote) = self.selection.remote_acl(acl)? {
                acls.push(remote);
            }
        }
        if acls.is_empty() {
            return Ok(());
        }
        let failed = |fault: ClientFault| failure("cannot create ACLs in the target cluster", &fault);
        let results = create_acls(&self.target, &acls).await.map_err(failed)?;
        for result in results {
            result.map_err(failed)?;
        }
        Ok(())
    }
}

/// Asks for the numbers of partitions. Leaves out the topics that do not exist, or that the client may not
/// see.
async fn partition_counts(
    cluster: &Cluster,
    names: &[String],
    side: Side,
) -> Result<PartitionCounts, Failure> {
    let mut counts = PartitionCounts::new();
    let side = side.name();
    if names.is_empty() {
        return Ok(counts);
    }
    let described = describe_topics(cluster, names, RESPONSE_PARTITIONS_MAX).await;
    let failed = |fault| failure(format_args!("cannot describe the topics of the {side} cluster"), &fault);
    for (name, topic) in described.map_err(failed)? {
        match topic {
            Ok(topic) => {
                counts.insert(name, topic.partitions.len() as i32);
            }
            Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) if fault.is_retriable() => return Err(failed(fault)),
            Err(fault) => tracing::warn!("cannot describe the topic {name} in the {side} cluster: {fault}"),
        }
    }
    Ok(counts)
}

/// Asks for the settings of topics. Leaves out the topics whose settings cannot be read.
async fn configs(
    cluster: &Cluster,
    names: Vec<String>,
    side: Side,
) -> Result<BTreeMap<String, Vec<TopicConfig>>, Failure> {
    let mut configs = BTreeMap::new();
    let side = side.name();
    if names.is_empty() {
        return Ok(configs);
    }
    let resources: Vec<_> =
        names.into_iter().map(|name| Resource { kind: ResourceType::Topic, name }).collect();
    let described = describe_configs(cluster, &resources).await;
    let failed =
        |fault| failure(format_args!("cannot read settings of topics in the {side} cluster"), &fault);
    for (Resource { name, .. }, found) in described.map_err(failed)? {
        match found {
            Ok(found) => {
                configs.insert(name, found);
            }
            Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) => {
                tracing::warn!("cannot read the settings of the topic {name} in the {side} cluster: {fault}")
            }
        }
    }
    Ok(configs)
}
