//! Finds the groups of the source cluster that read copied topics, and divides them into tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use klamm_client_core::admin::group_state::GroupType;
use klamm_client_core::admin::groups::{GroupFilter, GroupListing, committed_offsets, list_groups};
use klamm_client_core::group::Committed;
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::{ClientFault, Cluster, ErrorCode};
use klamm_connect_api::{Failure, Settings, Tasks, TopicPartition};
use tokio::time::{Instant, sleep};

use super::per_group::PerGroup;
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

/// Maximum time for which a search waits for the offsets of the next group.
const READ_TIME_MAX: Duration = Duration::from_secs(5);
/// Time until the next search after one that was incomplete.
const RETRY: Duration = Duration::from_secs(60);

/// All offsets of a group.
pub type GroupOffsets = Result<BTreeMap<TopicPartition, Committed>, ClientFault>;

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

    pub fn read(&self, group: &str) -> BoxFuture<'static, GroupOffsets> {
        let cluster = self.cluster.clone();
        let group = group.to_owned();
        Box::pin(async move { committed_offsets(&cluster, &group).await })
    }

    /// The offsets of a group in the selected topics. A group that the connector may not see has none.
    ///
    /// # Errors
    /// The cluster has not answered.
    pub fn select(
        &self,
        group: &str,
        read: GroupOffsets,
    ) -> Result<Vec<(TopicPartition, Committed)>, Failure> {
        let what = || format!("cannot read the offsets of the group {group} in the source cluster");
        let all = match read {
            Ok(all) => all,
            Err(fault) if is_error(&fault, ErrorCode::GroupIdNotFound) => return Ok(Vec::new()),
            Err(fault) if is_error(&fault, ErrorCode::GroupAuthorizationFailed) => {
                let remedy = "it cannot move to the target until describing it is allowed";
                tracing::warn!("{}", failure(what(), &fault).remedy(remedy));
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

    /// The selected groups, and whether all brokers have listed theirs.
    async fn list(&self) -> Result<(BTreeSet<String>, bool), Failure> {
        let failed = |fault| failure("cannot list the groups of the source cluster", &fault);
        // A broker that has left would be asked until the deadline.
        self.cluster.retry(|| self.cluster.refresh()).await.map_err(failed)?;
        let lists = list_groups(&self.cluster, &GroupFilter::default()).await.map_err(failed)?;
        let broker_count = lists.len();
        let mut listed: Vec<GroupListing> = Vec::new();
        let mut faults: Vec<ClientFault> = Vec::new();
        for (_, list) in lists {
            match list {
                Ok(groups) => listed.extend(groups),
                Err(fault) => faults.push(fault),
            }
        }
        let is_complete = faults.is_empty();
        let have_all_failed = faults.len() == broker_count;
        if let Some(first_fault) = faults.into_iter().next() {
            let failure = failed(first_fault);
            if have_all_failed {
                return Err(failure);
            }
            tracing::warn!("{}", failure.remedy("the connector will try again"));
        }
        let mut names = BTreeSet::default();
        for group in listed {
            if has_consumers(&group) && self.groups.selects(&group.group_id)? {
                names.insert(group.group_id);
            }
        }
        Ok((names, is_complete))
    }

    /// The sorted names of the selected groups that have offsets, or whose offsets cannot be read now; and
    /// whether all brokers have listed their groups. If some have not, the groups that are `assigned` to
    /// tasks are kept.
    async fn find(&self, assigned: &[String]) -> Result<(Vec<String>, bool), Failure> {
        let (mut names, is_complete) = self.list().await?;
        let mut reads = PerGroup::new();
        for name in names.iter() {
            reads.start(name, self.read(name));
        }
        while let Some((name, read)) = reads.next_before(Instant::now() + READ_TIME_MAX).await {
            if self.select(&name, read).is_ok_and(|offsets| offsets.is_empty()) {
                names.remove(&name);
            }
        }
        if !is_complete {
            names.extend(assigned.iter().cloned());
        }
        let names = names.into_iter().filter(|name| fits_into_list(name)).collect();
        Ok((names, is_complete))
    }
}

/// Whether the connector has tasks.
pub fn is_enabled(settings: &Settings) -> bool {
    settings.flag(&ENABLED)
        && settings.flag(&EMITS_CHECKPOINTS)
        && settings.number(&CHECKPOINTS_INTERVAL) >= 0
}

/// Gives the groups to tasks, and does so again whenever a search finds other groups.
///
/// # Errors
/// A setting is invalid, or a cluster has not answered at the start.
pub async fn plan(settings: &Settings, tasks: &Tasks) -> Result<(), Failure> {
    if !is_enabled(settings) {
        tasks.set(Vec::new());
        return Ok(());
    }
    let target = clients::admin(settings, Side::Target, "checkpoint-target-admin")?;
    let topic = Policy::new(settings).checkpoints_topic();
    create_internal_topic(&target, &topic, settings, &REPLICATION_FACTOR).await?;
    drop(target);
    let source = SourceGroups::new(settings)?;
    let mut refresh = Periodic::new(settings, &REFRESHES_GROUPS, &REFRESH_INTERVAL);
    // The first search counts as a refresh, so the next one is due after an interval.
    refresh.take_if_due();
    let (mut assigned, mut is_complete) = source.find(&[]).await?;
    tasks.set(divide(&assigned, tasks.max(), &ASSIGNED_GROUPS));
    while refresh.is_enabled() || !is_complete {
        let timers = [&refresh];
        tokio::select! {
            true = wait_for_any(&timers) => {}
            () = sleep(RETRY), if !is_complete => {}
        }
        refresh.take_if_due();
        let found = source.find(&assigned).await;
        match found {
            Ok((groups, has_all_brokers)) => {
                is_complete = has_all_brokers;
                if groups != assigned {
                    tasks.set(divide(&groups, tasks.max(), &ASSIGNED_GROUPS));
                    assigned = groups;
                }
            }
            Err(failure) => {
                is_complete = false;
                tracing::warn!("{failure}; the connector will try again");
            }
        }
    }
    Ok(())
}

fn has_consumers(group: &GroupListing) -> bool {
    matches!(group.kind, None | Some(GroupType::Classic | GroupType::Consumer))
        && matches!(group.protocol_type.as_str(), "" | "consumer")
}

/// Whether a task's configuration can hold the name, with a warning if not. Its list of groups is split at
/// commas and trimmed, and the worker would replace a placeholder in it by a secret.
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
