//! JoinGroup, SyncGroup, Heartbeat and LeaveGroup of members that use the classic protocol in a consumer group (Kafka:
//! `classicGroupJoinToConsumerGroup` and others). To them, each step towards the target assignment is a rebalance:
//!
//! ```text
//! Heartbeat: REBALANCE_IN_PROGRESS ─► JoinGroup: the member's epoch as generation ─► SyncGroup: its partitions
//! ```

use klamm_base::rng::{Rng, random_uuid};
use klamm_base::{ErrorCode, Now};
use klamm_settings::MigrationPolicy;
use klamm_wire::consumer_group_heartbeat::request::TopicPartitions;
use klamm_wire::consumer_protocol::{CONSUMER_PROTOCOL_TYPE, ConsumerProtocolSubscription, decode};
use klamm_wire::leave_group::{MemberIdentity, MemberResponse};
use klamm_wire::{
    ConsumerGroupHeartbeatRequest, HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, JoinGroupResponse,
    SyncGroupRequest, SyncGroupResponse,
};

use super::GroupShard;
use super::consumer::{MemberRequest, without_members};
use crate::group::classic::After;
use crate::group::classic::context::refused_join;
use crate::group::classic::join::only_gets_id;
use crate::group::classic::member::copy_of;
use crate::group::consumer::member::{ConsumerMember, MemberState};
use crate::group::consumer::record::ConsumerRecord;
use crate::group::consumer::{ConsumerGroup, consumer_protocol, leave, migration};
use crate::group::contract::{Caller, GroupAfter, GroupLimits, GroupResponse, GroupResult};
use crate::group::record::GroupRecord;
use crate::group::records::consumer::{ClassicMemberMetadata, ClassicProtocol};
use crate::group::timer::TimerKey;
use crate::shard::{CoordinatorResult, RequestId};

impl GroupShard {
    /// JoinGroup to a consumer group with members.
    pub(super) fn join_consumer(
        &mut self,
        request: RequestId,
        caller: &Caller,
        join: &JoinGroupRequest,
        limits: &GroupLimits,
        rng: &mut dyn Rng,
        now: Now,
    ) -> GroupResult {
        let new_id = join.member_id.is_empty().then(|| random_uuid(rng).to_string());
        let member_id = new_id.as_deref().unwrap_or(&join.member_id);
        let joined = self.decide_join(request, caller, join, member_id, limits, now);
        let result = joined.unwrap_or_else(|error| {
            // With MEMBER_ID_REQUIRED, the client learns its id.
            let id = if error == ErrorCode::MemberIdRequired { member_id } else { "" };
            CoordinatorResult::respond(request, GroupResponse::Join(refused_join(id, error)))
        });
        self.count_awaited(result)
    }

    fn decide_join(
        &mut self,
        request: RequestId,
        caller: &Caller,
        join: &JoinGroupRequest,
        member_id: &str,
        limits: &GroupLimits,
        now: Now,
    ) -> Result<GroupResult, ErrorCode> {
        let group_id = &join.group_id;
        let group = self.consumer(group_id).ok_or(ErrorCode::UnknownMemberId)?;
        if limits.consumer.migration_policy == MigrationPolicy::Disabled {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let is_known = group.member(member_id).is_some()
            || join.group_instance_id.as_ref().is_some_and(|id| group.static_member(id).is_some());
        if !is_known && group.members().len() >= usize::try_from(limits.consumer.members_max).unwrap_or(0) {
            return Err(ErrorCode::GroupMaxSizeReached);
        }
        let protocol = join.protocols.first().filter(|_| supports(group, join));
        let protocol = protocol.ok_or(ErrorCode::InconsistentGroupProtocol)?;
        if only_gets_id(caller, join) {
            return Err(ErrorCode::MemberIdRequired);
        }
        let heartbeat = as_heartbeat(join, member_id, limits)?;
        let replaced = join.group_instance_id.as_deref().and_then(|id| group.static_member(id));
        let is_last = replaced.is_some_and(|id| migration::must_downgrade_with(group, id, limits));
        let before = is_last.then(|| group.clone());
        let classic = ClassicMemberMetadata {
            session_timeout_ms: join.session_timeout_ms,
            supported_protocols: join
                .protocols
                .iter()
                .map(|known| ClassicProtocol { name: known.name.clone(), metadata: copy_of(&known.metadata) })
                .collect(),
        };
        let member_request = MemberRequest { request: &heartbeat, member_id, caller, classic: Some(classic) };
        let (mut result, accepted) =
            self.accept(member_request, limits, now).map_err(|refusal| refusal.error)?;
        if let Some(before) = before {
            result = downgraded(before, result, limits, now);
        }
        let response = JoinGroupResponse {
            member_id: member_id.to_owned(),
            generation_id: accepted.response.member_epoch,
            protocol_type: Some(CONSUMER_PROTOCOL_TYPE.to_owned()),
            protocol_name: Some(protocol.name.clone()),
            ..JoinGroupResponse::default()
        };
        let step = TimerKey::Step { group_id: group_id.clone(), member_id: member_id.to_owned() };
        self.timers.set(step, now.mono.plus_ms(join.rebalance_timeout_ms.into()));
        let group_id = group_id.clone();
        let response = GroupResponse::Join(response);
        result.after.push(GroupAfter::Member { request, group_id, response });
        Ok(result)
    }

    /// SyncGroup to a consumer group.
    pub(super) fn sync_consumer(
        &mut self,
        request: RequestId,
        sync: &SyncGroupRequest,
        limits: &GroupLimits,
        now: Now,
    ) -> GroupResult {
        let response = match self.decide_sync(sync, limits, now) {
            Ok(response) => response,
            Err(error) => SyncGroupResponse { error_code: error.code(), ..SyncGroupResponse::default() },
        };
        after_commit(request, GroupResponse::Sync(response))
    }

    fn decide_sync(
        &mut self,
        sync: &SyncGroupRequest,
        limits: &GroupLimits,
        now: Now,
    ) -> Result<SyncGroupResponse, ErrorCode> {
        let group_id = &sync.group_id;
        let member_id = &sync.member_id;
        let instance_id = sync.group_instance_id.as_deref();
        let (group, member, classic) =
            self.classic_member(group_id, member_id, instance_id, sync.generation_id)?;
        let protocol = classic.supported_protocols.first().map(|protocol| protocol.name.as_str());
        let is_other =
            |given: &Option<String>, known| given.as_deref().is_some_and(|given| Some(given) != known);
        if is_other(&sync.protocol_type, Some(CONSUMER_PROTOCOL_TYPE))
            || is_other(&sync.protocol_name, protocol)
        {
            return Err(ErrorCode::InconsistentGroupProtocol);
        }
        let step = TimerKey::Step { group_id: group_id.clone(), member_id: member_id.clone() };
        if group.target_epoch > member.current.epoch && member.current.state != MemberState::Unrevoked {
            let due = now.mono.plus_ms(member.metadata.rebalance_timeout_ms.into());
            self.timers.set_if_absent(step, due);
            return Err(ErrorCode::RebalanceInProgress);
        }
        let assigned = member.current.assigned.iter();
        let assigned =
            assigned.map(|(topic, partitions)| (*topic, partitions.keys().copied().collect())).collect();
        let response = SyncGroupResponse {
            protocol_type: sync.protocol_type.clone(),
            protocol_name: sync.protocol_name.clone(),
            assignment: consumer_protocol::to_assignment(&assigned, classic, &*limits.metadata),
            ..SyncGroupResponse::default()
        };
        let timeout_ms = classic.session_timeout_ms;
        self.timers.cancel(&step);
        self.begin_session(group_id, member_id, timeout_ms, now);
        Ok(response)
    }

    /// Heartbeat to a consumer group.
    pub(super) fn heartbeat_consumer(
        &mut self,
        request: RequestId,
        heartbeat: &HeartbeatRequest,
        now: Now,
    ) -> GroupResult {
        let error_code = self.decide_heartbeat(heartbeat, now).err().unwrap_or(ErrorCode::None).code();
        let response = HeartbeatResponse { error_code, ..HeartbeatResponse::default() };
        after_commit(request, GroupResponse::Heartbeat(response))
    }

    fn decide_heartbeat(&mut self, heartbeat: &HeartbeatRequest, now: Now) -> Result<(), ErrorCode> {
        let HeartbeatRequest { group_id, generation_id, member_id, group_instance_id } = heartbeat;
        let instance_id = group_instance_id.as_deref();
        let (group, member, classic) =
            self.classic_member(group_id, member_id, instance_id, *generation_id)?;
        let must_join = match member.current.state {
            _ if member.current.epoch < group.target_epoch => true,
            MemberState::Unrevoked => true,
            MemberState::Unreleased => !group.waits_for_others(member),
            MemberState::Stable | MemberState::Unknown => false,
        };
        let timeout_ms = classic.session_timeout_ms;
        let rebalance_ms = member.metadata.rebalance_timeout_ms;
        self.begin_session(group_id, member_id, timeout_ms, now);
        if must_join {
            let step = TimerKey::Step { group_id: group_id.clone(), member_id: member_id.clone() };
            self.timers.set_if_absent(step, now.mono.plus_ms(rebalance_ms.into()));
            return Err(ErrorCode::RebalanceInProgress);
        }
        Ok(())
    }

    /// LeaveGroup to a consumer group. Administrators remove members of both protocols with it.
    pub(super) fn leave_consumer(
        &self,
        group_id: &str,
        members: &[MemberIdentity],
        limits: &GroupLimits,
        now: Now,
    ) -> (GroupResult, Vec<MemberResponse>) {
        let Some(group) = self.consumer(group_id) else { return Default::default() };
        let mut leaving: Vec<&str> = Vec::new();
        let responses = members.iter().map(|member| {
            let instance_id = member.group_instance_id.as_deref();
            let by_instance = instance_id.and_then(|id| group.static_member(id));
            let member_id = by_instance.filter(|_| member.member_id.is_empty()).unwrap_or(&member.member_id);
            let found = leave::find(group, member_id, instance_id);
            if found.is_ok() && !leaving.contains(&member_id) {
                leaving.push(member_id);
            }
            MemberResponse {
                member_id: member.member_id.clone(),
                group_instance_id: member.group_instance_id.clone(),
                error_code: found.err().map_or(ErrorCode::None, |refusal| refusal.error).code(),
            }
        });
        let responses = responses.collect();
        (without_members(group, &leaving, limits, now), responses)
    }

    /// A member that uses the classic protocol and has this generation.
    fn classic_member(
        &self,
        group_id: &str,
        member_id: &str,
        instance_id: Option<&str>,
        generation_id: i32,
    ) -> Result<(&ConsumerGroup, &ConsumerMember, &ClassicMemberMetadata), ErrorCode> {
        let group = self.consumer(group_id).ok_or(ErrorCode::UnknownMemberId)?;
        let member = leave::find(group, member_id, instance_id).map_err(|refusal| refusal.error)?;
        let classic = member.metadata.classic_member_metadata.as_ref().ok_or(ErrorCode::UnknownMemberId)?;
        match member.current.epoch == generation_id {
            true => Ok((group, member, classic)),
            false => Err(ErrorCode::IllegalGeneration),
        }
    }
}

/// Responds when the state that the response shows is committed.
fn after_commit(request: RequestId, response: GroupResponse) -> GroupResult {
    GroupResult { after: vec![GroupAfter::Respond(request, response)], ..GroupResult::default() }
}

/// Whether all members with the classic protocol know one of the assignors.
fn supports(group: &ConsumerGroup, join: &JoinGroupRequest) -> bool {
    let classic =
        || group.members().values().filter_map(|member| member.metadata.classic_member_metadata.as_ref());
    let all_know = |name: &str| {
        classic().all(|member| member.supported_protocols.iter().any(|known| known.name == name))
    };
    join.protocol_type == CONSUMER_PROTOCOL_TYPE
        && join.protocols.iter().any(|protocol| all_know(&protocol.name))
}

/// Converts the request of a classic member to a ConsumerGroupHeartbeat.
fn as_heartbeat(
    join: &JoinGroupRequest,
    member_id: &str,
    limits: &GroupLimits,
) -> Result<ConsumerGroupHeartbeatRequest, ErrorCode> {
    let metadata = &join.protocols.first().ok_or(ErrorCode::InconsistentGroupProtocol)?.metadata;
    let subscription: ConsumerProtocolSubscription =
        decode(metadata.clone()).map_err(|_| ErrorCode::InconsistentGroupProtocol)?;
    let owned = consumer_protocol::owned(&subscription, &*limits.metadata).into_iter();
    // A static member must exist if it names its member id; a dynamic one need not.
    let must_exist = join.group_instance_id.is_some() && !join.member_id.is_empty();
    Ok(ConsumerGroupHeartbeatRequest {
        group_id: join.group_id.clone(),
        member_id: member_id.to_owned(),
        member_epoch: if must_exist { -1 } else { 0 },
        instance_id: join.group_instance_id.clone(),
        rack_id: subscription.rack_id.filter(|rack| !rack.is_empty()),
        rebalance_timeout_ms: join.rebalance_timeout_ms,
        subscribed_topic_names: Some(subscription.topics),
        subscribed_topic_regex: Some(String::new()),
        server_assignor: None,
        topic_partitions: Some(
            owned
                .map(|(topic_id, partitions)| TopicPartitions {
                    topic_id,
                    partitions: partitions.into_iter().collect(),
                })
                .collect(),
        ),
    })
}

/// Adds the records that make a classic group of the one after a join. It rebalances if the join has changed it.
fn downgraded(
    mut group: ConsumerGroup,
    mut result: GroupResult,
    limits: &GroupLimits,
    now: Now,
) -> GroupResult {
    let generation_id = group.epoch;
    let consumer = |record: &GroupRecord| match record {
        GroupRecord::Consumer(record) => Some(record.clone()),
        _ => None,
    };
    result.records.iter().filter_map(consumer).for_each(|record: ConsumerRecord| group.replay(record));
    let must_rebalance = group.target_epoch < group.epoch || generation_id < group.epoch;
    result.records.extend(migration::downgrade(&group, generation_id, &[], limits, now));
    let after = After::Downgraded { group_id: group.group_id.clone(), must_rebalance };
    result.after.push(GroupAfter::Classic(after));
    result
}
