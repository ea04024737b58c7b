//! The end of a membership: a member leaves, or a timeout has expired (Kafka: `consumerGroupLeave`, `consumerGroupFenceMembers`).

use std::collections::BTreeSet;

use klamm_wire::ConsumerGroupHeartbeatRequest;

use super::group::ConsumerGroup;
use super::heartbeat::{Refusal, fenced_instance, unknown_instance, unknown_member};
use super::member::{ConsumerMember, Current, LEAVE_STATIC, Owned, non_empty};
use super::record::ConsumerRecord;
use super::write;
use crate::group::metadata::GroupMetadata;

/// What a heartbeat with which a member leaves asks for.
#[derive(Debug, PartialEq)]
pub enum Leave {
    /// The member is to be removed.
    Remove,
    /// A static member may return: only this record is written.
    Until(Box<ConsumerRecord>),
}

/// # Errors
/// Kafka's error for the client.
pub fn leave(group: &ConsumerGroup, request: &ConsumerGroupHeartbeatRequest) -> Result<Leave, Refusal> {
    let member = find(group, &request.member_id, request.instance_id.as_deref())?;
    Ok(match request.member_epoch == LEAVE_STATIC {
        true => {
            let current = until_return(&member.current);
            Leave::Until(Box::new(write::current(&group.group_id, &request.member_id, &current)))
        }
        false => Leave::Remove,
    })
}

/// Finds a member, which must have the instance id if one is given.
///
/// # Errors
/// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
pub fn find<'a>(
    group: &'a ConsumerGroup,
    member_id: &str,
    instance_id: Option<&str>,
) -> Result<&'a ConsumerMember, Refusal> {
    match instance_id.map(|instance_id| (instance_id, group.static_member(instance_id))) {
        Some((instance_id, None)) => return Err(unknown_instance(instance_id)),
        Some((instance_id, Some(id))) if id != member_id => return Err(fenced_instance(instance_id)),
        Some(_) | None => {}
    }
    group.member(member_id).ok_or_else(|| unknown_member(member_id))
}

/// A static member keeps its partitions until its session ends. They count as assigned in epoch 0, so that the member can
/// commit offsets as soon as it has returned.
fn until_return(current: &Current) -> Current {
    let mut assigned = current.assigned.clone();
    assigned.values_mut().flat_map(|partitions| partitions.values_mut()).for_each(|epoch| *epoch = 0);
    Current { epoch: LEAVE_STATIC, assigned, revoking: Owned::new(), ..current.clone() }
}

/// Removes members from the group, which gets a new epoch.
pub fn without(
    group: &ConsumerGroup,
    member_ids: &[&str],
    metadata: &dyn GroupMetadata,
) -> Vec<ConsumerRecord> {
    let group_id = &group.group_id;
    let mut subscriptions = group.subscriptions().clone();
    let mut records = Vec::new();
    let mut regexes = BTreeSet::new();
    for (member_id, member) in member_ids.iter().filter_map(|id| Some((id, group.member(id)?))) {
        records.extend(write::without_member(group_id, member_id));
        subscriptions.remove_member(&member.metadata);
        regexes.extend(non_empty(member.metadata.subscribed_topic_regex.as_deref()));
    }
    for regex in
        regexes.into_iter().filter(|regex| !subscriptions.regexes.contains_key(*regex)).collect::<Vec<_>>()
    {
        records.push(write::regex(group_id, regex, None));
        group.regexes().get(regex).into_iter().for_each(|known| subscriptions.remove_matches(&known.topics));
    }
    let epoch = group.next_epoch();
    let hash = ConsumerGroup::hash_of(&subscriptions, metadata);
    records.push(write::group(group_id, epoch, hash));
    if group.members().len() == member_ids.len() {
        // The group is empty. With the time 0, the next member gets an assignment at once.
        records.push(write::target_epoch(group_id, epoch, 0));
    }
    records
}
