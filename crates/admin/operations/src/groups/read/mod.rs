//! Asks the cluster about groups.
//!
//! The number of requests grows with the brokers, and by three for every [`BATCH`] groups. A broker lists the groups
//! that it coordinates, so their coordinators are not looked up.
//!
//! - [`members`], [`offsets`], [`share`], [`streams`], [`topology()`]: requests to a coordinator; [`lag`]: the calculation

mod lag;
mod members;
mod offsets;
mod share;
mod streams;
mod topology;

use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{Cluster, CoordinatorType, TopicPartition};

use super::group::{Group, GroupKind};
use crate::brokers::ask::{self, Missing};
use crate::brokers::coordinators;
use crate::brokers::layout::Layout;
use crate::brokers::offsets::{ByPartition, OffsetRange, missing, ranges};
use crate::{Fault, FaultKind, Result, page};
use offsets::{ByGroup, Offsets};
pub use topology::topology;

/// Maximum number of groups in a request.
const BATCH: usize = 500;
/// Maximum time for the offsets of share groups, for which the coordinator asks other brokers.
const SHARE_TIME_LIMIT: std::time::Duration = std::time::Duration::from_secs(6);

/// All groups that the user may describe, sorted by id, and the reasons why others may be absent.
///
/// # Errors
/// No broker responds.
pub async fn all(cluster: &Cluster) -> Result<(Vec<Group>, Vec<Missing>)> {
    let (listed, mut absent) = list(cluster).await?;
    let read = listed.into_iter().map(|(broker, groups)| of_coordinator(cluster, broker, groups));
    let mut groups: Vec<_> = join_all(read.collect()).await.into_iter().flatten().collect();
    groups.sort_by(|a, b| page::natural(&a.0.id, &b.0.id));
    // A group that moves may be listed by both coordinators.
    groups.dedup_by(|a, b| a.0.id == b.0.id);
    let ranges = ranges_of(cluster, &groups).await?;
    absent.extend(missing(&ranges));
    Ok((groups.into_iter().map(|(group, commits)| lag::add(group, &commits, &ranges)).collect(), absent))
}

pub(crate) async fn ids(cluster: &Cluster) -> Result<Vec<String>> {
    let (listed, _) = list(cluster).await?;
    Ok(listed.into_iter().flat_map(|(_, groups)| groups).map(|group| group.id).collect())
}

async fn list(cluster: &Cluster) -> Result<(Vec<(i32, Vec<Group>)>, Vec<Missing>)> {
    let (listed, absent) =
        coordinators::list(cluster, CoordinatorType::Group, |broker| members::list(cluster, broker)).await?;
    Ok((listed.into_iter().collect(), absent))
}

/// # Errors
/// The group does not exist, the user may not describe it, or its coordinator does not respond.
pub async fn one(cluster: &Cluster, id: &str) -> Result<Group> {
    let offsets = async |group: &Group| {
        let mut found = offsets_of(cluster, group.coordinator, std::slice::from_ref(group)).await;
        found.remove(id).transpose().map(Option::unwrap_or_default)
    };
    let ask = |broker| async move {
        let group = members::find(cluster, broker, id).await?;
        let commits = if group.kind == GroupKind::Share { None } else { Some(offsets(&group).await?) };
        Ok((group, commits))
    };
    let found = async {
        match coordinators::ask(cluster, CoordinatorType::Group, id, ask).await? {
            (group, Some(commits)) => Ok((group, commits)),
            // Those of a share group may take longer than `ask` allows.
            (group, None) => offsets(&group).await.map(|commits| (group, commits)),
        }
    };
    let found = [found.await.map_err(|fault| explain(id, fault))?];
    let ranges = ranges_of(cluster, &found).await?;
    let [(group, commits)] = found;
    Ok(lag::add(group, &commits, &ranges))
}

fn explain(id: &str, fault: Fault) -> Fault {
    let remedy = match fault.kind {
        FaultKind::NotFound => return fault,
        FaultKind::Forbidden => "The user needs the permission Describe on the group.",
        _ => "Check that the brokers with the partitions of __consumer_offsets are running.",
    };
    fault.context(format!("cannot describe group {id}")).with_remedy(remedy)
}

/// Adds members and offsets to the groups that a broker has listed.
async fn of_coordinator(cluster: &Cluster, broker: i32, mut groups: Vec<Group>) -> Vec<(Group, Offsets)> {
    let mut commits = Vec::with_capacity(groups.len());
    for batch in groups.chunks_mut(BATCH) {
        let (mut described, mut fetched) = tokio::join!(
            ask::within(ask::TIME_LIMIT, members::describe_listed(cluster, broker, batch)),
            offsets_of(cluster, broker, batch),
        );
        for group in batch {
            if group.members.is_none() {
                match take(&mut described, &group.id) {
                    Some(Ok(described)) => *group = described,
                    Some(Err(fault)) => group.missing.push(Missing::new("members", fault)),
                    None => {}
                }
            }
            let found = fetched.remove(&group.id);
            commits.push(found.and_then(|found| ask::optional(found, "offsets", &mut group.missing)));
        }
    }
    groups.into_iter().zip(commits.into_iter().map(Option::unwrap_or_default)).collect()
}

/// A slow response about share groups does not hide the offsets of the others.
async fn offsets_of(cluster: &Cluster, broker: i32, groups: &[Group]) -> ByGroup<Offsets> {
    let ids = |is_share: bool| {
        let groups = groups.iter().filter(|group| (group.kind == GroupKind::Share) == is_share);
        Vec::from_iter(groups.map(|group| group.id.as_str()))
    };
    let others = ids(false);
    let shares = ids(true);
    let (of_others, of_shares) = tokio::join!(
        ask::within(ask::TIME_LIMIT, offsets::fetch(cluster, broker, &others)),
        ask::within(SHARE_TIME_LIMIT, share::offsets(cluster, broker, &shares)),
    );
    let mut found = ByGroup::new();
    for (ids, response) in [(others, of_others), (shares, of_shares)] {
        match response {
            Ok(groups) => found.extend(groups),
            Err(fault) => found.extend(ids.into_iter().map(|id| (id.to_owned(), Err(fault.clone())))),
        }
    }
    found
}

/// The part of a response that is about one group.
fn take<T>(response: &mut Result<ByGroup<T>>, id: &str) -> Option<Result<T>> {
    response.as_mut().map_or_else(|fault| Some(Err(fault.clone())), |parts| parts.remove(id))
}

/// Asked after the commits, so that a group that keeps up is not found to be after the end.
async fn ranges_of(cluster: &Cluster, groups: &[(Group, Offsets)]) -> Result<ByPartition<OffsetRange>> {
    let mut ids = std::collections::BTreeSet::<TopicPartition>::new();
    for (group, offsets) in groups {
        ids.extend(offsets.commits.keys().chain(offsets.shares.keys()).cloned());
        ids.extend(
            group.members().iter().flat_map(|member| &member.assignment).flat_map(|topic| topic.ids()),
        );
    }
    if ids.is_empty() {
        return Ok(ByPartition::new());
    }
    let ids = Vec::from_iter(ids);
    let topics = ids.chunk_by(|a, b| a.topic == b.topic).map(|ids| &ids[0].topic);
    let layout = Layout::of(cluster, topics).await?;
    // The other partitions of these topics may have records that the lag does not count.
    let ids = std::collections::BTreeSet::from_iter(layout.partition_ids().chain(ids));
    let mut found = ranges(cluster, &layout, &Vec::from_iter(ids)).await;
    // The offsets of a deleted topic go a moment later, and members may name any topic.
    found.retain(|_, range| !range.as_ref().is_err_and(|fault| fault.kind == FaultKind::NotFound));
    Ok(found)
}
