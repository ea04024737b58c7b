//! Describes groups with one request to their coordinator, whatever their members are.

use std::collections::BTreeSet;

use klamm_base::TopicPartition;
use klamm_base::codec::DecodeError;
use klamm_wire::{
    ApiKey, ConsumerGroupDescribeRequest, DescribeGroupsRequest, consumer_group_describe, describe_groups,
};

use super::describe_groups::MemberDescription;
use super::group_state::GroupType;
use crate::group::consumer_protocol::{Subscription, decode_assignment};
use crate::{ClientFault, Cluster};

/// The protocol type of groups of consumers.
pub(super) const CONSUMERS: &str = "consumer";
/// The first version of DescribeGroups with authorized operations.
const FIRST_WITH_OPERATIONS: i16 = 3;

/// A group as its coordinator describes it.
pub struct GroupDetails {
    pub group_id: String,
    pub kind: GroupType,
    /// `consumer`, `connect`, ...; empty for a group that has only offsets.
    pub protocol_type: String,
    pub state: String,
    /// Name of the partition assignor; empty when the group has none.
    pub assignor: String,
    /// Epochs of the group and of its target assignment; `None` for a classic group.
    pub epochs: Option<(i32, i32)>,
    /// One bit for each ACL operation that the user may perform; `None` unless the broker has reported them.
    pub authorized_operations: Option<i32>,
    pub members: Vec<MemberDetails>,
}

/// A member. Only consumers have a subscription and an assignment.
pub struct MemberDetails {
    pub description: MemberDescription,
    /// Names of the subscribed topics.
    pub subscription: Vec<String>,
    /// Why the assignment is empty although the leader of the group has sent one.
    pub assignment_fault: Option<DecodeError>,
}

/// Describes groups of the consumer protocol (KIP-848), or classic groups for any other `kind`. It does not retry.
///
/// # Errors
/// [`ClientFault`] for the whole request. Each group has its own result.
pub async fn describe_at(
    cluster: &Cluster,
    coordinator: i32,
    kind: GroupType,
    group_ids: &[String],
    with_operations: bool,
) -> Result<Vec<(String, Result<GroupDetails, ClientFault>)>, ClientFault> {
    let connection = cluster.node(coordinator).await?;
    let group_ids = group_ids.to_vec();
    if kind == GroupType::Consumer {
        let request =
            ConsumerGroupDescribeRequest { group_ids, include_authorized_operations: with_operations };
        let groups = connection.call(&request).await?.groups.into_iter();
        return Ok(groups.map(|group| (group.group_id.clone(), GroupDetails::consumer(group))).collect());
    }
    let include_authorized_operations =
        with_operations && connection.ranges().serves(ApiKey::DescribeGroups, FIRST_WITH_OPERATIONS);
    let request = DescribeGroupsRequest { groups: group_ids, include_authorized_operations };
    let groups = connection.call(&request).await?.groups.into_iter();
    Ok(groups.map(|group| (group.group_id.clone(), GroupDetails::classic(group))).collect())
}

impl GroupDetails {
    /// Reads one group of a DescribeGroups response.
    ///
    /// # Errors
    /// The response has an error for this group.
    pub fn classic(group: describe_groups::DescribedGroup) -> Result<GroupDetails, ClientFault> {
        ClientFault::check(group.error_code, group.error_message)?;
        let is_consumer = group.protocol_type == CONSUMERS;
        Ok(GroupDetails {
            group_id: group.group_id,
            kind: GroupType::Classic,
            protocol_type: group.protocol_type,
            state: group.group_state,
            assignor: group.protocol_data,
            epochs: None,
            authorized_operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
            members: group.members.into_iter().map(|member| classic_member(member, is_consumer)).collect(),
        })
    }

    fn consumer(group: consumer_group_describe::DescribedGroup) -> Result<GroupDetails, ClientFault> {
        ClientFault::check(group.error_code, group.error_message)?;
        Ok(GroupDetails {
            group_id: group.group_id,
            kind: GroupType::Consumer,
            protocol_type: CONSUMERS.to_owned(),
            state: group.group_state,
            assignor: group.assignor_name,
            epochs: Some((group.group_epoch, group.assignment_epoch)),
            authorized_operations: Some(group.authorized_operations).filter(|bits| *bits >= 0),
            members: group.members.into_iter().map(consumer_member).collect(),
        })
    }
}

fn classic_member(member: describe_groups::DescribedGroupMember, is_consumer: bool) -> MemberDetails {
    let subscription = is_consumer.then(|| Subscription::decode(member.member_metadata).ok()).flatten();
    let decoded = if is_consumer { decode_assignment(member.member_assignment) } else { Ok(BTreeSet::new()) };
    let (assignment, assignment_fault) =
        decoded.map_or_else(|fault| (BTreeSet::new(), Some(fault)), |it| (it, None));
    let description = MemberDescription {
        member_id: member.member_id,
        group_instance_id: member.group_instance_id,
        client_id: member.client_id,
        host: member.client_host,
        assignment,
        target_assignment: None,
        epoch: None,
        is_upgraded: None,
    };
    let subscription = Vec::from_iter(subscription.unwrap_or_default().topics);
    MemberDetails { description, subscription, assignment_fault }
}

fn consumer_member(member: consumer_group_describe::Member) -> MemberDetails {
    let description = MemberDescription {
        member_id: member.member_id,
        group_instance_id: member.instance_id,
        client_id: member.client_id,
        host: member.client_host,
        assignment: partitions_of(member.assignment),
        target_assignment: Some(partitions_of(member.target_assignment)),
        epoch: Some(member.member_epoch),
        is_upgraded: (member.member_type != -1).then_some(member.member_type == 1),
    };
    MemberDetails { description, subscription: member.subscribed_topic_names, assignment_fault: None }
}

fn partitions_of(assignment: consumer_group_describe::Assignment) -> BTreeSet<TopicPartition> {
    let mut partitions = BTreeSet::new();
    for topic in assignment.topic_partitions {
        partitions.extend(
            topic.partitions.iter().map(|index| TopicPartition::new(topic.topic_name.as_str(), *index)),
        );
    }
    partitions
}
