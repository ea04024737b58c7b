//! Committed offsets of the groups of one coordinator.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_client_core::admin::groups::committed_offsets;
use klamm_client_core::admin::share_groups::SharePartition;
use klamm_client_core::cluster::ByPartition;
use klamm_client_core::runtime::concurrent::join_all;
use klamm_client_core::{ClientFault, Cluster, ErrorCode, TopicPartition};
use klamm_wire::offset_fetch::{OffsetFetchRequestGroup, OffsetFetchResponseGroup};
use klamm_wire::{ApiKey, OffsetFetchRequest};

use crate::Result;

pub type ByGroup<T> = BTreeMap<String, Result<T>>;
pub type Commits = BTreeMap<TopicPartition, i64>;

/// Where a group is in its partitions.
#[derive(Default)]
pub struct Offsets {
    /// The committed offsets, or the start offsets of a share group.
    pub commits: Commits,
    /// Empty unless it is a share group.
    pub shares: ByPartition<SharePartition>,
}

impl From<Commits> for Offsets {
    fn from(commits: Commits) -> Offsets {
        Offsets { commits, shares: ByPartition::new() }
    }
}

/// The first version with several groups (KIP-709), and the last one with names of topics.
const FIRST_BATCHED: i16 = 8;
const LAST_WITH_NAMES: i16 = 9;

pub async fn fetch(cluster: &Cluster, broker: i32, ids: &[&str]) -> Result<ByGroup<Offsets>> {
    if ids.is_empty() {
        return Ok(ByGroup::new());
    }
    let connection = cluster.node(broker).await?;
    if connection.ranges().version_of(ApiKey::OffsetFetch, LAST_WITH_NAMES)? < FIRST_BATCHED {
        let singly = ids
            .iter()
            .map(|id| async move { ((*id).to_owned(), fetch_one(cluster, id).await.map(Offsets::from)) });
        return Ok(join_all(singly.collect()).await.into_iter().collect());
    }
    let group = |id: &&str| OffsetFetchRequestGroup {
        group_id: (*id).to_owned(),
        topics: None,
        ..Default::default()
    };
    let request = OffsetFetchRequest { groups: ids.iter().map(group).collect(), ..Default::default() };
    let (response, _) = connection.call_at_most(&request, LAST_WITH_NAMES).await?;
    Ok(response
        .groups
        .into_iter()
        .map(|group| (group.group_id.clone(), commits(group).map(Offsets::from)))
        .collect())
}

async fn fetch_one(cluster: &Cluster, id: &str) -> Result<Commits> {
    let found = committed_offsets(cluster, id).await?;
    Ok(found.into_iter().map(|(partition, committed)| (partition, committed.offset)).collect())
}

fn commits(group: OffsetFetchResponseGroup) -> Result<Commits> {
    let mut commits = Commits::new();
    // The group was deleted after it was listed.
    if group.error_code != ErrorCode::GroupIdNotFound.code() {
        ClientFault::check(group.error_code, None)?;
    }
    for topic in group.topics {
        let name = Arc::<str>::from(topic.name);
        for found in topic.partitions {
            ClientFault::check(found.error_code, None)?;
            let id = TopicPartition::new(name.clone(), found.partition_index);
            commits.extend((found.committed_offset >= 0).then_some((id, found.committed_offset)));
        }
    }
    Ok(commits)
}
