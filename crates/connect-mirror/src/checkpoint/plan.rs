//! Finds the groups of the source cluster that read copied topics, and divides them into tasks.

use klamm_client_core::admin::group_state::GroupType;
use klamm_client_core::admin::groups::{GroupFilter, GroupListing, committed_offsets, list_groups};
use klamm_client_core::group::Committed;
use klamm_client_core::{Cluster, ErrorCode, sorting};
use klamm_connect_api::{Failure, Settings, Tasks, TopicPartition};

use crate::clients::{self, Side};
use crate::filter::Filter;
use crate::planning::{Periodic, divide, wait_for_any};
use crate::policy::Policy;
use crate::requests::{create_internal_topic, failure, is_error};
use crate::settings::checkpoint::{
    ASSIGNED_GROUPS, CHECKPOINTS_INTERVAL, EMITS_CHECKPOINTS, EXCLUDED_GROUPS, GROUPS, REFRESH_INTERVAL,
    REFRESHES_GROUPS, REPLICATION_FACTOR,
};
use crate::settings::{ENABLED, EXCLUDED_TOPICS, TOPICS};

/// The groups of the source cluster.
pub struct SourceGroups {
    cluster: Cluster,
    groups: Filter,
    topics: Filter,
}

impl SourceGroups {
    /// # Errors
    /// A setting is invalid.
    pub fn new(settings: &Settings) -> Result<SourceGroups, Failure> {
        Ok(SourceGroups {
            cluster: clients::admin(settings, Side::Source, "checkpoint-source-admin")?,
            groups: Filter::new(settings, &GROUPS, &EXCLUDED_GROUPS)?,
            topics: Filter::new(settings, &TOPICS, &EXCLUDED_TOPICS)?,
        })
    }

    /// The offsets of a group in the selected topics. A group that the connector may not see has none.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub async fn offsets(&self, group: &str) -> Result<Vec<(TopicPartition, Committed)>, Failure> {
        let what = || format!("cannot read the offsets of the group {group} in the source cluster");
        let all = match committed_offsets(&self.cluster, group).await {
            Ok(all) => all,
            Err(fault) if is_error(&fault, ErrorCode::GroupIdNotFound) => return Ok(Vec::new()),
            Err(fault) if is_error(&fault, ErrorCode::GroupAuthorizationFailed) => {
                tracing::warn!("{}: {fault}. Allow describing it, or add it to groups.exclude", what());
                return Ok(Vec::new());
            }
            Err(fault) => return Err(failure(what(), &fault)),
        };
        let mut selected = Vec::new();
        for (partition, committed) in all {
            if self.topics.selects(&partition.topic)? {
                selected.push((partition, committed));
            }
        }
        Ok(selected)
    }

    /// The sorted names of the selected groups that have offsets.
    async fn find(&self) -> Result<Vec<String>, Failure> {
        let failed = |fault| failure("cannot list the groups of the source cluster", &fault);
        let mut names = Vec::new();
        for (_, listed) in list_groups(&self.cluster, &GroupFilter::default()).await.map_err(failed)? {
            for group in listed.map_err(failed)?.into_iter().filter(has_consumers) {
                let name = group.group_id;
                if self.groups.selects(&name)?
                    && !self.offsets(&name).await?.is_empty()
                    && fits_into_list(&name)
                {
                    names.push(name);
                }
            }
        }
        sorting::sort(&mut names);
        names.dedup();
        Ok(names)
    }
}

/// Whether the connector has tasks.
pub fn is_enabled(settings: &Settings) -> bool {
    settings.flag(&ENABLED)
        && settings.flag(&EMITS_CHECKPOINTS)
        && settings.number(&CHECKPOINTS_INTERVAL) >= 0
}

/// # Errors
/// A setting is invalid, or a cluster has not answered at the start.
pub async fn plan(settings: &Settings, tasks: &Tasks) -> Result<(), Failure> {
    if !is_enabled(settings) {
        tasks.set(Vec::new());
        return Ok(());
    }
    let target = clients::admin(settings, Side::Target, "checkpoint-target-admin")?;
    create_internal_topic(&target, &Policy::new(settings).checkpoints_topic(), settings, &REPLICATION_FACTOR)
        .await?;
    drop(target);
    let (source, mut refresh) =
        (SourceGroups::new(settings)?, Periodic::new(settings, &REFRESHES_GROUPS, &REFRESH_INTERVAL));
    refresh.take();
    let mut assigned = source.find().await?;
    tasks.set(divide(&assigned, tasks.max(), &ASSIGNED_GROUPS));
    while wait_for_any(&[&refresh]).await {
        refresh.take();
        match source.find().await {
            Ok(groups) if groups == assigned => {}
            Ok(groups) => {
                tasks.set(divide(&groups, tasks.max(), &ASSIGNED_GROUPS));
                assigned = groups;
            }
            Err(failure) => tracing::warn!("{failure}; the connector will try again"),
        }
    }
    Ok(())
}

fn has_consumers(group: &GroupListing) -> bool {
    matches!(group.kind, None | Some(GroupType::Classic | GroupType::Consumer))
        && matches!(group.protocol_type.as_str(), "" | "consumer")
}

/// The list of a task is split at commas and trimmed, and the worker would replace a placeholder in it by a secret.
fn fits_into_list(group: &str) -> bool {
    let fits = !group.is_empty()
        && klamm_java::java_trim(group) == group
        && !group.contains(',')
        && !group.contains("${");
    if !fits {
        tracing::warn!(
            "the group {group:?} gets no checkpoints, because a task's configuration cannot hold its name; add it to \
             groups.exclude"
        );
    }
    fits
}
