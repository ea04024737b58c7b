//! The requests that find topics in the source cluster, and give them copies with their settings and ACLs.
//!
//! A refusal that concerns one topic is returned with its name, so that it does not hold up the others.

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::Uuid;
use klamm_client_core::admin::acls::{AclFilter, ResourceType as AclResource, create_acls, describe_acls};
use klamm_client_core::admin::topics::{
    CreatePartitionsTopic, TopicDescription, create_partitions, create_topics, describe_topics, list_topics,
};
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Settings, Warnings};

use super::described_configs::{configs, with_alternative};
use super::readiness::{PartitionCounts, Refusals};
use super::selection::Selection;
use crate::clients::{self, Side};
use crate::described::may_be_same;
use crate::requests::{RESPONSE_PARTITIONS_MAX, failure, is_error, new_topic};
use crate::settings::source::REPLICATION_FACTOR;

const SETTINGS_REMEDY: &str = "let the target accept these settings; if the copy can do without one, append its name \
                               to the value or default of config.properties.exclude. Without its cleanup.policy or \
                               retention, a copy may remove records that its original keeps";

/// The settings of a copy whose original's settings are not known. With them, it removes no record.
const KEEP_ALL: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

/// The copies after an attempt to create the missing ones. All names are those of originals.
#[derive(Default)]
pub struct Copies {
    pub counts: PartitionCounts,
    pub refusals: Refusals,
    /// The copies that this attempt has created.
    pub created: BTreeSet<String>,
    /// The copies that have another topic id than at the last attempt.
    pub replaced: BTreeSet<String>,
    ids: BTreeMap<String, Uuid>,
}

/// The topics of both clusters.
pub struct Topics {
    pub(super) source: Cluster,
    pub(super) target: Cluster,
    pub(super) selection: Selection,
    replication_factor: i64,
    pub syncs_configs: bool,
    /// The topic id of each copy, by the name of its original.
    copy_ids: BTreeMap<String, Uuid>,
    pub(super) warnings: Warnings,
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
            copy_ids: BTreeMap::new(),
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
        let described = describe(&self.source, &names, Side::Source).await?;
        Ok(described.into_iter().map(|(name, topic)| (name, topic.partitions.len() as i32)).collect())
    }

    /// Creates the missing copies and partitions.
    ///
    /// # Errors
    /// A cluster has not answered.
    pub async fn create_copies(&mut self, originals: &PartitionCounts) -> Result<Copies, Failure> {
        let names = Vec::from_iter(originals.keys().map(|topic| self.selection.policy.remote_topic(topic)));
        let existing = describe(&self.target, &names, Side::Target).await?;
        let mut copies = Copies::default();
        for (topic, name) in originals.keys().zip(&names) {
            let Some(copy) = existing.get(name) else { continue };
            if self.copy_ids.get(topic).is_some_and(|id| !may_be_same(*id, copy.id)) {
                copies.replaced.insert(topic.clone());
            }
            copies.ids.insert(topic.clone(), copy.id);
            copies.counts.insert(topic.clone(), copy.partitions.len() as i32);
        }
        copies.refusals = self.add_topics(originals, &mut copies).await?;
        if copies.refusals.values().any(|refusal| self.learns_from(refusal)) {
            copies.refusals = self.add_topics(originals, &mut copies).await?;
        }
        copies.refusals.extend(self.add_partitions(originals, &mut copies.counts).await?);
        self.copy_ids = std::mem::take(&mut copies.ids);
        Ok(copies)
    }

    /// See [`Selection::learns_from`].
    pub(super) fn learns_from(&mut self, refusal: &str) -> bool {
        let has_learnt = self.selection.learns_from(refusal);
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
        copies: &mut Copies,
    ) -> Result<Refusals, Failure> {
        let missing = originals.keys().filter(|topic| !copies.counts.contains_key(*topic)).cloned().collect();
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
                        "{name} keeps all records without a limit, until you give it the cleanup.policy and retention of \
                         its original: {reason}"
                    );
                    self.warnings.set(&format!("settings of the copy {name}"), warning);
                    let values = KEEP_ALL.map(|(name, value)| (name.to_owned(), value.to_owned()));
                    topics.push(new_topic(&name, count, self.replication_factor, values.into()));
                }
                Err(reason) => {
                    refusals.insert(topic, with_alternative(&reason));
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
                Some(Ok(created)) => {
                    tracing::info!("created the topic {name} in the target cluster");
                    copies.counts.insert(topic.clone(), count);
                    copies.ids.insert(topic.clone(), created.topic_id);
                    copies.created.insert(topic.clone());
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

/// Leaves out the topics that do not exist, or that the client may not see.
async fn describe(
    cluster: &Cluster,
    names: &[String],
    side: Side,
) -> Result<BTreeMap<String, TopicDescription>, Failure> {
    let mut topics = BTreeMap::new();
    let side = side.name();
    if names.is_empty() {
        return Ok(topics);
    }
    let described = describe_topics(cluster, names, RESPONSE_PARTITIONS_MAX).await;
    let failed = |fault| failure(format_args!("cannot describe the topics of the {side} cluster"), &fault);
    for (name, topic) in described.map_err(failed)? {
        match topic {
            Ok(topic) => {
                topics.insert(name, topic);
            }
            Err(fault) if is_error(&fault, ErrorCode::UnknownTopicOrPartition) => {}
            Err(fault) if fault.is_retriable() => return Err(failed(fault)),
            Err(fault) => tracing::warn!("cannot describe the topic {name} in the {side} cluster: {fault}"),
        }
    }
    Ok(topics)
}
