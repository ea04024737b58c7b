//! Finds the member that has sent a heartbeat, checks its epoch, and applies what it says about itself.

use klamm_base::ErrorCode;
use klamm_wire::StreamsGroupHeartbeatRequest;

use super::group::StreamsGroup;
use super::member::{LEAVE_STATIC, StreamsMember, target_record};
use super::record::Change;
use super::request::require;
use super::status::shortened;
use super::tasks::owns_any;
use crate::group::contract::Caller;
use crate::group::records::streams::StreamsGroupMemberMetadataValue;
use crate::group::records::streams::streams_group_member_metadata::{Endpoint, KeyValue};
use crate::group::refusal::Refusal;

/// The sender as it was before its heartbeat.
pub struct Sender<'a> {
    pub member: StreamsMember,
    /// The id under which this static member was stored, if it has a new one.
    pub replaced: Option<&'a str>,
    /// Records that make a static member return.
    pub changes: Vec<Change>,
}

/// # Errors
/// UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED
pub fn find<'a>(
    group: &'a StreamsGroup,
    request: &StreamsGroupHeartbeatRequest,
    members_max: usize,
) -> Result<Sender<'a>, Refusal> {
    let member_id = &request.member_id;
    if request.member_epoch != 0 {
        let member = known(group, request)?;
        check_epoch(member, request)?;
        return Ok(Sender { member: member.clone(), replaced: None, changes: Vec::new() });
    }
    if let Some((old_id, old)) =
        request.instance_id.as_ref().and_then(|id| group.static_member(id, member_id))
    {
        return returned(group, old_id, old, member_id);
    }
    let member = group.members().get(member_id);
    if member.is_none() && group.members().len() >= members_max {
        let why = format!("The group has {members_max} members, the maximum of group.streams.max.size.");
        return Err(Refusal::new(ErrorCode::GroupMaxSizeReached, why));
    }
    Ok(Sender { member: member.cloned().unwrap_or_default(), replaced: None, changes: Vec::new() })
}

/// The member of a heartbeat that does not join.
///
/// # Errors
/// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
pub fn known<'a>(
    group: &'a StreamsGroup,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<&'a StreamsMember, Refusal> {
    let Some(instance_id) = &request.instance_id else { return group.member(&request.member_id) };
    let instance = shortened(instance_id);
    match group.static_member(instance_id, &request.member_id) {
        Some((member_id, member)) if *member_id == request.member_id => Ok(member),
        Some((other, _)) => {
            let why = format!("Member {} has taken over the instance id {instance}.", shortened(other));
            Err(Refusal::new(ErrorCode::FencedInstanceId, why))
        }
        None => Err(Refusal::new(
            ErrorCode::UnknownMemberId,
            format!("No member has the instance id {instance}."),
        )),
    }
}

/// A static member joins again, and gets the tasks that it has left.
fn returned<'a>(
    group: &StreamsGroup,
    old_id: &'a str,
    old: &StreamsMember,
    member_id: &str,
) -> Result<Sender<'a>, Refusal> {
    if old.current.epoch != LEAVE_STATIC {
        let why = format!("Member {} has the same instance id, and has not left.", shortened(old_id));
        return Err(Refusal::new(ErrorCode::UnreleasedInstanceId, why));
    }
    let mut member = old.clone();
    member.current.epoch = 0;
    member.current.previous_epoch = 0;
    let replaced = (old_id != member_id).then_some(old_id);
    let mut changes = Vec::new();
    if replaced.is_some() {
        require(!group.members().contains_key(member_id), "Another member has this member id.")?;
        changes.extend(Change::without_member(old_id));
        changes.push(member.metadata_record(member_id));
        changes.push(target_record(member_id, member.target.get_or_insert_default()));
    }
    changes.push(member.current.record(member_id));
    Ok(Sender { member, replaced, changes })
}

/// The previous epoch is accepted from a member that has missed a response, unless it runs a task that it has lost.
fn check_epoch(member: &StreamsMember, request: &StreamsGroupHeartbeatRequest) -> Result<(), Refusal> {
    let sent = request.member_epoch;
    let current = &member.current;
    let has_only_its_tasks = || owns_any(request, &|task| !current.assigned.has(task)) == Some(false);
    if sent == current.epoch
        || (sent < current.epoch && sent == current.previous_epoch && has_only_its_tasks())
    {
        return Ok(());
    }
    // Kafka's tests compare this text.
    let relation = if sent > current.epoch { "greater" } else { "smaller" };
    let known = current.epoch;
    let why = format!(
        "The streams group member has a {relation} member epoch ({sent}) than the one known by the group coordinator \
         ({known}). The member must abandon all its partitions and rejoin."
    );
    Err(Refusal::new(ErrorCode::FencedMemberEpoch, why))
}

/// The metadata of a member after a heartbeat. Fields that the heartbeat leaves out have not changed.
pub fn updated(
    old: &StreamsGroupMemberMetadataValue,
    request: &StreamsGroupHeartbeatRequest,
    caller: &Caller,
) -> StreamsGroupMemberMetadataValue {
    let endpoint = request.user_endpoint.as_ref().map(|it| Endpoint { host: it.host.clone(), port: it.port });
    let tags = request.client_tags.as_ref().map(|tags| {
        let mut tags: Vec<_> =
            tags.iter().map(|it| KeyValue { key: it.key.clone(), value: it.value.clone() }).collect();
        tags.sort_by(|a, b| a.key.encode_utf16().cmp(b.key.encode_utf16()));
        tags
    });
    StreamsGroupMemberMetadataValue {
        instance_id: request.instance_id.as_ref().or(old.instance_id.as_ref()).cloned(),
        rack_id: request.rack_id.as_ref().or(old.rack_id.as_ref()).cloned(),
        client_id: caller.client_id.clone(),
        client_host: caller.client_host.clone(),
        rebalance_timeout_ms: match request.rebalance_timeout_ms {
            -1 => old.rebalance_timeout_ms,
            given => given,
        },
        topology_epoch: request.topology.as_ref().map_or(old.topology_epoch, |topology| topology.epoch),
        process_id: request.process_id.as_ref().unwrap_or(&old.process_id).clone(),
        user_endpoint: endpoint.or_else(|| old.user_endpoint.clone().filter(|_| request.member_epoch != 0)),
        client_tags: tags.unwrap_or_else(|| old.client_tags.clone()),
    }
}

/// Whether a static member has changed in a way that matters to an assignor. Its restart alone causes no rebalance.
pub fn affects_assignment(
    old: &StreamsGroupMemberMetadataValue,
    new: &StreamsGroupMemberMetadataValue,
) -> bool {
    (old.topology_epoch, &old.rack_id, &old.client_tags, &old.process_id)
        != (new.topology_epoch, &new.rack_id, &new.client_tags, &new.process_id)
}
