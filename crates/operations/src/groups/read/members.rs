//! Kinds, states and members of the groups of one coordinator.

use std::collections::{BTreeMap, BTreeSet};

use klamm_client_core::admin::group_state::{GroupState, GroupType};
use klamm_client_core::group::consumer_protocol::{Subscription, decode_assignment};
use klamm_client_core::{ClientFault, Cluster, ErrorCode, TopicPartition};
use klamm_wire::list_groups::ListedGroup;
use klamm_wire::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, ListGroupsRequest, consumer_group_describe,
    describe_groups,
};

use crate::brokers::ask::Missing;
use crate::groups::group::{Group, GroupKind, Member, TopicPartitions};
use crate::{Fault, FaultKind, Result};

pub type ByGroup<T> = BTreeMap<String, Result<T>>;

/// The groups of a broker. Members are known only for those that are empty.
pub async fn list(cluster: &Cluster, broker: i32) -> Result<Vec<Group>> {
    let ask = || async {
        let response = cluster.node(broker).await?.call(&ListGroupsRequest::default()).await?;
        ClientFault::check(response.error_code, None).map(|()| response.groups)
    };
    Ok(cluster.retry(ask).await?.into_iter().map(|group| listed(broker, group)).collect())
}

pub fn can_describe(kind: GroupKind) -> bool {
    !matches!(kind, GroupKind::Share | GroupKind::Streams)
}

/// Describes the listed groups whose members are not known yet.
pub async fn describe_listed(cluster: &Cluster, broker: i32, groups: &[Group]) -> Result<ByGroup<Group>> {
    let unknown = groups.iter().filter(|group| group.members.is_none() && can_describe(group.kind));
    let (consumer, classic): (Vec<_>, Vec<_>) = unknown.partition(|group| group.kind == GroupKind::Consumer);
    let ids = |groups: Vec<&Group>| groups.into_iter().map(|group| group.id.clone()).collect();
    let mut described = describe_consumer(cluster, broker, ids(consumer), false).await?;
    described.append(&mut describe_classic(cluster, broker, ids(classic), false).await?);
    Ok(described)
}

/// A group of unknown kind, with the user's permissions.
pub async fn find(cluster: &Cluster, broker: i32, id: &str) -> Result<Group> {
    let only = |described: Result<ByGroup<Group>>| described?.remove(id).unwrap_or_else(|| Err(no_group(id)));
    let mut found = only(describe_consumer(cluster, broker, vec![id.to_owned()], true).await);
    let is_other_kind = |fault: &Fault| {
        matches!(fault.kind, FaultKind::NotFound | FaultKind::Unsupported | FaultKind::Invalid)
    };
    if found.as_ref().is_err_and(is_other_kind) {
        found = only(describe_classic(cluster, broker, vec![id.to_owned()], true).await);
    }
    let hides_topics = |fault: &Fault| fault.code == Some(ErrorCode::TopicAuthorizationFailed.name());
    match found {
        Err(fault) if is_other_kind(&fault) || hides_topics(&fault) => {
            let listed = list(cluster, broker).await?.into_iter().find(|group| group.id == id);
            let mut group = listed.ok_or_else(|| no_group(id))?;
            group.missing.extend(hides_topics(&fault).then(|| Missing::new("members", fault)));
            Ok(group)
        }
        found => found,
    }
}

fn no_group(id: &str) -> Fault {
    Fault::not_found(format!("group {id} does not exist")).with_remedy("`klamm group list` shows the groups.")
}

fn listed(coordinator: i32, listed: ListedGroup) -> Group {
    let kind = match GroupType::parse(&listed.group_type) {
        GroupType::Consumer => GroupKind::Consumer,
        GroupType::Share => GroupKind::Share,
        GroupType::Streams => GroupKind::Streams,
        GroupType::Classic | GroupType::Unknown => classic_kind(&listed.protocol_type),
    };
    let state = GroupState::parse(&listed.group_state);
    Group {
        id: listed.group_id,
        kind,
        protocol_type: listed.protocol_type,
        state: state.name().to_owned(),
        coordinator,
        members: (state == GroupState::Empty).then(Vec::new),
        ..Group::default()
    }
}

fn classic_kind(protocol_type: &str) -> GroupKind {
    if protocol_type.is_empty() { GroupKind::OffsetsOnly } else { GroupKind::Classic }
}

async fn describe_classic(
    cluster: &Cluster,
    broker: i32,
    groups: Vec<String>,
    with_operations: bool,
) -> Result<ByGroup<Group>> {
    if groups.is_empty() {
        return Ok(ByGroup::new());
    }
    let connection = cluster.node(broker).await?;
    let is_possible = connection.ranges().serves(klamm_wire::ApiKey::DescribeGroups, 3);
    let request =
        DescribeGroupsRequest { groups, include_authorized_operations: with_operations && is_possible };
    let groups = connection.call(&request).await?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.clone(), classic(broker, group))).collect())
}

fn classic(coordinator: i32, group: describe_groups::DescribedGroup) -> Result<Group> {
    ClientFault::check(group.error_code, group.error_message)?;
    // Before version 6, this is the response for a group that does not exist.
    if group.group_state == GroupState::Dead.name() {
        return Err(no_group(&group.group_id));
    }
    let is_consumer = group.protocol_type == "consumer";
    Ok(Group {
        id: group.group_id,
        kind: classic_kind(&group.protocol_type),
        protocol_type: group.protocol_type,
        state: group.group_state,
        coordinator,
        assignor: Some(group.protocol_data).filter(|name| !name.is_empty()),
        members: Some(group.members.into_iter().map(|member| classic_member(member, is_consumer)).collect()),
        operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
        ..Group::default()
    })
}

/// Members may send any bytes; one whose assignment cannot be read has no partitions.
fn classic_member(member: describe_groups::DescribedGroupMember, is_consumer: bool) -> Member {
    let subscription = is_consumer.then(|| Subscription::decode(member.member_metadata).ok()).flatten();
    let assignment = is_consumer.then(|| decode_assignment(member.member_assignment).ok()).flatten();
    Member {
        member_id: member.member_id,
        instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: host(&member.client_host),
        subscription: Vec::from_iter(subscription.unwrap_or_default().topics),
        assignment: TopicPartitions::of(&assignment.unwrap_or_default()),
        ..Member::default()
    }
}

async fn describe_consumer(
    cluster: &Cluster,
    broker: i32,
    group_ids: Vec<String>,
    include_authorized_operations: bool,
) -> Result<ByGroup<Group>> {
    if group_ids.is_empty() {
        return Ok(ByGroup::new());
    }
    let request = ConsumerGroupDescribeRequest { group_ids, include_authorized_operations };
    let groups = cluster.node(broker).await?.call(&request).await?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.clone(), consumer(broker, group))).collect())
}

fn consumer(coordinator: i32, group: consumer_group_describe::DescribedGroup) -> Result<Group> {
    ClientFault::check(group.error_code, group.error_message)?;
    Ok(Group {
        id: group.group_id,
        kind: GroupKind::Consumer,
        protocol_type: "consumer".to_owned(),
        state: group.group_state,
        coordinator,
        assignor: Some(group.assignor_name).filter(|name| !name.is_empty()),
        epoch: Some(group.group_epoch),
        members: Some(group.members.into_iter().map(consumer_member).collect()),
        operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
        ..Group::default()
    })
}

fn consumer_member(member: consumer_group_describe::Member) -> Member {
    Member {
        member_id: member.member_id,
        instance_id: member.instance_id,
        client_id: member.client_id,
        host: host(&member.client_host),
        subscription: member.subscribed_topic_names,
        assignment: partitions(&member.assignment),
        target_assignment: Some(partitions(&member.target_assignment)),
        lag: None,
    }
}

fn partitions(assignment: &consumer_group_describe::Assignment) -> Vec<TopicPartitions> {
    let ids = assignment.topic_partitions.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| TopicPartition::new(topic.topic_name.as_str(), *partition))
    });
    TopicPartitions::of(&BTreeSet::from_iter(ids))
}

/// Brokers write addresses as Java does: `/10.0.0.1`.
fn host(address: &str) -> String {
    address.trim_start_matches('/').to_owned()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use klamm_client_core::group::consumer_protocol::encode_assignment;

    use super::*;

    fn described(protocol_type: &str, state: &str, member_assignment: Bytes) -> Result<Group> {
        let client_host = "/10.0.0.1".to_owned();
        let member =
            describe_groups::DescribedGroupMember { client_host, member_assignment, ..Default::default() };
        let (protocol_type, group_state) = (protocol_type.to_owned(), state.to_owned());
        let members = vec![member];
        classic(
            1,
            describe_groups::DescribedGroup { protocol_type, group_state, members, ..Default::default() },
        )
    }

    #[test]
    fn only_assignments_of_consumers_are_decoded() {
        let bytes = encode_assignment(&[TopicPartition::new("t", 0), TopicPartition::new("t", 2)]);
        let member =
            |protocol_type, bytes| described(protocol_type, "Stable", bytes).unwrap().members()[0].clone();
        assert_eq!(member("consumer", bytes.clone()).assignment[0].to_string(), "t:0,2");
        assert_eq!(member("connect", bytes.clone()).assignment, []);
        assert_eq!(member("sr", bytes).host, "10.0.0.1");
        assert_eq!(member("consumer", Bytes::from_static(b"\0")).assignment, []);
        assert_eq!(described("", "Dead", Bytes::new()).unwrap_err().kind, FaultKind::NotFound);
    }

    #[test]
    fn kinds_of_listed_groups() {
        let kind = |group_type: &str, protocol_type: &str| {
            let (group_type, protocol_type) = (group_type.to_owned(), protocol_type.to_owned());
            listed(1, ListedGroup { group_type, protocol_type, ..ListedGroup::default() }).kind
        };
        assert_eq!(kind("classic", ""), GroupKind::OffsetsOnly);
        assert_eq!(kind("", "connect"), GroupKind::Classic);
        assert_eq!(kind("Consumer", "consumer"), GroupKind::Consumer);
        assert_eq!(
            (kind("share", "share"), kind("streams", "streams")),
            (GroupKind::Share, GroupKind::Streams)
        );
    }
}
