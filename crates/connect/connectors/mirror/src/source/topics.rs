//! The requests that find topics in the source cluster, and give them copies with their settings and ACLs.
//!
//! A refusal that concerns one topic is returned with its name, so that it does not hold up the others.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::acls::{AclFilter, ResourceType as AclResource, create_acls, describe_acls};
use klamm_client_core::admin::configs::{Resource, ResourceType, alter_configs, describe_configs};
use klamm_client_core::admin::topics::{
    CreatePartitionsTopic, create_partitions, create_topics, describe_topics, list_topics,
};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, FailureKind, Settings, Warnings};

use super::readiness::{PartitionCounts, Refusals, loses_records};
use super::selection::{Selection, TopicConfig};
use crate::clients::{self, Side};
use crate::requests::{RESPONSE_PARTITIONS_MAX, failure, is_error, new_topic};
use crate::settings::source::REPLICATION_FACTOR;

const SETTINGS_REMEDY: &str = "let the target accept these settings; if the copy can do without one, append its name \
                               to the default of config.properties.exclude";

/// The settings of each topic, or why they cannot be read.
type Configs = BTreeMap<String, Result<Vec<TopicConfig>, String>>;

/// The result of one attempt to correct the settings of copies, by the names of their originals.
#[derive(Default)]
struct SyncOutcome {
    refusals: Refusals,
    /// The copies that lose records unless they are corrected.
    lossy: BTreeSet<String>,
}

/// The topics of both clusters.
pub struct Topics {
    source: Cluster,
    target: Cluster,
    selection: Selection,
    replication_factor: i64,
    pub syncs_configs: bool,
    /// The topics that are copied although their settings could not be compared or corrected.
    unsynced: Refusals,
    warnings: Warnings,
}

impl Topics {
    /// # Errors
    /// A setting is invalid.
    pub fn new(settings: &Settings, syncs_configs: bool, warnings: Warnings) -> Result<Topics, Failure> {
        Ok(Topics {
            source: clients::admin(settings, Side::Source, "replication-source-admin")?,
            target: clients::admin(settings, Side::Target, "replication-target-admin")?,
            selection: Selection::new(settings)?,
            replication_factor: settings.number(&REPLICATION_FACTOR),
            syncs_configs,
            unsynced: Refusals::new(),
            warnings,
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

    /// Creates the missing copies and partitions. Returns those that exist now and the refusals, both by the names
    /// of the originals.
    ///
    /// # Errors
    /// A cluster has not answered.
    pub async fn create_copies(
        &mut self,
        originals: &PartitionCounts,
    ) -> Result<(PartitionCounts, Refusals), Failure> {
        let existing = partition_counts(&self.target, &self.remote_topics(originals), Side::Target).await?;
        let mut copies = PartitionCounts::new();
        for topic in originals.keys() {
            if let Some(&count) = existing.get(&self.selection.policy.remote_topic(topic)) {
                copies.insert(topic.clone(), count);
            }
        }
        self.unsynced.retain(|topic, _| copies.contains_key(topic));
        let mut refusals = self.add_topics(originals, &mut copies).await?;
        if self.learns_from(&refusals) {
            refusals = self.add_topics(originals, &mut copies).await?;
        }
        refusals.extend(self.add_partitions(originals, &mut copies).await?);
        Ok((copies, refusals))
    }

    fn remote_topics(&self, originals: &PartitionCounts) -> Vec<String> {
        originals.keys().map(|topic| self.selection.policy.remote_topic(topic)).collect()
    }

    /// See [`Selection::learns_from`].
    fn learns_from(&mut self, refusals: &Refusals) -> bool {
        let has_learnt = refusals.values().any(|refusal| self.selection.learns_from(refusal));
        if has_learnt {
            self.warnings.set(
                "settings of Klamm",
                "the target cluster does not know the settings klamm.* of some originals, so copies get only the others",
            );
        }
        has_learnt
    }

    /// Creates the topics that `copies` lacks, and adds them to it.
    async fn add_topics(
        &self,
        originals: &PartitionCounts,
        copies: &mut PartitionCounts,
    ) -> Result<Refusals, Failure> {
        let missing = originals.keys().filter(|topic| !copies.contains_key(*topic)).cloned().collect();
        let mut refusals = Refusals::new();
        let mut topics = Vec::new();
        for (topic, original) in configs(&self.source, missing, Side::Source).await? {
            let Some(&count) = originals.get(&topic) else { continue };
            match original {
                Ok(original) => {
                    let changes = self.selection.config_changes(&original, &[])?;
                    let values =
                        changes.into_iter().filter_map(|change| Some((change.name, change.value?))).collect();
                    let name = self.selection.policy.remote_topic(&topic);
                    topics.push(new_topic(&name, count, self.replication_factor, values));
                }
                // The user manages the settings, so the connector needs no right to read them.
                Err(reason) if !self.syncs_configs => {
                    let name = self.selection.policy.remote_topic(&topic);
                    let warning = format!(
                        "{name} gets the target's defaults, so check its cleanup.policy and retention: {reason}"
                    );
                    self.warnings.set(&format!("settings of the copy {name}"), warning);
                    topics.push(new_topic(&name, count, self.replication_factor, Default::default()));
                }
                Err(reason) => {
                    refusals.insert(topic, reason);
                }
            }
        }
        if topics.is_empty() {
            return Ok(refusals);
        }
        let validate_only = false;
        let results = create_topics(&self.target, topics, validate_only).await;
        let results =
            results.map_err(|fault| failure("cannot create topics in the target cluster", &fault))?;
        for (topic, &count) in originals {
            let name = self.selection.policy.remote_topic(topic);
            match results.get(&name) {
                None => {}
                Some(Ok(_)) => {
                    tracing::info!("created the topic {name} in the target cluster");
                    copies.insert(topic.clone(), count);
                }
                Some(Err(fault)) => {
                    refusals.insert(topic.clone(), refusal(&format!("create the topic {name}"), fault));
                }
            }
        }
        Ok(refusals)
    }

    /// Creates the partitions that the topics in `copies` lack, and adds them to it.
    async fn add_partitions(
        &self,
        originals: &PartitionCounts,
        copies: &mut PartitionCounts,
    ) -> Result<Refusals, Failure> {
        let mut refusals = Refusals::new();
        let mut topics = Vec::new();
        for (topic, &count) in originals {
            if copies.get(topic).is_some_and(|copy_count| *copy_count < count) {
                let name = self.selection.policy.remote_topic(topic);
                topics.push(CreatePartitionsTopic { name, count, assignments: None });
            }
        }
        if topics.is_empty() {
            return Ok(refusals);
        }
        let validate_only = false;
        let results = create_partitions(&self.target, topics, validate_only).await;
        let results =
            results.map_err(|fault| failure("cannot add partitions in the target cluster", &fault))?;
        for (topic, &count) in originals {
            let name = self.selection.policy.remote_topic(topic);
            match results.get(&name) {
                None => {}
                Some(Ok(())) => {
                    tracing::info!("added partitions to the topic {name} in the target cluster");
                    copies.insert(topic.clone(), count);
                }
                Some(Err(fault)) => {
                    refusals.insert(topic.clone(), refusal(&format!("add partitions to {name}"), fault));
                }
            }
        }
        Ok(refusals)
    }

    /// Changes the settings of copies that differ from those of their originals. Returns the originals whose copies
    /// would still lose records, and warns of the others that may differ.
    ///
    /// # Errors
    /// A cluster has not answered.
    pub async fn sync_configs(&mut self, originals: &PartitionCounts) -> Result<Refusals, Failure> {
        let mut outcome = self.change_configs(originals).await?;
        if self.learns_from(&outcome.refusals) {
            outcome = self.change_configs(originals).await?;
        }
        let SyncOutcome { refusals, lossy } = outcome;
        let (held, unsynced): (Refusals, Refusals) =
            refusals.into_iter().partition(|(topic, _)| lossy.contains(topic));
        self.unsynced.retain(|topic, _| !originals.contains_key(topic));
        self.unsynced.extend(unsynced);
        self.warn_of_unsynced();
        Ok(held)
    }

    /// One warning stands for all topics, because a missing right usually concerns all of them.
    fn warn_of_unsynced(&self) {
        let key = "settings of copies";
        let Some(reason) = self.unsynced.values().next() else { return self.warnings.clear(key) };
        let count = self.unsynced.len();
        let warning = format!(
            "copying goes on, but {count} of the copies may have other settings than their originals: {reason}. If \
             you manage their settings yourself, set sync.topic.configs.enabled=false"
        );
        self.warnings.set(key, warning);
    }

    async fn change_configs(&self, originals: &PartitionCounts) -> Result<SyncOutcome, Failure> {
        let copies = configs(&self.target, self.remote_topics(originals), Side::Target).await?;
        let original_configs =
            configs(&self.source, originals.keys().cloned().collect(), Side::Source).await?;
        let mut outcome = SyncOutcome::default();
        let mut changes = BTreeMap::new();
        let mut changed = Vec::new();
        for (topic, original) in &original_configs {
            let name = self.selection.policy.remote_topic(topic);
            let Some(copy) = copies.get(&name) else { continue };
            match (original, copy) {
                (Ok(original), Ok(copy)) => {
                    let topic_changes = self.selection.config_changes(original, copy)?;
                    if topic_changes.iter().any(|change| loses_records(&change.name, original, copy)) {
                        outcome.lossy.insert(topic.clone());
                    }
                    if !topic_changes.is_empty() {
                        changes.insert(Resource { kind: ResourceType::Topic, name }, topic_changes);
                        changed.push(topic);
                    }
                }
                (Err(reason), _) | (_, Err(reason)) => {
                    outcome.refusals.insert(topic.clone(), reason.clone());
                }
            }
        }
        if changes.is_empty() {
            return Ok(outcome);
        }
        let validate_only = false;
        let results = alter_configs(&self.target, changes, validate_only).await;
        for topic in changed {
            let name = self.selection.policy.remote_topic(topic);
            let resource = Resource { kind: ResourceType::Topic, name: name.clone() };
            // A target that lacks this request refuses it as a whole.
            let fault = match &results {
                Ok(results) => results.get(&resource).and_then(|result| result.as_ref().err()),
                Err(fault) => Some(fault),
            };
            let Some(fault) = fault else {
                tracing::info!("changed the settings of the topic {name} in the target cluster");
                continue;
            };
            let failed = failure("cannot change settings in the target cluster", fault);
            // `failure` counts missing rights as transient, but those for one topic must not hold up the others.
            let is_outage =
                if results.is_ok() { fault.is_retriable() } else { failed.kind == FailureKind::Transient };
            if is_outage {
                return Err(failed);
            }
            outcome.refusals.insert(topic.clone(), refusal(&format!("change the settings of {name}"), fault));
        }
        Ok(outcome)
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

/// The cause and the remedy for a request about one copy.
fn refusal(request: &str, fault: &ClientFault) -> String {
    let remedy = match fault.error_code() {
        Some(ErrorCode::InvalidConfig | ErrorCode::PolicyViolation) => SETTINGS_REMEDY,
        Some(ErrorCode::InvalidReplicationFactor) => {
            "check replication.factor and the number of running brokers"
        }
        _ => "check the connector's rights, or do that yourself",
    };
    failure(format_args!("cannot {request} in the target cluster"), fault).remedy(remedy).message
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

/// Asks for the settings of topics. Leaves out the topics that do not exist.
async fn configs(cluster: &Cluster, names: Vec<String>, side: Side) -> Result<Configs, Failure> {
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
    let described = match described.map_err(failed) {
        // A cluster that lacks this request refuses it as a whole.
        Err(refused) if refused.kind != FailureKind::Transient => {
            return Ok(resources
                .iter()
                .map(|topic| (topic.name.clone(), Err(refused.message.clone())))
                .collect());
        }
        described => described?,
    };
    for (Resource { name, .. }, found) in described {
        match found {
            Ok(found) => {
                configs.insert(name, Ok(found));
            }
            Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) if fault.is_retriable() => return Err(failed(fault)),
            Err(fault) => {
                let what = format!("cannot read the settings of the topic {name} in the {side} cluster");
                configs.insert(name, Err(failure(what, &fault).remedy("allow DESCRIBE_CONFIGS").message));
            }
        }
    }
    Ok(configs)
}
