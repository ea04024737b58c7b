//! Groups that change their protocol while they have members (Kafka: `convertToConsumerGroup`, `convertToClassicGroup`).
//!
//! | From | To | When |
//! |---|---|---|
//! | classic | consumer | the first member joins with ConsumerGroupHeartbeat |
//! | consumer | classic | the last member of the new protocol leaves, or returns with JoinGroup |
//!
//! Between the two, a consumer group has members of both protocols.

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Now};
use klamm_wire::consumer_protocol::{CONSUMER_PROTOCOL_TYPE, ConsumerProtocolSubscription, decode};

use super::assignor::Partitions;
use super::group::ConsumerGroup;
use super::heartbeat::Refusal;
use super::member::{Current, MemberState};
use super::record::ConsumerRecord;
use super::{consumer_protocol, write};
use crate::group::classic::{ClassicGroup, Member};
use crate::group::contract::GroupLimits;
use crate::group::record::GroupRecord;
use crate::group::records::consumer::{
    ClassicMemberMetadata, ClassicProtocol, ConsumerGroupMemberMetadataValue,
};

/// The classic group as a consumer group, and the records that make it one. All members have what their leader has
/// assigned.
///
/// # Errors
/// GROUP_ID_NOT_FOUND
pub fn upgrade(
    group: &ClassicGroup,
    limits: &GroupLimits,
) -> Result<(ConsumerGroup, Vec<ConsumerRecord>), Refusal> {
    let refuse = |why: &str| {
        let message =
            format!("Cannot upgrade classic group {} to consumer group because {why}.", group.group_id());
        Refusal::new(ErrorCode::GroupIdNotFound, message)
    };
    let is_too_large =
        group.members().len() > usize::try_from(limits.consumer.members_max).unwrap_or(usize::MAX);
    let errors = [
        (
            !limits.consumer.migration_policy.allows_upgrade(),
            "group.consumer.migration.policy does not allow it",
        ),
        (!group.uses_consumer_protocol(), "its members are not consumers"),
        (is_too_large, "it has more members than group.consumer.max.size"),
    ];
    if let Some((_, why)) = errors.into_iter().find(|(is_wrong, _)| *is_wrong) {
        return Err(refuse(why));
    }
    let group_id = group.group_id();
    let epoch = group.generation_id();
    let mut members = Vec::new();
    let mut targets = Vec::new();
    let mut currents = Vec::new();
    for member in group.members() {
        let (metadata, assigned) = upgraded(member, group, limits).map_err(refuse)?;
        members.push(write::member(group_id, &member.member_id, metadata));
        targets.push(write::target(group_id, &member.member_id, &assigned));
        let epochs = |partitions: std::collections::BTreeSet<i32>| {
            partitions.into_iter().map(|partition| (partition, epoch)).collect()
        };
        let current = Current {
            epoch,
            previous_epoch: epoch,
            state: MemberState::Stable,
            assigned: assigned.into_iter().map(|(topic, partitions)| (topic, epochs(partitions))).collect(),
            ..Current::default()
        };
        currents.push(write::current(group_id, &member.member_id, &current));
    }
    let mut upgraded = ConsumerGroup::new(group_id);
    members.iter().for_each(|record| upgraded.replay(record.clone()));
    let hash = ConsumerGroup::hash_of(upgraded.subscriptions(), &*limits.metadata);
    let mut records = members;
    let others =
        [vec![write::group(group_id, epoch, hash)], targets, vec![write::target_epoch(group_id, epoch, 0)]];
    let others: Vec<_> = others.into_iter().flatten().chain(currents).collect();
    others.iter().for_each(|record| upgraded.replay(record.clone()));
    records.extend(others);
    Ok((upgraded, records))
}

/// A member of a classic group with its partitions.
fn upgraded(
    member: &Member,
    group: &ClassicGroup,
    limits: &GroupLimits,
) -> Result<(ConsumerGroupMemberMetadataValue, Partitions), &'static str> {
    const MALFORMED: &str = "a subscription or an assignment is malformed";
    let protocol = group.protocol_name().unwrap_or_default();
    let metadata =
        member.metadata(protocol).or_else(|| member.protocols.first().map(|(_, metadata)| metadata));
    let subscription: ConsumerProtocolSubscription =
        decode(metadata.ok_or(MALFORMED)?.clone()).map_err(|_| MALFORMED)?;
    let (assigned, user_data) =
        consumer_protocol::assignment(&member.assignment, &*limits.metadata).map_err(|_| MALFORMED)?;
    if user_data.is_some_and(|data| !data.is_empty()) {
        return Err(
            "an unsupported custom assignor is in use. Please refer to the documentation or switch to a default assignor before re-attempting the upgrade",
        );
    }
    let metadata = ConsumerGroupMemberMetadataValue {
        instance_id: member.group_instance_id.clone(),
        rack_id: subscription.rack_id.filter(|rack| !rack.is_empty()),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscribed_topic_names: write::sorted(&subscription.topics),
        subscribed_topic_regex: Some(String::new()),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        server_assignor: None,
        classic_member_metadata: Some(ClassicMemberMetadata {
            session_timeout_ms: member.session_timeout_ms,
            supported_protocols: member
                .protocols()
                .map(|(name, metadata)| ClassicProtocol { name: name.clone(), metadata: metadata.clone() })
                .collect(),
        }),
    };
    Ok((metadata, assigned))
}

/// Whether the group becomes a classic one without these members: all others use the classic protocol.
pub fn must_downgrade(group: &ConsumerGroup, without: &[&str], limits: &GroupLimits) -> bool {
    let remaining = group.members().len().saturating_sub(without.len());
    let classic_without =
        without.iter().filter_map(|id| group.member(id)).filter(|member| member.is_classic()).count();
    remaining > 0
        && group.subscriptions().classic_members - classic_without == remaining
        && may_be_classic(remaining, limits)
}

/// Whether the group becomes a classic one when a static member changes to the classic protocol: it is the last one.
pub fn must_downgrade_with(group: &ConsumerGroup, member_id: &str, limits: &GroupLimits) -> bool {
    let members = group.members().len();
    group.member(member_id).is_some_and(|member| !member.is_classic())
        && group.subscriptions().classic_members + 1 == members
        && may_be_classic(members, limits)
}

fn may_be_classic(members: usize, limits: &GroupLimits) -> bool {
    limits.consumer.migration_policy.allows_downgrade()
        && members <= usize::try_from(limits.members_max).unwrap_or(usize::MAX)
}

/// Records that convert a consumer group without these members to a classic group. The others keep their target assignment.
pub fn downgrade(
    group: &ConsumerGroup,
    generation_id: i32,
    without: &[&str],
    limits: &GroupLimits,
    now: Now,
) -> Vec<GroupRecord> {
    let none = Partitions::new();
    let mut members = Vec::new();
    let mut assignments = BTreeMap::new();
    for (member_id, member) in group.members().iter().filter(|(id, _)| !without.contains(&id.as_str())) {
        let Some(classic) = &member.metadata.classic_member_metadata else { continue };
        let target = member.target.as_ref().unwrap_or(&none);
        assignments
            .insert(member_id.clone(), consumer_protocol::to_assignment(target, classic, &*limits.metadata));
        let protocols = classic.supported_protocols.iter();
        members.push(Member {
            member_id: member_id.clone(),
            group_instance_id: member.metadata.instance_id.clone(),
            client_id: member.metadata.client_id.clone(),
            client_host: member.metadata.client_host.clone(),
            rebalance_timeout_ms: member.metadata.rebalance_timeout_ms,
            session_timeout_ms: classic.session_timeout_ms,
            protocol_type: CONSUMER_PROTOCOL_TYPE.to_owned(),
            protocols: protocols.map(|known| (known.name.clone(), known.metadata.clone())).collect(),
            assignment: Default::default(),
            awaiting_join: None,
            awaiting_sync: None,
            is_new: false,
        });
    }
    let classic = ClassicGroup::with_members(&group.group_id, generation_id, members, now.wall_ms);
    let (key, value) = classic.to_record(&assignments);
    let mut records: Vec<_> = write::without_group(group).into_iter().map(GroupRecord::Consumer).collect();
    records.push(GroupRecord::GroupMetadata(key, Some(value)));
    records
}
