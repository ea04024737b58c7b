//! Members that leave a streams group, or are removed from it.

use klamm_wire::StreamsGroupHeartbeatRequest;

use super::group::StreamsGroup;
use super::member::{Current, LEAVE_STATIC};
use super::record::Change;
use super::sender;
use super::tasks::Tasks;
use crate::group::refusal::Refusal;

/// Records for a heartbeat with a negative epoch.
///
/// # Errors
/// UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
pub fn leave(group: &StreamsGroup, request: &StreamsGroupHeartbeatRequest) -> Result<Vec<Change>, Refusal> {
    let member = sender::known(group, request)?;
    if request.member_epoch != LEAVE_STATIC {
        return Ok(without(group, &request.member_id));
    }
    // The member's successor begins with epoch 0, and must be able to commit the offsets of these tasks.
    let assigned = Tasks(member.current.assigned.iter().map(|task| (task.clone(), 0)).collect());
    let current = Current { epoch: LEAVE_STATIC, assigned, revoking: Tasks::default(), ..member.current };
    Ok(vec![current.record(&request.member_id)])
}

/// Removes a member, and begins a new epoch. The assignment of a group without members is complete at once.
pub fn without(group: &StreamsGroup, member_id: &str) -> Vec<Change> {
    let mut stored = group.stored.clone();
    stored.epoch = stored.epoch.saturating_add(1);
    let emptied = (group.members().len() == 1).then(|| Change::target_epoch(stored.epoch, 0));
    let mut changes = Vec::from(Change::without_member(member_id));
    changes.push(Change::Group(Some(stored)));
    changes.extend(emptied);
    changes
}
