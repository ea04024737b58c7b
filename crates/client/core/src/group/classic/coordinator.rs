//! Requests to the coordinator of a classic group. Each is sent once.
//!
//! The error codes of a coordinator that has moved or is loading are returned as faults. After a fault, the next request looks
//! the coordinator up again.

use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_wire::leave_group::MemberIdentity;
use klamm_wire::{ApiKey, DescribeGroupsRequest, DescribeGroupsResponse, LeaveGroupRequest};

use super::member::{GroupRequest, GroupResponse};
use crate::runtime::BoxFuture;
use crate::{ClientFault, Cluster, Connection, CoordinatorType};

/// First version of LeaveGroup with a list of members.
const FIRST_BATCHED_LEAVE: i16 = 3;

impl GroupRequest {
    /// Sends the request, and waits at most `timeout` for its response.
    ///
    /// # Errors
    /// [`ClientFault`]; the error codes that concern the member are left to [`Member::receive`](super::Member::receive).
    pub fn send<'a>(
        &'a self,
        cluster: &'a Cluster,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<GroupResponse, ClientFault>> {
        let group_id = match self {
            GroupRequest::Join(request) => &request.group_id,
            GroupRequest::Sync(request) => &request.group_id,
            GroupRequest::Heartbeat(request) => &request.group_id,
        };
        let call = move |coordinator: Connection| async move {
            Ok(match self {
                GroupRequest::Join(request) => {
                    GroupResponse::Join(coordinator.call_within(request, i16::MAX, timeout).await?.0)
                }
                GroupRequest::Sync(request) => {
                    GroupResponse::Sync(coordinator.call_within(request, i16::MAX, timeout).await?.0)
                }
                GroupRequest::Heartbeat(request) => {
                    GroupResponse::Heartbeat(coordinator.call_within(request, i16::MAX, timeout).await?.0)
                }
            })
        };
        Box::pin(cluster.try_coordinator(CoordinatorType::Group, group_id, call, GroupResponse::error_code))
    }
}

/// Removes a member from its group, so that the others need not wait for the end of its session. Returns the error code of the
/// response.
///
/// # Errors
/// [`ClientFault`]
pub fn remove_member<'a>(
    cluster: &'a Cluster,
    group_id: &'a str,
    member_id: String,
) -> BoxFuture<'a, Result<ErrorCode, ClientFault>> {
    let call = move |coordinator: Connection| async move {
        let mut request = LeaveGroupRequest { group_id: group_id.to_owned(), ..LeaveGroupRequest::default() };
        match coordinator.ranges().serves(ApiKey::LeaveGroup, FIRST_BATCHED_LEAVE) {
            true => request.members.push(MemberIdentity { member_id, ..MemberIdentity::default() }),
            false => request.member_id = member_id,
        }
        Ok(ErrorCode::from_code(coordinator.call(&request).await?.error_code))
    };
    Box::pin(cluster.try_coordinator(CoordinatorType::Group, group_id, call, |error| error.code()))
}

/// Removes the members that have this client's id, which must be unique. They belong to a process that was killed, and the group
/// would wait for the end of their sessions.
///
/// # Errors
/// [`ClientFault`]
pub fn remove_predecessors<'a>(
    cluster: &'a Cluster,
    group_id: &'a str,
) -> BoxFuture<'a, Result<(), ClientFault>> {
    Box::pin(async move {
        let request = &DescribeGroupsRequest { groups: vec![group_id.to_owned()], ..Default::default() };
        let call = |coordinator: Connection| async move { coordinator.call(request).await };
        let error_of =
            |response: &DescribeGroupsResponse| response.groups.first().map_or(0, |group| group.error_code);
        for group in cluster.try_coordinator(CoordinatorType::Group, group_id, call, error_of).await?.groups {
            for member in group.members {
                if member.client_id == cluster.options().connection.client_id {
                    // If the coordinator refuses, the session expires instead.
                    remove_member(cluster, group_id, member.member_id).await?;
                }
            }
        }
        Ok(())
    })
}
