//! Members and start offsets of the share groups of one coordinator.

use klamm_client_core::admin::share_groups::{
    ShareGroup, ShareMember, assignment_of, offsets_in, offsets_request,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::ShareGroupDescribeRequest;

use super::offsets::{ByGroup, Offsets};
use crate::Result;
use crate::groups::group::{Group, GroupKind, Member, TopicPartitions};

pub async fn describe(
    cluster: &Cluster,
    broker: i32,
    ids: &[String],
    with_operations: bool,
) -> Result<ByGroup<Group>> {
    let request =
        ShareGroupDescribeRequest { group_ids: ids.to_vec(), include_authorized_operations: with_operations };
    let groups = cluster.node(broker).await?.call(&request).await?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.clone(), group_of(broker, group))).collect())
}

fn group_of(coordinator: i32, group: ShareGroup) -> Result<Group> {
    ClientFault::check(group.error_code, group.error_message)?;
    let member = |member: ShareMember| Member {
        assignment: TopicPartitions::of(&assignment_of(&member)),
        ..Member::new(member.member_id, member.client_id, &member.client_host, member.subscribed_topic_names)
    };
    Ok(Group {
        id: group.group_id,
        kind: GroupKind::Share,
        protocol_type: "share".to_owned(),
        state: group.group_state,
        coordinator,
        assignor: Some(group.assignor_name).filter(|name| !name.is_empty()),
        epoch: Some(group.group_epoch),
        members: Some(group.members.into_iter().map(member).collect()),
        operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
        ..Group::default()
    })
}

pub async fn offsets(cluster: &Cluster, broker: i32, ids: &[&str]) -> Result<ByGroup<Offsets>> {
    let mut found = ByGroup::new();
    if ids.is_empty() {
        return Ok(found);
    }
    for group in cluster.node(broker).await?.call(&offsets_request(ids, true)).await?.groups {
        let id = group.group_id.clone();
        let offsets = offsets_in(group).map(|shares| {
            let starts =
                shares.iter().filter_map(|(id, state)| Some((id.clone(), state.as_ref().ok()?.start_offset)));
            Offsets { commits: starts.filter(|(_, start)| *start >= 0).collect(), shares }
        });
        found.insert(id, offsets.map_err(Into::into));
    }
    Ok(found)
}
