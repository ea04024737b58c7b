//! Requests of members to streams groups that were read from a log, for the target `groups`.

use klamm_base::Now;
use klamm_coordinator::group::contract::{Caller, GroupLimits, GroupResult};
use klamm_coordinator::group::shard::GroupShard;
use klamm_coordinator::shard::RequestId;
use klamm_wire::StreamsGroupHeartbeatRequest;

/// Members that send requests.
const MEMBERS_MAX: usize = 20;

/// The groups are described; known members continue with their epochs, and then leave.
pub fn ask(
    shard: &mut GroupShard,
    limits: &GroupLimits,
    now: Now,
    mut carry_out: impl FnMut(&mut GroupShard, GroupResult),
) {
    let mut heartbeats = Vec::new();
    for group in shard.group_ids().into_iter().filter_map(|id| shard.streams(id)) {
        let _ = shard.describe_streams(&group.group_id, true, limits);
        heartbeats.extend(group.members().iter().map(|(id, member)| StreamsGroupHeartbeatRequest {
            group_id: group.group_id.clone(),
            member_id: id.clone(),
            member_epoch: member.current.epoch.max(1),
            active_tasks: Some(Vec::new()),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            ..StreamsGroupHeartbeatRequest::default()
        }));
    }
    heartbeats.truncate(MEMBERS_MAX);
    let leaves = heartbeats.iter().map(|it| StreamsGroupHeartbeatRequest { member_epoch: -1, ..it.clone() });
    for heartbeat in heartbeats.iter().cloned().chain(leaves) {
        let caller = Caller { client_id: String::new(), client_host: String::new(), version: 1 };
        let result = shard.streams_heartbeat(RequestId(0), &caller, &heartbeat, limits, now);
        carry_out(shard, result);
        shard.validate();
    }
}
